#include "migration/sql/graph/graph.h"

#include <utility>

#include "migration/sql/graph/code.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

using graph::Definition;

class DefinitionReader {
 public:
  DefinitionReader(DependencyGraph& into, std::string_view statement)
      : into_(into), statement_(statement), tokens_(into.dialect, statement) {}

  void read() {
    const Range all{0, tokens_.size()};
    if (!tokens_.is_any(0, {"CREATE", "ALTER"})) return;
    const std::size_t kind =
        find(all, {"TABLE", "VIEW", "FUNCTION", "PROCEDURE", "TRIGGER", "RULE", "TYPE", "DOMAIN", "INDEX", "POLICY"});
    Range rest{kind + 1, all.end};
    const std::string name = take_name(rest);
    if (name.empty()) return;
    if (tokens_[rest.begin].is("RENAME") && tokens_[rest.begin + 1].is("TO")) {
      into_.relate(name, name_at(rest.begin + 2));
    } else if (tokens_[kind].is("TABLE")) {
      read_table(name, rest);
    } else if (tokens_.is_any(kind, {"TYPE", "DOMAIN"})) {
      into_.add(name, {Definition::Kind::kType, "", text(rest)});
    } else if (tokens_[0].is("CREATE")) {
      read_created(tokens_[kind], name, rest);
    }
  }

 private:
  struct Range {
    std::size_t begin = 0;
    std::size_t end = 0;
  };

  // The first of the keywords outside parentheses, or range.end.
  [[nodiscard]] std::size_t find(Range range, std::initializer_list<std::string_view> keywords) const {
    for (int depth = 0; range.begin < range.end; ++range.begin) {
      if (depth == 0 && tokens_.is_any(range.begin, keywords)) return range.begin;
      depth += tokens_.nesting(range.begin);
    }
    return range.end;
  }

  [[nodiscard]] std::string text(Range range) const {
    if (range.begin >= range.end) return "";
    const std::size_t offset = tokens_[range.begin].offset;
    return std::string(statement_.substr(offset, tokens_[range.end - 1].end() - offset));
  }

  [[nodiscard]] std::string name_at(std::size_t i) const {
    Range range{i, tokens_.size()};
    return take_name(range);
  }

  // Empty if the range does not begin with a name. SQLite also accepts a string.
  std::string take_name(Range& range) const {
    while (tokens_.is_any(range.begin, {"IF", "NOT", "EXISTS", "ONLY", "CONCURRENTLY"})) ++range.begin;
    if (range.begin >= range.end) return "";
    std::string name = tokens_.is_name(range.begin) ? tokens_.qualified_name(range.begin).name
                                                    : string_value(tokens_[range.begin]).value_or("");
    ++range.begin;
    return name;
  }

  // The contents of the parentheses that open at `open`; empty if none do.
  [[nodiscard]] Range inside(std::size_t open) const {
    if (tokens_[open].kind != LexemeKind::kOpen) return {open, open};
    std::size_t close = open + 1;
    for (int depth = 0; close < tokens_.size() && depth + tokens_.nesting(close) >= 0; ++close) {
      depth += tokens_.nesting(close);
    }
    return {open + 1, close};
  }

  [[nodiscard]] std::set<std::string> names_in(Range range) const {
    const std::vector<std::string> names = migration::names_in(into_.dialect, text(range));
    return {names.begin(), names.end()};
  }

  void read_created(const Lexeme& kind, const std::string& name, Range rest) {
    const auto table_after = [&](std::string_view keyword) { return name_at(find(rest, {keyword}) + 1); };
    if (kind.is("VIEW")) into_.add(name, {Definition::Kind::kView, "", text(rest)});
    if (kind.is("FUNCTION") || kind.is("PROCEDURE")) read_routine(name, rest);
    if (kind.is("TRIGGER")) read_trigger(name, rest);
    if (kind.is("RULE")) into_.add(table_after("TO"), {Definition::Kind::kRule, name});
    if (kind.is("INDEX") && tokens_[1].is("UNIQUE"))
      into_.add(table_after("ON"), {Definition::Kind::kConstraint, name});
  }

  void read_routine(const std::string& name, Range rest) {
    const std::size_t keyword = find(rest, {"LANGUAGE"});
    Definition routine{Definition::Kind::kRoutine, "", text(rest), graph::strings_in(into_.dialect, text(rest))};
    routine.language = keyword == rest.end ? "sql" : name_at(keyword + 1);
    into_.add(name, std::move(routine));
  }

  void read_trigger(const std::string& name, Range rest) {
    const Range events{rest.begin, find(rest, {"ON"})};
    const auto has = [&](std::string_view event) { return find(events, {event}) < events.end; };
    rest.begin = events.end + 1;
    const std::string table = take_name(rest);
    const std::size_t execute = into_.dialect == Dialect::kPostgres ? find(rest, {"EXECUTE"}) : rest.end;
    Definition trigger{Definition::Kind::kTrigger, name, text({rest.begin, execute})};
    trigger.fires_on = {has("INSERT"), has("UPDATE"), has("DELETE") || has("TRUNCATE")};
    if (execute < rest.end) {
      trigger.function = name_at(execute + 2);
      // The arguments often name columns.
      trigger.text += "; " + graph::strings_in(into_.dialect, text({execute, rest.end}));
    }
    into_.add(table, std::move(trigger));
  }

