#include "migration/sql/postgres/newer_syntax.h"

#include <array>

#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

// The word at which the grammar stops, and those around it. An empty one matches anything.
struct Sign {
  std::string_view before;
  std::string_view at;
  std::string_view next;
  NewerSyntax syntax;
};

constexpr auto kSigns = std::to_array<Sign>({
    {"", "REPACK", "", {19, "REPACK"}},
    {"", "SPLIT", "PARTITION", {19, "ALTER TABLE ... SPLIT PARTITION"}},
    {"", "MERGE", "PARTITIONS", {19, "ALTER TABLE ... MERGE PARTITIONS"}},
    {"", "PROPERTY", "GRAPH", {19, "a property graph"}},
    {"", "FOR", "PORTION", {19, "FOR PORTION OF"}},
    {"DO", "SELECT", "", {19, "ON CONFLICT ... DO SELECT"}},
    {"", "MATCH", "(", {19, "GRAPH_TABLE"}},
});

bool matches(const Lexeme& token, std::string_view word) {
  return word.empty() || token.is(word) || token.text == word;
}

}  // namespace

std::string_view sign_of_mysql(std::string_view statement) {
  Lexer lexer(Dialect::kPostgres, statement);
  bool engine = false;
  while (const auto token = lexer.next_visible()) {
    if (token->text == "`") return "names in `backticks`";
    if (token->is("AUTO_INCREMENT")) return "AUTO_INCREMENT";
    if (engine && token->text == "=") return "ENGINE=";
    engine = token->is("ENGINE");
  }
  return {};
}

std::optional<NewerSyntax> newer_syntax(std::string_view statement, std::size_t stopped_at) {
  Lexer lexer(Dialect::kPostgres, statement);
  Lexeme before;
  auto at = lexer.next_visible();
  for (; at && at->offset < stopped_at; at = lexer.next_visible()) before = *at;
  if (!at) return std::nullopt;
  const Lexeme next = lexer.next_visible().value_or(Lexeme{});
  for (const Sign& sign : kSigns) {
    if (matches(before, sign.before) && matches(*at, sign.at) && matches(next, sign.next)) return sign.syntax;
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
