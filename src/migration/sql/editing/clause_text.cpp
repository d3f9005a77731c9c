#include "migration/sql/editing/clause_text.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

using Keywords = std::initializer_list<std::string_view>;

// A cursor over one clause. It never moves past the clause's end.
class ClauseReader {
 public:
  explicit ClauseReader(std::string_view text) : tokens_(Dialect::kPostgres, text), end_(tokens_.size()) {
    end_ = find_comma(0, end_);
  }

  [[nodiscard]] bool done() const { return at_ >= end_; }
  // Skips a token, or everything in the parentheses that it opens.
  void skip() { at_ = std::min(after(at_), end_); }

  // Skips these consecutive words, if they are next.
  bool take(Keywords words) {
    std::size_t next = at_;
    for (const std::string_view word : words) {
      if (next >= end_ || !tokens_.is_any(next, {word})) return false;
      ++next;
    }
    at_ = next;
    return true;
  }

  // The text up to one of the words. The first token is never taken for one.
  std::string text_before(Keywords words) {
    const std::size_t begin = at_;
    for (skip(); !done() && !tokens_.is_any(at_, words);) skip();
    return text_of(begin, at_);
  }

  // The elements of the next parenthesized list; none if there is no list.
  std::vector<std::string> list() {
    std::vector<std::string> elements;
    while (!done() && tokens_[at_].text != "(") skip();
    const std::size_t open = at_;
    skip();
    for (std::size_t begin = open + 1; begin + 1 < at_;) {
      const std::size_t comma = find_comma(begin, at_ - 1);
      elements.push_back(text_of(begin, comma));
      begin = comma + 1;
    }
    return elements;
  }

 private:
  [[nodiscard]] std::size_t after(std::size_t at) const {
    int depth = 0;
    do {
      depth += tokens_.nesting(at++);
    } while (depth > 0 && at < tokens_.size());
    return at;
  }

  [[nodiscard]] std::size_t find_comma(std::size_t at, std::size_t end) const {
    while (at < end && tokens_[at].text != ",") at = after(at);
    return std::min(at, end);
  }

  // On one line and without comments.
  [[nodiscard]] std::string text_of(std::size_t begin, std::size_t end) const {
    std::string text;
    for (std::size_t i = begin; i < end; ++i) {
      if (i > begin && tokens_[i - 1].end() < tokens_[i].offset) text += ' ';
      text += tokens_[i].text;
    }
    return text;
  }

  TokenList tokens_;
  std::size_t at_ = 0;
  std::size_t end_;
};

std::string index_key(const std::string& element) {
  const TokenList tokens(Dialect::kPostgres, element);
  std::size_t last = 0;
  if (tokens.is_name(0)) tokens.qualified_name(last);
  if (tokens.is_name(0) && tokens[last + 1].text == "(") ++last;
  for (int depth = tokens.nesting(last); depth > 0 && last + 1 < tokens.size();) depth += tokens.nesting(++last);
  if (tokens.is_any(last + 1, {"COLLATE"}) && tokens.is_name(last + 2)) tokens.qualified_name(last += 2);
  return element.substr(0, tokens[last].end());
}

}  // namespace

std::vector<std::string> first_list_in(std::string_view clause) { return ClauseReader(clause).list(); }

IndexText read_index_text(std::string_view body) {
  ClauseReader reader(body);
  IndexText index{reader.list()};
  for (std::string& key : index.keys) key = index_key(key);
  while (!reader.done() && !reader.take({"WHERE"})) reader.skip();
  index.where = reader.text_before({});
  return index;
}

