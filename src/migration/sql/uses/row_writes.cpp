#include "migration/sql/uses/row_writes.h"

#include <array>

#include "base/text.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/join.h"
#include "migration/sql/builtins.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/text/tokens.h"
#include "migration/sql/uses/analysis_cache.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration {
namespace {

constexpr int kCodeDepthMax = 5;  // of blocks and executed strings within each other

// The words between the underscores of a function's name, as in sha256, pgp_sym_encrypt, or a project's hash_token.
constexpr std::array<std::string_view, 17> kDigestWords = {
    "md5",     "sha1",   "sha224", "sha256", "sha384", "sha512", "digest", "hmac",       "crypt",
    "encrypt", "bcrypt", "scrypt", "argon2", "pbkdf2", "hash",   "pwhash", "generichash"};

// Whether the token is the parenthesis of a call of such a function.
bool opens_digest(const TokenList& tokens, std::size_t open) {
  if (open == 0 || tokens[open].text != "(" || !tokens.is_name(open - 1)) return false;
  const std::string name = "_" + to_lower(tokens.name(open - 1)) + "_";
  return std::ranges::any_of(kDigestWords,
                             [&](std::string_view word) { return name.contains("_" + std::string(word) + "_"); });
}

// The tokens from one semicolon to the next. In PL/pgSQL, a statement may follow IF ... THEN or FOR ... LOOP there.
struct TokenRange {
  Dialect dialect;
  std::string_view code;
  const TokenList& tokens;
  std::size_t begin = 0;
  std::size_t end = 0;

  [[nodiscard]] std::string_view text(std::size_t from, std::size_t to) const {
    return from < to ? code.substr(tokens[from].offset, tokens[to - 1].end() - tokens[from].offset) : "";
  }
  [[nodiscard]] bool begins_statement(std::size_t i) const {
    return i == begin || tokens.is_any(i - 1, {"BEGIN", "THEN", "ELSE", "LOOP"});
  }
  // `end` if there is none.
  [[nodiscard]] std::size_t find(std::size_t from, std::initializer_list<std::string_view> keywords) const {
    while (from < end && !tokens.is_any(from, keywords)) ++from;
    return std::min(from, end);
  }
  [[nodiscard]] std::size_t skip(std::size_t from, std::initializer_list<std::string_view> keywords) const {
    while (tokens.is_any(from, keywords)) ++from;
    return from;
  }
  // Whether the token is a name, other than that of a table, function, alias or type.
  [[nodiscard]] bool may_be_column(std::size_t i) const {
    if (!tokens.is_name(i) || tokens[i + 1].text == "." || tokens[i + 1].kind == LexemeKind::kOpen) return false;
    if (tokens[i - 1].text == ".") return !tokens[i - 2].is("EXCLUDED");
    return !tokens[i - 1].is("AS") && (tokens[i - 1].text != ":" || tokens[i - 2].text != ":");
  }
  // As in c->>'a', c - 'a', ARRAY['a', 'b'], '{a,b}' and '$.a'.
  [[nodiscard]] bool may_name_keys(std::size_t i) const {
    if (tokens[i].kind != LexemeKind::kString) return false;
    const std::string_view before = tokens[i - 1].text;
    return before == ">" || before == "-" || before == "[" || (before == "," && is_literal(i - 2)) ||
           tokens[i].text.starts_with("'{") || tokens[i].text.starts_with("'$.");
  }
  // As in c = 1, c IN ('a'), c LIKE 'a%', c IS NULL and NOT EXISTS, but not 1 = 1.
  [[nodiscard]] bool picks_values(std::size_t i) const {
    const std::string_view before = tokens[i - 1].text;
    if (tokens[i].text == "=")
      return is_literal(i + 1) && tokens[i - 1].kind != LexemeKind::kNumber &&
             !std::string_view("<>!").contains(before);
    if (tokens[i].is("NOT")) return tokens.is_any(i + 1, {"IN", "EXISTS"});
    return tokens[i].text == "~" || tokens.is_any(i, {"LIKE", "ILIKE"}) || (tokens[i].is("IN") && is_literal(i + 2)) ||
           (tokens[i].is("IS") && tokens[i + 1].is("NULL"));
  }
  [[nodiscard]] bool is_literal(std::size_t i) const {
    return tokens[i].kind == LexemeKind::kString || tokens[i].kind == LexemeKind::kNumber;
  }
};

// Reads a query, a change of rows, or an assignment.
class DataStatementReader {
 public:
  DataStatementReader(const TokenRange& range, bool in_body, RowWrites& found)
      : range_(range), tokens_(range.tokens), in_body_(in_body), found_(found) {}

