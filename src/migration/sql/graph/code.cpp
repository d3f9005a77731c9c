#include "migration/sql/graph/code.h"

#include <algorithm>
#include <span>
#include <utility>

#include "migration/sql/builtins.h"
#include "migration/sql/text/tokens.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration::graph {
namespace {

// Adds the write as it counts in the plan hash of 0.8.0, which misses some of its columns, and misreads one table.
// `previous` is the last earlier target that may update.
void add_as_in_plan_hash(const WriteTarget& target, const WriteTarget* previous, const TokenList& tokens,
                         Writes& writes) {
  using Form = WriteTarget::Form;
  const RowChanges how{target.inserts, target.updates, target.deletes};
  std::span<const std::string> assigned = target.assigned;
  switch (target.form) {
    case Form::kStatement:
      writes.tables.emplace_back(target.table.name, how);
      break;
    case Form::kConflictBranch:
      assigned = {};
      break;
    case Form::kMergeBranch:  // the next word counts as a table, and a second UPDATE lacks its first column
      if (tokens.is_name(target.token + 1)) writes.tables.emplace_back(tokens.name(target.token + 1), how);
      if (previous != nullptr && previous->form == Form::kMergeBranch && !assigned.empty())
        assigned = assigned.subspan(1);
      break;
    case Form::kTriggerRow:  // INTO NEW.a, NEW.b lacks b
      assigned = assigned.first(1);
      break;
  }
  writes.assigned.insert(assigned.begin(), assigned.end());
}

bool is_bare_name(const TokenList& tokens, std::size_t i) {
  const bool keyword = tokens[i].kind == LexemeKind::kWord && (is_reserved_word(tokens.name(i)) || tokens[i].is("SET"));
  return tokens.is_name(i) && !keyword && tokens[i - 1].text != "." && tokens[i + 1].text != ".";
}

// Whether the SQL drops or renames a kind of object that statements name. If it `may_be_prose`, as a message for RAISE
// may, a sentence is skipped unless it begins like such a statement or like a part of one.
bool spells_removal(std::string_view sql, bool may_be_prose) {
  Lexer lexer(Dialect::kPostgres, sql);
  bool first = true;
  bool prose = false;
  while (const auto token = lexer.next_visible()) {
    const bool removes = token->is_any({"DROP", "RENAME"});
    const Lexeme what = removes ? lexer.next_visible().value_or(Lexeme{}) : *token;
    if (first) {
      prose = may_be_prose && what.kind == LexemeKind::kWord &&
              !(removes ? what.is_any({"AGGREGATE", "COLUMN", "DOMAIN", "EXTENSION", "FOREIGN", "FUNCTION", "IF",
                                       "MATERIALIZED", "OWNED", "PROCEDURE", "ROUTINE", "SCHEMA", "SEQUENCE", "TABLE",
                                       "TO", "TYPE", "VIEW"})
                        : what.is("ALTER"));
    }
    first = token->kind == LexemeKind::kSemicolon;
    if (removes && !prose &&
        !what.is_any({"CONSTRAINT", "DEFAULT", "EXPRESSION", "IDENTITY", "INDEX", "NOT", "POLICY", "TRIGGER"})) {
      return true;
    }
  }
  return false;
}

// As opposed to a multiplication or count(*).
bool is_selecting_star(const TokenList& tokens, std::size_t i) {
  return tokens[i].text == "*" && (tokens[i - 1].text == "." || tokens[i - 1].is_any({"SELECT", "RETURNING"}) ||
                                   tokens[i + 1].is_any({"FROM", "INTO"}) || tokens[i + 1].text == ",");
}

void add_word(const TokenList& tokens, std::size_t i, Uses& uses) {
  const std::string name = tokens.name(i);
  uses.relations.insert(name);
  uses.columns.insert({"", name});
  if (tokens[i + 1].kind == LexemeKind::kOpen) uses.routines.insert(name);
  if (tokens[i + 1].text == ".") uses.schemas.insert(name);
  if (tokens[i].is_any({"INSERT", "UPDATE", "DELETE", "MERGE", "COPY", "TRUNCATE"})) uses.writes = true;
  // An INSERT without a column list depends on every column.
  const bool after_target = tokens[i - 2].is("INTO") || (tokens[i - 2].text == "." && tokens[i - 4].is("INTO"));
  if (after_target && tokens[i].is_any({"VALUES", "SELECT"})) uses.columns.insert({"", ""});
}

}  // namespace

std::string strings_in(Dialect dialect, std::string_view code) {
  std::string all;
  for (const std::string& value : string_values(dialect, code)) all += value + "\n;";
  return all;
}

bool reads_whole_row(Dialect dialect, std::string_view code, const SqlReferences& references) {
  const TokenList tokens(dialect, code);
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
  return std::ranges::any_of(tables, [&](const std::string& table) { return references.words.contains(table); }) ||
         std::ranges::any_of(aliases, [&](const std::string& alias) { return bare.count(alias) > 1; });
}

Writes writes_of(Dialect dialect, std::string_view code) {
  Writes writes;
  const TokenList tokens(dialect, code);
  const WriteTarget* previous = nullptr;
  for (const WriteTarget& target : write_targets(dialect, code)) {
    add_as_in_plan_hash(target, previous, tokens, writes);
    if (target.updates) previous = &target;
  }
  bool upserts = false;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    upserts = upserts || (tokens[i].is("DO") && tokens[i + 1].is("UPDATE"));
    writes.uses_defaults = writes.uses_defaults || tokens[i].is("DEFAULT");
    writes.has_ddl = writes.has_ddl || tokens.is_any(i, {"ALTER", "CREATE", "DROP"});
    if (!tokens.is_any(i, {"EXECUTE"}) || tokens.is_any(i + 1, {"FUNCTION", "PROCEDURE", "ON"})) continue;
    const bool ends = tokens[i + 2].kind == LexemeKind::kSemicolon || tokens.is_any(i + 2, {"INTO", "USING", "LOOP"});
    const auto constant = ends ? string_value(tokens[i + 1]) : std::nullopt;
    if (constant) writes.executed.push_back(*constant);
    writes.dynamic = writes.dynamic || !constant;
  }
  for (auto& [table, how] : writes.tables) how.updates = how.updates || (how.inserts && upserts);
  return writes;
}

void add_words(std::string_view code, int depth, Uses& uses) {
  const TokenList tokens(Dialect::kPostgres, code);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const Lexeme token = tokens[i];
    if (tokens.is_name(i)) add_word(tokens, i, uses);
    if (is_selecting_star(tokens, i)) uses.columns.insert({"", ""});
    if (depth > 0 && (token.kind == LexemeKind::kString || token.kind == LexemeKind::kUnterminated)) {
      const std::size_t quote = token.text.find_first_of("'\"*$");
      add_words(string_value(token).value_or(std::string(token.text.substr(quote + 1))), depth - 1, uses);
    }
  }
}

bool hides_removal(std::string_view statement, bool unread) {
  if (unread && spells_removal(statement, false)) return true;
  for (const std::string& body : string_values(Dialect::kPostgres, statement)) {
    if (unread && spells_removal(body, false)) return true;
    for (const std::string& text : string_values(Dialect::kPostgres, body)) {
      if (spells_removal(text, true)) return true;
    }
  }
  return false;
}

}  // namespace syzygy::migration::graph
