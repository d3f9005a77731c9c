#include "migration/sql/postgres/columns.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>

#include "migration/sql/builtins.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/postgres_parser.h"

namespace syzygy::migration::postgres {
namespace {

ConstraintKind constraint_of_type(std::string_view type) {
  if (type == "CONSTR_CHECK") return ConstraintKind::kCheck;
  if (type == "CONSTR_FOREIGN") return ConstraintKind::kForeignKey;
  if (type == "CONSTR_UNIQUE") return ConstraintKind::kUnique;
  if (type == "CONSTR_PRIMARY") return ConstraintKind::kPrimaryKey;
  if (type == "CONSTR_EXCLUSION") return ConstraintKind::kExclude;
  return ConstraintKind::kNone;
}

bool is_serial(std::string_view type) {
  static constexpr std::array kSerials = {"serial", "bigserial", "smallserial", "serial4", "serial8", "serial2"};
  return std::ranges::find(kSerials, type) != kSerials.end();
}

// "c IS NULL OR ..."
bool lets_null_in(const JsonValue& expression) {
  const auto& joined = child(expression, "BoolExpr");
  return view(joined, "boolop") == "OR_EXPR" && std::ranges::any_of(list(joined, "args"), [](const JsonValue& part) {
           const auto& test = child(part, "NullTest");
           return view(test, "nulltesttype") == "IS_NULL" && child(test, "arg").contains("ColumnRef");
         });
}

// The column of "c IS NOT NULL" or "NOT c IS NULL", where that is the whole expression.
std::string not_null_column(const JsonValue& expression) {
  const auto& joined = child(expression, "BoolExpr");
  const bool negated = view(joined, "boolop") == "NOT_EXPR";
  const auto& test = child(negated ? list(joined, "args").front() : expression, "NullTest");
  return view(test, "nulltesttype") == (negated ? "IS_NULL" : "IS_NOT_NULL") ? column_of(child(test, "arg")) : "";
}

// A call that gives NULL for a NULL.
bool is_strict_call(const JsonValue& call) {
  static constexpr std::array kStrict = {"abs",         "array_length",     "btrim",        "cardinality",
                                         "char_length", "character_length", "jsonb_typeof", "length",
                                         "lower",       "octet_length",     "upper"};
  const JsonValue& names = list(call, "funcname");
  return is_builtin(names) && std::ranges::find(kStrict, view_of(names.back())) != kStrict.end();
}

bool names_a_column(const JsonValue& node) {
  bool names = false;
  node.walk([&](std::string_view key, const JsonValue&) {
    names = names || key == "ColumnRef";
    return !names;
  });
  return names;
}

// The columns that a CHECK names, and whether it holds where all of them are NULL: where every operator in it gives
// NULL for a NULL.
void read_check(const JsonValue& expression, op::AddConstraint& check) {
  static constexpr std::array kSeesNull = {"NullTest",    "CoalesceExpr",    "FuncCall",   "CaseExpr",
                                           "SubLink",     "BooleanTest",     "MinMaxExpr", "RowExpr",
                                           "A_ArrayExpr", "SQLValueFunction"};
  check.only_not_null = not_null_column(expression);
  check.check = condition_text(expression);
  check.null_passes = true;
  expression.walk([&](std::string_view key, const JsonValue& found) {
    const bool value = key == "A_ArrayExpr" || key == "FuncCall" || key == "SQLValueFunction";
    if (value && !names_a_column(found)) return false;  // = ANY (ARRAY['a']), < now()
    if (std::ranges::find(kSeesNull, key) != kSeesNull.end() && !is_strict_call(found)) check.null_passes = false;
    if (const std::string_view kind = view(found, "kind"); kind == "AEXPR_DISTINCT" || kind == "AEXPR_NOT_DISTINCT") {
      check.null_passes = false;
    }
    if (key != "ColumnRef") return true;
    const JsonValue& fields = list(found, "fields");
    std::string column = fields.empty() ? std::string() : string_of(fields.back());
    if (std::ranges::find(check.columns, column) == check.columns.end()) check.columns.push_back(std::move(column));
    return false;
  });
  check.null_passes = check.null_passes || lets_null_in(expression);
}

// A CHECK holds where this one column is NULL, whatever the others are. Its depth is bounded by kParseDepthMax.
bool passes_without(const JsonValue& expression, const std::string& column) {
  const auto& joined = child(expression, "BoolExpr");
  const auto passes = [&](const JsonValue& part) { return passes_without(part, column); };
  if (view(joined, "boolop") == "OR_EXPR") return std::ranges::any_of(list(joined, "args"), passes);
  if (view(joined, "boolop") == "AND_EXPR") return std::ranges::all_of(list(joined, "args"), passes);
  op::AddConstraint read;
  const auto& test = child(expression, "NullTest");
  read_check(view(test, "nulltesttype") == "IS_NULL" ? child(test, "arg") : expression, read);
  return read.null_passes && std::ranges::find(read.columns, column) != read.columns.end();
}

void read_foreign_key(const JsonValue& constraint, op::AddConstraint& key) {
  key.null_passes = view(constraint, "fk_matchtype") != "f";  // MATCH FULL requires all or none
  key.referenced = strings(list(constraint, "pk_attrs"));
  const std::string_view deleted = view(constraint, "fk_del_action");
  if (deleted == "c") key.on_delete = "CASCADE";
  if (deleted == "n" || deleted == "d") key.on_delete = deleted == "n" ? "SET NULL" : "SET DEFAULT";
  for (const char* when : {"fk_del_action", "fk_upd_action"}) {
    const std::string_view does = view(constraint, when);
    key.has_action = key.has_action || (!does.empty() && does != "a" && does != "r");  // not NO ACTION, RESTRICT
  }
}

// NOT NULL column, as a constraint of the table, accepts the same rows as CHECK (column IS NOT NULL).
void read_not_null(op::AddConstraint& constraint) {
  if (constraint.columns.size() != 1) return;
  std::string quoted = "\"";
  for (const char c : constraint.columns.front()) quoted.append(c == '"' ? 2 : 1, c);
  const auto query = parse_postgres("SELECT WHERE " + quoted + "\" IS NOT NULL");
  if (!query) return;
  constraint.kind = ConstraintKind::kCheck;
  read_check(child(child(query->root(), "SelectStmt"), "whereClause"), constraint);
}

struct Attributes {
  bool unenforced = false;
  bool deferrable = false;
  bool deferred = false;
};

// In a column's definition, attributes are items of their own that follow their constraint.
Attributes attributes_after(const JsonValue& item, const JsonValue& items) {
  Attributes found;
  for (auto next = ++JsonValue::Iterator(&item); next != items.end(); ++next) {
    const std::string_view type = view(child(*next, "Constraint"), "contype");
    if (!type.starts_with("CONSTR_ATTR_")) break;
    if (type == "CONSTR_ATTR_NOT_ENFORCED") found.unenforced = true;
    if (type == "CONSTR_ATTR_DEFERRABLE") found.deferrable = true;
    if (type == "CONSTR_ATTR_DEFERRED") found.deferred = true;
  }
  return found;
}

void read_default(const JsonValue& expression, op::AddColumn& column) {
  column.default_kind = DefaultKind::kConstant;  // DEFAULT NULL is constant but fills nothing
  if (is_null_constant(expression)) return;
  column.fills_itself = true;
  static_cast<op::Default&>(column) = column_default(expression);
  column.constant_default = column.default_kind == DefaultKind::kConstant;
}

// A constraint in the definition of the column that `action` adds.
void read_column_constraint(const JsonValue& constraint, const Attributes& attributes, const SourceText& source,
                            Action& action) {
  op::AddColumn& column = *action.as<op::AddColumn>();
  Action& part = column.parts.emplace_back(added_constraint(action.object, constraint, source));
  op::AddConstraint& added = *part.as<op::AddConstraint>();
  const bool is_check = added.kind == ConstraintKind::kCheck;
  if (!is_check || added.columns.empty()) added.columns = {action.part};
  added.deferred = attributes.deferred;
  added.deferrable = attributes.deferrable || attributes.deferred;
  if (!is_check) added.body = constraint_body(constraint, added, source);
  if (is_check && (!added.null_passes || added.columns != std::vector{action.part})) {
    added.null_passes = passes_without(child(constraint, "raw_expr"), action.part);
  }
  if (added.kind == ConstraintKind::kPrimaryKey) column.not_null = true;
  if (added.kind == ConstraintKind::kForeignKey) action.other = part.other;
  // Uniqueness matters most: with it a constant default fails at the second row.
  const bool is_key = added.kind == ConstraintKind::kPrimaryKey || added.kind == ConstraintKind::kUnique;
  if (column.constraint == ConstraintKind::kNone || is_key) column.constraint = added.kind;
}

}  // namespace

bool is_null_constant(const JsonValue& expression) {
  const JsonValue* inner = &expression;
  while (inner->contains("TypeCast")) inner = &child(child(*inner, "TypeCast"), "arg");
  return flag(child(*inner, "A_Const"), "isnull");
}

std::string null_with(const JsonValue& expression) {
  const JsonValue* inner = &expression;
  while (is_strict_call(child(*inner, "FuncCall")) && !list(child(*inner, "FuncCall"), "args").empty()) {
    inner = &list(child(*inner, "FuncCall"), "args").front();
  }
  return column_of(*inner);
}

std::string left_out_with(const JsonValue& condition) {
  return condition.contains("ColumnRef") ? column_of(condition) : not_null_column(condition);
}

bool is_builtin(const JsonValue& names) {
  return names.size() == 1 || (names.size() == 2 && view_of(names.front()) == "pg_catalog");
}

DefaultKind default_kind(const JsonValue& expression) {
  if (expression.empty()) return DefaultKind::kNone;
  DefaultKind kind = DefaultKind::kConstant;
  const auto raise = [&](DefaultKind to) { kind = std::max(kind, to); };
  const auto look = [&](std::string_view key, const JsonValue& found) {
    if (key == "SubLink") raise(DefaultKind::kFunction);
    if (key == "SQLValueFunction") raise(DefaultKind::kStable);
    if (key == "FuncCall") {
      const JsonValue& names = list(found, "funcname");
      const auto known = names.empty() ? std::nullopt : volatility_of(view_of(names.back()));
      // An extension's functions can be in any schema.
      const bool theirs = is_builtin(names) || known == Volatility::kVolatile;
      raise(!known || !theirs                ? DefaultKind::kFunction
            : known == Volatility::kVolatile ? DefaultKind::kVolatile
            : known == Volatility::kStable   ? DefaultKind::kStable
                                             : DefaultKind::kConstant);
    }
    return true;
  };
  expression.walk(look);
  return kind;
}

op::Default column_default(const JsonValue& expression) {
  const DefaultKind kind = default_kind(expression);
  return {kind, kind == DefaultKind::kConstant ? condition_text(expression) : std::string()};
}

std::string assigned_twice(const JsonValue& targets) {
  std::map<std::string_view, bool> seen;  // as a whole: a.x beside a.y is fine
  for (const auto& item : targets) {
    const auto& target = child(item, "ResTarget");
    const bool whole = !target.contains("indirection");
    const auto [first, added] = seen.emplace(view(target, "name"), whole);
    if (!added && (whole || first->second)) return std::string(first->first);
  }
  return {};
}

std::string given_twice(const JsonValue& select, const JsonValue& aliases) {
  std::set<std::string_view> seen;
  for (const auto& alias : aliases) {
    if (!seen.insert(view_of(alias)).second) return string_of(alias);
  }
  if (!aliases.empty()) return {};
  for (const auto& item : list(select, "targetList")) {
    const auto& target = child(item, "ResTarget");
    const JsonValue& fields = list(child(child(target, "val"), "ColumnRef"), "fields");
    std::string_view name = view(target, "name");
    if (name.empty() && !fields.empty()) name = view_of(fields.back());
    if (name.empty() && child(target, "val").contains("A_Const")) name = "?column?";
    if (!name.empty() && !seen.insert(name).second) return std::string(name);
  }
  return {};
}

std::optional<std::vector<std::string>> casts_of(const JsonValue& expression, std::string_view column,
                                                 std::string_view type) {
  const JsonValue* inner = &expression;
  const bool textual = type == "text" || type.starts_with("varchar");
  std::vector<std::string> way;
  bool outermost = true;
  while (inner->contains("TypeCast")) {
    const auto& cast = child(*inner, "TypeCast");
    const std::string to = type_name(child(cast, "typeName"));
    if (!outermost || to != type) {
      if ((outermost && !textual) || (to != "text" && to != "varchar" && to != "text[]")) return std::nullopt;
      way.insert(way.begin(), to);
    }
    outermost = false;
    inner = &child(cast, "arg");
  }
  const JsonValue& fields = list(child(*inner, "ColumnRef"), "fields");
  if (fields.empty() || view_of(fields.back()) != column) return std::nullopt;
  return way;
}

std::string collation_of(const JsonValue& column) {
  const JsonValue& names = list(child(column, "collClause"), "collname");
  return names.empty() ? std::string() : string_of(names.back());
}

bool is_unenforced(const JsonValue& constraint) {
  const ConstraintKind kind = constraint_of_type(view(constraint, "contype"));
  return (kind == ConstraintKind::kCheck || kind == ConstraintKind::kForeignKey) && !flag(constraint, "is_enforced");
}

Action added_column(const ObjectName& table, const JsonValue& column, Unenforced unenforced, const SourceText& source) {
  Action action(op::AddColumn{}, table);
  op::AddColumn& added = *action.as<op::AddColumn>();
  action.part = text(column, "colname");
  added.type = type_name(child(column, "typeName"));
  added.collation = collation_of(column);
  if (is_serial(added.type)) added.serial = added.not_null = added.fills_itself = true;
  for (const auto& item : list(column, "constraints")) {
    const auto& constraint = child(item, "Constraint");
    const std::string_view type = view(constraint, "contype");
    if (type == "CONSTR_NOTNULL") {
      added.not_null = true;
      added.not_null_name = text(constraint, "conname");
    }
    if (type == "CONSTR_IDENTITY") added.identity = added.not_null = added.fills_itself = true;
    if (type == "CONSTR_GENERATED") {
      added.generated = added.fills_itself = true;
      added.is_virtual = view(constraint, "generated_kind") == "v";
    }
    if (type == "CONSTR_DEFAULT") read_default(child(constraint, "raw_expr"), added);
    if (constraint_of_type(type) == ConstraintKind::kNone) continue;
    const Attributes attributes = attributes_after(item, list(column, "constraints"));
    if (unenforced == Unenforced::kKeep || !attributes.unenforced)
      read_column_constraint(constraint, attributes, source, action);
  }
  return action;
}

Action added_constraint(const ObjectName& object, const JsonValue& constraint, const SourceText& source) {
  Action action(op::AddConstraint{}, object);
  op::AddConstraint& added = *action.as<op::AddConstraint>();
  action.part = text(constraint, "conname");
  added.kind = constraint_of_type(view(constraint, "contype"));
  added.not_valid = flag(constraint, "skip_validation");
  added.deferrable = flag(constraint, "deferrable");
  added.deferred = flag(constraint, "initdeferred");
  added.temporal = flag(constraint, "without_overlaps") || flag(constraint, "fk_with_period");
  added.using_index = text(constraint, "indexname");
  added.columns = strings(list(constraint, added.kind == ConstraintKind::kForeignKey ? "fk_attrs" : "keys"));
  added.included = strings(list(constraint, "including"));
  if (added.kind == ConstraintKind::kForeignKey) {
    action.other = relation(child(constraint, "pktable"));
    read_foreign_key(constraint, added);
  }
  if (added.kind == ConstraintKind::kUnique) added.null_passes = !flag(constraint, "nulls_not_distinct");
  if (added.kind == ConstraintKind::kCheck) read_check(child(constraint, "raw_expr"), added);
  if (view(constraint, "contype") == "CONSTR_NOTNULL") read_not_null(added);
  for (const auto& pair : list(constraint, "exclusions")) {
    const JsonValue& items = list(child(pair, "List"), "items");
    added.columns.push_back(items.empty() ? std::string() : text(child(items.front(), "IndexElem"), "name"));
  }
  added.body = constraint_body(constraint, added, source);
  return action;
}

}  // namespace syzygy::migration::postgres
