// deparse.h - statements changed in their tree and written again by PostgreSQL's own deparser (libpg_query).
//
// Each function takes one statement of PostgreSQL and gives a new one, or nullopt where the statement is not of the
// kind that it is for, or is too large to be taken apart (kDeparseBytesMax). Comments and formatting are lost, so only
// what has to change comes here. Pure; any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/schema/names.h"

namespace syzygy {

inline constexpr std::size_t kDeparseBytesMax = 64 << 10;

// How many commands the ALTER TABLE has; 0: it is none.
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
// The constraints that the ADD COLUMN holds (REFERENCES, CHECK, UNIQUE), each as an ALTER TABLE ... ADD CONSTRAINT name
// of its own: NOT VALID, unless it is `unique`.
struct Apart {
  std::string sql;
  std::string name;
  bool unique = false;
};
// `names`: one for each, in their order, for those that have none.
std::vector<Apart> column_constraints_apart(std::string_view statement, std::size_t position,
                                            const std::vector<std::string>& names);
// The CHECKs that a CREATE TABLE or an ALTER TABLE holds, each as ADD CONSTRAINT takes it: "CHECK (a > 0) NO INHERIT".
std::vector<std::string> checks_of(std::string_view statement);
// The ALTER TABLE with only its n-th command, an ADD CONSTRAINT, named (unless it is) and NOT VALID.
std::optional<Apart> not_valid(std::string_view statement, std::size_t position, const std::string& name);
// A UNIQUE constraint in two steps: the index CONCURRENTLY, and the constraint that takes it over.
struct UniqueApart {
  std::string index;
  std::string constraint;
  std::string name;  // of the index
};
// The index has the constraint's name unless `index_name` is given; ADD CONSTRAINT then renames it.
std::optional<UniqueApart> unique_apart(std::string_view statement, std::size_t position, const std::string& table,
                                        const std::string& name, const std::string& index_name = {});
// CREATE INDEX CONCURRENTLY (named, unless it is; its text otherwise as it was), DROP INDEX CONCURRENTLY; of a DROP
// INDEX only the n-th.
std::optional<Apart> concurrently(std::string_view statement, std::size_t position,
                                  const std::function<bool(const std::string&)>& is_taken = {});

// Is this one expression, and nothing but that?
bool is_expression(std::string_view text);

std::string as_sql_text(std::string_view text);  // as a string literal

// A name of our making, cut to what PostgreSQL takes: {"users", "email", "key"} -> "users_email_key".
std::string made_name(const std::vector<std::string_view>& words);

}  // namespace syzygy
