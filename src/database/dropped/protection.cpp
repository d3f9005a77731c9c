#include "dropped/protection.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/sql/object_name.h"

namespace syzygy::dropped {
namespace {

bool is_restrictive(const KeptDefinition& policy) { return policy.text.starts_with("AS RESTRICTIVE"); }

// In the table that was copied, a renamed column changes a policy's text but not its tree.
bool has_policy(const std::vector<KeptDefinition>& policies, const KeptDefinition& policy, bool is_same_table) {
  return std::ranges::any_of(policies, [&](const KeptDefinition& other) {
    return other.text == policy.text || (is_same_table && !policy.tree.empty() && other.tree == policy.tree);
  });
}

std::string drop_policy(const KeptDefinition& policy, const LiveTable& table) {
  return fmt::format("DROP POLICY {} ON {}", migration::sql_name(policy.name), table.sql);
}

// A table that has survived may have lost a permissive policy on purpose, which only shows fewer rows.
Statements row_security_statements(const Copy& copy, const LiveTable& table) {
  const Copy& live = table.described;
  Statements statements;
  if (!copy.row_security) return statements;
  std::vector<KeptDefinition> policies = copy.policies;
  std::ranges::copy(copy.other_policies, std::back_inserter(policies));
  const bool knows_all = copy.is_fully_described || copy.only_column() == nullptr;
  for (const KeptDefinition& policy : live.policies) {
    if (knows_all && !is_restrictive(policy) && !has_policy(policies, policy, table.is_original(copy)))
      statements.push_back(drop_policy(policy, table));
  }
  const bool lacks_one = std::ranges::any_of(policies, [&](const KeptDefinition& policy) {
    return (is_restrictive(policy) || copy.is_of_dropped_table()) &&
           !has_policy(live.policies, policy, table.is_original(copy));
  });
  if (lacks_one || !statements.empty() || !live.row_security) {
    for (const std::string& statement : missing_policies(copy, policies, table)) {
      if (std::ranges::count(statements, statement) == 0) statements.push_back(statement);
    }
  }
  if (!live.row_security) statements.push_back("ALTER TABLE " + table.sql + " ENABLE ROW LEVEL SECURITY");
  if (copy.forces_row_security && !live.forces_row_security)
    statements.push_back("ALTER TABLE " + table.sql + " FORCE ROW LEVEL SECURITY");
  return statements;
}

// One statement for each role and object.
void revoke_wider(const std::vector<KeptGrant>& grants, const std::vector<KeptGrant>& allowed,
                  const std::string& columns, const std::string& table, Statements& statements) {
  std::map<std::pair<std::string, bool>, std::string> privileges;  // by role, and whether only the option goes
  for (const KeptGrant& grant : grants) {
    if (is_granted(allowed, grant)) continue;
    append_item(privileges[{grant.role, is_granted(allowed, {grant.privilege, grant.role})}], ", ",
                grant.privilege + columns);
  }
  for (const auto& [from, listed] : privileges) {
    statements.push_back(fmt::format("REVOKE {}{} ON {} FROM {} CASCADE", from.second ? "GRANT OPTION FOR " : "",
                                     listed, table, from.first));
  }
}

void revoke_wider_grants(const Copy& copy, const LiveTable& table, const KeptColumn* column, const std::string& name,
                         Statements& statements) {
  // No other privilege reaches the values of one column.
  const auto relevant = [&](std::vector<KeptGrant> grants) {
    std::erase_if(grants, [&](const KeptGrant& grant) {
      return grant.role == copy.owner ||
             (column != nullptr && grant.privilege != "SELECT" && grant.privilege != "UPDATE");
    });
    return grants;
  };
  const auto allowed_on = [&](const KeptColumn& kept) {
    std::vector<KeptGrant> allowed = copy.grants;
    std::ranges::copy(kept.grants, std::back_inserter(allowed));
    return allowed;
  };
  revoke_wider(relevant(table.described.grants), column != nullptr ? allowed_on(*column) : copy.grants, "", table.sql,
               statements);
  for (const KeptColumn& kept : copy.columns) {
    const LiveColumn* const live = column != nullptr ? table.column(name) : table.successor_of(copy, kept);
    const KeptColumn* const now = live == nullptr ? nullptr : table.described.column(live->name);
    if (now == nullptr || (column != nullptr && column != &kept)) continue;
    revoke_wider(relevant(now->grants), allowed_on(kept), " (" + migration::sql_name(now->name) + ")", table.sql,
                 statements);
  }
}

}  // namespace

bool is_granted(const std::vector<KeptGrant>& grants, const KeptGrant& grant) {
  return std::ranges::any_of(grants, [&](const KeptGrant& one) {
    return one.privilege == grant.privilege && (one.role == grant.role || one.role == "PUBLIC") &&
           (one.grantable || !grant.grantable);
  });
}

Statements missing_policies(const Copy& copy, const std::vector<KeptDefinition>& policies, const LiveTable& table) {
  const std::vector<KeptDefinition>& live = table.described.policies;
  Statements statements;
  for (const KeptDefinition& policy : policies) {
    if (has_policy(live, policy, table.is_original(copy))) continue;
    if (std::ranges::count(live, policy.name, &KeptDefinition::name) > 0)
      statements.push_back(drop_policy(policy, table));
    statements.push_back(
        fmt::format("CREATE POLICY {} ON {} {}", migration::sql_name(policy.name), table.sql, policy.text));
  }
  return statements;
}

Result<void> require_protection(const Copy& copy, const LiveTable& table, const KeptColumn* column,
                                const std::string& name) {
  Statements statements = row_security_statements(copy, table);
  const bool needs_column =
      column != nullptr && !statements.empty() && !copy.policies.empty() && table.column(column->name) == nullptr;
  if (needs_column) {
    statements.insert(statements.begin(), fmt::format("ALTER TABLE {} ADD COLUMN {} {}", table.sql,
                                                      migration::sql_name(column->name), column->type));
  }
  revoke_wider_grants(copy, table, column, name, statements);
  if (statements.empty()) return {};
  const std::string beside =
      "To restore the rows beside it, pass --as " + for_shell(name + "_before") + " instead of --into-existing. Or run";
  return refusal(
      "RESTORE_EXPOSES",
      escape_controls(fmt::format("{} has less protection than when the copy was taken, so restoring could expose "
                                  "the values. {} these statements, then rerun this command{}:",
                                  table.sql, column == nullptr ? beside : "Run",
                                  needs_column && name == column->name ? " with --into-existing" : "")) +
          script_of(statements));
}

}  // namespace syzygy::dropped
