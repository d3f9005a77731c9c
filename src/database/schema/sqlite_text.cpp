#include "schema/sqlite_text.h"

#include <algorithm>
#include <span>
#include <vector>

#include "base/join.h"
#include "base/text.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::schema {
namespace {

using Words = std::span<const std::string>;

bool is_name_character(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; }

bool is_operator_word(const std::string& word) {
  return word.size() == 1 && std::string_view("<>=!|-").contains(word[0]);
}

bool is_among(const std::string& word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

// Operators of several characters are one word.
std::vector<std::string> sqlite_words(std::string_view statement) {
  constexpr auto kSqlite = migration::Dialect::kSqlite;
  std::vector<std::string> words;
  migration::Lexer lexer(kSqlite, statement);
  while (const auto token = lexer.next_visible()) {
    const std::string text(token->text);
    const bool is_value = !words.empty() && words.back() == "default";  // SQLite takes "text" for a string there
    if (token->kind == migration::LexemeKind::kWord ||
        (token->kind == migration::LexemeKind::kQuotedName && !is_value)) {
      words.push_back(sqlite_name(migration::name_of(kSqlite, *token)));
    } else if (!words.empty() && is_operator_word(text) &&
               is_among(words.back() + text, {"<=", ">=", "<>", "!=", "==", "||", "<<", ">>", "->", "->>"})) {
      words.back() += text;
    } else {
      words.push_back(text);
    }
  }
  return words;
}

std::string joined_words(Words words) {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool attached = i == 0 || is_among(words[i], {",", ")", ".", ";"}) || is_among(words[i - 1], {"(", "."});
    if (!attached) text += words[i - 1] == ";" ? '\n' : ' ';
    text += words[i];
  }
  return text;
}

// SQLite stores "CREATE [UNIQUE | VIRTUAL] kind name ...", without a schema or IF NOT EXISTS.
Words after_name(Words words) {
  const bool has_adjective = words.size() > 1 && is_among(words[1], {"unique", "virtual"});
  return words.subspan(std::min<std::size_t>(words.size(), has_adjective ? 4 : 3));
}

void add_table_element(Words element, Object& table) {
  if (element.empty()) return;
  if (element.size() > 1 && element[0] == "constraint") {
    std::string& definition = table.parts[{"constraint", element[1]}];  // several may have the same name
    append_item(definition, ", ", joined_words(element.subspan(2)));
  } else if (element.size() > 1 && is_among(element[0], {"primary", "foreign", "unique", "check"}) &&
             is_among(element[1], {"key", "("})) {
    table.parts[{"constraint", joined_words(element)}];
  } else {
    table.parts[{"column", element[0]}] = joined_words(element.subspan(1));
  }
}

}  // namespace

std::string sqlite_name(std::string_view name) {
  std::string folded = to_lower(name);
  const bool starts_with_digit = !folded.empty() && folded[0] >= '0' && folded[0] <= '9';
  if (!folded.empty() && !starts_with_digit && std::ranges::all_of(folded, is_name_character)) return folded;
  std::string quoted = "\"";
  for (const char c : folded) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

Object sqlite_table(std::string_view statement) {
  const std::vector<std::string> all = sqlite_words(statement);
  const Words words = after_name(all);
  if (words.empty() || words[0] != "(") return {joined_words(words)};  // a virtual table
  Object table;
  std::size_t begin = 1;
  for (std::size_t i = 1, depth = 1; i < words.size() && depth > 0; ++i) {
    if (words[i] == "(") ++depth;
    if (words[i] == ")") --depth;
    if (depth > 1 || (depth == 1 && words[i] != ",")) continue;
    add_table_element(words.subspan(begin, i - begin), table);
    begin = i + 1;
  }
  table.definition = joined_words(words.subspan(begin));
  return table;
}

std::string sqlite_definition(std::string_view statement) {
  const std::vector<std::string> words = sqlite_words(statement);
  return (words.size() > 1 && words[1] == "unique" ? "unique " : "") + joined_words(after_name(words));
}

}  // namespace syzygy::schema
