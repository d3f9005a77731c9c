// CREATE, ALTER, DROP and RENAME of objects other than tables: views, functions, triggers, types, schemas and so on.
#include <algorithm>

#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/families.h"

namespace syzygy::migration::postgres {
namespace {

constexpr std::size_t kArgumentsMax = 100;  // PostgreSQL's FUNC_MAX_ARGS

void read_alter_domain(const JsonValue& node, Analysis& analysis) {
  const ObjectName domain = qualified(list(node, "typeName"), ObjectKind::kDomain);
  const std::string type = text(node, "subtype");
  Action action = act(ActionKind::kAlterOther, domain);
  if (type == "T") action.kind = node.contains("def") ? ActionKind::kSetDefault : ActionKind::kDropDefault;
  if (type == "T") action.default_kind = default_kind(child(node, "def"));
  if (type == "N") action.kind = ActionKind::kDropNotNull;
  if (type == "O") action.kind = ActionKind::kSetNotNull;
  const auto& constraint = child(child(node, "def"), "Constraint");
  if (type == "C") action = added_constraint(domain, constraint);
  if (type == "C" && text(constraint, "contype") == "CONSTR_NOTNULL")
    action.kind = ActionKind::kSetNotNull;  // PostgreSQL 17's
  if (type == "X") action.kind = ActionKind::kDropConstraint;
  if (type == "V") action.kind = ActionKind::kValidateConstraint;
  if (type == "X" || type == "V") action.part = text(node, "name");
  analysis.actions.push_back(std::move(action));
}

void read_alter_enum(const JsonValue& node, Analysis& analysis) {
  const std::string old_value = text(node, "oldVal");
  Action action = act(old_value.empty() ? ActionKind::kAddEnumValue : ActionKind::kRename,
                      qualified(list(node, "typeName"), ObjectKind::kType));
  action.part = old_value.empty() ? text(node, "newVal") : old_value;
  action.if_exists = flag(node, "skipIfNewValExists");
  if (!old_value.empty()) {
    action.new_name = text(node, "newVal");
    action.detail = ActionDetail::kEnumValue;
  }
  analysis.actions.push_back(std::move(action));
}

void read_view(const JsonValue& node, Analysis& analysis) {
  Action action = act(flag(node, "replace") ? ActionKind::kReplace : ActionKind::kCreate,
                      relation(child(node, "view"), ObjectKind::kView));
  action.temporary = is_temporary(child(node, "view"));
  action.columns = columns_of(child(node, "query"), list(node, "aliases"));
  action.part = given_twice(child(child(node, "query"), "SelectStmt"), list(node, "aliases"));
  analysis.actions.push_back(std::move(action));
}

void read_trigger(const JsonValue& node, Analysis& analysis) {
  const ObjectName table = relation(child(node, "relation"));
  Action action = act(flag(node, "replace") ? ActionKind::kReplace : ActionKind::kCreate,
                      {ObjectKind::kTrigger, table.schema, text(node, "trigname")});
  action.on = table;
  if (flag(node, "isconstraint")) action.constraint = ConstraintKind::kTrigger;
  constexpr std::int64_t kUpdateEvent = 1 << 4;  // TRIGGER_TYPE_UPDATE
  if ((number(node, "events") & kUpdateEvent) != 0) action.fires_on_update = strings(list(node, "columns"));
  analysis.actions.push_back(std::move(action));
}

// The argument types that distinguish overloads.
std::string signature(const std::vector<std::string>& types) {
  std::string all;
  for (const std::string& type : types) {
    all += (all.empty() ? "" : ",") + type.substr(0, type.find_first_of("(["));  // varchar(9) is varchar here
    if (type.ends_with("[]")) all += "[]";
  }
  return "(" + all + ")";
}

DefaultKind declared_volatility(const JsonValue& options) {
  const std::string_view said = view_of(option_value(options, "volatility"));
  return said.empty() ? DefaultKind::kNone : said == "volatile" ? DefaultKind::kVolatile : DefaultKind::kStable;
}

void read_alter_function(const JsonValue& node, Analysis& analysis) {
  const auto& routine = child(node, "func");
  Action action = act(ActionKind::kAlterOther, qualified(list(routine, "objname"), ObjectKind::kFunction));
  action.type = signature_of(routine);
  action.default_kind = declared_volatility(list(node, "actions"));
  if (flag(child(option_value(list(node, "actions"), "security"), "Boolean"), "boolval"))
    action.detail = ActionDetail::kSecurityDefiner;
  analysis.actions.push_back(std::move(action));
}

void read_function(const JsonValue& node, Analysis& analysis) {
  Action action = act(flag(node, "replace") ? ActionKind::kReplace : ActionKind::kCreate,
                      qualified(list(node, "funcname"), ObjectKind::kFunction));
  const auto& result = child(node, "returnType");
  action.returns = (flag(result, "setof") ? "setof " : "") + type_name(result);
  std::vector<std::string> types;
  std::size_t required = 0;
  std::size_t accepted = 0;
  for (const auto& item : list(node, "parameters")) {
    const auto& parameter = child(item, "FunctionParameter");
    const std::string_view mode = view(parameter, "mode");
    const std::string type = type_name(child(parameter, "argType"));
    const bool input = mode != "FUNC_PARAM_OUT" && mode != "FUNC_PARAM_TABLE";
    if (!input || mode == "FUNC_PARAM_INOUT") action.returns += ", " + text(parameter, "name") + " " + type;
    if (input) {
      types.push_back(type);
      action.columns.push_back(text(parameter, "name"));
    }
    if (!input && !flag(node, "is_procedure")) continue;  // CALL also passes the output parameters
    if (!parameter.contains("defexpr")) ++required;
    accepted += mode == "FUNC_PARAM_VARIADIC" ? kArgumentsMax : 1;
  }
  action.type = signature(types);
  action.arguments_min = static_cast<std::uint16_t>(std::min(required, kArgumentsMax));
  action.arguments_max = static_cast<std::uint16_t>(std::min(accepted, kArgumentsMax));
  action.default_kind = declared_volatility(list(node, "options"));
  if (type_name(result) == "trigger") action.detail = ActionDetail::kTriggerFunction;
  analysis.actions.push_back(std::move(action));
}

// Unqualified names inside CREATE SCHEMA belong to that schema.
void put_into(const std::string& schema, Action& action) {
  for (ObjectName* name : {&action.object, &action.on, &action.other}) {
    if (!name->name.empty() && name->schema.empty()) name->schema = schema;
  }
  for (Action& part : action.parts) put_into(schema, part);
}

void read_create_schema(const JsonValue& node, Analysis& analysis) {
  const std::string schema =
      node.contains("schemaname") ? text(node, "schemaname") : text(child(node, "authrole"), "rolename");
  analysis.actions.push_back(act(ActionKind::kCreate, {ObjectKind::kSchema, "", schema}));
  analysis.actions.back().if_exists = flag(node, "if_not_exists");
  for (const auto& element : list(node, "schemaElts")) {
    const std::size_t first = analysis.actions.size();
    read_statement(element, analysis);
    for (std::size_t i = first; i < analysis.actions.size(); ++i) put_into(schema, analysis.actions[i]);
  }
}

void read_drop(const JsonValue& node, Analysis& analysis) {
  const std::string type = text(node, "removeType");
  const ObjectKind kind = kind_of(type);
  const bool belongs_to_table =
      kind == ObjectKind::kTrigger || kind == ObjectKind::kPolicy || kind == ObjectKind::kRule;
  for (const auto& entry : list(node, "objects")) {
    Action action = act(ActionKind::kDrop);
    if (belongs_to_table) {  // [schema, table, name]
      const JsonValue& names = list(child(entry, "List"), "items");
      action.on = qualified(names, ObjectKind::kTable, 1);
      action.object = {kind, action.on.schema, names.empty() ? std::string() : string_of(names.back())};
    } else if (entry.contains("ObjectWithArgs")) {
      const auto& routine = child(entry, "ObjectWithArgs");
      action.object = qualified(list(routine, "objname"), kind);
      if (kind == ObjectKind::kFunction) action.type = signature_of(routine);
    } else if (entry.contains("TypeName")) {
      action.object = qualified(list(child(entry, "TypeName"), "names"), kind);
    } else if (entry.contains("String")) {
      action.object = {kind, "", string_of(entry)};
    } else {
      action.object = qualified(list(child(entry, "List"), "items"), kind);
    }
    if (kind == ObjectKind::kOther) {
      action.detail = ActionDetail::kOtherObject;
      action.detail_text = spoken(type);
    }
    action.concurrently = flag(node, "concurrent");
    action.if_exists = flag(node, "missing_ok");
    action.cascade = text(node, "behavior") == "DROP_CASCADE";
    action.position = analysis.actions.size();
    if (action.concurrently) refused_in_transaction(analysis, "DROP INDEX CONCURRENTLY");
    analysis.actions.push_back(std::move(action));
  }
}

void read_rename(const JsonValue& node, Analysis& analysis) {
  const std::string type = text(node, "renameType");
  Action action = act(ActionKind::kRename);
  action.new_name = text(node, "newname");
  const std::string part = text(node, "subname");
  if (node.contains("relation")) {
    const ObjectKind owner = kind_of(text(node, "relationType"));
    const ObjectKind kind = kind_of(type);
    action.object = relation(child(node, "relation"), kind != ObjectKind::kOther ? kind : owner);
    if (kind == ObjectKind::kTrigger || kind == ObjectKind::kPolicy || kind == ObjectKind::kRule) {
      action.on = relation(child(node, "relation"));
      action.object.name = part;
    } else if (!part.empty()) {
      if (action.object.kind == ObjectKind::kOther) action.object.kind = ObjectKind::kTable;
      action.part = part;
      action.detail = type == "OBJECT_TABCONSTRAINT" ? ActionDetail::kConstraint
                      : type == "OBJECT_ATTRIBUTE"   ? ActionDetail::kAttribute
                                                     : ActionDetail::kColumn;
    }
  } else if (node.contains("object")) {
    const auto& entry = child(node, "object");
    const JsonValue& names = entry.contains("ObjectWithArgs") ? list(child(entry, "ObjectWithArgs"), "objname")
                             : entry.contains("TypeName")     ? list(child(entry, "TypeName"), "names")
                                                              : list(child(entry, "List"), "items");
    action.object = qualified(names, type == "OBJECT_DOMCONSTRAINT" ? ObjectKind::kDomain : kind_of(type));
    if (names.empty()) action.object.name = text(child(entry, "String"), "sval");
    if (type == "OBJECT_DOMCONSTRAINT") {
      action.part = part;
      action.detail = ActionDetail::kConstraint;
    }
  } else {
    action.object = {kind_of(type), "", part};  // schema, role, database
  }
  analysis.actions.push_back(std::move(action));
}

void read_set_schema(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kSetSchema, relation(child(node, "relation"), kind_of(text(node, "objectType"))));
  if (!node.contains("relation")) {
    const auto& entry = child(node, "object");
    const JsonValue& names = entry.contains("ObjectWithArgs") ? list(child(entry, "ObjectWithArgs"), "objname")
                                                              : list(child(entry, "List"), "items");
    action.object = qualified(names, kind_of(text(node, "objectType")));
    if (names.empty()) action.object.name = text(child(entry, "String"), "sval");
  }
  action.new_name = text(node, "newschema");
  analysis.actions.push_back(std::move(action));
}

void read_create_domain(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kCreate, qualified(list(node, "domainname"), ObjectKind::kDomain));
  action.type = type_name(child(node, "typeName"));
  for (const auto& item : list(node, "constraints")) {
    const auto& constraint = child(item, "Constraint");
    const std::string type = text(constraint, "contype");
    if (type == "CONSTR_DEFAULT") action.default_kind = default_kind(child(constraint, "raw_expr"));
    if (type == "CONSTR_CHECK") action.parts.push_back(added_constraint(action.object, constraint));
    if (type == "CONSTR_NOTNULL") action.parts.push_back(act(ActionKind::kSetNotNull, action.object));
  }
  analysis.actions.push_back(std::move(action));
}

