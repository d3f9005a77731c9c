// migrator.h - runs migrations on the scratch database, one statement at a time.
//
// It keeps each step's transactions and session, as the applier does. Unlike the applier, which sends a step as one
// message, it can confine each statement (server_guard.h) and let the caller look at the schema between two. It creates
// the roles that a statement needs, ignores tablespaces, and skips what would reach outside the database. Belongs to
// one thread.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"
#include "scratch/scratch.h"

namespace syzygy::scratch {

struct Skipped {
  const migration::PlannedStep* step = nullptr;
  std::size_t index = 0;  // of its statement
  std::string why;
  bool may_change_schema = false;  // it is not only about roles, the server or rows
};

// MIGRATION_FAILED, with the metadata "file", "cause", PostgreSQL's "sql_state" and, unless it was the COMMIT that
// failed, "line". If the database did not refuse the statement, the error of scratch_failure().
std::unexpected<Error> migration_failure(const migration::PlannedStep& step, std::optional<std::size_t> index,
                                         const db::SqlError& error);

class Migrator {
 public:
  // Called with the index of each statement that has run, inside the step's transaction.
  using AfterStatement = std::function<Result<void>(std::size_t index)>;

  Migrator(ScratchDatabase& database, std::stop_token stop) : database_(database), stop_(std::move(stop)) {}

  // Errors of the three: those of migration_failure() and scratch_failure().
  Result<void> load_dump(const migration::PlannedStep& dump);  // as the superuser
  Result<void> apply(const migration::PlannedStep& step, const AfterStatement& after = {});
  Result<void> create_role(const std::string& role);  // unless it exists

  // The skipped statements that may affect queries. They point to the steps that were passed in.
  [[nodiscard]] const std::vector<Skipped>& skipped() const { return skipped_; }

 private:
  Result<void> run_step(const migration::PlannedStep& step, const std::string& begin, const AfterStatement& after);
  // The reason for which it was skipped, if that is worth reporting.
  db::Sql<std::string> run_statement(const std::string& text, const migration::Analysis& analysis);
  db::Sql<bool> run_with_substitutes(const std::string& text, const migration::Analysis& analysis);

  ScratchDatabase& database_;
  std::stop_token stop_;
  std::vector<Skipped> skipped_;
};

}  // namespace syzygy::scratch