  void read() && {
    for (at_ = range_.begin; at_ < range_.end; ++at_) {
      const std::size_t first = at_;
      const bool had_writes = !writes_.empty();
      if (!read_target() && !read_field() && !read_assignment()) read_token();
      if (!had_writes && !writes_.empty() && in_body_) share_control_structures(first);
    }
    finish();
  }

 private:
  using Kind = RowWrite::Kind;
  enum class Part : std::uint8_t { kCommon, kValue, kCondition };
  // One pair of parentheses.
  struct Level {
    Part part = Part::kCommon;
    bool lists_assignments = false;
    std::size_t open = 0;  // its token

    void begin(Part next, bool of_assignments = false) { *this = {next, of_assignments, open}; }
  };

  [[nodiscard]] bool is(std::initializer_list<std::string_view> keywords) const {
    return tokens_.is_any(at_, keywords);
  }

  bool read_target() {
    if (tokens_.is_any(at_ - 1, {"FOR", "KEY", "ON"})) return false;  // FOR UPDATE, ON DELETE
    if (read_branch()) return true;
    const bool merges = is({"MERGE", "REPLACE"}) && tokens_[at_ + 1].is("INTO");
    if (!merges && !is({"INSERT", "UPDATE", "DELETE", "TRUNCATE"})) return false;
    const bool replaces = merges || (tokens_[at_ + 1].is("OR") && tokens_[at_ + 2].is("REPLACE"));
    const Kind kind = is({"UPDATE"}) ? Kind::kUpdate : is({"DELETE", "TRUNCATE"}) ? Kind::kDelete : Kind::kInsert;
    std::size_t name = range_.skip(at_ + (tokens_[at_ + 1].is("OR") ? 3 : 1), {"INTO", "FROM", "TABLE", "ONLY"});
    if (!tokens_.is_name(name)) return false;
    writes_.push_back({kind == Kind::kInsert && replaces ? Kind::kUpsert : kind, tokens_.qualified_name(name)});
    at_ = name + (tokens_[name + 1].is("AS") ? 2 : 0);
    if (kind == Kind::kInsert) skip_column_list();
    levels_.back().begin(Part::kCommon);
    return true;
  }

  // What MERGE or ON CONFLICT does to a row of the last target.
  bool read_branch() {
    if (writes_.empty() || !tokens_.is_any(at_ - 1, {"DO", "THEN"})) return false;
    if (is({"UPDATE"}) && tokens_[at_ + 1].is("SET")) {
      if (writes_.back().kind == Kind::kInsert) writes_.back().kind = Kind::kUpsert;
    } else if (is({"DELETE"}) && !tokens_[at_ + 1].is("FROM")) {
      writes_.push_back({Kind::kDelete, writes_.back().table});
    } else if (is({"INSERT"}) && !tokens_[at_ + 1].is("INTO")) {
      skip_column_list();
      levels_.back().begin(Part::kCommon);
    } else {
      return false;
    }
    return true;
  }

  void skip_column_list() {
    if (tokens_[at_ + 1].kind != LexemeKind::kOpen || tokens_.is_any(at_ + 2, {"SELECT", "WITH", "VALUES", "TABLE"}))
      return;
    for (++at_; at_ < range_.end && tokens_[at_].kind != LexemeKind::kClose; ++at_) {
      if (tokens_.is_name(at_)) hide_target(at_);
    }
  }

