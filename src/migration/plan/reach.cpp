#include "migration/plan/reach.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/name.h"
#include "migration/sql/builtins.h"
#include "migration/sql/references.h"
#include "migration/sql/tokens.h"

namespace syzygy::migration {
namespace {

constexpr RowChanges kAnyRowChange{true, true, true};

// The table of the INSERT, UPDATE, DELETE or similar that begins at token `i`, and what happens to its rows.
std::pair<std::string, RowChanges> change_at(const TokenList& tokens, std::size_t i) {
  RowChanges how;
  if (tokens.is_any(i, {"INSERT", "COPY"})) {
    how.inserts = true;
  } else if (tokens.is_any(i, {"UPDATE"})) {
    how.updates = true;
  } else if (tokens.is_any(i, {"DELETE", "TRUNCATE"})) {
    how.deletes = true;
  } else if (tokens.is_any(i, {"MERGE", "REPLACE"}) && tokens[i + 1].is("INTO")) {
    how = kAnyRowChange;
    ++i;
  } else if (tokens[i].is("REFRESH") && tokens[i + 1].is("MATERIALIZED")) {
    how = kAnyRowChange;
    i += 2;
  } else {
    return {};
  }
  if (tokens.is_any(i - 1, {"FOR", "KEY", "ON", "DO"})) return {};  // FOR UPDATE, ON DELETE, DO UPDATE
  if (tokens[++i].is("OR")) {                                       // SQLite's OR REPLACE
    how = kAnyRowChange;
    i += 2;
  }
  while (tokens.is_any(i, {"INTO", "FROM", "TABLE", "ONLY", "CONCURRENTLY"})) ++i;
  if (!tokens.is_name(i)) return {};
  return {tokens.qualified_name(i).name, how};
}

bool has_upsert(const TokenList& tokens) {
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].is("DO") && tokens[i + 1].is("UPDATE")) return true;
  }
  return false;
}

bool is_bare_name(const TokenList& tokens, std::size_t i) {
  const bool keyword = tokens[i].kind == LexemeKind::kWord && (is_reserved_word(tokens.name(i)) || tokens[i].is("SET"));
  return tokens.is_name(i) && !keyword && tokens[i - 1].text != "." && tokens[i + 1].text != ".";
}

// A whole row is read by TABLE t, by NATURAL JOIN, and by naming a table, its alias or a trigger's row on its own.
bool reads_whole_row(const TokenList& tokens, const SqlReferences& references) {
  std::set<std::string> tables;
  for (const ObjectName& table : references.read) tables.insert(table.name);
  for (const ObjectName& table : references.changed) tables.insert(table.name);
  std::set<std::string> aliases;
  std::multiset<std::string> bare;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const bool begins_query = tokens.is_any(i, {"TABLE"}) && tokens.is_name(i + 1) &&
                              !tokens.is_any(i - 1, {"ALTER", "CREATE", "DROP", "LOCK", "NEW", "OLD", "ON", "TEMP",
                                                     "TEMPORARY", "TRUNCATE", "UNLOGGED"});
    const bool passes_row = tokens.is_any(i, {"NEW", "OLD"}) && is_bare_name(tokens, i) && !tokens[i - 1].is("RETURN");
    if (begins_query || passes_row || tokens.is_any(i, {"NATURAL"})) return true;
    if (is_bare_name(tokens, i)) bare.insert(tokens.name(i));
    const std::size_t alias = tokens[i + 1].is("AS") ? i + 2 : i + 1;
    if (tokens.is_name(i) && tables.contains(tokens.name(i)) && is_bare_name(tokens, alias)) {
      aliases.insert(tokens.name(alias));
    }
  }
  return intersects(tables, references.words) ||
         std::ranges::any_of(aliases, [&](const std::string& alias) { return bare.count(alias) > 1; });
}

std::set<std::string> words_in(Dialect dialect, std::string_view text) {
  std::set<std::string> words;
  const TokenList tokens(dialect, text);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens.is_name(i)) words.insert(tokens.name(i));
  }
  return words;
}

// Applies every definition that concerns what is reached so far, until nothing is added.
class ReachFinder {
 public:
  explicit ReachFinder(const Definitions& definitions) : definitions_(definitions), dialect_(definitions.dialect()) {}

