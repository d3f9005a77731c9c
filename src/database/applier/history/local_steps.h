// local_steps.h - what a local run notes about the files that it applies. Only development databases have this table.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <optional>
#include <vector>

#include "applier/target_session.h"

namespace syzygy::applier {

class LocalSteps {
 public:
  explicit LocalSteps(TargetSession& session) : session_(session) {}

  Result<void> note_local_steps(const std::vector<migration::PlannedStep>& steps);
  Result<std::optional<migration::AppliedFile>> local_step(const migration::AppliedStep& step);

 private:
  TargetSession& session_;
  db::Driver& db_ = session_.db();
  const db::TargetOptions& options_ = session_.options();
};

}  // namespace syzygy::applier
