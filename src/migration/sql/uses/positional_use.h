// positional_use.h - finds routines that use a table's columns by position.
//
// A helper column breaks `INSERT INTO archive SELECT * FROM orders`, and a column that moves to the end of the table
// makes it store values in the wrong columns. PostgreSQL records no dependency for the body of a routine, so both
// `split` and the generated guard read its text, by the same rules. Pure.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::migration {

struct LayoutChange {
  std::string table;   // its name, without the schema
  bool moves = false;  // a column moves to the end; otherwise one is only added for a time
};

// Whether a CREATE FUNCTION or CREATE PROCEDURE statement defines a routine that the change would break.
bool uses_by_position(std::string_view definition, const LayoutChange& change);

}  // namespace syzygy::migration
