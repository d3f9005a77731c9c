#include "migration/sql/postgres/conditions.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <deque>
#include <optional>
#include <set>
#include <string_view>

#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace {

using namespace postgres;

constexpr std::size_t kConditionBytesMax = 64 << 10;  // a longer condition is treated as unknown
constexpr std::size_t kTextDepthMax = 4'096;          // more than any parse tree has
constexpr int kStepsMax = 10'000;                     // per comparison; beyond it the answer is "unknown"

// Casts to text are irrelevant here; PostgreSQL adds them itself when it prints a CHECK.
const JsonValue& without_casts(const JsonValue& expression) {
  const JsonValue* inner = &expression;
  while (inner->contains("TypeCast")) {
    const auto& cast = child(*inner, "TypeCast");
    const std::string type = type_name(child(cast, "typeName"));
    if (type != "text" && type != "varchar" && type != "text[]") break;
    inner = &child(cast, "arg");
  }
  return *inner;
}

void quote(std::string_view text, std::string& to) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  to += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') to += '\\';
    if (static_cast<unsigned char>(c) < ' ') {
      to += {'\\', 'u', '0', '0', kDigits[static_cast<std::size_t>(c >> 4)], kDigits[static_cast<std::size_t>(c & 15)]};
    } else {
      to += c;
    }
  }
  to += '"';
}

// The tree without the places in the source. Its depth is bounded by kParseDepthMax.
void spell(const JsonValue& value, std::string& text) {
  if (text.size() > kConditionBytesMax) return;
  if (value.is_object()) {
    text += '{';
    for (const JsonValue& inner : without_casts(value)) {
      const std::string_view key = inner.key();
      if (key.ends_with("location") || key.ends_with("list_start") || key.ends_with("list_end"))
        continue;  // in the text
      if (text.back() != '{') text += ',';
      quote(inner.key(), text);
      text += ':';
      spell(inner, text);
    }
    text += '}';
  } else if (value.is_array()) {
    text += '[';
    for (const JsonValue& item : value) {
      if (text.back() != '[') text += ',';
      spell(item, text);
    }
    text += ']';
  } else if (value.is_string()) {
    quote(value.text(), text);
  } else {
    text += value.text();
  }
}

std::string spelled(const JsonValue& value) {
  std::string text;
  spell(value, text);
  return text;
}

std::string operator_of(const JsonValue& expression) {
  const JsonValue& names = list(expression, "name");
  return names.size() == 1 ? string_of(names.front()) : std::string();
}

// `subject` is one of these constants.
struct OneOf {
  std::string subject;
  std::set<std::string> values;
};

std::optional<OneOf> one_of(const JsonValue& condition) {
  if (const auto& joined = child(condition, "BoolExpr"); view(joined, "boolop") == "OR_EXPR") {
    std::optional<OneOf> all;
    for (const auto& item : list(joined, "args")) {
      auto one = one_of(item);
      if (!one || (all && all->subject != one->subject)) return std::nullopt;
      if (!all) {
        all = std::move(one);
      } else {
        all->values.merge(one->values);
      }
    }
    return all;
  }
  const auto& compared = child(condition, "A_Expr");
  const std::string_view kind = view(compared, "kind");
  if (operator_of(compared) != "=") return std::nullopt;
  const auto& right = child(compared, "rexpr");
  OneOf found{spelled(child(compared, "lexpr")), {}};
  if (kind == "AEXPR_OP" && right.contains("A_Const")) {
    found.values.insert(spelled(right));
  } else if (kind == "AEXPR_IN" || (kind == "AEXPR_OP_ANY" && right.contains("A_ArrayExpr"))) {
    const auto& values =
        kind == "AEXPR_IN" ? list(child(right, "List"), "items") : list(child(right, "A_ArrayExpr"), "elements");
    for (const auto& value : values) {
      if (!value.contains("A_Const")) return std::nullopt;
      found.values.insert(spelled(value));
    }
  } else {
    return std::nullopt;
  }
  return found;
}

// `subject` is at most, or at least, `value`.
struct Bound {
  std::string subject;
  double value = 0;
  bool upper = false;
  bool strict = false;
};

std::optional<double> number_of(const JsonValue& expression) {
  if (const auto& signed_one = child(expression, "A_Expr"); operator_of(signed_one) == "-") {
    const auto value = signed_one.contains("lexpr") ? std::nullopt : number_of(child(signed_one, "rexpr"));
    return value ? std::optional(-*value) : std::nullopt;
  }
  const auto& constant = child(expression, "A_Const");
  if (constant.contains("ival")) {
    return static_cast<double>(number(child(constant, "ival"), "ival"));
  }
  const std::string written = text(child(constant, "fval"), "fval");
  char* end = nullptr;
  const double value = std::strtod(written.c_str(), &end);  // libc++ 19 has no from_chars() for a double
  return !written.empty() && *end == '\0' && std::isfinite(value) ? std::optional(value) : std::nullopt;
}

std::optional<Bound> bound_of(const JsonValue& condition) {
  const auto& compared = child(condition, "A_Expr");
  std::string sign = operator_of(compared);
  if (view(compared, "kind") != "AEXPR_OP" || (sign != "<" && sign != "<=" && sign != ">" && sign != ">=")) {
    return std::nullopt;
  }
  const JsonValue* subject = &child(compared, "lexpr");
  auto value = number_of(child(compared, "rexpr"));
  if (!value) {  // 3 < grams
    value = number_of(*subject);
    subject = &child(compared, "rexpr");
    sign.front() = sign.front() == '<' ? '>' : '<';
  }
  if (!value) return std::nullopt;
  return Bound{spelled(*subject), *value, sign.front() == '<', sign.size() == 1};
}

