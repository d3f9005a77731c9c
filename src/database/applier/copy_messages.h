// copy_messages.h - why a copy of dropped or changed data cannot be taken, and the ways forward. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "db/change_log.h"
#include "db/keeping.h"
#include "db/options.h"

namespace syzygy::applier {

struct CopyProblem {
  std::string cause;   // "row-level security would hide rows from the copy"; it has no value of a row
  std::string advice;  // whole sentences
};

// nullopt if the catalog shows no obstacle.
std::optional<CopyProblem> obstacle_of(const db::PlannedCopy& copy);
CopyProblem too_large(const db::PlannedCopy& copy, const db::KeepOptions& options);
// A sentence that follows other advice, and so begins with a blank.
std::string advice_to_discard(const db::PlannedCopy& copy);
// Whole sentences, for gaps that have stopped a step.
std::string advice_on_gaps(const db::RefusedGaps& refused, std::uint64_t bytes_max);

// For a step that was inferred to be pre-deploy, and has turned out to drop these objects.
std::string advice_on_undeclared(const StepId& step, const std::vector<std::string>& objects);

}  // namespace syzygy::applier
