#include "migration/sql/newer_syntax.h"

#include <algorithm>
#include <array>
#include <vector>

#include "migration/sql/lexer.h"

namespace syzygy::migration {
namespace {

// The place at which the grammar stopped, among the tokens of the statement.
class Stop {
 public:
  Stop(std::string_view text, std::size_t stopped_at) : text_(text) {
    Lexer lexer(Dialect::kPostgres, text);
    while (const auto token = lexer.next_visible()) {
      if (token->offset < stopped_at) ++at_;
      tokens_.push_back(*token);
    }
  }

  [[nodiscard]] std::size_t at() const { return at_; }  // past the last token at the end of the statement
  [[nodiscard]] std::string_view text() const { return text_; }
  // Whether token `i` is this word (in any case) or symbol. An empty `word` matches anything.
  [[nodiscard]] bool is(std::size_t i, std::string_view word) const {
    if (i >= tokens_.size()) return word.empty();
    return word.empty() || tokens_[i].is(word) || tokens_[i].text == word;
  }
  [[nodiscard]] std::size_t begin(std::size_t i) const { return i < tokens_.size() ? tokens_[i].offset : text_.size(); }
  [[nodiscard]] std::size_t end(std::size_t i) const { return i < tokens_.size() ? tokens_[i].end() : text_.size(); }
  [[nodiscard]] std::string word(std::size_t i) const {
    return i < tokens_.size() ? std::string(tokens_[i].text) : std::string();
  }

  // The text with the tokens in [first, behind) replaced by `with`.
  [[nodiscard]] std::string replaced(std::size_t first, std::size_t behind, std::string_view with = {}) const {
    return std::string(text_.substr(0, begin(first))) + " " + std::string(with) + " " +
           std::string(text_.substr(behind > first ? end(behind - 1) : begin(first)));
  }
  // The last occurrence of the word before `behind`; the stop position if there is none.
  [[nodiscard]] std::size_t last(std::string_view word, std::size_t behind) const {
    for (std::size_t i = behind; i-- > 0;) {
      if (is(i, word)) return i;
    }
    return at_;
  }
  [[nodiscard]] std::size_t closing(std::size_t open) const {
    int depth = 0;
    for (std::size_t i = open; i < tokens_.size(); ++i) {
      if (tokens_[i].kind == LexemeKind::kOpen) ++depth;
      if (tokens_[i].kind == LexemeKind::kClose && --depth == 0) return i;
    }
    return tokens_.size();
  }
  // The end of the enclosing parentheses, or of the statement.
  [[nodiscard]] std::size_t end_of_group(std::size_t from) const {
    int depth = 0;
    for (std::size_t i = from; i < tokens_.size(); ++i) {
      if (tokens_[i].kind == LexemeKind::kOpen) ++depth;
      if (tokens_[i].kind == LexemeKind::kClose && --depth < 0) return i;
    }
    return tokens_.size();
  }
  // The index of the subcommand that contains the token.
  [[nodiscard]] std::size_t command(std::size_t at) const {
    std::size_t commas = 0;
    int depth = 0;
    for (std::size_t i = 0; i < at; ++i) {
      if (tokens_[i].kind == LexemeKind::kOpen) ++depth;
      if (tokens_[i].kind == LexemeKind::kClose) --depth;
      if (depth == 0 && is(i, ",")) ++commas;
    }
    return commas;
  }
  // The parenthesis that token `close` closes; 0: none.
  [[nodiscard]] std::size_t opening(std::size_t close) const {
    int depth = 0;
    for (std::size_t i = close + 1; i-- > 0;) {
      if (tokens_[i].kind == LexemeKind::kClose) ++depth;
      if (tokens_[i].kind == LexemeKind::kOpen && --depth == 0) return i;
    }
    return 0;
  }

