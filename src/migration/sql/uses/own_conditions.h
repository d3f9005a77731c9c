// own_conditions.h - what the WHERE of PostgreSQL's UPDATE or DELETE requires of the changed table's own columns.
//
// A column of the same name in a joined table or a subquery does not count. Pure; accepts any bytes.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

using ColumnPath = std::vector<std::string>;  // {"totals", "user_id"}

// The columns that must equal the table's `column`.
std::vector<ColumnPath> equated_columns(std::string_view statement, std::string_view column);

// Whether it is an UPDATE or DELETE of `table` that may select a row in which none of `columns` is NULL.
bool may_select_complete_rows(std::string_view statement, std::string_view table, const std::set<std::string>& columns);

}  // namespace syzygy::migration