  Reach find(std::string_view statement) && {
    const bool is_block = Lexer(dialect_, statement).next_visible().value_or(Lexeme{}).is("DO");
    read_code(is_block ? strings_in(dialect_, statement) : std::string(statement), false);
    for (std::size_t known = 0; known != size();) {
      known = size();
      // Inserting into a set keeps its iterators valid.
      for (const std::string& name : reach_.routines) follow_name(name, NamedCode::Kind::kRoutine, reach_.routines);
      for (const std::string& name : reach_.columns) follow_name(name, NamedCode::Kind::kType, reach_.objects);
      for (const std::string& name : reach_.objects) follow_name(name, NamedCode::Kind::kType, reach_.objects);
      for (const std::string& name : reach_.relations) follow_relation(name);
    }
    return std::move(reach_);
  }

 private:
  [[nodiscard]] std::size_t size() const {
    return 1 + followed_.size() + verbs_ + reach_.relations.size() + reach_.routines.size() + reach_.columns.size() +
           reach_.objects.size() + reach_.assigned.size();
  }
  bool is_new(const void* definition) { return followed_.insert(definition).second; }

  void note_unknown(std::string what) {
    if (reach_.unknown.empty()) reach_.unknown = std::move(what);
  }

  void change(const std::string& table, RowChanges how) {
    reach_.relations.insert(table);
    RowChanges& known = reach_.changed[table];
    for (const auto verb : {&RowChanges::inserts, &RowChanges::updates, &RowChanges::deletes}) {
      if (how.*verb && !std::exchange(known.*verb, true)) ++verbs_;
    }
    reach_.uses_defaults = reach_.uses_defaults || how.inserts;
  }

  void assign(const std::set<std::string>& columns) {
    reach_.assigned.insert(columns.begin(), columns.end());
    reach_.columns.insert(columns.begin(), columns.end());
  }

  // Returns the words of the code.
  std::set<std::string> read_names(const std::string& code) {
    SqlReferences references = references_of(dialect_, code);
    for (const ObjectName& relation : references.read) reach_.relations.insert(relation.name);
    reach_.routines.insert(references.functions.begin(), references.functions.end());
    reach_.objects.merge(words_in(dialect_, strings_in(dialect_, code)));
    reach_.all_columns =
        reach_.all_columns || references.all_columns || reads_whole_row(TokenList(dialect_, code), references);
    return std::move(references.words);
  }

  void read_code(const std::string& code, bool in_routine) {
    reach_.columns.merge(read_names(code));
    assign(columns_set_by(dialect_, code, ""));  // by assignment to NEW
    const TokenList tokens(dialect_, code);
    const bool upserts = has_upsert(tokens);
    for (std::size_t i = 0; i < tokens.size(); ++i) {
      if (auto [table, how] = change_at(tokens, i); !table.empty()) {
        if (how.updates) assign(columns_set_by(dialect_, code, table));
        how.updates = how.updates || (how.inserts && upserts);
        change(table, how);
      }
      reach_.uses_defaults = reach_.uses_defaults || tokens[i].is("DEFAULT");
      reach_.runs_ddl = reach_.runs_ddl || (in_routine && tokens.is_any(i, {"ALTER", "CREATE", "DROP"}));
      if (tokens.is_any(i, {"EXECUTE"}) && !tokens.is_any(i + 1, {"FUNCTION", "PROCEDURE", "ON"})) {
        read_executed(tokens, i + 1, in_routine);
      }
    }
  }

  void read_executed(const TokenList& tokens, std::size_t i, bool in_routine) {
    const auto constant = string_value(tokens[i]);
    const bool ends = tokens[i + 1].kind == LexemeKind::kSemicolon || tokens.is_any(i + 1, {"INTO", "USING", "LOOP"});
    if (!constant || !ends || executing_) return note_unknown("dynamic SQL");
    executing_ = true;
    read_code(*constant, in_routine);
    executing_ = false;
  }

  void follow_name(const std::string& name, NamedCode::Kind kind, std::set<std::string>& others) {
    for (const std::string& relative : definitions_.relatives_of(name)) others.insert(relative);
    for (const NamedCode& definition : definitions_.code_of(name)) {
      if (definition.kind != kind || !is_new(&definition)) continue;
      if (!definition.readable) {
        note_unknown("function " + legible(name));
      } else if (kind == NamedCode::Kind::kType) {
        reach_.objects.merge(read_names(definition.code));
      } else {
        read_code(definition.code, kind == NamedCode::Kind::kRoutine);
      }
    }
  }