void read_define(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(flag(node, "replace") ? ActionKind::kReplace : ActionKind::kCreate,
                                 qualified(list(node, "defnames"), kind_of(text(node, "kind")))));
  analysis.actions.back().if_exists = flag(node, "if_not_exists");
}

void read_create_enum(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kCreate, qualified(list(node, "typeName"), ObjectKind::kType));
  action.columns = strings(list(node, "vals"));
  analysis.actions.push_back(std::move(action));
}

// One whose name is a list of String nodes, or a RangeVar, under a key.
template <ObjectKind object, const char* key>
void created(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kCreate, node.contains(key) && node.find(key)->is_array()
                                                          ? qualified(list(node, key), object)
                                                          : relation(child(node, key), object)));
  analysis.actions.back().if_exists = flag(node, "if_not_exists");
}

void read_event_trigger(const JsonValue&, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kOpaque, {}, ActionDetail::kChangesEventTrigger));
}

constexpr char kExtensionName[] = "extname", kServerName[] = "servername", kTypeName[] = "typeName",
               kTypeVar[] = "typevar", kSequence[] = "sequence";

void read_comment(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kAlterOther);
  const JsonValue& names = list(child(child(node, "object"), "List"), "items");
  if (view(node, "objtype") == "OBJECT_COLUMN" && !names.empty()) {
    action.detail = ActionDetail::kColumnComment;
    action.other = qualified(names, ObjectKind::kTable, 1);
    action.columns.push_back(string_of(names.back()));
  }
  analysis.actions.push_back(std::move(action));
}