  // NEW.c := x, NEW.c = x as a statement of its own, or INTO NEW.c.
  bool read_field() {
    if (!is({"NEW"}) || tokens_[at_ + 1].text != "." || !tokens_.is_name(at_ + 2)) return false;
    const bool assigns = (tokens_[at_ + 3].text == ":" && tokens_[at_ + 4].text == "=") ||
                         (range_.begins_statement(at_) && tokens_[at_ + 3].text == "=");
    if (!assigns && !tokens_.is_any(at_ - 1, {"INTO", "STRICT"})) return false;
    at_ += 2;
    writes_.push_back({Kind::kUpdate, {}, tokens_.name(at_)});
    return true;
  }

  // The left side of one assignment of a SET list, which may be a list of columns.
  bool read_assignment() {
    if (!levels_.back().lists_assignments || (!tokens_[at_ - 1].is("SET") && tokens_[at_ - 1].text != ","))
      return false;
    const bool is_update = writes_.back().kind == Kind::kUpdate;
    const ObjectName table = writes_.back().table;
    if (is_update && writes_.back().column.empty()) writes_.pop_back();
    first_assigned_ = writes_.size();
    for (const std::size_t first = at_; at_ < range_.end && tokens_[at_].text != "="; ++at_) {
      const bool is_target = at_ == first || tokens_[at_ - 1].text == "(" || tokens_[at_ - 1].text == ",";
      if (!is_target || !tokens_.is_name(at_)) continue;
      hide_target(at_);
      if (is_update) writes_.push_back({Kind::kUpdate, table, tokens_.name(at_)});
    }
    if (writes_.empty()) writes_.push_back({Kind::kUpdate, table});
    const bool is_name = tokens_.is_name(at_ + 1) &&
                         (at_ + 2 >= range_.end || tokens_[at_ + 2].text == "," || tokens_[at_ + 2].is("WHERE"));
    writes_.back().is_touch = is_name && tokens_.name(at_ + 1) == writes_.back().column;
    levels_.back().part = is_update ? Part::kValue : Part::kCommon;
    return true;
  }

  void read_token() {
    Level& level = levels_.back();
    if (const int nesting = tokens_.nesting(at_); nesting > 0) {
      levels_.push_back({.part = level.part, .open = at_});
    } else if (nesting < 0) {
      if (levels_.size() == 2 && tokens_.is_any(level.open - 1, {"AS", "MATERIALIZED"}))
        with_queries_.emplace_back(level.open, at_);
      if (levels_.size() > 1) levels_.pop_back();
    } else if (is({"SET"}) && !writes_.empty()) {
      level.begin(Part::kCommon, true);
    } else if (is({"CONFLICT"}) && tokens_[at_ - 1].is("ON")) {
      skip_column_list();
    } else if (is({"WHERE", "HAVING"}) || (is({"ON"}) && !tokens_[at_ - 1].is("DISTINCT"))) {
      level.begin(Part::kCondition);
    } else if (is({"UNION", "RETURNING"}) ||
               (is({"FROM"}) && level.lists_assignments && !tokens_[at_ - 1].is("DISTINCT"))) {
      level.begin(Part::kCommon);
    } else if (is({"LIMIT", "FETCH", "TABLESAMPLE", "ON"}) || (level.part == Part::kCondition && is_range())) {
      is_bounded_ = true;
    } else if (is({"USING"}) && tokens_.is_name(at_ + 1) && !writes_.empty()) {  // of MERGE
      common_.relations.insert(tokens_.qualified_name(++at_));
    } else if (level.part != Part::kCondition && range_.may_name_keys(at_)) {
      read_keys(tokens_[at_].text);
    } else {
      picks_values_ = picks_values_ || (level.part == Part::kCondition && range_.picks_values(at_));
      read_name(level.part);
    }
  }

  // As opposed to the operators <>, <@, ->, ->>, #> and @>.
  [[nodiscard]] bool is_range() const {
    const std::string_view sign = tokens_[at_].text;
    if (sign == "<") return tokens_[at_ + 1].text != ">" && tokens_[at_ + 1].text != "@";
    if (sign == ">") return !std::string_view("<->#@").contains(tokens_[at_ - 1].text);
    return sign == "%" || is({"BETWEEN"});
  }

