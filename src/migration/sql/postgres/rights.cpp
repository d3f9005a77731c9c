// Privileges: GRANT, REVOKE, policies, roles and owners.
#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/families.h"

namespace syzygy::migration::postgres {
namespace {

void read_policy(const JsonValue& node, Analysis& analysis) {
  const ObjectName table = relation(child(node, "table"));
  Action action = act(flag(node, "permissive") ? ActionKind::kCreate : ActionKind::kRestrict,
                      {ObjectKind::kPolicy, table.schema, text(node, "policy_name")});
  if (action.kind == ActionKind::kRestrict) action.detail = ActionDetail::kRestrictivePolicy;
  action.on = table;
  analysis.actions.push_back(std::move(action));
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

// `columns` lists the privileges; empty means ALL.
void read_grant(const JsonValue& node, Analysis& analysis) {
  const bool grants = flag(node, "is_grant");
  const bool roles = node.contains("granted_roles");
  Action made = act(grants ? ActionKind::kGrant : ActionKind::kRestrict, {});
  if (!grants) made.detail = flag(node, "grant_option") ? ActionDetail::kRevokeGrantOption : ActionDetail::kRevoke;
  for (const auto& who : list(node, roles ? "grantee_roles" : "grantees")) {
    made.roles.push_back(text(child(who, "RoleSpec"), "rolename"));
  }
  for (const auto& right : list(node, "privileges")) {
    std::string name = text(child(right, "AccessPriv"), "priv_name");
    const JsonValue& only = list(child(right, "AccessPriv"), "cols");
    if (!only.empty()) made.parts.push_back(named_columns(strings(only), name));
    if (!name.empty()) made.columns.push_back(std::move(name));
  }
  for (const auto& entry : list(node, roles ? "granted_roles" : "objects")) {
    Action action = made;
    action.on = granted_on(node, entry);
    if (entry.contains("ObjectWithArgs")) action.type = signature_of(child(entry, "ObjectWithArgs"));
    analysis.actions.push_back(std::move(action));
  }
  if (analysis.actions.empty()) analysis.actions.push_back(std::move(made));
}

// `roles` and `columns` are set only for a GRANT on tables and views.
void read_default_privileges(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kAlterOther, {}, ActionDetail::kDefaultPrivileges);
  if (const auto& grant = child(node, "action"); flag(grant, "is_grant") && view(grant, "objtype") == "OBJECT_TABLE") {
    for (const auto& who : list(grant, "grantees")) action.roles.push_back(text(child(who, "RoleSpec"), "rolename"));
    for (const auto& right : list(grant, "privileges"))
      action.columns.push_back(text(child(right, "AccessPriv"), "priv_name"));
  }
  analysis.actions.push_back(std::move(action));
}

void read_create_role(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kCreate, {ObjectKind::kRole, "", text(node, "role")}));
}

void read_drop_role(const JsonValue& node, Analysis& analysis) {
  for (const auto& item : list(node, "roles")) {
    analysis.actions.push_back(
        act(ActionKind::kDrop, {ObjectKind::kRole, "", text(child(item, "RoleSpec"), "rolename")}));
  }
}

void read_drop_owned(const JsonValue& node, Analysis& analysis) {
  for (const auto& role : list(node, "roles")) {
    Action action = act(ActionKind::kDrop, {ObjectKind::kOther, "", text(child(role, "RoleSpec"), "rolename")},
                        ActionDetail::kOwnedBy);
    if (action.object.name.empty()) action.object.name = "the current role";
    action.cascade = text(node, "behavior") == "DROP_CASCADE";
    action.position = analysis.actions.size();
    analysis.actions.push_back(std::move(action));
  }
}

void read_alter_policy(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kOpaque, {}, ActionDetail::kAltersPolicy);
  action.on = relation(child(node, "table"));
  analysis.actions.push_back(std::move(action));
}

}  // namespace

Family rights() {
  using A = ActionKind;
  return {
      {"CreatePolicyStmt", read_policy},
      {"CreateRoleStmt", read_create_role},
      {"DropRoleStmt", read_drop_role},
      {"DropOwnedStmt", read_drop_owned},
      {"AlterPolicyStmt", read_alter_policy},
      {"GrantStmt", read_grant},
      {"GrantRoleStmt", read_grant},
      {"AlterDefaultPrivilegesStmt", read_default_privileges},
      {"AlterRoleStmt", plain<A::kAlterOther>},
      {"AlterRoleSetStmt", plain<A::kAlterOther>},
      {"AlterOwnerStmt", plain<A::kAlterOther>},
      {"SecLabelStmt", plain<A::kAlterOther>},
      {"ReassignOwnedStmt", plain<A::kAlterOther>},
  };
}

}  // namespace syzygy::migration::postgres