 private:
  std::string_view text_;
  std::vector<Lexeme> tokens_;
  std::size_t at_ = 0;
};

// --- rewrites into PostgreSQL 15 syntax; each returns an empty string if it does not apply ---

using Rewrite = std::string (*)(const Stop& stop);

std::string nothing(const Stop&) { return {}; }
// Up to the end of the statement, or of the parentheses around it.
std::string without_the_rest(const Stop& stop) { return stop.replaced(stop.at(), stop.end_of_group(stop.at())); }
std::string without_all_from_before(const Stop& stop) { return stop.replaced(stop.at() - 1, stop.at() + 100'000'000); }
std::string without_it(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 1); }
std::string without_two(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 2); }
std::string without_the_word_before(const Stop& stop) { return stop.replaced(stop.at() - 1, stop.at()); }
std::string without_both(const Stop& stop) { return stop.replaced(stop.at() - 1, stop.at() + 1); }
std::string without_parentheses_behind(const Stop& stop) {
  return stop.is(stop.at() + 1, "(") ? stop.replaced(stop.at(), stop.closing(stop.at() + 1) + 1) : std::string();
}

std::string without_option(const Stop& stop) { return stop.replaced(stop.at() - 1, stop.at() + 2); }
std::string without_all_before(const Stop& stop) { return stop.replaced(1, stop.at()); }

std::string not_matched_by(const Stop& stop) {
  const std::size_t at = stop.at();
  if (stop.is(at + 1, "TARGET")) return without_two(stop);
  return stop.is(at + 1, "SOURCE") && stop.is(at - 2, "NOT") ? stop.replaced(at - 2, at + 2, "MATCHED") : "";
}

std::string named(const Stop& stop) { return stop.replaced(stop.at(), stop.at(), "unnamed"); }
std::string default_storage(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 1, "extended"); }
std::string no_indent(const Stop& stop) { return stop.is(stop.at() + 1, "INDENT") ? without_two(stop) : std::string(); }
std::string all_columns(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 1, "every_one"); }
std::string turned_on(const Stop& stop) { return stop.replaced(stop.at(), stop.at(), "= true"); }
std::string default_statistics(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 1, "-1"); }
std::string default_method(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 1, "heap"); }
std::string some_zone(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 1, "TIME ZONE 'x'"); }
std::string tables(const Stop& stop) { return stop.replaced(stop.at(), stop.at() + 2, "TABLES"); }

// Readers see a different value afterwards, and the table is rewritten.
std::string set_expression(const Stop& stop) {
  return stop.is(stop.at() + 1, "AS") ? stop.replaced(stop.at(), stop.at() + 2, "DEFAULT") : std::string();
}

// A virtual column is computed on read. For storage and writers it behaves like a column with a default.
std::string virtual_column(const Stop& stop) {
  const std::size_t at = stop.at();
  const std::size_t open = stop.opening(at - 1);
  if (open < 3 || !stop.is(open - 1, "AS") || !stop.is(open - 2, "ALWAYS") || !stop.is(open - 3, "GENERATED"))
    return {};
  return stop.replaced(open - 3, stop.is(at, "VIRTUAL") ? at + 1 : at, "DEFAULT 0");
}

// An unenforced constraint rejects nothing, so on an existing table it is treated as not added.
std::string not_enforced(const Stop& stop) {
  const std::size_t at = stop.at();
  if (!stop.is(0, "ALTER") || stop.is(at - 3, "CONSTRAINT")) return without_both(stop);
  std::size_t first = std::max(stop.last("CHECK", at) % at, stop.last("REFERENCES", at) % at);
  if (first == 0) return without_both(stop);
  if (const std::size_t open = stop.is(first, "REFERENCES") ? stop.opening(first - 1) : 0;
      open > 2 && stop.is(open - 1, "KEY")) {
    first = open - 2;
  }
  if (first > 2 && stop.is(first - 2, "CONSTRAINT")) first -= 2;
  return stop.is(first - 1, "ADD") ? stop.replaced(first - 1, at + 1, "RESET (fillfactor)")
                                   : stop.replaced(first, at + 1);
}

// ALTER CONSTRAINT ... ENFORCED checks every row, as validating it does.
std::string enforced(const Stop& stop) {
  const std::size_t at = stop.at();
  const bool alters = at > 3 && stop.is(at - 2, "CONSTRAINT") && stop.is(at - 3, "ALTER");
  return alters ? stop.replaced(at - 3, at + 1, "VALIDATE CONSTRAINT " + stop.word(at - 1)) : without_it(stop);
}