  void read_table(const std::string& table, Range rest) {
    if (const std::size_t at = find(rest, {"PARTITION"}); at < rest.end && !tokens_[at + 1].is("BY")) {
      into_.relate(table, name_at(tokens_[at + 1].is("OF") ? at + 2 : at + 1));
    }
    if (const std::size_t at = find(rest, {"INHERIT", "INHERITS"}); at < rest.end) {
      if (tokens_[at].is("INHERIT")) into_.relate(table, name_at(at + 1));
      for (const std::string& parent : names_in(inside(at + 1))) into_.relate(table, parent);
    }
    const Range list = tokens_[0].is("CREATE") ? inside(rest.begin) : rest;
    std::size_t begin = list.begin;
    int depth = 0;
    for (std::size_t i = begin; i <= list.end; depth += tokens_.nesting(i++)) {
      if (i == list.end || (depth == 0 && tokens_[i].text == ","))
        read_element(table, {std::exchange(begin, i + 1), i});
    }
  }

  // A column or constraint of CREATE TABLE, or a command of ALTER TABLE.
  void read_element(const std::string& table, Range range) {
    const bool renames = tokens_[0].is("ALTER") && tokens_[range.begin].is("RENAME");
    if (tokens_[0].is("ALTER") && !tokens_.is_any(range.begin++, {"ADD", "ALTER", "RENAME"})) return;
    if (tokens_[range.begin].is("COLUMN")) ++range.begin;
    Definition part{Definition::Kind::kConstraint};
    if (!tokens_.is_any(range.begin, {"CONSTRAINT", "CHECK", "FOREIGN", "PRIMARY", "UNIQUE"})) {
      part.name = take_name(range);
      const std::size_t as = find(range, {"AS"});
      const bool computed = renames || (as < range.end && tokens_[as + 1].kind == LexemeKind::kOpen);
      part.kind = computed ? Definition::Kind::kGeneratedColumn : Definition::Kind::kColumn;
    }
    const std::size_t references = find(range, {"REFERENCES"});
    if (references < range.end) {
      const bool of_column = part.kind != Definition::Kind::kConstraint;
      read_foreign_key(table, of_column ? std::set{part.name} : names_in(inside(find(range, {"KEY"}) + 1)),
                       {references + 1, range.end});
      if (!of_column) return;
    }
    part.text = text(range);
    into_.add(table, std::move(part));
  }

  void read_foreign_key(const std::string& table, std::set<std::string> columns, Range rest) {
    using Effect = graph::ForeignKey::Effect;
    graph::ForeignKey key{table, take_name(rest), std::move(columns)};
    key.referenced = names_in(inside(rest.begin));
    const auto effect_of = [&](std::string_view event, Effect cascade) {
      const std::size_t at = find(rest, {event});
      if (at == rest.end || !tokens_.is_any(at + 1, {"CASCADE", "SET"})) return Effect::kNone;
      return tokens_[at + 1].is("SET") ? Effect::kSets : cascade;
    };
    key.on_delete = effect_of("DELETE", Effect::kDeletes);
    key.on_update = effect_of("UPDATE", Effect::kSets);
    into_.add(key);
  }

  DependencyGraph& into_;
  std::string_view statement_;
  TokenList tokens_;
};

}  // namespace

void DependencyGraph::read(std::string_view statement) {
  const Lexeme first = Lexer(dialect, statement).next_visible().value_or(Lexeme{});
  if (first.is("CREATE") || first.is("ALTER")) DefinitionReader(*this, statement).read();
  if (!first.is("DO")) return;
  const std::string body = graph::strings_in(dialect, statement);
  const TokenList tokens(dialect, body);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].is("EXECUTE")) DefinitionReader(*this, string_value(tokens[i + 1]).value_or("")).read();
    if (!tokens.is_any(i, {"CREATE", "ALTER"})) continue;
    const std::size_t begin = tokens[i].offset;
    while (i + 1 < tokens.size() && tokens[i + 1].kind != LexemeKind::kSemicolon) ++i;
    DefinitionReader(*this, std::string_view(body).substr(begin, tokens[i].end() - begin)).read();
  }
}

void DependencyGraph::add(const std::string& object, Definition definition) {
  if (!definition.body.empty() && !definition.from_extension) {
    graph::add_words(definition.body, graph::kStringDepthMax, body_words[object]);
  }
  definitions[object].push_back(std::move(definition));
}

void DependencyGraph::add(const graph::ForeignKey& key) {
  keys[key.parent].push_back(key);
  keys[key.child].push_back(key);
}

void DependencyGraph::relate(const std::string& one, const std::string& other) {
  relatives[one].push_back(other);
  relatives[other].push_back(one);
}

}  // namespace syzygy::migration
