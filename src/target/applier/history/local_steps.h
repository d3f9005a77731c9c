// local_steps.h - what a local run notes about the files that it applies. Only development databases have this table.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <optional>
#include <vector>

#include "applier/target_session.h"

namespace syzygy::migration {

class LocalSteps {
 public:
  explicit LocalSteps(TargetSession& session) : session_(session) {}

  Result<void> note_local_steps(const std::vector<PlannedStep>& steps);
  Result<std::optional<AppliedFile>> local_step(const AppliedStep& step);

 private:
  TargetSession& session_;
  Driver& db_ = session_.db();
  const TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::migration
