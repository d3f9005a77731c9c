// losses.h - what the text of a step says about the data that it destroys. Pure.
#pragma once

#include <cstddef>
#include <vector>

#include "db/keeping.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

struct StepLosses {
  // Where an earlier rename may or may not have run, a loss is listed under each name that it could have.
  std::vector<db::Loss> listed;
  bool destroys = false;   // one of them may lose data
  bool may_hide = false;   // the step may destroy more: it has a block, a call or CASCADE, or moves what it destroys
  bool runs_code = false;  // of the author's, which the analysis cannot see into
};

// Of the statements from `first` on, under the names that apply once those before it have run.
StepLosses losses_of(const migration::PlannedStep& step, std::size_t first = 0);

}  // namespace syzygy::applier
