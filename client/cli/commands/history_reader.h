// history_reader.h - compares a migrations directory with the history in --database, which is authoritative and needs
// no daemon. It only reads. Belongs to one thread.
#pragma once

#include <optional>
#include <vector>

#include "applier/target.h"
#include "client/cli/commands/awaited.h"
#include "client/cli/commands/commands.h"

namespace syzygy::cli {

class HistoryReader {
 public:
  // `context` and `directory` must outlive it. outstanding() calls match_history() on the directory.
  HistoryReader(const Context& context, std::vector<migration::Migration>& directory, migration::PlanRequest request);

  // Connects, reads the history and disconnects, because thousands of instances may wait for a migration that needs a
  // connection too. Errors: those of the database and of make_plan().
  Result<Outstanding> outstanding();

  // The history from the last outstanding(), even if planning then failed. nullopt if it could not be read.
  [[nodiscard]] const std::optional<std::vector<migration::AppliedStep>>& history() const { return history_; }
  // The same with each backfill as pre-deploy: it only changes rows, so a release can run without it.
  // REQUIRES: history().
  [[nodiscard]] const std::vector<migration::AppliedStep>& history_to_compare() const { return to_compare_; }

 private:
  [[nodiscard]] std::vector<migration::AppliedStep> with_backfills_as_pre_deploy(applier::Target& target) const;

  const Context& context_;
  std::vector<migration::Migration>& directory_;
  migration::PlanRequest request_;
  const db::TargetOptions options_;
  std::optional<std::vector<migration::AppliedStep>> history_;
  std::vector<migration::AppliedStep> to_compare_;
};

}  // namespace syzygy::cli
