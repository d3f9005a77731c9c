// release_reader.h - compares a release's migrations with those that are applied, as the database (which is
// authoritative) or the daemon knows them. Both classes only read, and belong to one thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "applier/target.h"
#include "migration/plan/repeatable_texts.h"
#include "workflow/context.h"
#include "workflow/release/awaited.h"
#include "workflow/release/compatibility.h"

namespace syzygy::workflow {

// For an instance that has no database to read when the daemon cannot say what is applied.
inline constexpr const char* kReaderAdvice =
    "To start without the daemon or its store, pass --database with a role that can read the schema syzygy. In the "
    "Helm chart, set syzygy.reader.secret.";

class HistoryReader {
 public:
  // `context` and `directory` must outlive it. outstanding() calls match_history() on the directory.
  HistoryReader(const Context& context, std::vector<migration::Migration>& directory, migration::PlanRequest request);

  // Connects, reads the history and disconnects, because thousands of instances may wait for a migration that needs a
  // connection too. Errors: those of the database and of make_plan().
  Result<Outstanding> outstanding();
  // The same on the caller's connection.
  Result<Outstanding> outstanding(applier::Target& target);

  // The history from the last outstanding(), even if planning then failed. nullopt if it could not be read.
  [[nodiscard]] const std::optional<std::vector<migration::AppliedStep>>& history() const { return history_; }
  // The same for a check of compatibility; nullopt if it is too long to list. Each backfill is pre-deploy: it only
  // changes rows, so a release can run without it. REQUIRES: history().
  [[nodiscard]] const std::optional<ComparedHistory>& history_to_compare() const { return to_compare_; }
  // As accept_superseded_texts() last returned it.
  [[nodiscard]] const migration::TextHistory& texts() const { return texts_; }

 private:
  [[nodiscard]] std::optional<ComparedHistory> read_to_compare(applier::Target& target) const;
  [[nodiscard]] std::vector<migration::AppliedStep> with_backfills_as_pre_deploy(applier::Target& target) const;

  const Context& context_;
  std::vector<migration::Migration>& directory_;
  migration::PlanRequest request_;
  const db::TargetOptions options_;
  std::optional<std::vector<migration::AppliedStep>> history_;
  migration::TextHistory texts_;
  std::optional<ComparedHistory> to_compare_;
};

struct ReleaseState {
  std::vector<std::string> pending;         // the release's pre-deploy migrations that are not applied
  bool history_known = true;                // false: the daemon does not know what is applied
  std::optional<v1::Manifest> manifest;     // nullopt: too long to list
  std::optional<ComparedHistory> compared;  // only from the database; nullopt also if it is too long to list
  std::optional<Error> plan_error;          // the history was read, but `pending` is unknown
};

class ReleaseReader {
 public:
  // `context` must outlive it.
  ReleaseReader(const Context& context, std::vector<migration::Migration> directory);

  // Connects to --database if necessary. Errors: the history cannot be read, or belongs to another target.
  Result<ReleaseState> read_database();
  // The same on the caller's connection.
  Result<ReleaseState> read_database(applier::Target& target);
  // Errors: those of make_plan().
  Result<ReleaseState> compare_with(const v1::Target& target);

  [[nodiscard]] const std::vector<migration::Migration>& directory() const { return directory_; }
  // REQUIRES: read_database() has succeeded.
  [[nodiscard]] const std::vector<migration::AppliedStep>& applied() const { return *database_.history(); }
  [[nodiscard]] const migration::TextHistory& texts() const { return database_.texts(); }

 private:
  [[nodiscard]] Result<ReleaseState> state_of(const Result<Outstanding>& outstanding) const;

  std::vector<migration::Migration> directory_;
  migration::PlanRequest request_;
  HistoryReader database_;
  std::unique_ptr<Awaited> awaited_;  // null until compare_with() is called
};

}  // namespace syzygy::workflow