// A constraint of the table: CONSTRAINT name NOT NULL column [NOT VALID].
std::string not_null(const Stop& stop) {
  const std::size_t at = stop.at();
  const std::size_t add = stop.last("ADD", at);
  if (!stop.is(at + 1, "NULL") || (!stop.is(0, "CREATE") && add == at)) return {};
  if (stop.is(1, "DOMAIN")) return stop.replaced(add, at + 2, "SET NOT NULL");
  const std::string column = stop.word(at + 2);
  const std::size_t behind = stop.is(at + 3, "NO") && stop.is(at + 4, "INHERIT") ? at + 5 : at + 3;
  const bool not_valid = stop.is(behind, "NOT") && stop.is(behind + 1, "VALID");
  if (stop.is(0, "CREATE") || not_valid) return stop.replaced(at, behind, "CHECK (" + column + " IS NOT NULL)");
  return stop.replaced(add, behind, "ALTER COLUMN " + column + " SET NOT NULL");
}

std::string is_json(const Stop& stop) {
  const std::size_t at = stop.at();
  const std::size_t first = stop.is(at - 1, "NOT") ? at - 2 : at - 1;
  std::size_t behind = at + 1;
  for (const char* kind : {"VALUE", "ARRAY", "OBJECT", "SCALAR"}) {
    if (stop.is(behind, kind)) ++behind;
  }
  if ((stop.is(behind, "WITH") || stop.is(behind, "WITHOUT")) && stop.is(behind + 1, "UNIQUE")) behind += 2;
  if (stop.is(behind, "KEYS")) ++behind;
  return stop.is(first, "IS") ? stop.replaced(first, behind, "= 'IS JSON'") : std::string();
}

// The enclosing call, whose parentheses contain more than plain arguments.
std::string json_call(const Stop& stop) {
  int depth = 0;
  for (std::size_t i = stop.at(); i-- > 0;) {
    if (stop.is(i, ")")) ++depth;
    if (!stop.is(i, "(") || depth-- > 0) continue;
    depth = 0;
    const std::string name = i > 0 ? stop.word(i - 1) : std::string();
    const bool table = i > 0 && (stop.is(i - 1, "JSON_TABLE") || stop.is(i - 1, "GRAPH_TABLE"));
    const bool json =
        stop.is(i - 1, "JSON") || (name.size() > 4 && (name[0] == 'J' || name[0] == 'j') && name[4] == '_');
    if (i == 0 || (!json && !table)) continue;
    return stop.replaced(i - 1, stop.closing(i) + 1, table ? "generate_series(1, 1)" : "lower('')");
  }
  return {};
}

std::string here(const Stop& stop) { return std::string(stop.text()) + " here"; }

// A Sign matches if the statement begins with `verb`, contains `holds`, and then stops at `at`, between `before` and
// `next`. Empty fields match anything.
constexpr std::string_view kSetExpression = "ALTER COLUMN ... SET EXPRESSION";

struct Sign {
  std::string_view verb, holds, before, at;
  int since;
  std::string_view what;
  Rewrite rewrite;
  std::string_view next = {};
};

