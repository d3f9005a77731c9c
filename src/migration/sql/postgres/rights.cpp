// Privileges: GRANT, REVOKE, policies, roles and owners.
#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/families.h"

namespace syzygy::migration::postgres {
namespace {

void read_policy(const JsonValue& node, Reading& analysis) {
  const ObjectName table = relation(child(node, "table"));
  add(analysis, flag(node, "permissive") ? Operation(op::CreatePolicy{}) : op::CreateRestrictivePolicy{},
      {ObjectKind::kPolicy, table.schema, text(node, "policy_name")})
      .on = table;
}

// The object of a GRANT or REVOKE. Without a name, it means all objects of that kind in the schema.
ObjectName granted_on(const JsonValue& node, const JsonValue& entry) {
  if (entry.contains("AccessPriv")) return {ObjectKind::kRole, "", text(child(entry, "AccessPriv"), "priv_name")};
  if (entry.contains("RangeVar")) return relation(child(entry, "RangeVar"));
  const ObjectKind kind = kind_of(view(node, "objtype"));
  if (view(node, "targtype") == "ACL_TARGET_ALL_IN_SCHEMA") return {kind, string_of(entry), ""};
  if (entry.contains("ObjectWithArgs")) return qualified(list(child(entry, "ObjectWithArgs"), "objname"), kind);
  if (entry.contains("List")) return qualified(list(child(entry, "List"), "items"), kind);
  return kind == ObjectKind::kSchema || kind == ObjectKind::kDatabase ? ObjectName{kind, "", string_of(entry)}
                                                                      : ObjectName{};
}

std::vector<std::string> roles_in(const JsonValue& specifications) {
  std::vector<std::string> roles;
  for (const auto& role : specifications) roles.push_back(text(child(role, "RoleSpec"), "rolename"));
  return roles;
}

op::Rights rights_of(const JsonValue& grant) {
  op::Rights rights;
  rights.roles = roles_in(list(grant, grant.contains("granted_roles") ? "grantee_roles" : "grantees"));
  for (const auto& right : list(grant, "privileges")) {
    std::string name = text(child(right, "AccessPriv"), "priv_name");
    const JsonValue& only = list(child(right, "AccessPriv"), "cols");
    if (!only.empty()) rights.on_columns.push_back({name, strings(only)});
    if (!name.empty()) rights.privileges.push_back(std::move(name));
  }
  return rights;
}

void read_grant(const JsonValue& node, Reading& analysis) {
  const Operation operation = flag(node, "is_grant") ? Operation(op::Grant{{}, rights_of(node)})
                                                     : op::Revoke{{}, rights_of(node), flag(node, "grant_option")};
  for (const auto& entry : list(node, node.contains("granted_roles") ? "granted_roles" : "objects")) {
    Action& action = add(analysis, operation);
    action.on = granted_on(node, entry);
    if (entry.contains("ObjectWithArgs"))
      action.as<op::Rights>()->signature = signature_of(child(entry, "ObjectWithArgs"));
  }
  if (analysis.actions.empty()) add(analysis, operation);
}

void read_default_privileges(const JsonValue& node, Reading& analysis) {
  const auto& grant = child(node, "action");
  const bool on_tables = flag(grant, "is_grant") && view(grant, "objtype") == "OBJECT_TABLE";
  add(analysis, op::DefaultPrivileges{{}, on_tables ? rights_of(grant) : op::Rights{}});
}

void read_create_role(const JsonValue& node, Reading& analysis) {
  add(analysis, op::CreateOther{}, {ObjectKind::kRole, "", text(node, "role")});
}

void read_drop_role(const JsonValue& node, Reading& analysis) {
  for (const std::string& role : roles_in(list(node, "roles")))
    add(analysis, op::Drop{}, {ObjectKind::kRole, "", role});
}

void read_drop_owned(const JsonValue& node, Reading& analysis) {
  for (const std::string& role : roles_in(list(node, "roles"))) {
    Action& action =
        add(analysis, op::DropOwned{{}, role}, {ObjectKind::kOther, "", role.empty() ? "the current role" : role});
    action.cascade = text(node, "behavior") == "DROP_CASCADE";
    action.position = analysis.actions.size() - 1;
  }
}

void read_reassign_owned(const JsonValue& node, Reading& analysis) {
  add(analysis, op::ReassignOwned{{}, roles_in(list(node, "roles"))});
}

void read_alter_policy(const JsonValue& node, Reading& analysis) {
  add(analysis, op::AlterPolicy{}).on = relation(child(node, "table"));
}

}  // namespace

Family rights() {
  return {
      {"CreatePolicyStmt", read_policy},
      {"CreateRoleStmt", read_create_role},
      {"DropRoleStmt", read_drop_role},
      {"DropOwnedStmt", read_drop_owned},
      {"AlterPolicyStmt", read_alter_policy},
      {"GrantStmt", read_grant},
      {"GrantRoleStmt", read_grant},
      {"AlterDefaultPrivilegesStmt", read_default_privileges},
      {"AlterRoleStmt", plain<op::AlterOther>},
      {"AlterRoleSetStmt", plain<op::AlterOther>},
      {"AlterOwnerStmt", plain<op::AlterOther>},
      {"SecLabelStmt", plain<op::AlterOther>},
      {"ReassignOwnedStmt", read_reassign_owned},
  };
}

}  // namespace syzygy::migration::postgres
