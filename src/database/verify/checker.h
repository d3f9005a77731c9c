// checker.h - prepares and explains workload statements on the scratch database. It never executes one.
//
// A statement's text is sent only in the protocol's Parse message, which accepts one statement and runs nothing. The
// checks run in a read-only subtransaction that end() rolls back, so they can also look at a migration that has not
// committed. Belongs to one thread. A lost connection is remembered: later results are meaningless, and end() fails.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "db/postgres/session.h"
#include "scratch/scratch.h"
#include "verify/observation.h"
#include "verify/repair.h"
#include "workload/renames.h"
#include "workload/workload.h"

namespace syzygy::verify {

// A statement that works on the current schema.
struct Recorded {
  const workload::WorkloadStatement* statement = nullptr;
  bool as_role = false;  // otherwise as the superuser, so that privileges are not checked
  Preparable form;
  Observation before;
  std::string respelled = {};       // the statement with today's names; empty: it has them
  std::string conflict_index = {};  // whose constants `form` has in its ON CONFLICT
};

// The name and definition of each valid index.
using IndexDefinitions = std::set<std::pair<std::string, std::string>>;

// By role, as in production.
using SearchPaths = std::map<std::string, std::string>;

class Checker {
 public:
  // Begins the checks. The schema must not change before end().
  Checker(scratch::ScratchDatabase& database, const SearchPaths& search_paths);
  db::Sql<void> end();
  [[nodiscard]] bool failed() const { return failure_.has_value(); }

  // Both are fastest if consecutive statements have the same role.
  // A text that cannot be prepared is tried again with the names that `renames` have given to its objects.
  std::expected<Recorded, Refusal> record(const workload::WorkloadStatement& statement, bool as_role,
                                          std::span<const workload::Rename> renames);
  // `earlier` are the indexes of the schema on which it was recorded.
  std::vector<Problem> recheck(const Recorded& recorded, const IndexDefinitions& earlier);

  const IndexDefinitions& indexes();

 private:
  struct Seen {
    Preparable form;
    Observation before;

    [[nodiscard]] bool refused_with(std::string_view state) const {
      return before.plan_refusal && before.plan_refusal->state == state;
    }
  };
  std::expected<Seen, Refusal> record_text(const std::string& text);
  // Returns the name of the index that it matched, or "".
  std::string restore_conflict_target(Seen& seen);

  std::optional<Refusal> assume(const std::string& role, bool as_role);
  std::optional<Refusal> prepare(const Preparable& form);
  // Of the statement that was last prepared, which observe() discards.
  db::StatementDescription describe();
  Observation observe(const Preparable& form, db::StatementDescription description);
  void discard();

  const std::string& type_name(std::uint32_t type, int modifier);
  const std::map<std::size_t, std::string>& required_columns(const TableInsert& insert);
  const RowCopies& row_copies(const std::pair<std::string, std::string>& change);  // one of PlanFacts::changes

  // For SQL of our own, whose failure ends the checks.
  void run(const std::string& sql);
  db::Rows query(std::string_view sql, const std::vector<std::string>& params);
  Refusal refusal_of(const db::SqlError& error, const db::Replies& replies);

  scratch::ScratchDatabase& database_;
  const SearchPaths& search_paths_;
  db::PostgresSession& session_;
  bool nested_;  // in a migration's transaction
  bool prepared_ = false;
  std::optional<std::pair<std::string, bool>> assumed_;
  std::optional<db::SqlError> failure_;
  std::optional<IndexDefinitions> indexes_;
  std::map<std::pair<std::uint32_t, int>, std::string> type_names_;
  std::map<std::pair<std::string, std::string>, std::map<std::size_t, std::string>> required_columns_;
  std::map<std::pair<std::string, std::string>, RowCopies> row_copies_;
};

}  // namespace syzygy::verify