constexpr std::array kSigns = {
    Sign{"", "MERGE", "", "RETURNING", 17, "MERGE ... RETURNING", without_the_rest},
    Sign{"", "MERGE", "MATCHED", "BY", 17, "MERGE ... WHEN NOT MATCHED BY SOURCE", not_matched_by},
    Sign{"", "", "RETURNING", "WITH", 18, "RETURNING WITH (OLD AS ...)", without_parentheses_behind},
    Sign{"CREATE", "TABLE", "", "STORAGE", 16, "STORAGE of a column in CREATE TABLE", without_two},
    Sign{"ALTER", "ADD", "", "STORAGE", 16, "STORAGE of a column in ADD COLUMN", without_two},
    Sign{"CREATE", "STATISTICS", "STATISTICS", "ON", 16, "CREATE STATISTICS without a name", named},
    Sign{"ALTER", "TABLE", "SET", "EXPRESSION", 17, kSetExpression, set_expression},
    Sign{"ALTER", "", "STORAGE", "DEFAULT", 16, "SET STORAGE DEFAULT", default_storage},
    Sign{"ALTER", "", "STATISTICS", "DEFAULT", 17, "SET STATISTICS DEFAULT", default_statistics},
    Sign{"ALTER", "ACCESS", "METHOD", "DEFAULT", 17, "SET ACCESS METHOD DEFAULT", default_method},
    Sign{"ALTER", "DEFAULT", "ON", "LARGE", 18, "default rights to large objects", tables},
    Sign{"", "", "NOT", "ENFORCED", 18, "a constraint that is NOT ENFORCED", not_enforced},
    Sign{"", "", "", "ENFORCED", 18, "a constraint that is ENFORCED", enforced},
    Sign{"ALTER", "CONSTRAINT", "", "INHERIT", 18, "ALTER CONSTRAINT ... INHERIT", without_it},
    Sign{"", "NULL", "", "NO", 18, "a NOT NULL constraint that is not inherited", without_two},
    Sign{"", "GENERATED", ")", "", 18, "a virtual generated column", virtual_column},
    Sign{"", "KEY", "", "WITHOUT", 18, "WITHOUT OVERLAPS", without_two},
    Sign{"", "UNIQUE", "", "WITHOUT", 18, "WITHOUT OVERLAPS", without_two},
    Sign{"", "KEY", "PERIOD", "", 18, "a foreign key with PERIOD", without_the_word_before},
    Sign{"", "", "", "NOT", 18, "a NOT NULL constraint of the table", not_null},
    Sign{"GRANT", "", "WITH", "INHERIT", 16, "GRANT ... WITH INHERIT", without_all_from_before},
    Sign{"GRANT", "", "WITH", "SET", 16, "GRANT ... WITH SET", without_all_from_before},
    Sign{"REVOKE", "", "INHERIT", "OPTION", 16, "REVOKE INHERIT OPTION FOR", without_option},
    Sign{"REVOKE", "", "SET", "OPTION", 16, "REVOKE SET OPTION FOR", without_option},
    Sign{"", "", "IS", "JSON", 16, "IS JSON", is_json},
    Sign{"", "IS", "NOT", "JSON", 16, "IS NOT JSON", is_json},
    Sign{"", "", "AT", "LOCAL", 17, "AT LOCAL", some_zone},
    Sign{"", "XMLSERIALIZE", "", "INDENT", 16, "XMLSERIALIZE ... INDENT", without_it},
    Sign{"", "XMLSERIALIZE", "", "NO", 16, "XMLSERIALIZE ... NO INDENT", no_indent},
    Sign{"", "JSON_TABLE", "", "", 17, "JSON_TABLE", json_call},
    Sign{"", "JSON_VALUE", "", "", 17, "JSON_VALUE", json_call},
    Sign{"", "JSON_QUERY", "", "", 17, "JSON_QUERY", json_call},
    Sign{"", "JSON_EXISTS", "", "", 17, "JSON_EXISTS", json_call},
    Sign{"", "JSON_SERIALIZE", "", "", 17, "JSON_SERIALIZE", json_call},
    Sign{"", "JSON", "", "", 17, "JSON(...)", json_call},
    Sign{"", "JSON_OBJECT", "", "", 16, "the SQL form of JSON_OBJECT", json_call},
    Sign{"", "JSON_ARRAY", "", "", 16, "the SQL form of JSON_ARRAY", json_call},
    Sign{"", "JSON_OBJECTAGG", "", "", 16, "JSON_OBJECTAGG", json_call},
    Sign{"", "JSON_ARRAYAGG", "", "", 16, "JSON_ARRAYAGG", json_call},
    Sign{"", "GRAPH_TABLE", "", "", 19, "GRAPH_TABLE", json_call},
    Sign{"COPY", "FORCE", "NULL", "*", 17, "COPY ... FORCE NULL *", all_columns},
    Sign{"ALTER", "OPERATOR", "HASHES", "", 17, "ALTER OPERATOR ... SET (HASHES)", turned_on},
    Sign{"ALTER", "OPERATOR", "MERGES", "", 17, "ALTER OPERATOR ... SET (MERGES)", turned_on},
    Sign{"VACUUM", "", "", "ONLY", 18, "VACUUM ONLY", without_it},
    Sign{"ANALYZE", "", "", "ONLY", 18, "ANALYZE ONLY", without_it},
    Sign{"CLUSTER", "(", ")", "", 17, "CLUSTER (...) of all tables", without_all_before},
    Sign{"REINDEX", "", "DATABASE", "", 16, "REINDEX DATABASE without a name", here},
    Sign{"REINDEX", "DATABASE", "CONCURRENTLY", "", 16, "REINDEX DATABASE without a name", here},
    Sign{"REINDEX", "", "SYSTEM", "", 16, "REINDEX SYSTEM without a name", here},
    Sign{"ALTER", "TABLE", "", "SPLIT", 19, "ALTER TABLE ... SPLIT PARTITION", nothing, "PARTITION"},
    Sign{"ALTER", "TABLE", "", "MERGE", 19, "ALTER TABLE ... MERGE PARTITIONS", nothing, "PARTITIONS"},
    Sign{"", "", "", "PROPERTY", 19, "a property graph", nothing, "GRAPH"},
    Sign{"", "", "", "FOR", 19, "FOR PORTION OF", nothing, "PORTION"},
    Sign{"", "CONFLICT", "DO", "SELECT", 19, "ON CONFLICT ... DO SELECT", nothing},
};