  void read_keys(std::string_view path) {
    constexpr std::string_view kPunctuation = "'\"{}[]$.,: ";
    for (std::size_t begin = path.find_first_not_of(kPunctuation); begin != std::string_view::npos;) {
      const std::size_t end = path.find_first_of(kPunctuation, begin);
      common_.keys.emplace(path.substr(begin, end - begin));
      begin = path.find_first_not_of(kPunctuation, end);
    }
  }

  void read_name(Part part) {
    if (is({"NEW", "OLD"}) && !tokens_[at_ - 1].is("RETURN")) {
      const bool is_field = tokens_[at_ + 1].text == "." && tokens_.is_name(at_ + 2);
      if (is({"OLD"})) old_fields_.insert(is_field ? tokens_.name(at_ + 2) : "");
      common_.has_trigger_row |= !is_field;
    }
    if (tokens_[at_].text == "*" && tokens_[at_ - 1].is("RETURNING") && !writes_.empty())
      common_.whole.insert(writes_.back().table);
    if (!range_.may_be_column(at_)) return;
    std::string name = tokens_.name(at_);
    // SQLite reserves fewer words.
    const bool is_keyword = tokens_[at_].kind == LexemeKind::kWord && tokens_[at_ - 1].text != "." &&
                            is_reserved_word(name) &&
                            (range_.dialect == Dialect::kPostgres || part == Part::kCondition || is({"NULL"}));
    if (is_keyword) return;
    const auto is_digest = [&](const Level& level) { return opens_digest(tokens_, level.open); };
    const bool is_digested = part != Part::kCondition && std::ranges::any_of(levels_, is_digest);
    if (part != Part::kValue) {
      if (is_digested) common_.digested.insert(name);
      (part == Part::kCondition ? condition_ : common_.columns).insert(std::move(name));
      return;
    }
    for (std::size_t i = first_assigned_; i < writes_.size(); ++i) {
      writes_[i].value.columns.insert(name);
      if (is_digested) writes_[i].value.digested.insert(name);
    }
  }

  [[nodiscard]] std::size_t offset_of(std::size_t token) const {
    return token < range_.end ? tokens_[token].offset - tokens_[range_.begin].offset : text_.size();
  }
  // A target that has the name of a table would look like a row of it.
  void hide_target(std::size_t token) {
    text_.replace(offset_of(token), tokens_[token].text.size(), tokens_[token].text.size(), '0');
  }

  // A * stands only for the relations of its own query of a WITH.
  [[nodiscard]] NamesRead named_up_to(std::size_t end) const {
    NamesRead names;
    const auto add = [&](std::string_view query) {
      SqlReferences references = references_of(range_.dialect, query);
      names.relations.insert(references.read.begin(), references.read.end());
      names.functions.merge(references.functions);
      if (references.whole_rows) names.whole.insert(references.read.begin(), references.read.end());
      if (!references.changed_row.empty()) names.whole.insert(references.changed.begin(), references.changed.end());
    };
    std::string rest = text_.substr(0, offset_of(end));
    for (const auto& [open, close] : with_queries_) {
      const std::size_t size = offset_of(close) - offset_of(open + 1);
      add(std::string_view(rest).substr(offset_of(open + 1), size));
      rest.replace(offset_of(open + 1), size, size, ' ');
    }
    add(rest);
    return names;
  }

  // They also govern the statements that follow. A comparison of NEW with OLD passes no value on.
  void share_control_structures(std::size_t first_write) {
    if (!range_.begins_statement(first_write)) return;  // WITH, or SELECT ... INTO
    NamesRead names = named_up_to(first_write);
    names.columns = std::exchange(common_, {}).columns;
    names.columns.merge(std::exchange(condition_, {}));
    found_.shared.add(names);
    found_.old_fields.merge(std::exchange(old_fields_, {}));
    is_bounded_ = picks_values_ = false;
  }

