// CREATE, ALTER, DROP and RENAME of objects other than tables: views, functions, triggers, types, schemas and so on.
#include <algorithm>
#include <optional>

#include "base/join.h"
#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/views.h"

namespace syzygy::migration::postgres {
namespace {

constexpr std::size_t kArgumentsMax = 100;  // PostgreSQL's FUNC_MAX_ARGS

Operation domain_command(const JsonValue& node) {
  const std::string_view type = view(node, "subtype");
  if (type == "T" && node.contains("def")) return op::SetDefault{{default_kind(child(node, "def"))}};
  if (type == "T") return op::DropDefault{};
  if (type == "N") return op::DropNotNull{};
  if (type == "O" || type == "C") return op::SetNotNull{};  // also written as a constraint
  if (type == "X") return op::DropConstraint{};
  if (type == "V") return op::ValidateConstraint{};
  return op::AlterOther{};
}

void read_alter_domain(const JsonValue& node, Reading& analysis) {
  const ObjectName domain = qualified(list(node, "typeName"), ObjectKind::kDomain);
  const auto& constraint = child(child(node, "def"), "Constraint");
  if (view(node, "subtype") == "C" && view(constraint, "contype") != "CONSTR_NOTNULL") {
    analysis.actions.push_back(added_constraint(domain, constraint, {}));
  } else {
    add(analysis, domain_command(node), domain).part =
        constraint.empty() ? text(node, "name") : text(constraint, "conname");
  }
}

void read_alter_enum(const JsonValue& node, Reading& analysis) {
  const ObjectName type = qualified(list(node, "typeName"), ObjectKind::kType);
  if (const std::string old_value = text(node, "oldVal"); !old_value.empty()) {
    add(analysis, op::RenameEnumValue{{text(node, "newVal")}}, type).part = old_value;
    return;
  }
  Action& action = add(analysis, op::AddEnumValue{}, type);
  action.part = text(node, "newVal");
  action.if_exists = flag(node, "skipIfNewValExists");
}

void read_view(const JsonValue& node, Reading& analysis) {
  op::CreateView created;
  created.or_replace = flag(node, "replace");
  read_view_columns(child(node, "query"), list(node, "aliases"), created);
  created.repeated_column = given_twice(child(child(node, "query"), "SelectStmt"), list(node, "aliases"));
  const auto& name = child(node, "view");
  add(analysis, std::move(created), relation(name, ObjectKind::kView)).temporary = is_temporary(name);
}

void read_trigger(const JsonValue& node, Reading& analysis) {
  // The bits of pg_trigger.tgtype.
  constexpr std::int64_t kBefore = 1 << 1;
  constexpr std::int64_t kInsertEvent = 1 << 2;
  constexpr std::int64_t kDeleteEvent = 1 << 3;
  constexpr std::int64_t kUpdateEvent = 1 << 4;
  op::CreateTrigger trigger;
  trigger.or_replace = flag(node, "replace");
  trigger.is_constraint = flag(node, "isconstraint");
  trigger.for_each_row = flag(node, "row");
  if ((number(node, "events") & kUpdateEvent) != 0) trigger.fires_on_update = strings(list(node, "columns"));
  trigger.fires_on_insert = (number(node, "events") & kInsertEvent) != 0;
  trigger.fires_on_delete = (number(node, "events") & kDeleteEvent) != 0;
  trigger.is_before = (number(node, "timing") & kBefore) != 0;
  trigger.function = qualified(list(node, "funcname"), ObjectKind::kFunction);
  trigger.arguments = strings(list(node, "args"));
  node.walk([&](std::string_view key, const JsonValue& found) {
    if (key == "ColumnRef" && list(found, "fields").size() == 2)
      trigger.condition.push_back(string_of(list(found, "fields").back()));
    return true;
  });
  const ObjectName table = relation(child(node, "relation"));
  add(analysis, std::move(trigger), {ObjectKind::kTrigger, table.schema, text(node, "trigname")}).on = table;
}

// The argument types that distinguish overloads.
std::string signature(const std::vector<std::string>& types) {
  std::string all;
  for (const std::string& type : types) {
    append_item(all, ",", type.substr(0, type.find_first_of("([")));  // varchar(9) is varchar here
    if (type.ends_with("[]")) all += "[]";
  }
  return "(" + all + ")";
}

std::optional<bool> declared_stable(const JsonValue& options) {
  const std::string_view said = view_of(option_value(options, "volatility"));
  return said.empty() ? std::nullopt : std::optional(said != "volatile");
}

void read_alter_function(const JsonValue& node, Reading& analysis) {
  const auto& routine = child(node, "func");
  op::AlterRoutine change;
  change.signature = signature_of(routine);
  change.stable = declared_stable(list(node, "actions"));
  change.security_definer = flag(child(option_value(list(node, "actions"), "security"), "Boolean"), "boolval");
  add(analysis, std::move(change), qualified(list(routine, "objname"), ObjectKind::kFunction));
}

void read_function(const JsonValue& node, Reading& analysis) {
  op::CreateRoutine routine;
  routine.or_replace = flag(node, "replace");
  const auto& result = child(node, "returnType");
  routine.returns = (flag(result, "setof") ? "setof " : "") + type_name(result);
  std::vector<std::string> types;
  std::size_t required = 0;
  std::size_t accepted = 0;
  for (const auto& item : list(node, "parameters")) {
    const auto& parameter = child(item, "FunctionParameter");
    const std::string_view mode = view(parameter, "mode");
    const std::string type = type_name(child(parameter, "argType"));
    const bool input = mode != "FUNC_PARAM_OUT" && mode != "FUNC_PARAM_TABLE";
    if (!input || mode == "FUNC_PARAM_INOUT") routine.returns += ", " + text(parameter, "name") + " " + type;
    if (input) {
      types.push_back(type);
      routine.parameters.push_back(text(parameter, "name"));
    }
    if (!input && !flag(node, "is_procedure")) continue;  // CALL also passes the output parameters
    if (!parameter.contains("defexpr")) ++required;
    accepted += mode == "FUNC_PARAM_VARIADIC" ? kArgumentsMax : 1;
  }
  routine.signature = signature(types);
  routine.arguments_min = static_cast<std::uint16_t>(std::min(required, kArgumentsMax));
  routine.arguments_max = static_cast<std::uint16_t>(std::min(accepted, kArgumentsMax));
  routine.stable = declared_stable(list(node, "options")).value_or(false);
  routine.for_triggers = type_name(result) == "trigger";
  add(analysis, std::move(routine), qualified(list(node, "funcname"), ObjectKind::kFunction));
}

// Unqualified names inside CREATE SCHEMA belong to that schema.
void put_into(const std::string& schema, Action& action) {
  for (ObjectName* name : {&action.object, &action.on, &action.other}) {
    if (!name->name.empty() && name->schema.empty()) name->schema = schema;
  }
  if (auto* const whole = action.as<op::Parts>()) {
    for (Action& part : whole->parts) put_into(schema, part);
  }
}

void read_create_schema(const JsonValue& node, Reading& analysis) {
  const std::string schema =
      node.contains("schemaname") ? text(node, "schemaname") : text(child(node, "authrole"), "rolename");
  add(analysis, op::CreateOther{}, {ObjectKind::kSchema, "", schema}).if_exists = flag(node, "if_not_exists");
  analysis.source = {};
  for (const auto& element : list(node, "schemaElts")) {
    const std::size_t first = analysis.actions.size();
    read_statement(element, analysis);
    for (std::size_t i = first; i < analysis.actions.size(); ++i) put_into(schema, analysis.actions[i]);
  }
}

void read_drop(const JsonValue& node, Reading& analysis) {
  const std::string type = text(node, "removeType");
  const ObjectKind kind = kind_of(type);

  for (const auto& entry : list(node, "objects")) {
    Action& action = add(analysis, op::Drop{});
    op::Drop& drop = *action.as<op::Drop>();
    if (belongs_to_table(kind)) {  // [schema, table, name]
      const JsonValue& names = list(child(entry, "List"), "items");
      action.on = qualified(names, ObjectKind::kTable, 1);
      action.object = {kind, action.on.schema, names.empty() ? std::string() : string_of(names.back())};
    } else if (entry.contains("ObjectWithArgs")) {
      const auto& routine = child(entry, "ObjectWithArgs");
      action.object = qualified(list(routine, "objname"), kind);
      if (kind == ObjectKind::kFunction) drop.signature = signature_of(routine);
    } else if (entry.contains("TypeName")) {
      action.object = qualified(list(child(entry, "TypeName"), "names"), kind);
    } else if (entry.contains("String")) {
      action.object = {kind, "", string_of(entry)};
    } else {
      action.object = qualified(list(child(entry, "List"), "items"), kind);
    }
    if (kind == ObjectKind::kOther) drop.kind_name = spoken(type);
    action.concurrently = flag(node, "concurrent");
    action.if_exists = flag(node, "missing_ok");
    action.cascade = text(node, "behavior") == "DROP_CASCADE";
    action.position = analysis.actions.size() - 1;
    if (action.concurrently) refused_in_transaction(analysis, "DROP INDEX CONCURRENTLY");
  }
}

// The object of ALTER ... RENAME or SET SCHEMA, if it is not a relation.
ObjectName altered_object(const JsonValue& entry, ObjectKind kind) {
  const JsonValue& names = entry.contains("ObjectWithArgs") ? list(child(entry, "ObjectWithArgs"), "objname")
                           : entry.contains("TypeName")     ? list(child(entry, "TypeName"), "names")
                                                            : list(child(entry, "List"), "items");
  return names.empty() ? ObjectName{kind, "", string_of(entry)} : qualified(names, kind);
}

Operation renamed_part(std::string_view type, const op::Rename& rename) {
  if (type == "OBJECT_TABCONSTRAINT" || type == "OBJECT_DOMCONSTRAINT") return op::RenameConstraint{rename};
  return type == "OBJECT_ATTRIBUTE" ? Operation(op::RenameAttribute{rename}) : op::RenameColumn{rename};
}

void read_rename(const JsonValue& node, Reading& analysis) {
  const std::string_view type = view(node, "renameType");
  const ObjectKind kind = type == "OBJECT_DOMCONSTRAINT" ? ObjectKind::kDomain : kind_of(type);
  const op::Rename rename{text(node, "newname")};
  const std::string part = text(node, "subname");
  Action& action = add(analysis, op::RenameObject{rename}, {kind, "", part});  // as for a schema, role or database
  if (node.contains("relation")) {
    const ObjectKind owner = kind_of(text(node, "relationType"));
    action.object = relation(child(node, "relation"), kind != ObjectKind::kOther ? kind : owner);
    action.only = is_only(child(node, "relation"));
  } else if (node.contains("object")) {
    action.object = altered_object(child(node, "object"), kind);
  } else {
    return;
  }
  if (belongs_to_table(kind)) {
    action.on = relation(child(node, "relation"));
    action.object.name = part;
  } else if (!part.empty()) {
    if (action.object.kind == ObjectKind::kOther) action.object.kind = ObjectKind::kTable;
    action.part = part;
    action.operation = renamed_part(type, rename);
  }
}

void read_set_schema(const JsonValue& node, Reading& analysis) {
  const ObjectKind kind = kind_of(text(node, "objectType"));
  add(analysis, op::SetSchema{text(node, "newschema")},
      node.contains("relation") ? relation(child(node, "relation"), kind)
                                : altered_object(child(node, "object"), kind));
}

void read_create_domain(const JsonValue& node, Reading& analysis) {
  const ObjectName name = qualified(list(node, "domainname"), ObjectKind::kDomain);
  op::CreateDomain domain;
  domain.base_type = type_name(child(node, "typeName"));
  for (const auto& item : list(node, "constraints")) {
    const auto& constraint = child(item, "Constraint");
    const std::string type = text(constraint, "contype");
    if (type == "CONSTR_DEFAULT") domain.default_kind = default_kind(child(constraint, "raw_expr"));
    if (type == "CONSTR_CHECK") domain.parts.push_back(added_constraint(name, constraint, {}));
    if (type == "CONSTR_NOTNULL") domain.parts.emplace_back(op::SetNotNull{}, name);
  }
  add(analysis, std::move(domain), name);
}

void read_define(const JsonValue& node, Reading& analysis) {
  const ObjectName name = qualified(list(node, "defnames"), kind_of(text(node, "kind")));
  const op::Create create{.or_replace = flag(node, "replace")};
  op::CreateRoutine aggregate;
  aggregate.or_replace = create.or_replace;
  add(analysis, name.kind == ObjectKind::kFunction ? Operation(aggregate) : op::CreateOther{create, {}}, name)
      .if_exists = flag(node, "if_not_exists");
}

void read_create_enum(const JsonValue& node, Reading& analysis) {
  add(analysis, op::CreateEnum{{}, strings(list(node, "vals"))}, qualified(list(node, "typeName"), ObjectKind::kType));
}

// One whose name is a list of String nodes, or a RangeVar, under a key.
template <ObjectKind object, const char* key>
void created(const JsonValue& node, Reading& analysis) {
  const bool is_list = node.contains(key) && node.find(key)->is_array();
  const ObjectName name = is_list ? qualified(list(node, key), object) : relation(child(node, key), object);
  add(analysis, op::CreateOther{}, name).if_exists = flag(node, "if_not_exists");
}

constexpr char kExtensionName[] = "extname", kServerName[] = "servername", kTypeName[] = "typeName",
               kTypeVar[] = "typevar", kSequence[] = "sequence";

void read_comment(const JsonValue& node, Reading& analysis) {
  const JsonValue& names = list(child(child(node, "object"), "List"), "items");
  if (view(node, "objtype") == "OBJECT_COLUMN" && !names.empty()) {
    add(analysis, op::CommentOnColumn{{}, string_of(names.back())}).other = qualified(names, ObjectKind::kTable, 1);
  } else {
    add(analysis, op::AlterOther{});
  }
}

void read_create_sequence(const JsonValue& node, Reading& analysis) {
  const std::string increment = number_option(list(node, "options"), "increment");
  const ObjectName name = relation(child(node, "sequence"), ObjectKind::kSequence);
  add(analysis, op::CreateOther{{}, {increment.empty() ? "1" : increment}}, name).if_exists =
      flag(node, "if_not_exists");
}

void read_alter_sequence(const JsonValue& node, Reading& analysis) {
  const op::AlterSequence altered{{}, {number_option(list(node, "options"), "increment")}};
  add(analysis, altered).other = relation(child(node, "sequence"), ObjectKind::kSequence);
}

void read_rule(const JsonValue& node, Reading& analysis) {
  add(analysis, op::CreateRule{}, {ObjectKind::kRule, "", text(node, "rulename")}).on =
      relation(child(node, "relation"));
}

}  // namespace

std::string signature_of(const JsonValue& routine) {
  if (flag(routine, "args_unspecified")) return {};
  std::vector<std::string> types;
  for (const auto& taken : list(routine, "objargs")) types.push_back(type_name(child(taken, "TypeName")));
  return signature(types);
}

Family definitions() {
  using O = ObjectKind;
  return {
      {"AlterDomainStmt", read_alter_domain},
      {"AlterEnumStmt", read_alter_enum},
      {"ViewStmt", read_view},
      {"CreateTrigStmt", read_trigger},
      {"CreateFunctionStmt", read_function},
      {"CreateSchemaStmt", read_create_schema},
      {"CreateDomainStmt", read_create_domain},
      {"DefineStmt", read_define},
      {"RuleStmt", read_rule},
      {"DropStmt", read_drop},
      {"RenameStmt", read_rename},
      {"AlterObjectSchemaStmt", read_set_schema},
      {"CreateEnumStmt", read_create_enum},
      {"CreateRangeStmt", created<O::kType, kTypeName>},
      {"CompositeTypeStmt", created<O::kType, kTypeVar>},
      {"CreateSeqStmt", read_create_sequence},
      {"CreateExtensionStmt", named<op::CreateOther, O::kExtension, kExtensionName>},
      {"CreateForeignServerStmt", named<op::CreateOther, O::kOther, kServerName>},
      {"CreateCastStmt", plain<op::CreateOther, O::kOther>},
      {"CreateOpClassStmt", plain<op::CreateOther, O::kOther>},
      {"CreateOpFamilyStmt", plain<op::CreateOther, O::kOther>},
      {"CreateConversionStmt", plain<op::CreateOther, O::kOther>},
      {"CreateTransformStmt", plain<op::CreateOther, O::kOther>},
      {"CreateStatsStmt", plain<op::CreateOther, O::kOther>},
      {"CreateAmStmt", plain<op::CreateOther, O::kOther>},
      {"CreatePLangStmt", plain<op::CreateOther, O::kOther>},
      {"CreateFdwStmt", plain<op::CreateOther, O::kOther>},
      {"CreateUserMappingStmt", plain<op::CreateOther, O::kOther>},
      {"ImportForeignSchemaStmt", plain<op::CreateOther, O::kOther>},
      {"DropUserMappingStmt", plain<op::Drop, O::kOther>},
      {"CreateEventTrigStmt", plain<op::ChangeEventTrigger>},
      {"AlterEventTrigStmt", plain<op::ChangeEventTrigger>},
      {"AlterSeqStmt", read_alter_sequence},
      {"AlterFunctionStmt", read_alter_function},
      {"AlterExtensionStmt", plain<op::UpdateExtension>},
      {"AlterExtensionContentsStmt", plain<op::AlterOther>},
      {"AlterTypeStmt", plain<op::AlterOther>},
      {"AlterOperatorStmt", plain<op::AlterOther>},
      {"AlterOpFamilyStmt", plain<op::AlterOther>},
      {"AlterStatsStmt", plain<op::AlterOther>},
      {"AlterCollationStmt", plain<op::AlterOther>},
      {"AlterTSDictionaryStmt", plain<op::AlterOther>},
      {"AlterTSConfigurationStmt", plain<op::AlterOther>},
      {"AlterFdwStmt", plain<op::AlterOther>},
      {"AlterForeignServerStmt", plain<op::AlterOther>},
      {"AlterUserMappingStmt", plain<op::AlterOther>},
      {"AlterObjectDependsStmt", plain<op::AlterOther>},
      {"CommentStmt", read_comment},
  };
}

}  // namespace syzygy::migration::postgres
