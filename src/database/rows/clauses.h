// clauses.h - reads what a PostgreSQL clause demands of each row, with its expressions as they were written.
//
// Pure; accepts any bytes. A clause ends at the first comma outside parentheses, so it may be followed by others.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "migration/sql/object_name.h"

namespace syzygy::rows {

struct NotNull {
  std::string column;
};

struct Check {
  std::string condition;
  bool inherited = true;
};

struct Unique {
  std::vector<std::string> keys;  // SQL
  std::string where = {};
  bool nulls_distinct = true;
};

struct ForeignKey {
  std::vector<std::string> columns;
  migration::ObjectName parent;
  std::vector<std::string> parent_columns = {};  // empty: its primary key
  bool match_full = false;
};

using Constraint = std::variant<NotNull, Check, Unique, ForeignKey>;

// From ADD CONSTRAINT, or the output of pg_get_constraintdef(). A primary key is only its Unique. nullopt: another
// kind.
std::optional<Constraint> read_constraint(std::string_view clause);
// From CREATE UNIQUE INDEX.
std::optional<Unique> read_unique_index(std::string_view statement);

struct NewColumn {
  std::string type;  // SQL, like the next two
  std::string collation = {};
  std::string default_value = {};
  std::vector<Constraint> constraints = {};  // without NOT NULL
};
// From ADD COLUMN.
NewColumn read_new_column(std::string_view clause);

struct NewType {
  std::string type;        // SQL
  std::string conversion;  // after USING; may be empty
};
// From ALTER COLUMN ... TYPE.
NewType read_new_type(std::string_view clause);

// What an expression may refer to.
struct References {
  std::set<std::string> names;
  std::set<std::string> code;  // those of them that may be functions or types
  bool is_opaque = false;      // it has a subquery, or a name with Unicode escapes
};
References references_in(std::string_view sql);

}  // namespace syzygy::rows
