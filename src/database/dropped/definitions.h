// definitions.h - the statements that give a restored table or column what the original had. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "dropped/description.h"

namespace syzygy::dropped {

using Statements = std::vector<std::string>;
// Each group is applied as a whole or not at all, and may fail because a role, function or table has gone.
using StatementGroups = std::vector<Statements>;

// Each on a line of its own, indented, to follow a sentence.
std::string script_of(const Statements& statements);

// Where a column has been restored.
struct ColumnPlace {
  std::string table;  // as SQL
  std::string owner;  // of the table
  std::string name;
  bool has_sequence = false;  // its serial sequence still exists
};

// The default, sequence, identity, grants and comment.
StatementGroups column_attributes(const KeptColumn& column, const ColumnPlace& place);
// The grants and the comment.
StatementGroups table_attributes(const Copy& copy, const std::string& table);
// One group, because a missing restrictive policy would let the others show too much. `existing` names those to omit.
Statements policies_of(const Copy& copy, const std::string& table, const std::set<std::string>& existing);
// The constraints, indexes and triggers that are not in `existing`, under the original's names.
Statements remaining_definitions(const Copy& copy, const std::set<std::string>& existing);

}  // namespace syzygy::dropped
