#include "migration/sql/postgres/condition_outcomes.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>

#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace postgres {
namespace {

constexpr std::size_t kOutcomeDepthMax = 4'096;  // more than any parse tree has
constexpr Outcomes kOnlyNull{false, false, true};

Outcomes only(bool result) { return {result, !result, false}; }
Outcomes negation(Outcomes of) { return {of.may_be_false, of.may_be_true, of.may_be_null}; }

Outcomes conjunction(Outcomes a, Outcomes b) {
  return {a.may_be_true && b.may_be_true, a.may_be_false || b.may_be_false,
          (a.may_be_null && !b.is_always_false()) || (b.may_be_null && !a.is_always_false())};
}

Outcomes disjunction(Outcomes a, Outcomes b) { return negation(conjunction(negation(a), negation(b))); }

struct Operand {
  enum class Kind : std::uint8_t { kUnknown, kNull, kNumber, kText, kBoolean };

  Kind kind = Kind::kUnknown;
  std::string text = {};

  // A string has the type of what it is compared with, so '0' counts too.
  [[nodiscard]] std::optional<double> as_number() const {
    char* end = nullptr;
    const double value = std::strtod(text.c_str(), &end);
    return !text.empty() && *end == '\0' ? std::optional(value) : std::nullopt;
  }
};

Operand literal_operand(const JsonValue& constant) {
  using Kind = Operand::Kind;
  if (flag(constant, "isnull")) return {Kind::kNull};
  if (constant.contains("ival")) return {Kind::kNumber, std::to_string(number(child(constant, "ival"), "ival"))};
  if (constant.contains("fval")) return {Kind::kNumber, text(child(constant, "fval"), "fval")};
  if (constant.contains("sval")) return {Kind::kText, text(child(constant, "sval"), "sval")};
  if (constant.contains("boolval")) return {Kind::kBoolean, flag(child(constant, "boolval"), "boolval") ? "t" : "f"};
  return {};
}

Outcomes compare_operands(const Operand& left, std::string_view sign, const Operand& right) {
  using Kind = Operand::Kind;
  if (left.kind == Kind::kNull || right.kind == Kind::kNull) return kOnlyNull;
  if (left.kind != Kind::kNumber && right.kind != Kind::kNumber) {  // the order of strings depends on their collation
    const bool is_comparable = left.kind == right.kind && left.kind != Kind::kUnknown && (sign == "=" || sign == "<>");
    return is_comparable ? only((left.text == right.text) == (sign == "=")) : Outcomes{};
  }
  const std::optional<double> a = left.as_number();
  const std::optional<double> b = right.as_number();
  if (!a || !b) return {};
  if (sign == "=" || sign == "<>") return only((*a == *b) == (sign == "="));
  if (sign == "<" || sign == ">=") return only((*a < *b) == (sign == "<"));
  if (sign == ">" || sign == "<=") return only((*a > *b) == (sign == ">"));
  return {};
}

// The depth of its recursion is bounded by kOutcomeDepthMax.
class ConditionEvaluator {
 public:
  explicit ConditionEvaluator(const ColumnConstants& constants) : constants_(constants) {}

  [[nodiscard]] Outcomes outcomes(const JsonValue& condition) const {
    if (condition.contains("BoolExpr")) return of_connective(child(condition, "BoolExpr"));
    if (condition.contains("A_Expr")) return of_comparison(child(condition, "A_Expr"));
    if (condition.contains("NullTest")) return of_null_test(child(condition, "NullTest"));
    if (condition.contains("BooleanTest")) return of_boolean_test(child(condition, "BooleanTest"));
    return compare_operands(operand(condition), "=", {Operand::Kind::kBoolean, "t"});
  }

 private:
  [[nodiscard]] Operand operand(const JsonValue& expression) const {
    if (expression.contains("TypeCast")) return operand(child(child(expression, "TypeCast"), "arg"));
    if (expression.contains("A_Const")) return literal_operand(child(expression, "A_Const"));
    // null_with() also finds the column within a call such as lower().
    const auto given = constants_.find(null_with(expression));
    if (given == constants_.end()) return {};
    const auto constant = JsonTree::read(given->second, kOutcomeDepthMax);
    Operand value = constant ? operand(constant->root()) : Operand{};
    return expression.contains("ColumnRef") || value.kind == Operand::Kind::kNull ? value : Operand{};
  }

  [[nodiscard]] Outcomes of_connective(const JsonValue& joined) const {
    const std::string_view word = view(joined, "boolop");
    const bool is_or = word == "OR_EXPR";
    Outcomes all = only(!is_or);
    for (const JsonValue& part : list(joined, "args"))
      all = is_or ? disjunction(all, outcomes(part)) : conjunction(all, outcomes(part));
    return word == "NOT_EXPR" ? negation(all) : all;
  }

  [[nodiscard]] Outcomes of_null_test(const JsonValue& test) const {
    const Operand::Kind kind = operand(child(test, "arg")).kind;
    if (kind == Operand::Kind::kUnknown) return {.may_be_null = false};
    return only((kind == Operand::Kind::kNull) == (view(test, "nulltesttype") == "IS_NULL"));
  }

  [[nodiscard]] Outcomes of_boolean_test(const JsonValue& test) const {
    const std::string_view type = view(test, "booltesttype");
    if (type.ends_with("UNKNOWN")) return {.may_be_null = false};
    Outcomes tested = outcomes(child(test, "arg"));
    if (type.ends_with("FALSE")) tested = negation(tested);
    const Outcomes result{tested.may_be_true, tested.may_be_false || tested.may_be_null, false};
    return type.starts_with("IS_NOT") ? negation(result) : result;
  }

  [[nodiscard]] Outcomes of_comparison(const JsonValue& comparison) const {
    const JsonValue& names = list(comparison, "name");
    if (names.size() != 1) return {};
    const std::string_view sign = view_of(names.front());
    const std::string_view kind = view(comparison, "kind");
    const Operand left = operand(child(comparison, "lexpr"));
    const JsonValue& right = child(comparison, "rexpr");
    const JsonValue& items = right.contains("A_ArrayExpr") ? list(child(right, "A_ArrayExpr"), "elements")
                                                           : list(child(right, "List"), "items");
    if (kind == "AEXPR_OP" || kind == "AEXPR_LIKE" || kind == "AEXPR_ILIKE")
      return compare_operands(left, sign, operand(right));
    if (kind == "AEXPR_BETWEEN" && items.size() == 2) {
      return conjunction(compare_operands(left, ">=", operand(items.front())),
                         compare_operands(left, "<=", operand(items.back())));
    }
    if (items.empty() || (kind != "AEXPR_IN" && kind != "AEXPR_OP_ANY")) return {};
    const bool is_not_in = kind == "AEXPR_IN" && sign == "<>";
    Outcomes any = only(false);
    for (const JsonValue& item : items)
      any = disjunction(any, compare_operands(left, is_not_in ? "=" : sign, operand(item)));
    return is_not_in ? negation(any) : any;
  }

  const ColumnConstants& constants_;
};

}  // namespace
}  // namespace postgres

Outcomes outcomes_of(const std::string& condition, const ColumnConstants& constants) {
  const auto tree = JsonTree::read(condition, postgres::kOutcomeDepthMax);
  return tree ? postgres::ConditionEvaluator(constants).outcomes(tree->root()) : Outcomes{};
}

}  // namespace syzygy::migration