  void finish() {
    common_.add(named_up_to(range_.end));
    const bool returns = in_body_ && range_.find(range_.begin, {"RETURNING"}) < range_.end;
    for (RowWrite& write : writes_) {
      write.value.add(common_);
      if (write.kind != Kind::kInsert && !write.table.name.empty()) write.value.relations.insert(write.table);
      // WITH moved AS (DELETE FROM a RETURNING *) INSERT INTO b ...
      for (const RowWrite& other : writes_) {
        if (other.table != write.table && !other.table.name.empty()) write.value.relations.insert(other.table);
      }
      write.condition = condition_;
      write.is_bounded = is_bounded_;
      write.picks_values = picks_values_;
      write.old_fields = found_.old_fields;
      if (write.kind != Kind::kUpsert) write.old_fields.insert(old_fields_.begin(), old_fields_.end());
      if (returns) found_.shared.add(write.value);
    }
    if (writes_.empty()) {
      common_.columns.merge(condition_);
      found_.shared.add(common_);
      found_.old_fields.merge(old_fields_);
    }
    std::ranges::move(writes_, std::back_inserter(found_.writes));
  }

  const TokenRange& range_;
  const TokenList& tokens_;
  const bool in_body_;
  RowWrites& found_;
  std::string text_{range_.text(range_.begin, range_.end)};
  std::vector<std::pair<std::size_t, std::size_t>> with_queries_;  // the parentheses of each
  std::size_t at_ = 0;
  std::vector<Level> levels_ = std::vector<Level>(1);
  std::vector<RowWrite> writes_;
  std::size_t first_assigned_ = 0;  // of writes_: the columns of the current assignment
  NamesRead common_;                // to all of writes_
  std::set<std::string> condition_;
  bool is_bounded_ = false;
  bool picks_values_ = false;
  std::set<std::string> old_fields_;
};

bool spells_drop(Dialect dialect, std::string_view text) {
  const TokenList tokens(dialect, text);
  const bool cascades = find_keyword(dialect, text, "CASCADE") != std::string_view::npos;
  bool alters_table = false;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    alters_table = (alters_table && tokens[i].text != ";") || (tokens[i].is("ALTER") && tokens[i + 1].is("TABLE"));
    if (!tokens.is_any(i, {"DROP"})) continue;
    if (cascades && tokens.is_any(i + 1, {"TYPE", "DOMAIN"})) return true;
    const bool names_later = i > 0 && (i + 1 == tokens.size() || tokens[i + 1].text == "%");  // ALTER TABLE t DROP %I
    const bool omits_keyword = alters_table && tokens.is_name(i + 1) &&
                               !tokens.is_any(i + 1, {"CONSTRAINT", "DEFAULT", "NOT", "IDENTITY", "EXPRESSION"});
    if (names_later || omits_keyword || tokens.is_any(i + 1, {"TABLE", "COLUMN", "SCHEMA"})) return true;
  }
  return false;
}

class CodeReader {
 public:
  CodeReader(Dialect dialect, std::string_view code, int depth, RowWrites& found)
      : tokens_(dialect, code), range_{dialect, code, tokens_}, depth_(depth), found_(found) {}

  void read() && {
    for (std::size_t i = 0; i < tokens_.size() && depth_ > 0; ++i)
      executes_strings_ |= tokens_.is_any(i, {"EXECUTE"}) && !tokens_.is_any(i + 1, {"FUNCTION", "PROCEDURE", "ON"});
    for (; range_.begin < tokens_.size() && depth_ <= kCodeDepthMax; range_.begin = range_.end + 1) {
      for (range_.end = range_.begin; range_.end < tokens_.size(); ++range_.end) {
        if (tokens_[range_.end].kind == LexemeKind::kSemicolon) break;
      }
      read_range();
    }
  }

 private:
  [[nodiscard]] std::vector<std::string> strings_from(std::size_t first) const {
    return string_values(range_.dialect, range_.text(first, range_.end));
  }
  [[nodiscard]] std::string longest_string_from(std::size_t first) const {
    const std::vector<std::string> strings = strings_from(first);
    return strings.empty() ? "" : std::ranges::max(strings, {}, &std::string::size);
  }
  void read_nested(const std::string& code) { CodeReader(range_.dialect, code, depth_ + 1, found_).read(); }
  void read_data(std::size_t begin, std::size_t end) {
    DataStatementReader({range_.dialect, range_.code, tokens_, begin, end}, depth_ > 0, found_).read();
  }

