#include "migration/sql/uses/dynamic_sql.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "migration/sql/object_name.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

// Stands for whatever is known only at run time, such as a variable.
constexpr std::string_view kUnknownPart = "%I";
// A value may be this many times longer than its code, and further arguments count as unknown. Without the limit,
// format('%1$s%1$s...', 'a long literal') would need memory that is quadratic in the length of the code.
constexpr std::size_t kGrowthMax = 4;

// Reads one expression of literals, format() and other terms, joined by ||, and computes as much of its value as it
// can:
//
//   'DROP TABLE ' || quote_ident('Old')      DROP TABLE "Old"    exact
//   format('TRUNCATE %I', 'orders')          TRUNCATE orders     exact
//   'TRUNCATE ' || name                      TRUNCATE %I
//   format('TRUNCATE %I.orders', tenant)     TRUNCATE orders
class StringExpression {
 public:
  StringExpression(const TokenList& tokens, std::size_t first) : tokens_(tokens), first_(first), end_(first) {
    for (read_term(); tokens_[end_].text == "|" && tokens_[end_ + 1].text == "|"; read_term()) end_ += 2;
  }

  [[nodiscard]] std::size_t last_token() const { return std::min(end_, tokens_.size()) - 1; }
  [[nodiscard]] const std::string& value() const { return value_; }
  [[nodiscard]] bool is_exact() const { return is_exact_; }

 private:
  using Literal = std::optional<std::string>;

  [[nodiscard]] Literal literal_at(std::size_t i) const {
    return tokens_[i].kind == LexemeKind::kString ? string_value(tokens_[i]) : std::nullopt;
  }

  // A term is a literal, a name such as NEW.id, a call, or anything in parentheses.
  void read_term() {
    const std::size_t term = end_;
    if (tokens_.nesting(end_) == 0) ++end_;
    while (tokens_[end_].text == ".") end_ += 2;
    const std::vector<Literal> arguments = read_arguments();
    const Literal first = arguments.empty() ? std::nullopt : arguments.front();
    if (first && tokens_[term].is("FORMAT")) return append_formatted(*first, arguments);
    if (first && tokens_[term].is("QUOTE_IDENT")) return append(sql_name(*first));
    append(arguments.empty() ? literal_at(term) : std::nullopt);
  }

  // Reads a list in parentheses, if one follows. An argument has a value only if it is a single literal.
  std::vector<Literal> read_arguments() {
    std::vector<Literal> arguments;
    if (tokens_.nesting(end_) <= 0) return arguments;
    std::size_t begin = ++end_;
    for (int depth = 1; depth > 0 && end_ < tokens_.size(); ++end_) {
      depth += tokens_.nesting(end_);
      if (depth > 1 || (depth == 1 && tokens_[end_].text != ",")) continue;
      arguments.push_back(end_ == begin + 1 ? literal_at(begin) : std::nullopt);
      begin = end_ + 1;
    }
    return arguments;
  }

  // A specifier is %[POSITION$][WIDTH]TYPE, as in %2$I. One without a position takes the argument after the last one
  // used. The pattern is arguments[0].
  void append_formatted(std::string_view pattern, const std::vector<Literal>& arguments) {
    for (std::size_t position = 1; pattern.contains('%');) {
      const std::size_t percent = pattern.find('%');
      const std::size_t type = pattern.find_first_of("sIL%", percent + 1);
      if (type == std::string_view::npos) break;
      append(pattern.substr(0, percent));
      if (pattern.substr(percent, type - percent).contains('$'))
        std::from_chars(&pattern[percent + 1], &pattern[type], position);
      if (pattern[type] == '%') {
        append("%");
      } else {
        append_argument(pattern[type], arguments, position++);
      }
      pattern.remove_prefix(type + 1);
    }
    append(pattern);
  }

  // %L makes a string literal, which names no object, so its content is left unknown.
  void append_argument(char type, const std::vector<Literal>& arguments, std::size_t position) {
    const bool is_full = value_.size() > kGrowthMax * (tokens_[last_token()].end() - tokens_[first_].offset);
    if (position >= arguments.size() || is_full || type == 'L') return append(std::nullopt);
    const Literal& argument = arguments[position];
    append(argument && type == 'I' ? sql_name(*argument) : argument);
  }

  // `part` is nullopt if it is unknown.
  void append(std::optional<std::string_view> part) {
    is_exact_ = is_exact_ && part.has_value();
    // An unknown part before a dot is a schema, as in a loop over tenants. Callers could not read %I.orders as a name,
    // but without its schema they still learn that the statement concerns a table orders.
    if (part && part->starts_with('.') && value_.ends_with(kUnknownPart)) {
      value_.resize(value_.size() - kUnknownPart.size());
      part->remove_prefix(1);
    }
    value_ += part.value_or(kUnknownPart);
  }

  const TokenList& tokens_;
  const std::size_t first_;
  std::size_t end_;
  std::string value_;
  bool is_exact_ = true;
};

}  // namespace

std::vector<BuiltString> strings_built_by(std::string_view code) {
  const TokenList tokens(Dialect::kPostgres, code);
  std::vector<BuiltString> strings;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].kind != LexemeKind::kString && !tokens[i].is("FORMAT")) continue;
    const StringExpression expression(tokens, i);
    const std::size_t offset = tokens[i].offset;
    i = expression.last_token();
    strings.push_back({expression.value(), expression.is_exact()});
    if (!expression.is_exact())
      strings.back().literals = string_values(Dialect::kPostgres, code.substr(offset, tokens[i].end() - offset));
  }
  return strings;
}

}  // namespace syzygy::migration