void read_alter_sequence(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kAlterOther));
  analysis.actions.back().other = relation(child(node, "sequence"), ObjectKind::kSequence);
}

void read_rule(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kOpaque, {ObjectKind::kRule, "", text(node, "rulename")}, ActionDetail::kAddsRule);
  action.on = relation(child(node, "relation"));
  analysis.actions.push_back(std::move(action));
}

}  // namespace

std::string signature_of(const JsonValue& routine) {
  if (flag(routine, "args_unspecified")) return {};
  std::vector<std::string> types;
  for (const auto& taken : list(routine, "objargs")) types.push_back(type_name(child(taken, "TypeName")));
  return signature(types);
}

Family definitions() {
  using A = ActionKind;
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
      {"CreateSeqStmt", created<O::kSequence, kSequence>},
      {"CreateExtensionStmt", named<A::kCreate, O::kExtension, kExtensionName>},
      {"CreateForeignServerStmt", named<A::kCreate, O::kOther, kServerName>},
      {"CreateCastStmt", plain<A::kCreate, O::kOther>},
      {"CreateOpClassStmt", plain<A::kCreate, O::kOther>},
      {"CreateOpFamilyStmt", plain<A::kCreate, O::kOther>},
      {"CreateConversionStmt", plain<A::kCreate, O::kOther>},
      {"CreateTransformStmt", plain<A::kCreate, O::kOther>},
      {"CreateStatsStmt", plain<A::kCreate, O::kOther>},
      {"CreateAmStmt", plain<A::kCreate, O::kOther>},
      {"CreatePLangStmt", plain<A::kCreate, O::kOther>},
      {"CreateFdwStmt", plain<A::kCreate, O::kOther>},
      {"CreateUserMappingStmt", plain<A::kCreate, O::kOther>},
      {"ImportForeignSchemaStmt", plain<A::kCreate, O::kOther>},
      {"DropUserMappingStmt", plain<A::kDrop, O::kOther>},
      {"CreateEventTrigStmt", read_event_trigger},
      {"AlterEventTrigStmt", read_event_trigger},
      {"AlterSeqStmt", read_alter_sequence},
      {"AlterFunctionStmt", read_alter_function},
      {"AlterExtensionStmt", plain<A::kAlterOther>},
      {"AlterExtensionContentsStmt", plain<A::kAlterOther>},
      {"AlterTypeStmt", plain<A::kAlterOther>},
      {"AlterOperatorStmt", plain<A::kAlterOther>},
      {"AlterOpFamilyStmt", plain<A::kAlterOther>},
      {"AlterStatsStmt", plain<A::kAlterOther>},
      {"AlterCollationStmt", plain<A::kAlterOther>},
      {"AlterTSDictionaryStmt", plain<A::kAlterOther>},
      {"AlterTSConfigurationStmt", plain<A::kAlterOther>},
      {"AlterFdwStmt", plain<A::kAlterOther>},
      {"AlterForeignServerStmt", plain<A::kAlterOther>},
      {"AlterUserMappingStmt", plain<A::kAlterOther>},
      {"AlterObjectDependsStmt", plain<A::kAlterOther>},
      {"CommentStmt", read_comment},
  };
}

}  // namespace syzygy::migration::postgres
