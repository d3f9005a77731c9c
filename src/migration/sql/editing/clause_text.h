// clause_text.h - the expressions and types of a clause as they were written, which actions do not keep.
//
// The dialect is PostgreSQL, unless a name says otherwise. Each is on one line, without comments. A clause ends at the
// first comma outside parentheses, so it may be followed by others. Pure; accepts any bytes.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// The elements of its first parenthesized list: a key's columns, or a CHECK's one condition.
std::vector<std::string> first_list_in(std::string_view clause);

struct IndexText {
  std::vector<std::string> keys;  // without operator classes and order, which do not change which values are equal
  std::string where = {};
};
// From an index's op::Constraint::body.
IndexText read_index_text(std::string_view body);

struct NewColumn {
  std::string type;
  std::string collation = {};
  std::string default_value = {};
};
// From ADD COLUMN.
NewColumn read_new_column(std::string_view clause);

struct NewType {
  std::string type;
  std::string conversion;  // after USING; may be empty
};
// From ALTER COLUMN ... TYPE.
NewType read_new_type(std::string_view clause);

// What an expression may refer to.
struct ExpressionNames {
  std::set<std::string> names;
  std::set<std::string> code;  // those of them that may be functions or types
  bool is_opaque = false;      // it has a subquery, or a name with Unicode escapes
};
ExpressionNames references_in(std::string_view sql);

bool divides(std::string_view expression);
// How often an op::Constraint::body names the column, other than in INCLUDE or before IS [NOT] NULL.
std::ptrdiff_t count_operands(std::string_view body, std::string_view column);

// The DEFAULT expression of SQLite's ADD COLUMN; empty if there is none.
std::string sqlite_default_in(std::string_view statement);
// A number, string or boolean: the defaults that this accepts on a non-empty table.
bool is_sqlite_literal(std::string_view expression);

}  // namespace syzygy::migration
