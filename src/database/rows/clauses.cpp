#include "rows/clauses.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>

#include "db/quote.h"
#include "migration/sql/tokens.h"

namespace syzygy::rows {
namespace {

using Keywords = std::initializer_list<std::string_view>;

// A cursor over one clause. It never moves past the clause's end.
class ClauseReader {
 public:
  explicit ClauseReader(std::string_view text) : tokens_(migration::Dialect::kPostgres, text), end_(tokens_.size()) {
    end_ = find_comma(0, end_);
  }

  [[nodiscard]] bool done() const { return at_ >= end_; }
  [[nodiscard]] bool sees(std::string_view symbol) const { return !done() && tokens_[at_].text == symbol; }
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

  migration::ObjectName name() {
    if (done() || !tokens_.is_name(at_)) return {};
    migration::ObjectName found = tokens_.qualified_name(at_);
    skip();
    return found;
  }

  // The elements of the parenthesized list that is next; none if there is no list.
  std::vector<std::string> list() {
    std::vector<std::string> elements;
    if (!sees("(")) return elements;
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

  migration::TokenList tokens_;
  std::size_t at_ = 0;
  std::size_t end_;
};

// An element that is more than a name, as with PERIOD, becomes a name that no column has.
std::vector<std::string> column_names(std::vector<std::string> elements) {
  for (std::string& element : elements) {
    const migration::TokenList tokens(migration::Dialect::kPostgres, element);
    if (tokens.size() == 1) element = tokens.name(0);
  }
  return elements;
}

bool read_nulls_distinct(ClauseReader& reader) {
  if (reader.take({"NULLS", "NOT", "DISTINCT"})) return false;
  reader.take({"NULLS", "DISTINCT"});
  return true;
}

// The constraint that begins at the cursor. `column` is that of a column constraint, or empty.
std::optional<Constraint> constraint_at(ClauseReader& reader, const std::string& column) {
  if (reader.take({"CHECK"})) {
    const std::vector<std::string> condition = reader.list();
    if (condition.size() != 1) return std::nullopt;
    return Check{condition[0], !reader.take({"NO", "INHERIT"}) && !reader.take({"NOT", "VALID", "NO", "INHERIT"})};
  }
  if (reader.take({"UNIQUE"}) || reader.take({"PRIMARY", "KEY"})) {
    const bool nulls_distinct = read_nulls_distinct(reader);
    return Unique{column.empty() ? reader.list() : std::vector{db::quoted_identifier(column)}, "", nulls_distinct};
  }
  const std::vector<std::string> columns =
      reader.take({"FOREIGN", "KEY"}) ? column_names(reader.list()) : std::vector{column};
  if (!reader.take({"REFERENCES"})) return std::nullopt;
  ForeignKey key{columns, reader.name()};
  key.parent_columns = column_names(reader.list());
  key.match_full = reader.take({"MATCH", "FULL"});
  return key;
}

// Without its operator class and order, which do not change which values are equal.
std::string index_key(const std::string& element) {
  const migration::TokenList tokens(migration::Dialect::kPostgres, element);
  std::size_t last = 0;
  if (tokens.is_name(0)) tokens.qualified_name(last);
  if (tokens.is_name(0) && tokens[last + 1].text == "(") ++last;
  for (int depth = tokens.nesting(last); depth > 0 && last + 1 < tokens.size();) depth += tokens.nesting(++last);
  if (tokens.is_any(last + 1, {"COLLATE"}) && tokens.is_name(last + 2)) tokens.qualified_name(last += 2);
  return element.substr(0, tokens[last].end());
}

}  // namespace

std::optional<Constraint> read_constraint(std::string_view clause) {
  ClauseReader reader(clause);
  reader.take({"ADD"});
  if (reader.take({"CONSTRAINT"})) reader.skip();
  if (reader.take({"NOT", "NULL"})) return NotNull{reader.name().name};
  return constraint_at(reader, "");
}

std::optional<Unique> read_unique_index(std::string_view statement) {
  ClauseReader reader(statement);
  while (!reader.done() && !reader.sees("(")) reader.skip();
  Unique unique{reader.list()};
  if (unique.keys.empty()) return std::nullopt;
  for (std::string& key : unique.keys) key = index_key(key);
  if (reader.take({"INCLUDE"})) reader.skip();
  unique.nulls_distinct = read_nulls_distinct(reader);
  while (!reader.done() && !reader.take({"WHERE"})) reader.skip();
  unique.where = reader.text_before({});
  return unique;
}

NewColumn read_new_column(std::string_view clause) {
  const Keywords options{"CHECK", "COLLATE", "COMPRESSION", "CONSTRAINT", "DEFAULT", "GENERATED",
                         "NOT",   "NULL",    "PRIMARY",     "REFERENCES", "STORAGE", "UNIQUE"};
  ClauseReader reader(clause);
  reader.take({"ADD"});
  reader.take({"COLUMN"});
  reader.take({"IF", "NOT", "EXISTS"});
  const std::string name = reader.name().name;
  NewColumn column{reader.text_before(options)};
  while (!reader.done()) {
    if (reader.take({"SET", "DEFAULT"}) || reader.take({"BY", "DEFAULT"})) continue;
    if (reader.take({"DEFAULT"})) {
      column.default_value = reader.text_before(options);
    } else if (reader.take({"COLLATE"})) {
      column.collation = reader.text_before(options);
    } else if (auto constraint = constraint_at(reader, name)) {
      column.constraints.push_back(std::move(*constraint));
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

References references_in(std::string_view sql) {
  const migration::TokenList tokens(migration::Dialect::kPostgres, sql);
  References found;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens.is_name(i)) continue;
    found.names.insert(tokens.name(i));
    const std::string_view before = tokens[i - 1].text;
    // x.f may stand for f(x).
    if (before == "." || before == ":" || tokens[i - 1].is("AS") || tokens[i + 1].text == "(" ||
        tokens[i + 1].kind == migration::LexemeKind::kString) {
      found.code.insert(tokens.name(i));
    }
    const bool is_escaped = tokens[i].text.starts_with("U&") || tokens[i].text.starts_with("u&");
    found.is_opaque = found.is_opaque || is_escaped || tokens.is_any(i, {"SELECT", "TABLE"});
  }
  return found;
}

}  // namespace syzygy::rows