  void follow_relation(const std::string& table) {
    follow_name(table, NamedCode::Kind::kView, reach_.relations);
    const auto found = reach_.changed.find(table);
    const RowChanges how = found == reach_.changed.end() ? RowChanges{} : found->second;
    for (const TablePart& part : definitions_.parts_of(table)) follow_part(part, how);
    if (found == reach_.changed.end()) return;
    for (const std::string& relative : definitions_.relatives_of(table)) change(relative, how);
    for (const ForeignKeyLink& key : definitions_.keys_of(table)) {
      if (key.parent == table) follow_to_child(key, how);
      if (key.child == table && (how.inserts || (how.updates && intersects(key.columns, reach_.assigned)))) {
        reach_.relations.insert(key.parent);
        reach_.columns.insert(key.referenced.begin(), key.referenced.end());
      }
    }
    for (const NamedCode& view : definitions_.code_of(table)) {
      if (view.kind == NamedCode::Kind::kView) follow_to_base_tables(view, how);
    }
  }

  // Which column of a base table a view's column stands for is not known.
  void follow_to_base_tables(const NamedCode& view, RowChanges how) {
    const SqlReferences references = references_of(dialect_, view.code);
    if (how.updates) assign(references.words);
    for (const ObjectName& base : references.read) change(base.name, how);
  }

  void follow_part(const TablePart& part, RowChanges how) {
    const bool stores = how.inserts || how.updates;
    switch (part.kind) {
      case TablePart::Kind::kGeneratedColumn:
        if (how.updates && intersects(words_in(dialect_, part.code), reach_.assigned)) assign({part.name});
        if (uses(part, how) && is_new(&part)) {
          const std::set<std::string> inputs = read_names(part.code);
          reach_.columns.insert(inputs.begin(), inputs.end());
        }
        return;
      case TablePart::Kind::kColumn:
        if (uses(part, how) && is_new(&part)) reach_.objects.merge(read_names(part.code));
        return;
      case TablePart::Kind::kConstraint:
        if (!stores || !is_new(&part)) return;
        reach_.objects.insert(part.name);
        reach_.routines.merge(references_of(dialect_, part.code).functions);
        return;
      case TablePart::Kind::kTrigger:
        if ((how.inserts && part.fires_on.inserts) || (how.updates && part.fires_on.updates) ||
            (how.deletes && part.fires_on.deletes)) {
          follow_trigger(part);
        }
        return;
      case TablePart::Kind::kRule:
        if (stores || how.deletes) note_unknown("rule " + legible(part.name));
        return;
    }
  }

  [[nodiscard]] bool uses(const TablePart& column, RowChanges how) const {
    return how.inserts || reach_.all_columns || reach_.columns.contains(column.name);
  }

  void follow_trigger(const TablePart& trigger) {
    if (!is_new(&trigger)) return;
    reach_.objects.insert(trigger.name);
    read_code(trigger.code, true);
    if (trigger.function.empty()) return;
    reach_.routines.insert(trigger.function);
    if (definitions_.code_of(trigger.function).empty()) note_unknown("trigger " + legible(trigger.name));
  }

  // Without an action, the key only searches the child for rows that forbid the change.
  void follow_to_child(const ForeignKeyLink& key, RowChanges how) {
    using Effect = ForeignKeyLink::Effect;
    const bool rekeys = how.updates && (key.referenced.empty() ? key.on_update != Effect::kNone
                                                               : intersects(key.referenced, reach_.assigned));
    if (!how.deletes && !rekeys) return;
    reach_.relations.insert(key.child);
    reach_.columns.insert(key.columns.begin(), key.columns.end());
    if (how.deletes && key.on_delete == Effect::kDeletes) change(key.child, {.deletes = true});
    if ((how.deletes && key.on_delete == Effect::kSets) || (rekeys && key.on_update == Effect::kSets)) {
      change(key.child, {.updates = true});
      assign(key.columns);
    }
  }

  const Definitions& definitions_;
  Dialect dialect_;
  Reach reach_;
  std::set<const void*> followed_;  // of definitions_
  std::size_t verbs_ = 0;           // the flags that are set in reach_.changed
  bool executing_ = false;          // reading the constant of an EXECUTE, which bounds the recursion
};

}  // namespace

Reach reach_of(std::string_view statement, const Definitions& definitions) {
  return ReachFinder(definitions).find(statement);
}

bool intersects(const std::set<std::string>& one, const std::set<std::string>& other) {
  return std::ranges::any_of(one, [&](const std::string& name) { return other.contains(name); });
}

}  // namespace syzygy::migration