  // The keyword of a statement that changes no rows; the end of the range if there is none.
  [[nodiscard]] std::size_t find_other_statement() const {
    for (std::size_t i = range_.begin; i < range_.end; ++i) {
      const bool is_other = tokens_.is_any(i, {"DO", "CREATE", "ALTER", "DROP", "GRANT", "REVOKE", "RAISE"}) ||
                            (tokens_.is_any(i, {"COMMENT"}) && tokens_[i + 1].is("ON"));
      if (is_other && range_.begins_statement(i) && !tokens_[i + 1].is("NOTHING")) return i;
    }
    return range_.end;
  }

  void read_range() {
    const std::size_t other = find_other_statement();
    read_data(range_.begin, other);
    if (other < range_.end) {
      if (tokens_[other].is("DO")) read_nested(longest_string_from(other));
      if (tokens_[other].is("CREATE")) read_creation(other);
      if (tokens_[other].is("ALTER") && tokens_[other + 1].is("TABLE")) read_conversions(other);
    } else if (executes_strings_) {
      read_strings();
    }
  }

  // Any string may be a statement, which a variable or format() passes on.
  void read_strings() {
    const std::vector<std::string> parts = strings_from(range_.find(range_.begin, {"EXECUTE"}));
    const std::vector<BuiltString> built = strings_built_by(range_.text(range_.begin, range_.end));
    if (parts.size() > 1 && (built.size() != 1 || !built.front().is_exact))
      read_nested(join_text(parts, ""));  // as concat() would
    const auto is_drop = [&](const std::string& text) { return spells_drop(range_.dialect, text); };
    for (const BuiltString& one : built) {
      read_nested(one.value);
      for (const std::string& literal : one.literals) read_nested(literal);
      if (is_drop(one.value)) found_.dynamic_drops.insert(one);
    }
    found_.has_drop_in_string = found_.has_drop_in_string || !found_.dynamic_drops.empty() ||
                                std::ranges::any_of(strings_from(range_.begin), is_drop);
  }

  void read_creation(std::size_t create) {
    const std::size_t kind = range_.skip(
        create + 1, {"OR", "REPLACE", "CONSTRAINT", "RECURSIVE", "GLOBAL", "LOCAL", "TEMP", "TEMPORARY", "UNLOGGED"});
    std::size_t last = range_.skip(kind + 1, {"IF", "NOT", "EXISTS"});
    if (!tokens_.is_name(last)) return;
    const std::string name = tokens_.qualified_name(last).name;
    const std::size_t as = range_.find(last + 1, {"AS"});
    if (tokens_[kind].is("TABLE") && range_.find(as, {"SELECT", "TABLE"}) < range_.end) {
      read_data(as, range_.end);
    } else if (tokens_[kind].is("VIEW")) {
      found_.definitions[{ObjectKind::kView, "", name}] = {std::string(range_.text(as, range_.end))};
    } else if (tokens_[kind].is("TRIGGER")) {
      found_.definitions[{ObjectKind::kTrigger, "", name}] = trigger_from(last + 1);
    } else if (tokens_.is_any(kind, {"FUNCTION", "PROCEDURE"})) {
      const std::size_t body = range_.find(last + 1, {"ATOMIC", "RETURN"});
      found_.definitions[{ObjectKind::kFunction, "", name}] = {body < range_.end ? take_rest(body + 1)
                                                                                 : longest_string_from(as)};
    }
  }

  // A body that is not a string has semicolons of its own, and ends with the text.
  std::string take_rest(std::size_t first) {
    range_.end = tokens_.size();
    return std::string(range_.text(first, range_.end));
  }

