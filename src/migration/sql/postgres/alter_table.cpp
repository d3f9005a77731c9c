// The commands of ALTER TABLE, and of ALTER INDEX, VIEW, SEQUENCE and TYPE, which share its grammar.
#include <map>
#include <optional>
#include <utility>

#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/families.h"

namespace syzygy::migration::postgres {
namespace {

op::AlterColumnType changed_type(const JsonValue& command) {
  const auto& column = child(child(command, "def"), "ColumnDef");
  const auto& with = child(column, "raw_default");
  op::AlterColumnType change;
  change.type = type_name(child(column, "typeName"));
  change.collation = collation_of(column);
  auto casts = casts_of(with, view(command, "name"), change.type);
  change.converts = !with.empty() && !casts;
  if (casts) change.casts = std::move(*casts);
  return change;
}

std::optional<Operation> column_command(std::string_view type, const JsonValue& command) {
  const auto& definition = child(command, "def");
  if (type == "AT_DropColumn") return op::DropColumn{};
  if (type == "AT_SetNotNull") return op::SetNotNull{};
  if (type == "AT_DropNotNull") return op::DropNotNull{};
  if (type == "AT_AlterColumnType") return changed_type(command);
  if (type == "AT_AddIdentity") return op::AddIdentity{};
  if (type == "AT_DropIdentity" || type == "AT_DropExpression") return op::DropDefault{};
  if (type == "AT_SetExpression") return op::SetExpression{{{default_kind(definition)}}};
  if (type != "AT_ColumnDefault") return std::nullopt;
  if (definition.empty() || is_null_constant(definition)) return op::DropDefault{};
  return op::SetDefault{column_default(definition)};
}

std::optional<Operation> inheritance_command(std::string_view type, const JsonValue& definition) {
  if (type == "AT_AddInherit") return op::Inherit{};
  if (type == "AT_DropInherit") return op::NoInherit{};
  if (type.starts_with("AT_DetachPartition")) return op::DetachPartition{{}, type.ends_with("Finalize")};
  if (type != "AT_AttachPartition") return std::nullopt;
  return op::AttachPartition{{}, flag(child(child(definition, "PartitionCmd"), "bound"), "is_default")};
}

op::AlterRelation changed_property(std::string_view type, const JsonValue& definition) {
  using enum op::AlterRelation::Property;
  static const std::map<std::string_view, op::AlterRelation::Property> kProperties = {
      {"AT_SetTableSpace", kTablespace},     {"AT_SetLogged", kLogged},         {"AT_SetUnLogged", kUnlogged},
      {"AT_SetAccessMethod", kAccessMethod}, {"AT_SetRelOptions", kOptions},    {"AT_ResetRelOptions", kResetOptions},
      {"AT_SetStatistics", kPlannerHints},   {"AT_SetOptions", kPlannerHints},  {"AT_ResetOptions", kPlannerHints},
      {"AT_ClusterOn", kPlannerHints},       {"AT_DropCluster", kPlannerHints}, {"AT_ChangeOwner", kOwner},
      {"AT_AlterConstraint", kConstraint},   {"AT_SetIdentity", kIdentity},     {"AT_SetStorage", kColumnStorage},
      {"AT_SetCompression", kColumnStorage},
  };
  op::AlterRelation change;
  if (const auto found = kProperties.find(type); found != kProperties.end()) change.property = found->second;
  if (change.property == kIdentity)
    change.increment = number_option(list(child(definition, "List"), "items"), "increment");
  if (change.property != kOptions && change.property != kResetOptions) return change;
  for (const auto& option : list(child(definition, "List"), "items")) {
    change.options.push_back(text(child(option, "DefElem"), "defname"));
  }
  return change;
}

Operation table_command(std::string_view type, const JsonValue& command) {
  if (auto operation = column_command(type, command)) return std::move(*operation);
  if (auto operation = inheritance_command(type, child(command, "def"))) return std::move(*operation);
  if (type == "AT_DropConstraint") return op::DropConstraint{};
  if (type == "AT_ValidateConstraint") return op::ValidateConstraint{};
  const op::RowSecurity security{.force = type.contains("Force")};
  if (type == "AT_EnableRowSecurity" || type == "AT_ForceRowSecurity") return op::EnableRowSecurity{{}, security};
  if (type.ends_with("RowSecurity")) return op::DisableRowSecurity{{}, security};
  if (type.contains("Trig") || type.ends_with("Rule")) {
    return op::ToggleTriggers{
        {}, !type.starts_with("AT_Disable"), type.ends_with("Rule"), type.contains("Always"), type.contains("Replica")};
  }
  return changed_property(type, child(command, "def"));
}

Action add_constraint_command(const ObjectName& table, const JsonValue& constraint, const SourceText& source) {
  Action action = added_constraint(table, constraint, source);
  const auto& added = action.get<op::AddConstraint>();
  if (view(constraint, "contype") == "CONSTR_NOTNULL" && !added.not_valid) {
    Action set(op::SetNotNull{action.part}, table);
    set.part = added.only_not_null;
    return set;
  }
  if (is_unenforced(constraint)) {
    using enum op::AlterRelation::Property;
    op::AlterRelation change;
    change.property = added.kind == ConstraintKind::kCheck ? kUnenforcedCheck : kUnenforcedKey;
    action.operation = change;
  }
  return action;
}

Action enforce_command(const ObjectName& table, const JsonValue& change) {
  op::AlterRelation with_deferrability;
  with_deferrability.property = op::AlterRelation::Property::kEnforcement;
  Action action(flag(change, "alterDeferrability") ? Operation(with_deferrability) : op::ValidateConstraint{true},
                table);
  action.part = text(change, "conname");
  return action;
}

Action alter_command(const ObjectName& object, const JsonValue& command, const SourceText& source) {
  const std::string_view type = view(command, "subtype");
  const auto& definition = child(command, "def");
  if (type == "AT_AddColumn") return added_column(object, child(definition, "ColumnDef"), Unenforced::kOmit, source);
  if (type == "AT_AddConstraint") return add_constraint_command(object, child(definition, "Constraint"), source);
  if (const auto& change = child(definition, "ATAlterConstraint");
      flag(change, "is_enforced") && flag(change, "alterEnforceability")) {
    return enforce_command(object, change);
  }
  Action action(table_command(type, command), object);
  action.part = text(command, "name");
  action.cascade = view(command, "behavior") == "DROP_CASCADE";
  if (action.is<op::Attach, op::Detach>()) {
    const auto& partition = child(definition, "PartitionCmd");
    action.other = relation(partition.empty() ? child(definition, "RangeVar") : child(partition, "name"));
    action.concurrently = flag(partition, "concurrent");
    if (action.is<op::DetachPartition>()) action.part = action.other.name;
  }
  if (action.is<op::ToggleTriggers>() && action.part.empty()) action.part = type.ends_with("User") ? "USER" : "ALL";
  return action;
}

void read_alter_table(const JsonValue& node, Reading& analysis) {
  const ObjectName object = relation(child(node, "relation"), kind_of(text(node, "objtype")));
  analysis.alters_table = true;
  analysis.actions.reserve(list(node, "cmds").size());
  for (const auto& item : list(node, "cmds")) {
    const auto& command = child(item, "AlterTableCmd");
    Action& action = analysis.actions.emplace_back(alter_command(object, command, analysis.source));
    action.if_exists = flag(command, "missing_ok");
    action.only = is_only(child(node, "relation"));
    action.position = analysis.actions.size() - 1;
    if (action.concurrently) refused_in_transaction(analysis, "ALTER TABLE ... DETACH PARTITION ... CONCURRENTLY");
  }
}

}  // namespace

Family alter_table() {
  return {{"AlterTableStmt", read_alter_table}, {"AlterTableMoveAllStmt", plain<op::MoveAllRelations>}};
}

}  // namespace syzygy::migration::postgres
