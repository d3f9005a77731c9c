// analysis.h - a statement as a list of actions, independent of the dialect. effects/ says what they do to a database.
//
// PostgreSQL statements are read from libpg_query's tree (postgres/), and SQLite's from tokens (sqlite_analysis.cpp). A
// statement that cannot be read is one op::Unknown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/actions.h"
#include "migration/sql/dialect.h"

namespace syzygy::migration {

// kIgnored: the statement is accepted in a transaction but has no effect there (SQLite's PRAGMA foreign_keys and
// journal_mode).
enum class InTransaction : std::uint8_t { kAllowed, kRefused, kIgnored };

// What is known of a statement besides its actions.
struct StatementTraits {
  InTransaction in_transaction = InTransaction::kAllowed;
  std::string transaction_note;      // for messages: "CREATE INDEX CONCURRENTLY"
  bool frees_session_locks = false;  // DISCARD ALL, pg_advisory_unlock_all(): also releases the step's lock
  std::size_t stopped_at = 0;        // op::Unknown: the byte at which the grammar stopped
  bool plain_wrapper = false;        // a BEGIN or COMMIT without options, which our transaction can replace
  bool alters_table = false;         // its actions are the commands of one ALTER TABLE: see in_order()
  bool is_block = false;             // its actions are those of a DO block, so any of them may be skipped
  // Those that a SELECT in it or its body calls, and after qualify() the directory's functions that call one for it.
  // Only for the plan hash of 0.8.0.
  std::vector<std::string> rare_builtins;
  // The relations, types and functions that it names, once each, as written; not pg_catalog's.
  std::vector<ObjectName> names;

  friend bool operator==(const StatementTraits&, const StatementTraits&) = default;
};

struct Analysis : StatementTraits {
  Actions actions;  // in the order written

  friend bool operator==(const Analysis&, const Analysis&) = default;
};

// `statement` is one statement without its semicolon, as split_statements() cuts it.
Analysis analyze_statement(Dialect dialect, std::string_view statement);

// The actions in the server's execution order: ALTER TABLE runs drops first, and adds columns before the objects that
// depend on them, regardless of the written order.
std::vector<const Action*> in_order(const Analysis& analysis);

// The columns, of any relation, that a PostgreSQL query, UPDATE, DELETE or policy names. Nullopt if it may read all
// columns (*, a whole row, NATURAL JOIN, GROUP BY a key), or is another kind of statement.
std::optional<std::vector<std::string>> columns_named_by(std::string_view statement);

// The byte of the statement at which the action's own clause begins: the n-th command of an ALTER TABLE, the n-th
// object of a DROP; 0 where it is the whole statement.
std::size_t offset_of(Dialect dialect, std::string_view statement, const Action& action);
// The end of the clause that begins at `offset`: the next comma at the same depth, or the end of the statement.
std::size_t clause_end(Dialect dialect, std::string_view statement, std::size_t offset);

// Whether the statement is SET, RESET or SELECT set_config(), which affect later statements.
bool is_setting(Dialect dialect, std::string_view statement, const Analysis& analysis);

}  // namespace syzygy::migration