  CodeDefinition trigger_from(std::size_t first) {
    const std::size_t on = range_.find(first, {"ON"});
    const std::size_t body = range_.find(on, {"EXECUTE", "BEGIN"});
    const auto has = [&](std::string_view keyword) { return range_.find(first, {keyword}) < on; };
    CodeDefinition trigger{.when = std::string(range_.text(range_.find(on, {"WHEN"}), body)),
                           .is_before = has("BEFORE"),
                           .on_insert = has("INSERT"),
                           .on_update = has("UPDATE"),
                           .on_delete = has("DELETE")};
    if (std::size_t function = body + 2; tokens_[body].is("EXECUTE") && tokens_.is_name(function)) {
      trigger.body = range_.text(function, range_.end);
      trigger.function = tokens_.qualified_name(function).name;
    } else {
      trigger.body = take_rest(body + 1);
    }
    return trigger;
  }

  // ALTER COLUMN c [SET DATA] TYPE ... USING expression
  void read_conversions(std::size_t alter) {
    std::size_t i = range_.skip(alter + 2, {"IF", "EXISTS", "ONLY"});
    if (!tokens_.is_name(i)) return;
    const ObjectName table = tokens_.qualified_name(i);
    std::optional<std::string> column;
    for (int depth = 0; i < range_.end; ++i) {
      if (tokens_.is_any(i, {"TYPE"}) && !tokens_[i + 1].is("TYPE"))
        column = tokens_.name(i - (tokens_[i - 2].is("SET") ? 3 : 1));
      if (!column || !tokens_.is_any(i, {"USING"})) continue;
      RowWrite write{RowWrite::Kind::kConvert, table, *std::exchange(column, std::nullopt), {.relations = {table}}};
      int digest_depth = 0;  // of the outermost such call that is open
      for (++i; i < range_.end && (depth > 0 || tokens_[i].text != ","); ++i) {
        depth += tokens_.nesting(i);
        if (depth < digest_depth) digest_depth = 0;
        if (digest_depth == 0 && opens_digest(tokens_, i)) digest_depth = depth;
        if (!range_.may_be_column(i)) continue;
        write.value.columns.insert(tokens_.name(i));
        if (digest_depth > 0) write.value.digested.insert(tokens_.name(i));
      }
      found_.writes.push_back(std::move(write));
    }
  }

  const TokenList tokens_;
  TokenRange range_;
  const int depth_;
  RowWrites& found_;
  bool executes_strings_ = false;
};

RowWrites writes_at_depth(Dialect dialect, std::string_view code, int depth) {
  const auto read = [&] {
    RowWrites found;
    CodeReader(dialect, code, depth, found).read();
    return found;
  };
  return dialect == Dialect::kPostgres ? AnalysisCache::writes(code, depth, read) : read();
}

}  // namespace

void NamesRead::add(const NamesRead& more) {
  relations.insert(more.relations.begin(), more.relations.end());
  columns.insert(more.columns.begin(), more.columns.end());
  functions.insert(more.functions.begin(), more.functions.end());
  whole.insert(more.whole.begin(), more.whole.end());
  keys.insert(more.keys.begin(), more.keys.end());
  has_trigger_row = has_trigger_row || more.has_trigger_row;
  digested.insert(more.digested.begin(), more.digested.end());
}

bool may_digest(std::string_view code) {
  const std::string lowered = to_lower(code);
  return std::ranges::any_of(kDigestWords, [&](std::string_view word) { return lowered.contains(word); });
}

void RowWrites::add(const RowWrites& more) {
  writes.insert(writes.end(), more.writes.begin(), more.writes.end());
  shared.add(more.shared);
  old_fields.insert(more.old_fields.begin(), more.old_fields.end());
  has_drop_in_string = has_drop_in_string || more.has_drop_in_string;
  dynamic_drops.insert(more.dynamic_drops.begin(), more.dynamic_drops.end());
  definitions.insert(more.definitions.begin(), more.definitions.end());
}

RowWrites row_writes_of(Dialect dialect, std::string_view statement) { return writes_at_depth(dialect, statement, 0); }

RowWrites row_writes_of_body(Dialect dialect, std::string_view body) { return writes_at_depth(dialect, body, 1); }

}  // namespace syzygy::migration