// 0x1F, 0o17, 0b1 or 1_000, which PostgreSQL 15 reads as a number with trailing junk.
bool is_newer_number(std::string_view text) {
  if (text.empty() || text.front() < '0' || text.front() > '9') return false;
  const auto end = std::min(text.find_first_not_of("0123456789"), text.size());
  if (end == text.size()) return false;
  return text[end] == '_' || (text.starts_with('0') && end == 1 && std::string_view("xXoObB").contains(text[1]));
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

std::optional<NewerSyntax> newer_syntax(std::string_view statement, std::size_t stopped_at, std::string_view message) {
  const Stop stop(statement, stopped_at);
  const std::size_t at = stop.at();
  if (message.ends_with("in FROM must have an alias")) {
    const std::size_t behind = stop.closing(at) + 1;
    return NewerSyntax{16, "a subquery in FROM without an alias", stop.replaced(behind, behind, "AS unnamed")};
  }
  if (message.starts_with("trailing junk after numeric literal") &&
      is_newer_number(statement.substr(std::min(stopped_at, statement.size())))) {
    return NewerSyntax{16, "a number such as 0x1F or 1_000", stop.replaced(at, at + 1, "1")};
  }
  if (message.ends_with("constraints cannot be marked NO INHERIT")) {  // this error has no position
    for (std::size_t i = 0; stop.begin(i) < statement.size(); ++i) {
      if (stop.is(i, "NO") && stop.is(i + 1, "INHERIT")) {
        return NewerSyntax{18, "ALTER CONSTRAINT ... NO INHERIT", stop.replaced(i, i + 2)};
      }
    }
  }
  if (at == 0) return stop.is(0, "REPACK") ? std::optional(NewerSyntax{19, "REPACK", {}}) : std::nullopt;
  for (const Sign& sign : kSigns) {
    const auto holds = [&] {
      if (sign.holds.empty()) return true;
      return stop.last(sign.holds, at) != at;
    };
    if (!stop.is(0, sign.verb) || !stop.is(at - 1, sign.before) || !stop.is(at, sign.at) ||
        !stop.is(at + 1, sign.next) || !holds()) {
      continue;
    }
    std::string older = sign.rewrite(stop);
    if (older.empty() && sign.rewrite != nothing) continue;
    NewerSyntax newer{sign.since, sign.what, std::move(older)};
    if (newer.what == kSetExpression) newer.sets_expression = stop.command(at);
    return newer;
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
