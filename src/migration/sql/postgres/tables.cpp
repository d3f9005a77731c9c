// Tables and their indexes.
#include <algorithm>
#include <map>
#include <utility>

#include "migration/sql/conditions.h"
#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/rows.h"
#include "migration/sql/readers.h"

namespace syzygy::migration::postgres {
namespace {

// Each column that the expression names.
void add_columns(const JsonValue& expression, std::vector<std::string>& to) {
  const auto add = [&](std::string name) {
    if (!name.empty() && std::ranges::find(to, name) == to.end()) to.push_back(std::move(name));
  };
  add(text(expression, "name"));  // of an index or a partition's key: the column itself
  expression.walk([&](std::string_view key, const JsonValue& found) {
    if (key != "ColumnRef") return true;
    const JsonValue& fields = list(found, "fields");
    if (!fields.empty()) add(string_of(fields.back()));
    return false;
  });
}

Action alter_command(const ObjectName& object, const JsonValue& command, Analysis& analysis) {
  const std::string_view type = view(command, "subtype");
  const auto& definition = child(command, "def");
  const auto named = [&](ActionKind kind, ActionDetail detail = ActionDetail::kNone) {
    Action action = act(kind, object, detail);
    action.part = text(command, "name");
    action.if_exists = flag(command, "missing_ok");
    action.cascade = view(command, "behavior") == "DROP_CASCADE";
    return action;
  };
  if (type == "AT_AddColumn") {
    Action action = added_column(object, child(definition, "ColumnDef"));
    action.if_exists = flag(command, "missing_ok");
    return action;
  }
  if (type == "AT_DropColumn") return named(ActionKind::kDropColumn);
  if (type == "AT_SetNotNull") return named(ActionKind::kSetNotNull);
  if (type == "AT_DropNotNull") return named(ActionKind::kDropNotNull);
  if (type == "AT_ColumnDefault") {
    const bool sets = !definition.empty() && !is_null_constant(definition);
    Action action = named(sets ? ActionKind::kSetDefault : ActionKind::kDropDefault);
    if (sets) action.default_kind = default_kind(definition);
    return action;
  }
  if (type == "AT_AddIdentity" || type == "AT_SetIdentity") {
    Action action = named(type == "AT_AddIdentity" ? ActionKind::kSetDefault : ActionKind::kAlterOther);
    action.identity = true;
    return action;
  }
  if (type == "AT_DropIdentity" || type == "AT_DropExpression") return named(ActionKind::kDropDefault);
  // Only a grammar of PostgreSQL 17 gets here; for that of 15 newer_syntax.cpp writes it as SET DEFAULT.
  if (type == "AT_SetExpression") {
    Action action = named(ActionKind::kSetDefault, ActionDetail::kSetExpression);
    action.default_kind = default_kind(definition);
    return action;
  }
  if (type == "AT_AlterColumnType") {
    Action action = named(ActionKind::kAlterColumnType);
    action.type = type_name(child(child(definition, "ColumnDef"), "typeName"));
    const auto& with = child(child(definition, "ColumnDef"), "raw_default");
    auto casts = casts_of(with, action.part, action.type);
    action.converts = !with.empty() && !casts;
    if (casts) action.casts = std::move(*casts);
    action.collation = collation_of(child(definition, "ColumnDef"));
    return action;
  }
  if (type == "AT_AddConstraint") return added_constraint(object, child(definition, "Constraint"));
  if (type == "AT_DropConstraint") return named(ActionKind::kDropConstraint);
  if (type == "AT_ValidateConstraint") return named(ActionKind::kValidateConstraint);
  if (type == "AT_AttachPartition" || type == "AT_AddInherit") {
    Action action =
        named(ActionKind::kAttachPartition, type == "AT_AddInherit" ? ActionDetail::kInherit : ActionDetail::kNone);
    action.other = relation(type == "AT_AddInherit" ? child(definition, "RangeVar")
                                                    : child(child(definition, "PartitionCmd"), "name"));
    action.default_partition = flag(child(child(definition, "PartitionCmd"), "bound"), "is_default");
    return action;
  }
  if (type == "AT_DetachPartition" || type == "AT_DetachPartitionFinalize" || type == "AT_DropInherit") {
    Action action = named(ActionKind::kDetachPartition);
    const auto& partition = child(child(definition, "PartitionCmd"), "name");
    action.part = text(partition, "relname");
    action.other = relation(type == "AT_DropInherit" ? child(definition, "RangeVar") : partition);
    if (type == "AT_DropInherit") action.detail = ActionDetail::kNoInherit;
    if (type == "AT_DetachPartitionFinalize") action.detail = ActionDetail::kFinalize;
    action.concurrently = flag(child(definition, "PartitionCmd"), "concurrent");
    if (action.concurrently) refused_in_transaction(analysis, "ALTER TABLE ... DETACH PARTITION ... CONCURRENTLY");
    return action;
  }
  if (type.ends_with("RowSecurity")) {
    const bool on = type == "AT_EnableRowSecurity" || type == "AT_ForceRowSecurity";
    Action action = on ? named(ActionKind::kRestrict, ActionDetail::kEnableRowSecurity) : named(ActionKind::kGrant);
    action.new_name = type.contains("Force") ? "FORCE" : "ENABLE";
    return action;
  }
  if (type.ends_with("Trig") || type.ends_with("TrigAll") || type.ends_with("TrigUser") || type.ends_with("Rule")) {
    Action action = named(ActionKind::kOpaque, ActionDetail::kTogglesTriggers);
    action.new_name = type.starts_with("AT_Disable") ? "DISABLE" : "ENABLE";
    if (action.part.empty()) action.part = type.ends_with("User") ? "USER" : "ALL";
    return action;
  }
  static const std::map<std::string_view, ActionDetail> kOthers = {
      {"AT_SetTableSpace", ActionDetail::kSetTablespace},     {"AT_SetLogged", ActionDetail::kSetLogged},
      {"AT_SetUnLogged", ActionDetail::kSetUnlogged},         {"AT_SetAccessMethod", ActionDetail::kSetAccessMethod},
      {"AT_ReplicaIdentity", ActionDetail::kReplicaIdentity}, {"AT_SetRelOptions", ActionDetail::kSetOptions},
      {"AT_SetStorage", ActionDetail::kSetStorage},           {"AT_ChangeOwner", ActionDetail::kChangeOwner},
      {"AT_SetCompression", ActionDetail::kSetCompression},   {"AT_AlterConstraint", ActionDetail::kAlterConstraint},
  };
  const auto other = kOthers.find(type);
  return named(ActionKind::kAlterOther, other != kOthers.end() ? other->second : ActionDetail::kNone);
}

void read_alter_table(const JsonValue& node, Analysis& analysis) {
  const ObjectName object = relation(child(node, "relation"), kind_of(text(node, "objtype")));
  analysis.alters_table = true;
  analysis.actions.reserve(list(node, "cmds").size());
  for (const auto& item : list(node, "cmds")) {
    analysis.actions.push_back(alter_command(object, child(item, "AlterTableCmd"), analysis));
    analysis.actions.back().position = analysis.actions.size() - 1;
  }
}

void read_create_table(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kCreate, relation(child(node, "relation")));
  action.temporary = is_temporary(child(node, "relation"));
  action.if_exists = flag(node, "if_not_exists");
  if (view(node, "oncommit") == "ONCOMMIT_DROP") action.type = kEndsAtCommit;
  std::size_t position = 0;
  const auto add = [&](Action part) {
    part.position = position;
    action.parts.push_back(std::move(part));
  };
  const JsonValue& elements = list(node, "tableElts");
  action.parts.reserve(2 * elements.size());  // a column seldom has more than one constraint
  for (const auto& element : elements) {
    if (const auto& column = child(element, "ColumnDef"); !column.empty()) {
      Action added = added_column(action.object, column);
      std::vector<Action> constraints = std::exchange(added.parts, {});
      add(std::move(added));
      for (Action& constraint : constraints) add(std::move(constraint));
    }
    if (const auto& constraint = child(element, "Constraint"); !constraint.empty()) {
      add(added_constraint(action.object, constraint));
    }
    if (const auto& like = child(element, "TableLikeClause"); !like.empty()) {
      action.other = relation(child(like, "relation"));
      action.detail = ActionDetail::kLike;
    }
    ++position;
  }
  if (const JsonValue& parents = list(node, "inhRelations"); !parents.empty()) {
    action.other = relation(child(parents.front(), "RangeVar"));
    action.detail = node.contains("partbound") ? ActionDetail::kPartitionOf : ActionDetail::kInherits;
    action.default_partition = flag(child(node, "partbound"), "is_default");
  }
  if (node.contains("partspec")) {
    action.new_name = "PARTITION BY";
    for (const auto& key : list(child(node, "partspec"), "partParams")) {
      add_columns(child(key, "PartitionElem"), action.computed_from);
    }
  }
  analysis.actions.push_back(std::move(action));
}

void read_create_foreign_table(const JsonValue& node, Analysis& analysis) {
  read_create_table(child(node, "base"), analysis);
}

void read_create_table_as(const JsonValue& node, Analysis& analysis) {
  const auto& target = child(child(node, "into"), "rel");
  Action action = act(ActionKind::kCreate, relation(target, kind_of(text(node, "objtype"))));
  action.temporary = is_temporary(target);
  action.if_exists = flag(node, "if_not_exists");
  action.detail = ActionDetail::kAsQuery;
  action.part = given_twice(child(child(node, "query"), "SelectStmt"), list(child(node, "into"), "colNames"));
  if (view(child(node, "into"), "onCommit") == "ONCOMMIT_DROP") action.type = kEndsAtCommit;
  if (!flag(child(node, "into"), "skipData")) {  // WITH NO DATA leaves a view unreadable
    take_rows(child(child(node, "query"), "SelectStmt"), action);
    if (action.object.kind == ObjectKind::kMaterializedView) {
      action.columns = columns_of(child(node, "query"), list(child(node, "into"), "colNames"));
    }
  }
  analysis.actions.push_back(std::move(action));
  add_inner_changes(node, analysis);
}

void read_index(const JsonValue& node, Analysis& analysis) {
  const ObjectName table = relation(child(node, "relation"));
  Action action = act(ActionKind::kCreate, {ObjectKind::kIndex, table.schema, text(node, "idxname")});
  action.on = table;
  if (!flag(child(node, "relation"), "inh")) action.detail = ActionDetail::kOnOnly;
  action.type = text(node, "accessMethod");
  action.concurrently = flag(node, "concurrent");
  action.if_exists = flag(node, "if_not_exists");
  if (flag(node, "unique")) {
    action.constraint = ConstraintKind::kUnique;
    action.null_passes = !flag(node, "nulls_not_distinct");
  }
  for (const auto& element : list(node, "indexParams")) {
    action.columns.push_back(text(child(element, "IndexElem"), "name"));
    for (const auto& word : list(child(element, "IndexElem"), "opclass")) action.type += ' ' + string_of(word);
    if (!action.columns.back().empty()) continue;
    add_columns(child(element, "IndexElem"), action.computed_from);
    if (action.null_passes) action.spared_by.push_back(null_with(child(child(element, "IndexElem"), "expr")));
  }
  for (const auto& element : list(node, "indexIncludingParams")) {
    action.parts.push_back(named_columns({text(child(element, "IndexElem"), "name")}));
  }
  if (const auto& where = child(node, "whereClause"); !where.empty()) {
    add_columns(where, action.computed_from);
    action.check = condition_text(where);
    action.spared_by.push_back(left_out_with(where));
  }
  std::erase(action.spared_by, "");
  if (action.concurrently) refused_in_transaction(analysis, "CREATE INDEX CONCURRENTLY");
  analysis.actions.push_back(std::move(action));
}

}  // namespace

Family tables() {
  return {
      {"AlterTableStmt", read_alter_table},
      {"CreateStmt", read_create_table},
      {"CreateForeignTableStmt", read_create_foreign_table},
      {"CreateTableAsStmt", read_create_table_as},
      {"IndexStmt", read_index},
  };
}

}  // namespace syzygy::migration::postgres
