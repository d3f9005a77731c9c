#include "migration/rewrite/sql/conversion.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <utility>

#include "base/text.h"
#include "migration/schema/types.h"
#include "migration/source/formats.h"
#include "migration/sql/builtins.h"
#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace {

using postgres::child;
using postgres::list;

// Types, grouped by the settings that their casts read. Where operands of two groups meet, the later group wins.
enum class TypeGroup : std::uint8_t {
  kNeutral,  // NULL, and literals that mean the same as any type in any session
  kLiteral,  // an ISO date or time without an offset
  kPlain,
  kText,
  kFormatted,  // its text depends on a setting: floats, bytea
  kInterval,
  kDate,
  kLocalTime,
  kZoned,
  kSessionBound,  // every cast depends on the session: money, timetz, regclass
};

bool is_one_of(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

TypeGroup group_of_name(std::string_view name) {
  using enum TypeGroup;
  if (is_one_of(name, {"text", "varchar", "bpchar", "citext", "name"})) return kText;
  if (is_one_of(name, {"float4", "float8", "bytea", "point"})) return kFormatted;
  if (is_one_of(name, {"date", "daterange", "datemultirange"})) return kDate;
  if (is_one_of(name, {"timestamp", "time", "tsrange", "tsmultirange"})) return kLocalTime;
  if (is_one_of(name, {"timestamptz", "tstzrange", "tstzmultirange"})) return kZoned;
  if (is_one_of(name, {"money", "timetz", "regclass", "regtype", "regproc", "regprocedure"})) return kSessionBound;
  return name == "interval" || name.starts_with("interval ") ? kInterval : kPlain;
}

TypeGroup group_of_literal(std::string_view written) {
  const std::string value = to_lower(written);
  if (is_one_of(value, {"epoch", "infinity", "-infinity"})) return TypeGroup::kNeutral;
  constexpr std::size_t kYearDigits = 4;
  const bool iso = value.find_first_not_of("0123456789") == kYearDigits && value[kYearDigits] == '-';
  if (!iso) return TypeGroup::kPlain;
  const bool offset = value.contains('+') || value.ends_with('z') || value.ends_with("utc");
  return offset ? TypeGroup::kNeutral : TypeGroup::kLiteral;
}

bool is_statement_time(std::string_view kind, const JsonValue& node) {
  if (kind == "SQLValueFunction") {
    const std::string_view value = postgres::view(node, "op");
    return value.contains("TIMESTAMP") || value.contains("DATE");
  }
  const JsonValue& names = list(node, "funcname");
  return kind == "FuncCall" && postgres::is_builtin(names) &&
         is_one_of(postgres::view_of(names.back()), {"now", "statement_timestamp", "transaction_timestamp"});
}

class ConversionAnalyzer {
 public:
  ConversionAnalyzer(const Schema& schema, const ObjectName& table, ClockUse clock)
      : schema_(schema), table_(table), clock_(clock) {}

  Conversion analyze(const JsonValue& expression, std::string_view type) {
    cast(infer(expression), group_of(type));
    result_.only_copies = is_column_of_type(expression, type) && always_fits(result_.columns.front(), type);
    return std::move(result_);
  }

 private:
  using enum TypeGroup;

  void object_to(std::string problem) {
    if (result_.problem.empty()) result_.problem = std::move(problem);
  }

  [[nodiscard]] TypeGroup group_of(std::string_view type) const {
    if (type.ends_with("[]")) type.remove_suffix(2);
    return group_of_name(type_named(schema_.stored_as(type)).name);
  }

  // A column, which may be cast to the type that it is assigned to.
  static bool is_column_of_type(const JsonValue& expression, std::string_view type) {
    const JsonValue& written_cast = child(expression, "TypeCast");
    if (written_cast.empty()) return expression.contains("ColumnRef");
    return postgres::type_name(child(written_cast, "typeName")) == type &&
           child(written_cast, "arg").contains("ColumnRef");
  }

  // Other changes that lose nothing can still fail: json to jsonb on \u0000, or a domain on its constraints.
  [[nodiscard]] bool always_fits(const std::string& name, std::string_view type) const {
    const KnownColumn* known = schema_.column(table_, name);
    if (known == nullptr || known->type.empty() || schema_.stored_as(type) != type) return false;
    const bool is_lenient = is_one_of(type_named(type).name, {"int4", "int8", "numeric", "float8", "text"});
    const TypeChange change = type_change(schema_, known->type, type);
    // An integer fits too, but its handler is harmless, and is in the checksums of stored steps; see preconditions.cpp.
    if (type_named(type).name == "float8" && !change.alike) return false;
    return known->type == type || (is_lenient && !change.narrows);
  }

  void cast(TypeGroup from, TypeGroup to) {
    const auto is_calendar = [](TypeGroup group) { return group == kDate || group == kLocalTime; };
    if (from == to || from == kNeutral) return;
    if (from == kZoned || to == kZoned) return object_to("depends on the session's TimeZone");
    if (from == kSessionBound || to == kSessionBound) return object_to("depends on the session's settings");
    const bool parses = is_calendar(to) && !is_calendar(from) && from != kLiteral;
    if (parses || (is_calendar(from) && to == kText)) return object_to("depends on the session's DateStyle");
    if (to == kText && (from == kInterval || from == kFormatted)) object_to("depends on the session's output format");
  }

  // The result of an operator, CASE, COALESCE or the like over these operands.
  TypeGroup unify(const std::vector<TypeGroup>& operands) {
    const TypeGroup result = operands.empty() ? kNeutral : std::ranges::max(operands);
    // Date arithmetic mixes groups without parsing anything, so only the groups that always matter are checked.
    if (result >= kZoned) {
      for (const TypeGroup operand : operands) cast(operand, result);
    }
    return result;
  }

  std::vector<TypeGroup> infer_all(const JsonValue& nodes) {
    std::vector<TypeGroup> groups;
    for (const JsonValue& node : nodes) groups.push_back(infer(node));
    return groups;
  }

  // Its depth is bounded by kParseDepthMax.
  TypeGroup infer(const JsonValue& wrapper) {
    if (wrapper.empty()) return kNeutral;
    const JsonValue& node = wrapper.front();
    const std::string_view kind = node.key();
    if (clock_ == ClockUse::kAccepted && is_statement_time(kind, node)) {
      result_.varies = true;
      return kNeutral;  // as in a default, the writer's TimeZone applies
    }
    if (kind == "ColumnRef") return column(node);
    if (kind == "A_Const") return constant(node);
    if (kind == "FuncCall") return call(node);
    if (kind == "A_Expr") return operation(node);
    if (kind == "CaseExpr") return choice(node);
    if (kind == "CollateClause") return infer(child(node, "arg"));
    if (kind == "CoalesceExpr" || kind == "MinMaxExpr") return unify(infer_all(list(node, "args")));
    if (kind == "A_ArrayExpr") return unify(infer_all(list(node, "elements")));
    if (kind == "List") return unify(infer_all(list(node, "items")));
    if (kind == "TypeCast") {
      const TypeGroup to = group_of(postgres::type_name(child(node, "typeName")));
      cast(infer(child(node, "arg")), to);
      return to;
    }
    if (kind == "A_Indirection") {
      for (const JsonValue& step : list(node, "indirection")) {
        for (const char* bound : {"lidx", "uidx"}) infer(child(child(step, "A_Indices"), bound));
      }
      return infer(child(node, "arg"));
    }
    if (kind == "BoolExpr" || kind == "NullTest" || kind == "BooleanTest") {
      infer_all(list(node, "args"));
      infer(child(node, "arg"));
      return kPlain;
    }
    return unsupported(kind);
  }

  // Nothing says what it reads, unless it is CURRENT_DATE or a similar keyword.
  TypeGroup unsupported(std::string_view kind) {
    result_.varies = result_.varies || kind == "SQLValueFunction";
    result_.has_subquery = result_.has_subquery || kind != "SQLValueFunction";
    object_to(kind == "SQLValueFunction" ? "depends on the clock or the session"
              : kind == "SubLink"        ? "contains a subquery"
                                         : "contains an expression that split cannot analyse");
    return kPlain;
  }

  TypeGroup column(const JsonValue& reference) {
    const JsonValue& fields = list(reference, "fields");
    const std::string name = fields.empty() ? "" : postgres::string_of(fields.back());
    const KnownColumn* known = schema_.column(table_, name);
    if (known == nullptr && (name.empty() || name == table_.name)) object_to("reads the whole row");
    if (std::ranges::find(result_.columns, name) == result_.columns.end()) {
      result_.columns.push_back(name);
      if (known == nullptr) result_.untyped.push_back(name);
    }
    return known == nullptr ? kPlain : group_of(known->type);
  }

  TypeGroup constant(const JsonValue& node) {
    if (postgres::flag(node, "isnull")) return kNeutral;
    if (!node.contains("sval")) return kPlain;
    return group_of_literal(postgres::view(child(node, "sval"), "sval"));
  }

  TypeGroup operation(const JsonValue& node) {
    const std::vector<TypeGroup> operands{infer(child(node, "lexpr")), infer(child(node, "rexpr"))};
    const JsonValue& names = list(node, "name");
    const std::string_view name = names.empty() ? "" : postgres::view_of(names.back());
    if (name == "||") {
      for (const TypeGroup operand : operands) cast(operand, kText);
      return kPlain;
    }
    const TypeGroup result = unify(operands);
    const bool computes = is_one_of(name, {"+", "-", "*", "/"}) || postgres::view(node, "kind") == "AEXPR_NULLIF";
    return computes ? result : kPlain;
  }

  TypeGroup choice(const JsonValue& node) {
    const TypeGroup subject = infer(child(node, "arg"));
    std::vector<TypeGroup> results{infer(child(node, "defresult"))};
    for (const JsonValue& item : list(node, "args")) {
      unify({subject, infer(child(child(item, "CaseWhen"), "expr"))});
      results.push_back(infer(child(child(item, "CaseWhen"), "result")));
    }
    return unify(results);
  }

  TypeGroup call(const JsonValue& node) {
    const JsonValue& names = list(node, "funcname");
    const ObjectName function = postgres::qualified(names, ObjectKind::kFunction);
    const std::string& name = function.name;
    const std::vector<TypeGroup> arguments = infer_all(list(node, "args"));
    const TypeGroup widest = arguments.empty() ? kPlain : std::max(kPlain, std::ranges::max(arguments));
    const auto volatility = postgres::is_builtin(names) ? volatility_of(name) : std::nullopt;
    if (!volatility) {
      if (!schema_.is_stable(function)) object_to("calls " + name + "(), which no migration declares IMMUTABLE");
      result_.functions.push_back(name);
      return kPlain;
    }
    if (const auto fixed = fixed_result_of(name)) return *fixed;
    if (name == "tstzrange" && arguments.size() >= 2) return unify({arguments[0], arguments[1], kZoned});
    if (volatility == Volatility::kImmutable) return widest;
    if (const auto result = immutable_overload(name, list(node, "args"), arguments)) return *result;
    if (is_one_of(name, {"array_to_string", "concat", "concat_ws", "format", "json_build_array", "json_build_object",
                         "jsonb_build_array", "jsonb_build_object", "to_json", "to_jsonb"})) {
      cast(widest, kText);
      return kPlain;
    }
    result_.varies = result_.varies || volatility == Volatility::kVolatile ||
                     is_one_of(name, {"now", "statement_timestamp", "transaction_timestamp"});
    object_to("calls " + name + "(), which " +
              (volatility == Volatility::kVolatile ? "is volatile" : "depends on the clock or the session"));
    return kPlain;
  }

  // Of the built-in functions whose result is of one group, whatever their arguments.
  static std::optional<TypeGroup> fixed_result_of(const std::string& name) {
    if (is_one_of(name, {"make_date", "to_date", "daterange"})) return kDate;
    if (is_one_of(name, {"make_time", "make_timestamp", "tsrange"})) return kLocalTime;
    if (name == "make_interval") return kInterval;
    if (name == "decode" || name == "convert_to" || name.starts_with("sha")) return kFormatted;
    if (is_one_of(name, {"encode", "md5", "length", "convert_from"})) return kPlain;
    return std::nullopt;
  }

  // pg_proc marks these STABLE because of other overloads than the ones accepted here.
  static std::optional<TypeGroup> immutable_overload(const std::string& name, const JsonValue& nodes,
                                                     const std::vector<TypeGroup>& arguments) {
    const TypeGroup last = arguments.empty() ? kNeutral : arguments.back();
    if (name == "timezone" && arguments.size() == 2 && (last == kLocalTime || last == kZoned)) {
      return last == kZoned ? kLocalTime : kZoned;
    }
    if (name == "to_timestamp" && arguments.size() == 1) return kZoned;
    if (name == "date_trunc" && (last == kLocalTime || last == kInterval)) return last;
    if ((name == "extract" || name == "date_part") && arguments.size() == 2) {
      const JsonValue& field = child(child(nodes.front(), "A_Const"), "sval");
      if (last < kZoned || to_lower(postgres::view(field, "sval")) == "epoch") return kPlain;
    }
    return std::nullopt;
  }

  const Schema& schema_;
  const ObjectName& table_;
  ClockUse clock_;
  Conversion result_;
};

}  // namespace