NewColumn read_new_column(std::string_view clause) {
  const Keywords options{"CHECK", "COLLATE", "COMPRESSION", "CONSTRAINT", "DEFAULT", "GENERATED",
                         "NOT",   "NULL",    "PRIMARY",     "REFERENCES", "STORAGE", "UNIQUE"};
  ClauseReader reader(clause);
  reader.take({"ADD"});
  reader.take({"COLUMN"});
  reader.take({"IF", "NOT", "EXISTS"});
  reader.skip();
  NewColumn column{reader.text_before(options)};
  while (!reader.done()) {
    if (reader.take({"SET", "DEFAULT"}) || reader.take({"BY", "DEFAULT"})) continue;
    if (reader.take({"DEFAULT"})) {
      column.default_value = reader.text_before(options);
    } else if (reader.take({"COLLATE"})) {
      column.collation = reader.text_before(options);
    } else {
      reader.skip();
    }
  }
  return column;
}

NewType read_new_type(std::string_view clause) {
  ClauseReader reader(clause);
  reader.take({"ALTER"});
  reader.take({"COLUMN"});
  reader.skip();
  reader.take({"SET", "DATA"});
  reader.take({"TYPE"});
  NewType change{reader.text_before({"COLLATE", "USING"}), ""};
  while (!reader.done() && !reader.take({"USING"})) reader.skip();
  change.conversion = reader.text_before({});
  return change;
}

ExpressionNames references_in(std::string_view sql) {
  const TokenList tokens(Dialect::kPostgres, sql);
  ExpressionNames found;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens.is_name(i)) continue;
    found.names.insert(tokens.name(i));
    const std::string_view before = tokens[i - 1].text;
    // x.f may stand for f(x).
    if (before == "." || before == ":" || tokens[i - 1].is("AS") || tokens[i + 1].text == "(" ||
        tokens[i + 1].kind == LexemeKind::kString) {
      found.code.insert(tokens.name(i));
    }
    const bool is_escaped = tokens[i].text.starts_with("U&") || tokens[i].text.starts_with("u&");
    found.is_opaque = found.is_opaque || is_escaped || tokens.is_any(i, {"SELECT", "TABLE"});
  }
  return found;
}

bool divides(std::string_view expression) {
  return std::ranges::count(visible_tokens(Dialect::kPostgres, expression), std::string_view("/"), &Lexeme::text) > 0;
}

std::ptrdiff_t count_operands(std::string_view body, std::string_view column) {
  const TokenList tokens(Dialect::kPostgres, body);
  std::ptrdiff_t count = 0;
  bool in_include = false;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    in_include = tokens[i].is("INCLUDE") || (in_include && tokens[i].text != ")");
    if (!in_include && spells(Dialect::kPostgres, tokens[i], column) && !tokens[i + 1].is("IS")) ++count;
  }
  return count;
}

bool is_sqlite_literal(std::string_view expression) {
  Lexer lexer(Dialect::kSqlite, expression);
  auto token = lexer.next_visible();
  int open = 0;
  for (; token && token->kind == LexemeKind::kOpen; token = lexer.next_visible()) ++open;
  if (token && (token->text == "-" || token->text == "+")) token = lexer.next_visible();
  const bool value = token && (token->kind == LexemeKind::kNumber || token->kind == LexemeKind::kString ||
                               token->is("TRUE") || token->is("FALSE"));
  if (!value) return false;
  while ((token = lexer.next_visible())) {
    if (token->kind != LexemeKind::kClose || open-- == 0) return false;
  }
  return open == 0;
}

std::string sqlite_default_in(std::string_view statement) {
  Lexer lexer(Dialect::kSqlite, statement);
  auto token = lexer.next_visible();
  while (token && !token->is("DEFAULT")) token = lexer.next_visible();
  if (token) token = lexer.next_visible();
  if (!token) return {};
  const std::size_t begin = token->offset;
  if (token->text == "-" || token->text == "+") token = lexer.next_visible();
  for (int depth = 0; token; token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen) ++depth;
    if (token->kind == LexemeKind::kClose) --depth;
    if (depth == 0) return std::string(statement.substr(begin, token->end() - begin));
  }
  return {};
}

}  // namespace syzygy::migration
