// definitions.h - the statements that give a restored table or column what the original had. Pure.
#pragma once

#include <string>
#include <string_view>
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
// `object` is what follows the privilege: "ON users", "(fax) ON users".
StatementGroups grant_statements(const std::vector<KeptGrant>& grants, const std::string& object);
// REQUIRES: it had one.
std::string table_comment(const Copy& copy, const std::string& table);
// `how` precedes the name: "CONCURRENTLY ". If the index has no name, the server chooses one.
std::string create_index(const KeptDefinition& index, const std::string& table, std::string_view how = "");

// Default privileges would open a new view, and a view is not bound by the row security of its tables.
inline constexpr const char* kDefaultGranteesQuery = R"sql(select /* syzygy */
  string_agg(distinct case grantee when 0 then 'PUBLIC' else grantee::regrole::text end, ', ')
from pg_default_acl, aclexplode(defaclacl) where defaclobjtype = 'r' and grantee <> defaclrole)sql";
// Creates the view with its owner and grants. `default_grantees` is the result of that query.
Statements view_statements(const KeptView& view, const std::string& default_grantees);

}  // namespace syzygy::dropped