Conversion analyze_conversion(const Schema& schema, const ObjectName& table, std::string_view expression,
                              std::string_view type, ClockUse clock) {
  const auto tree = parse_postgres("SELECT " + std::string(expression));
  if (!tree || list(child(tree->root(), "SelectStmt"), "targetList").size() != 1) {
    Conversion unreadable;
    unreadable.problem = "cannot be parsed";
    unreadable.has_subquery = true;
    return unreadable;
  }
  const JsonValue& target = child(list(child(tree->root(), "SelectStmt"), "targetList").front(), "ResTarget");
  return ConversionAnalyzer(schema, table, clock).analyze(child(target, "val"), type);
}

std::string same_value(std::string_view copy, std::string_view value) {
  return fmt::format(R"({}::text COLLATE "C" IS NOT DISTINCT FROM ({})::text COLLATE "C")", copy, value);
}

std::string not_truncated(std::string_view copy, std::string_view source, bool array) {
  const auto trimmed_text = [&](std::string_view value) {
    return array ? fmt::format(R"(translate(({})::text, ' "', ''))", value) : fmt::format("rtrim(({})::text)", value);
  };
  return fmt::format(R"({} COLLATE "C" IS NOT DISTINCT FROM {} COLLATE "C")", trimmed_text(copy), trimmed_text(source));
}

}  // namespace syzygy::migration
