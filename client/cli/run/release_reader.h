// release_reader.h - compares a release's migrations with those that are applied, as the database or the daemon knows
// them. It only reads. Belongs to one thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/commands/awaited.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/history_reader.h"

namespace syzygy::cli {

struct ReleaseState {
  std::vector<std::string> pending;         // the release's pre-deploy migrations that are not applied
  bool history_known = true;                // false: the daemon does not know what is applied
  std::optional<v1::Manifest> manifest;     // nullopt: too long to list
  std::optional<v1::AppliedSteps> applied;  // only from the database; nullopt also if it is too long to list
  std::optional<Error> plan_error;          // the history was read, but `pending` is unknown
};

class ReleaseReader {
 public:
  // `context` must outlive it.
  ReleaseReader(const Context& context, std::vector<migration::Migration> directory);

  // Connects to --database if necessary. Errors: the history cannot be read, or belongs to another target.
  Result<ReleaseState> read_database();
  // Errors: those of make_plan().
  Result<ReleaseState> compare_with(const v1::Target& target);

 private:
  std::vector<migration::Migration> directory_;
  migration::PlanRequest request_;
  HistoryReader database_;
  std::unique_ptr<Awaited> awaited_;  // null until compare_with() is called
};

}  // namespace syzygy::cli
