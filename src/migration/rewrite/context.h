// context.h - what a recipe knows about the statement that it rewrites, and about the migration around it.
//
// A Context refers to its Rewriter's data, and is valid for one statement. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/choose/removed_statements.h"
#include "migration/rewrite/piece.h"
#include "migration/rewrite/questions/refusal.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"
#include "migration/stage/stage.h"

namespace syzygy::migration::recipes {

using Replacement = Result<std::optional<Pieces>>;  // nullopt: the action is unchanged

// A column that the migration adds.
struct Added {
  Action action;
  std::string expression;  // its default; empty if none

  [[nodiscard]] const op::AddColumn& column() const { return action.get<op::AddColumn>(); }
  // NULL then marks the rows that new code has not written.
  [[nodiscard]] bool starts_null() const { return migration::starts_null(action) && expression.empty(); }
  [[nodiscard]] bool has_default(const std::string& value) const;
};

// What the migration's actions so far, and their recipes, leave for the later ones. Keys are from apart_key().
struct Memory {
  std::string own_schema;  // Migration::schema; empty once the migration has set another search_path
  bool utc = false;        // it has set TimeZone to UTC
  bool replica = false;    // it has set session_replication_role to replica
  std::vector<Added> added;
  // Columns and indexes that are added to tables in use in separate files. To a later file they are no longer new.
  std::set<std::string> apart;
  // New columns that an UPDATE has filled, with the stage in which a later SET DEFAULT can run.
  std::map<std::string, Stage> filled;
  std::set<std::pair<const Action*, std::string>> derived;  // the assignments that a computed column stands for
  std::set<std::string> proved_not_null;                    // columns that the end of their bridge makes NOT NULL
  std::map<std::string, bool> dropped_constraints;          // true if old code needs the constraint
  std::set<std::string> copies;                             // the new names of renamed columns
  std::map<std::string, std::string> moved;                 // the values of new columns that are also copied back
  std::set<std::string> exported;                           // old columns that move to another table
  std::set<std::string> looked_up;                          // new columns that a trigger looks up for each insert
  std::set<std::string> finished;                           // columns whose early fills have been repeated
  std::vector<std::string> decisions;                       // see SplitResult
  std::size_t released_with = 0;                            // likewise
  std::set<std::size_t> unfinished;  // the statements that run once before the deployment, and cover no later row
};

struct Context {
  const SplitOptions& options;
  const Schema& schema;     // before the current action
  const Schema& initial;    // before the migration
  const Schema& directory;  // the same, as the earlier migrations alone reveal it
  const std::string& path;
  std::span<const Statement> statements;
  std::span<const Analysis> migration;  // of the statements
  bool staged;                          // the result has several parts, between which the application writes
  bool no_transaction;                  // the author's file runs outside a transaction
  const RemovedStatements& removed;
  Memory& memory;
  std::vector<std::string>& notes;

  // The current statement.
  std::size_t index;
  const std::string& statement;
  const Analysis& analysis;
  TableClause table_clause;
  std::optional<Stage> unclear;  // its stage, if that cannot be inferred
  std::optional<Stage> answer;   // the same, if the author has given it, and not an earlier split
  std::map<const Action*, std::vector<Dependent>> dependents = {};  // of the columns that it retypes, before it

  // --- Messages. Each begins with the statement's place.
  void note(const std::string& text) const;
  [[nodiscard]] std::unexpected<Error> refuse(Refusal refusal) const;
  [[nodiscard]] std::unexpected<Error> refuse(std::string problem, std::vector<Fix> fixes) const;
  // For a question that --stage answers.
  [[nodiscard]] std::unexpected<Error> ask(std::string problem, std::string question, std::vector<Fix> fixes) const;
  [[nodiscard]] std::unexpected<Error> not_taken_apart() const;
  // `why` says what makes the stage of the statement ambiguous.
  [[nodiscard]] std::unexpected<Error> ask_for_stage(const std::string& why) const;

  // --- Names as SQL. Those in the project's own schema stay unqualified, since that schema may differ per database.
  [[nodiscard]] std::string name_of_table(const ObjectName& table) const;
  [[nodiscard]] std::string name_beside(const Action& action, std::string_view name) const;
  [[nodiscard]] std::string table_of(const Action& action) const;
  [[nodiscard]] std::string alter_column(const Action& action) const;

  // --- The statement
  [[nodiscard]] std::size_t line() const { return statements[index].place.line; }
  // Whether the author has turned the triggers off for it.
  [[nodiscard]] bool skips_triggers() const { return memory.replica || removed.without_triggers.contains(index); }
  [[nodiscard]] bool begins_with(std::string_view keyword) const;
  [[nodiscard]] Analysis analysis_of(const Action& action) const;  // of one of its actions
  // One subcommand as a piece, with its original text if it is the only one. Nullopt if it cannot be extracted.
  [[nodiscard]] std::optional<Piece> as_written(Stage stage, const Action& action) const;
  // The same, as the whole result of a recipe.
  [[nodiscard]] Replacement only_in(Stage stage, const Action& action) const;
  // `sql`, a part of the statement, in the stage of its classification.
  [[nodiscard]] Result<Piece> as_classified(const Classification& classification, const std::string& sql) const;

  // --- The migration
  [[nodiscard]] std::span<const Analysis> earlier() const { return migration.first(index); }
  [[nodiscard]] std::span<const Analysis> later() const { return migration.subspan(index + 1); }
  [[nodiscard]] const Added* added_column(const ObjectName& table, const std::string& column) const;
  [[nodiscard]] bool is_partitioned(const ObjectName& table) const;
  [[nodiscard]] bool drops_what_was_added_apart(const Action& action) const;
  [[nodiscard]] std::optional<std::string> given_default(const Action& action) const;  // by --default
  // Whether a later statement has such an action on the table.
  [[nodiscard]] bool any_later(const ObjectName& table, const std::function<bool(const Action&)>& matches) const;
  [[nodiscard]] bool is_required_later(const ObjectName& table, const std::string& column) const;  // SET NOT NULL
  [[nodiscard]] bool changes_rows_later(const ObjectName& table) const;
  // By this migration, or by a later one, which may belong to the same release.
  [[nodiscard]] bool is_dropped_later(const ObjectName& table, const std::string& column) const;
  // The last default that a later statement gives the column; empty if it cannot be read.
  [[nodiscard]] std::optional<std::string> later_default(const ObjectName& table, const std::string& column) const;
};

inline bool is_pre(const ClassifiedAction& classified) {
  return classified.classification.verdict == Verdict::kPreDeploy;
}

}  // namespace syzygy::migration::recipes
