#include "migration/sql/generated/legacy_swap.h"

#include "migration/sql/generated/pattern.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kCopySuffix = "_syzygy_new";

// Empty if the capture is more than one name.
std::string unquoted_name(std::string_view capture) {
  const Lexeme name = Lexer(Dialect::kPostgres, capture).next_visible().value_or(Lexeme{});
  return name.text == capture ? name_of(Dialect::kPostgres, name) : "";
}

}  // namespace

std::optional<LegacySwap> read_legacy_swap(std::span<const Statement> statements, std::size_t index) {
  constexpr std::size_t kSwapStatements = 4;
  if (index + kSwapStatements > statements.size()) return std::nullopt;
  const std::string& first = statements[index].text;
  if (!Lexer(Dialect::kPostgres, first).next_visible().value_or(Lexeme{}).is("DROP")) return std::nullopt;
  const auto trigger = match_sql(first, "DROP TRIGGER {trigger} ON {table}");
  if (!trigger) return std::nullopt;
  const std::string name = unquoted_name(trigger->at("trigger"));
  if (!name.starts_with("syzygy_") || !name.ends_with("_sync")) return std::nullopt;

  const auto match_next = [&](std::size_t offset, std::string_view pattern, std::string_view without_column) {
    const auto found = match_sql(statements[index + offset].text, pattern);
    return found ? found : match_sql(statements[index + offset].text, without_column);
  };
  const auto drop = match_next(2, "ALTER TABLE {table} DROP COLUMN {dropped}", "ALTER TABLE {table} DROP {dropped}");
  const auto rename = match_next(3, "ALTER TABLE {table} RENAME COLUMN {kept} TO {name}",
                                 "ALTER TABLE {table} RENAME {kept} TO {name}");
  if (!match_sql(statements[index + 1].text, "DROP FUNCTION {function}") || !drop || !rename) return std::nullopt;

  const std::string& kept = rename->at("kept");
  const std::string& dropped = drop->at("dropped");
  const bool converts = unquoted_name(kept).ends_with(kCopySuffix);
  return LegacySwap{.converts = converts,
                    .table = trigger->at("table"),
                    .original = converts ? dropped : kept,
                    .copy = converts ? kept : dropped};
}

std::optional<LegacySwap> read_legacy_not_null(std::string_view statement) {
  if (!statement.contains(kCopySuffix)) return std::nullopt;
  const auto found =
      match_sql(statement, "ALTER TABLE {table} ADD CONSTRAINT {name} CHECK ({copy} IS NOT NULL) NOT VALID");
  if (!found) return std::nullopt;
  const std::string& copy = found->at("copy");
  // A name this long may have been shortened, and then does not reveal the original column.
  constexpr std::size_t kShortenedBytesMin = 60;
  const std::string name = unquoted_name(copy);
  if (!name.ends_with(kCopySuffix) || name.size() >= kShortenedBytesMin) return std::nullopt;
  std::string original = "\"";
  for (const char c : name.substr(0, name.size() - kCopySuffix.size())) original.append(c == '"' ? 2 : 1, c);
  return LegacySwap{.converts = true, .table = found->at("table"), .original = original + '"', .copy = copy};
}

std::optional<std::string> read_legacy_conversion(std::string_view function_body) {
  const auto found =
      match_sql(function_body, "BEGIN NEW.{copy} := (SELECT {value} FROM (SELECT NEW.*) AS {table}); RETURN NEW; END");
  return found ? std::optional(found->at("value")) : std::nullopt;
}

}  // namespace syzygy::migration
