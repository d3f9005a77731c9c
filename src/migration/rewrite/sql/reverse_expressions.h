// reverse_expressions.h - the expressions that copy new columns back to the ones that they are computed from, and which
// columns they bind together. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/split.h"

namespace syzygy::migration {

// From the values of --reverse, each [TABLE.]COLUMN = EXPRESSION. Errors: kInvalidArgument.
Result<std::vector<Reverse>> read_reverses(const std::vector<std::string>& values);
// "price = total / 100.0"
std::string assignment_of(const Reverse& reverse);
// The same after --reverse, quoted for a shell.
std::string reverse_flag(const Reverse& reverse);

// The assignments of the unconditional UPDATEs in its down migration. They are only proposed, because a down migration
// may lose what a trigger must not.
std::vector<Reverse> reverses_in_down(const Migration& migration);

// An assignment to a column that the same migration adds.
struct ColumnFill {
  std::size_t statement = 0;
  ObjectName table;
  std::string column;
  std::vector<std::string> inputs;  // including those of the condition
};
std::vector<ColumnFill> column_fills(std::span<const Statement> statements, std::span<const Analysis> analyses);

// Whether the reverse is for a column that the fill reads.
bool is_reverse_of(const Reverse& reverse, const ColumnFill& fill);

// New columns that share an old one, in either direction. They need one trigger, since a write can change several.
struct MoveGroup {
  ObjectName table;
  std::set<std::string> columns;
  std::vector<Reverse> reverses;
};
std::vector<MoveGroup> move_groups(std::span<const Reverse> reverses, std::span<const ColumnFill> fills);

// Refuses a reverse that belongs to no fill of the migration.
Result<void> check_reverses(const Migration& migration, const SplitOptions& options);

// What a copy or a cast does to the values of a column.
struct ExactCopy {
  std::string source;
  std::string reverse;            // keeps every new value, or fails
  bool keeps_old_values = false;  // they come back unchanged too, unlike '007' through an integer
};
// Nullopt unless `forward` only copies or casts one column of the table, and that has such a reverse.
std::optional<ExactCopy> exact_copy(const Schema& schema, const ObjectName& table, const std::string& column,
                                    std::string_view forward);

// Whether the reverse of a copy can reject a value of the new column's type.
bool may_not_fit(const Schema& schema, std::string_view new_type, std::string_view old_type);

}  // namespace syzygy::migration
