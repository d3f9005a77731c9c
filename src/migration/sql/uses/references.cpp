#include "migration/sql/uses/references.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"
#include "migration/sql/builtins.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

constexpr std::array<std::string_view, 5> kClockFunctions = {"now", "pg_current_xact_id", "statement_timestamp",
                                                             "transaction_timestamp", "txid_current"};
// Without an argument, SQLite's date functions mean 'now'.
constexpr std::array<std::string_view, 5> kSqliteDateFunctions = {"date", "datetime", "julianday", "time", "unixepoch"};
constexpr std::array<std::string_view, 3> kRelativeDays = {"today", "tomorrow", "yesterday"};

bool is_among(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

class ReferenceScanner {
 public:
  ReferenceScanner(Dialect dialect, std::string_view sql) : dialect_(dialect), tokens_(dialect, sql) {}

  SqlReferences scan() && {
    for (; at_ < tokens_.size(); ++at_) {
      if (read_keyword()) continue;
      if (tokens_.is_name(at_)) {
        read_name();
      } else {
        read_punctuation();
      }
    }
    found_.whole_rows |= std::ranges::any_of(row_names_, [&](const std::string& row) { return bare_.contains(row); });
    for (const std::string& row : changed_names_) {
      if (bare_.contains(row)) keep_first(found_.changed_row, row);
    }
    return std::move(found_);
  }

 private:
  enum class Expect : std::uint8_t { kAnything, kRelation, kTarget };
  // One pair of parentheses.
  struct Level {
    Expect expect = Expect::kAnything;
    bool in_from = false;
    bool subquery = false;   // or inside one: it may be evaluated once for the whole statement
    bool statement = false;  // FROM begins a list of relations here, unlike in EXTRACT(x FROM y)
    bool deletes = false;
    bool ordered = false;
    bool calls_age = false;  // with one argument so far, so that it subtracts from today
  };

  static void keep_first(std::string& first, std::string what) {
    if (first.empty()) first = std::move(what);
  }

  bool read_keyword() {
    Level& level = levels_.back();
    const auto is = [&](std::initializer_list<std::string_view> keywords) { return tokens_.is_any(at_, keywords); };
    const auto begin_list = [&](bool in_from) {
      level.in_from = in_from;
      level.expect = in_from ? Expect::kRelation : Expect::kAnything;
    };
    if (is({"SELECT", "PERFORM", "VALUES"})) {
      level.statement = true;
      level.subquery = levels_.size() > 1;
      begin_list(false);
    } else if (is({"UPDATE", "DELETE", "INSERT"})) {
      level.statement = true;
      level.deletes = is({"DELETE"});
      level.expect = Expect::kTarget;
    } else if (is({"FROM"})) {
      if (level.statement && level.expect != Expect::kTarget && !tokens_[at_ - 1].is("DISTINCT")) begin_list(true);
    } else if (is({"USING"})) {
      if (level.deletes && !level.in_from) begin_list(true);
    } else if (is({"JOIN", "TABLE"}) || (is({"IN"}) && dialect_ == Dialect::kSqlite && tokens_.is_name(at_ + 1))) {
      level.expect = Expect::kRelation;
      found_.whole_rows |= is({"TABLE"}) && (tokens_[at_ - 1].is("AS") || tokens_[at_ - 1].kind == LexemeKind::kOpen ||
                                             (level.statement && !found_.changed.empty()));
    } else if (is({"LIMIT", "FETCH"})) {
      if (level.subquery && !level.ordered) keep_first(found_.unrepeatable, "LIMIT without ORDER BY");
      begin_list(false);
    } else if (is({"WHERE", "GROUP", "HAVING", "ORDER", "UNION", "INTERSECT", "EXCEPT", "RETURNING", "SET"})) {
      level.ordered = is({"ORDER"});
      begin_list(false);
    } else if (is({"TABLESAMPLE"})) {
      keep_first(found_.unrepeatable, "TABLESAMPLE");
    } else if (is({"CURRENT_DATE", "CURRENT_TIME", "CURRENT_TIMESTAMP", "LOCALTIME", "LOCALTIMESTAMP"})) {
      keep_first(found_.clock, tokens_.name(at_));
    } else {
      return is({"ONLY", "LATERAL", "INTO", "BY"});
    }
    return true;
  }

  void read_name() {
    Level& level = levels_.back();
    const Expect expect = std::exchange(level.expect, Expect::kAnything);
    const bool reserved = tokens_[at_].kind == LexemeKind::kWord && is_reserved_word(tokens_.name(at_));
    ObjectName name = tokens_.qualified_name(at_);
    if (expect == Expect::kTarget) {
      changed_alias_at_ = alias_position();
      changed_names_.insert(name.name);
      found_.changed.push_back(std::move(name));
    } else if (tokens_[at_ + 1].kind == LexemeKind::kOpen) {
      note_call(name.name, level.subquery || expect == Expect::kRelation);
    } else if (expect == Expect::kRelation) {
      alias_at_ = alias_position();
      row_names_.insert(name.name);
      found_.read.push_back(std::move(name));
    } else if (!reserved || !name.schema.empty() || dialect_ == Dialect::kSqlite) {
      if (name.schema.empty() && tokens_[at_ + 1].text != ".") note_unqualified(name.name);
      found_.words.insert(std::move(name.name));
    }
  }

  [[nodiscard]] std::size_t alias_position() const { return at_ + (tokens_[at_ + 1].is("AS") ? 2 : 1); }

  void note_unqualified(const std::string& name) {
    if (at_ == alias_at_) {
      row_names_.insert(name);
    } else if (at_ == changed_alias_at_) {
      changed_names_.insert(name);
    } else {
      bare_.insert(name);
    }
  }

  void note_call(const std::string& function, bool in_subquery) {
    found_.functions.insert(function);
    if (in_subquery) found_.subquery_functions.insert(function);
    const bool without_arguments = tokens_[at_ + 2].kind == LexemeKind::kClose;
    if (is_among(kClockFunctions, function) || (without_arguments && is_among(kSqliteDateFunctions, function))) {
      keep_first(found_.clock, function + "()");
    }
    if (in_subquery && (volatility_of(function) == Volatility::kVolatile || function == "randomblob")) {
      keep_first(found_.unrepeatable, function + "()");
    }
  }

  void read_punctuation() {
    const Lexeme token = tokens_[at_];
    Level& level = levels_.back();
    const bool relation = std::exchange(level.expect, Expect::kAnything) == Expect::kRelation;
    if (token.kind == LexemeKind::kOpen) {
      levels_.push_back({.expect = relation ? Expect::kRelation : Expect::kAnything,
                         .in_from = relation,
                         .subquery = level.subquery || relation,
                         .calls_age = tokens_[at_ - 1].is("AGE")});
    } else if (token.kind == LexemeKind::kClose && levels_.size() > 1) {
      if (level.calls_age) keep_first(found_.clock, "age()");
      levels_.pop_back();
    } else if (token.kind == LexemeKind::kSemicolon) {
      levels_.assign(1, Level{});
    } else if (token.text == ",") {
      level.calls_age = false;
      if (level.in_from) level.expect = Expect::kRelation;
    } else if (token.text == "*") {
      const Lexeme before = tokens_[at_ - 1];
      const bool all = before.is("SELECT") || before.is("DISTINCT") || before.text == "." || before.text == ",";
      found_.all_columns |= all;
      found_.whole_rows |= all && !tokens_[at_ - 3].is("EXISTS");
      if (before.text == "." && tokens_.is_name(at_ - 2) && changed_names_.contains(tokens_.name(at_ - 2)))
        keep_first(found_.changed_row, tokens_.name(at_ - 2));
    } else if (auto value = string_value(token)) {
      note_string(*value);
    }
  }

  void note_string(std::string_view written) {
    const std::string value = to_lower(written);
    const bool as_text = tokens_[at_ + 1].text == ":" && tokens_[at_ + 3].is("TEXT");
    if (!as_text && (value == "now" || (dialect_ == Dialect::kPostgres && is_among(kRelativeDays, value)))) {
      keep_first(found_.clock, "'" + value + "'");
    }
  }

  Dialect dialect_;
  TokenList tokens_;
  std::size_t at_ = 0;
  std::vector<Level> levels_ = std::vector<Level>(1);
  SqlReferences found_;
  std::set<std::string> row_names_;      // of the relations that it reads, and their aliases
  std::set<std::string> bare_;           // the unqualified names in expressions
  std::size_t alias_at_ = 0;             // the token that would be the alias of the last relation
  std::set<std::string> changed_names_;  // the same two for the relations that it changes
  std::size_t changed_alias_at_ = std::string::npos;
};

}  // namespace

SqlReferences references_of(Dialect dialect, std::string_view sql) { return ReferenceScanner(dialect, sql).scan(); }

bool same_tokens(Dialect dialect, std::string_view one, std::string_view other) {
  const TokenList left(dialect, one);
  const TokenList right(dialect, other);
  for (std::size_t i = 0; i < std::max(left.size(), right.size()); ++i) {
    const bool words = left[i].kind == LexemeKind::kWord && right[i].kind == LexemeKind::kWord;
    if (words ? left.name(i) != right.name(i) : left[i].text != right[i].text) return false;
  }
  return true;
}

}  // namespace syzygy::migration