class Comparison {
 public:
  // A row passes a CHECK unless that is false for it, so that NULL passes on either side.
  bool implies(const JsonValue& premise, const JsonValue& wanted) {
    if (++steps_ > kStepsMax) return false;
    const auto is_implied = [&](const JsonValue& part) { return implies(premise, part); };
    const auto implies_it = [&](const JsonValue& part) { return implies(part, wanted); };
    if (const JsonValue* all = parts_of_and(wanted)) return std::ranges::all_of(*all, is_implied);
    const auto a = one_of(premise);
    const auto b = a ? one_of(wanted) : std::nullopt;
    if (a && b) return a->subject == b->subject && std::ranges::includes(b->values, a->values);
    if (const auto& either = child(premise, "BoolExpr"); view(either, "boolop") == "OR_EXPR") {
      return std::ranges::all_of(list(either, "args"), implies_it);
    }
    if (const JsonValue* all = parts_of_and(premise); all != nullptr && std::ranges::any_of(*all, implies_it))
      return true;
    if (const auto& either = child(wanted, "BoolExpr"); view(either, "boolop") == "OR_EXPR") {
      return std::ranges::any_of(list(either, "args"), is_implied);
    }
    const auto is = bound_of(premise);
    const auto must = is ? bound_of(wanted) : std::nullopt;
    if (is && must) {
      const bool same = is->subject == must->subject && is->upper == must->upper;
      const bool wider = is->upper ? is->value < must->value : is->value > must->value;
      return same && (wider || (is->value == must->value && (is->strict || !must->strict)));
    }
    return spelled(premise) == spelled(wanted);
  }

 private:
  // Nullptr if the condition is not an AND. BETWEEN counts as two bounds.
  const JsonValue* parts_of_and(const JsonValue& condition) {
    const auto& joined = child(condition, "BoolExpr");
    if (view(joined, "boolop") == "AND_EXPR") return &list(joined, "args");
    const auto& compared = child(condition, "A_Expr");
    const JsonValue& ends = list(child(child(compared, "rexpr"), "List"), "items");
    if (view(compared, "kind") != "AEXPR_BETWEEN" || ends.size() != 2) return nullptr;
    const auto bound = [&](const char* sign, const JsonValue& end) {
      return std::string(R"({"A_Expr":{"kind":"AEXPR_OP","name":[{"String":{"sval":")") + sign + R"("}}],"lexpr":)" +
             spelled(child(compared, "lexpr")) + ",\"rexpr\":" + spelled(end) + "}}";
    };
    auto made = JsonTree::read("[" + bound(">=", ends.front()) + "," + bound("<=", ends.back()) + "]", kTextDepthMax);
    return made ? &made_.emplace_back(std::move(*made)).root() : nullptr;
  }

  int steps_ = 0;
  std::deque<JsonTree> made_;
};

bool says_not_null(const JsonValue& condition, std::string_view column) {
  if (const auto& joined = child(condition, "BoolExpr"); view(joined, "boolop") == "AND_EXPR") {
    return std::ranges::any_of(list(joined, "args"),
                               [&](const JsonValue& part) { return says_not_null(part, column); });
  }
  const auto& test = child(condition, "NullTest");
  const JsonValue& fields = list(child(child(test, "arg"), "ColumnRef"), "fields");
  return view(test, "nulltesttype") == "IS_NOT_NULL" && !fields.empty() && view_of(fields.back()) == column;
}

}  // namespace

std::string condition_text(const JsonValue& expression) {
  std::string text = spelled(expression);
  return text.size() > kConditionBytesMax ? std::string() : text;
}

bool implies(const std::string& premise, const std::string& wanted) {
  if (premise.empty() || wanted.empty()) return false;
  if (premise == wanted) return true;
  const auto a = JsonTree::read(premise, kTextDepthMax);
  const auto b = JsonTree::read(wanted, kTextDepthMax);
  return a && b && Comparison().implies(a->root(), b->root());
}

std::string with_column_renamed(std::string condition, std::string_view from, std::string_view to) {
  const auto reference = [](std::string_view column) {
    std::string text = R"({"fields":[{"String":{"sval":)";
    quote(column, text);
    return text + "}}]";
  };
  const std::string was = reference(from);
  const std::string is = reference(to);
  for (auto at = condition.find(was); at != std::string::npos; at = condition.find(was, at + is.size())) {
    condition.replace(at, was.size(), is);
  }
  return condition;
}

bool only_keeps_nulls_out(const std::string& condition, const std::vector<std::string>& columns) {
  const auto tree = JsonTree::read(condition, kTextDepthMax);
  if (!tree) return false;
  const auto is_null_test = [&](const JsonValue& part) {
    return part.contains("NullTest") &&
           std::ranges::any_of(columns, [&](const std::string& column) { return says_not_null(part, column); });
  };
  const JsonValue& joined = child(tree->root(), "BoolExpr");
  return view(joined, "boolop") == "AND_EXPR" ? std::ranges::all_of(list(joined, "args"), is_null_test)
                                              : is_null_test(tree->root());
}

bool keeps_null_out(const std::string& condition, std::string_view column) {
  if (!condition.contains("IS_NOT_NULL")) return false;
  const auto tree = JsonTree::read(condition, kTextDepthMax);
  return tree && says_not_null(tree->root(), column);
}

}  // namespace syzygy::migration
