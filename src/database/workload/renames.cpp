#include "workload/renames.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/text.h"
#include "migration/sql/analysis.h"
#include "migration/sql/builtins.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::workload {
namespace {

bool has_rename_keyword(std::string_view text) {
  const auto same_letter = [](char one, char lower) { return to_lower(one) == lower; };
  return !std::ranges::search(text, std::string_view("rename"), same_letter).empty();
}

std::optional<Rename> rename_of(const migration::Action& action, Instant at) {
  if (!action.is<migration::op::Rename>()) return std::nullopt;
  const migration::ObjectName& object = action.object;
  if (action.is<migration::op::RenameColumn, migration::op::RenameAttribute>()) {
    return Rename{Rename::Kind::kColumn, object.name, action.part, new_name_of(action), at};
  }
  if (!action.part.empty() || !action.on.name.empty() || object.kind == migration::ObjectKind::kIndex)
    return std::nullopt;
  const auto kind = object.kind == migration::ObjectKind::kFunction ? Rename::Kind::kRoutine : Rename::Kind::kRelation;
  return Rename{kind, "", object.name, new_name_of(action), at};
}

// The table of a column is ignored, because the statement may name one of its partitions.
void add_later_name(const Rename& rename, Mentions& mentions) {
  if (rename.kind == Rename::Kind::kRoutine) {
    if (mentions.routines.contains(rename.from)) mentions.routines.insert(rename.to);
    return;
  }
  const bool of_relation = rename.kind == Rename::Kind::kRelation;
  if (of_relation && mentions.relations.contains(rename.from)) mentions.relations.insert(rename.to);
  std::set<migration::graph::ColumnUse> added;
  for (const auto& [relation, column] : mentions.columns) {
    if (of_relation && relation == rename.from) added.insert({rename.to, column});
    if (!of_relation && column == rename.from) added.insert({relation, rename.to});
  }
  mentions.columns.merge(added);
}

std::string spelled(const std::string& name) {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  if (!name.empty() && name.front() > '9' && std::ranges::all_of(name, is_plain) && !migration::is_reserved_word(name))
    return name;
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

// The names that may qualify a column of the table. Empty if the statement does not use the table.
std::set<std::string> qualifiers_of(const migration::TokenList& tokens, const std::string& table) {
  std::set<std::string> qualifiers;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens.is_name(i) || tokens.name(i) != table) continue;
    qualifiers.insert({table, "excluded", "old", "new"});
    const std::size_t alias = tokens[i + 1].is("AS") ? i + 2 : i + 1;
    if (tokens.is_name(alias)) qualifiers.insert(tokens.name(alias));
  }
  return qualifiers;
}

std::string respelled(const Rename& rename, const std::string& statement) {
  const migration::TokenList tokens(migration::Dialect::kPostgres, statement);
  const bool of_column = rename.kind == Rename::Kind::kColumn;
  const std::set<std::string> qualifiers = of_column ? qualifiers_of(tokens, rename.table) : std::set<std::string>();
  const auto is_renamed = [&](std::size_t i) {
    const bool called = tokens[i + 1].kind == migration::LexemeKind::kOpen;
    if (!of_column) return rename.kind == Rename::Kind::kRelation || called;
    if (qualifiers.empty() || called || tokens[i + 1].text == ".") return false;
    if (tokens[i - 1].text == ".") return qualifiers.contains(tokens.name(i - 2));
    return !tokens.is_any(i - 1, {"AS", "JOIN", "INTO", "UPDATE"}) && tokens[i - 1].text != ":";
  };
  std::string text;
  std::size_t copied = 0;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens.is_name(i) || tokens.name(i) != rename.from || !is_renamed(i)) continue;
    if (tokens[i].kind == migration::LexemeKind::kWord && migration::is_reserved_word(rename.from) &&
        tokens[i - 1].text != ".")
      continue;
    text.append(statement, copied, tokens[i].offset - copied).append(spelled(rename.to));
    copied = tokens[i].end();
  }
  return text.append(statement, copied);
}

}  // namespace

void add_renames(const migration::Migration& migration, Instant at, std::vector<Rename>& renames) {
  if (!has_rename_keyword(migration.up.text)) return;
  const auto statements = migration::statements_of(migration::Dialect::kPostgres, migration.up);
  if (!statements) return;
  for (const migration::Statement& statement : *statements) {
    if (!has_rename_keyword(statement.text)) continue;
    const migration::Analysis analysis = migration::analyze_statement(migration::Dialect::kPostgres, statement.text);
    for (const migration::Action& action : analysis.actions) {
      if (auto rename = rename_of(action, at)) renames.push_back(std::move(*rename));
    }
  }
}

bool add_later_names(std::span<const Rename> renames, Instant recorded, Mentions& mentions) {
  const auto size = [&] { return mentions.relations.size() + mentions.routines.size() + mentions.columns.size(); };
  const std::size_t before = size();
  for (const Rename& rename : renames) {
    if (rename.at >= recorded) add_later_name(rename, mentions);
  }
  return size() != before;
}

std::vector<std::string> respellings(std::span<const Rename> renames, std::string_view statement) {
  const std::string original(statement);
  std::vector<std::string> texts;
  for (std::size_t first = renames.size(); first-- > 0 && texts.size() < kRespellingsMax;) {
    std::string text = respelled(renames[first], original);
    if (text == original) continue;  // the same as if it was recorded after this rename
    for (const Rename& rename : renames.subspan(first + 1)) text = respelled(rename, text);
    if (text != original && std::ranges::count(texts, text) == 0) texts.push_back(std::move(text));
  }
  return texts;
}

}  // namespace syzygy::workload
