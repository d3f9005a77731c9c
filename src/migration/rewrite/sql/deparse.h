// deparse.h - edits a statement's parse tree and writes it back with PostgreSQL's deparser (libpg_query).
//
// Each function takes one PostgreSQL statement. It returns nullopt if the statement is of the wrong kind or larger than
// kDeparseBytesMax. Comments and formatting are lost, so use it only for statements that must change. Pure;
// thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/schema/names.h"

namespace syzygy::migration {

inline constexpr std::size_t kDeparseBytesMax = 64 << 10;

// The number of subcommands of an ALTER TABLE; 0 for any other statement.
std::size_t command_count(std::string_view statement);
// What precedes the table's name in an ALTER TABLE.
struct TableClause {
  bool if_exists = false;
  bool only = false;
};
TableClause table_clause_of(std::string_view statement);
// The ALTER TABLE with only its n-th command.
std::optional<std::string> only_command(std::string_view statement, std::size_t position);

struct ColumnChange {
  bool drop_not_null = false;
  bool drop_default = false;
  bool drop_constraints = false;  // REFERENCES, CHECK, UNIQUE, PRIMARY KEY
  bool drop_if_not_exists = false;
  std::string set_default;  // an expression; empty: none
};
// The ALTER TABLE with only its n-th command, an ADD COLUMN, changed.
std::optional<std::string> change_added_column(std::string_view statement, std::size_t position,
                                               const ColumnChange& change);
// Of that ADD COLUMN, or of a SET DEFAULT: the default's expression.
std::optional<std::string> default_of(std::string_view statement, std::size_t position);
// Of an ALTER COLUMN ... TYPE: the new type.
struct ColumnType {
  std::string name;
  std::string collation;  // " COLLATE ...", or empty
};
std::optional<ColumnType> type_of(std::string_view statement, std::size_t position);
// Its USING expression as written, since the deparser can lose parentheses; nullopt if it has none.
std::optional<std::string> using_of(std::string_view statement, const Action& action);
// The parts of an ALTER TABLE that adds a CHECK or a foreign key.
struct CheckClause {
  std::string table;      // with IF EXISTS and ONLY
  std::string condition;  // what follows CHECK or FOREIGN KEY: "(total > 0) NO INHERIT"
};
// A statement about one constraint or index.
struct Apart {
  std::string sql;
  std::string name;
  ConstraintKind kind = ConstraintKind::kNone;  // of the constraint
  std::optional<CheckClause> check = {};
};
// The constraints of an ADD COLUMN (REFERENCES, CHECK, UNIQUE), each as a separate ALTER TABLE ... ADD CONSTRAINT. All
// but UNIQUE are NOT VALID. `names` has a name for each constraint, in order; it is used for the unnamed ones.
std::vector<Apart> column_constraints_apart(std::string_view statement, std::size_t position,
                                            const std::vector<std::string>& names);
// The ALTER TABLE with only its n-th command, an ADD CONSTRAINT, named (unless it is) and NOT VALID.
std::optional<Apart> not_valid(std::string_view statement, std::size_t position, const std::string& name);
// A UNIQUE or PRIMARY KEY in two steps: build the index CONCURRENTLY, then add the constraint USING INDEX.
struct UniqueApart {
  std::string index;
  std::string constraint;
  std::string name;  // of the index
};
// The index has the constraint's name unless `index_name` is given; ADD CONSTRAINT then renames it.
std::optional<UniqueApart> unique_apart(std::string_view statement, std::size_t position, const std::string& table,
                                        const std::string& name, const std::string& index_name = {});
// The CONCURRENTLY form of a CREATE INDEX (named if it had no name, otherwise unchanged), or of the n-th object of a
// DROP INDEX.
std::optional<Apart> concurrently(std::string_view statement, std::size_t position,
                                  const std::function<bool(const std::string&)>& is_taken = {});

// Whether the text is exactly one expression.
bool is_expression(std::string_view text);

// A generated name, truncated to PostgreSQL's limit: {"users", "email", "key"} -> "users_email_key".
std::string made_name(const std::vector<std::string_view>& words);

}  // namespace syzygy::migration
