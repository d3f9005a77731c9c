#include "migration/rules/successors.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "migration/rules/messages.h"
#include "migration/schema/names.h"

namespace syzygy::migration {

Successors::Successors(Dialect dialect, std::span<const Statement> statements, std::span<const Analysis> analyses)
    : dialect_(dialect) {
  for (const Analysis& analysis : analyses) {
    for (const Action& action : analysis.actions) {
      if (action.is<op::DropColumn>()) tables_[key_of(action.object)].dropped.insert(folded(action.part));
    }
  }
  for (std::size_t i = 0; i < analyses.size() && !tables_.empty(); ++i) {
    for (const Action* action : in_order(analyses[i])) follow(*action, statements[i], analyses[i].is_block);
  }
  for (auto& [key, table] : tables_) list_free_columns(table);
}

std::string Successors::folded(const std::string& name) const {
  return dialect_ == Dialect::kSqlite ? to_lower(name) : name;
}

std::string Successors::type_key(const std::string& type) const {
  if (dialect_ == Dialect::kSqlite) return to_lower(type.substr(0, type.find('(')));
  return key_of(type_named(type_sql(type))) + (type.ends_with("[]") ? "[]" : "");
}

Successors::Table* Successors::find(const ObjectName& table) {
  const auto found = tables_.find(key_of(table));
  return found != tables_.end() ? &found->second : nullptr;
}

void Successors::follow(const Action& action, const Statement& statement, bool in_block) {
  // The statements of an SQLite rebuild show their net effect, and not that they copy rows.
  const bool may_copy =
      action.is<op::Insert, op::AsQuery, op::SelectInto>() || (action.of_rebuild && action.is<op::AlterOther>());
  const auto* const insert = action.as<op::Insert>();
  if (may_copy && !in_block && (insert == nullptr || !insert->only_values))
    note_copy(references_of(dialect_, statement.text), action.of_rebuild);
  Table* const table = find(action.object);
  if (table == nullptr) return;
  if (const auto* const column = action.as<op::AddColumn>()) {
    table->added.insert_or_assign(folded(action.part), Column{action.part, &action, column->generated});
  }
  if (action.is<op::RenameColumn>()) note_rename(*table, action);
  if (action.is<op::DropColumn>()) note_drop(*table, action);
  const auto* const retyped = action.as<op::AlterColumnType>();
  if (action.is<op::Update>() || (retyped != nullptr && retyped->converts && !in_block))
    note_fill(*table, action, statement, in_block);
}

void Successors::note_rename(Table& table, const Action& rename) const {
  const std::string from = folded(rename.part);
  const std::string to = folded(new_name_of(rename));
  if (auto column = table.added.extract(from)) {
    column.key() = to;
    column.mapped().name = new_name_of(rename);
    table.added.insert(std::move(column));
    return;
  }
  const auto earlier = table.renamed.extract(from);
  table.renamed[to] = earlier ? earlier.mapped() : from;
}

void Successors::note_drop(Table& table, const Action& drop) {
  const std::string name = folded(drop.part);
  // With IF NOT EXISTS, the column may have had values before the migration.
  if (const auto scratch = table.added.extract(name); scratch && !scratch.mapped().added->if_exists) return;
  const auto original = table.renamed.extract(name);
  drops_[&drop] = {.table = &table,
                   .name = original ? original.mapped() : name,
                   .carried = table.carried.contains(name),
                   .saved = table.all_saved || table.saved.contains(name)};
}

void Successors::note_fill(Table& table, const Action& fill, const Statement& statement, bool in_block) const {
  SqlReferences sources = references_of(dialect_, statement.text);
  std::set<std::string> targets{fill.part};
  if (const auto* const update = fill.as<op::Update>(); update != nullptr && dialect_ == Dialect::kSqlite) {
    targets = columns_set_by(dialect_, statement.text, fill.object.name);
  } else if (update != nullptr) {
    targets = {update->assigned.begin(), update->assigned.end()};
    if (in_block) sources.words = {update->inputs.begin(), update->inputs.end()};
  }
  const bool from_dropped = std::ranges::any_of(
      sources.words, [&](const std::string& word) { return table.dropped.contains(word) && !targets.contains(word); });
  bool fills_new_column = false;
  for (const std::string& target : targets) {
    const auto column = table.added.find(target);
    if (column == table.added.end()) continue;
    column->second.derived = column->second.derived || from_dropped;
    fills_new_column = true;
  }
  if (!fills_new_column) return;
  table.refilled = table.refilled || !sources.read.empty();
  table.carried.merge(sources.words);
}

void Successors::note_copy(const SqlReferences& copy, bool of_rebuild) {
  if (copy.read.empty()) return;
  // A rebuild may also begin by renaming the table away, and then copies the rows back into it.
  std::vector<ObjectName> tables = copy.read;
  if (of_rebuild) tables.insert(tables.end(), copy.changed.begin(), copy.changed.end());
  for (const ObjectName& name : tables) {
    Table* const table = find(name);
    if (table == nullptr) continue;
    table->saved.insert(copy.words.begin(), copy.words.end());
    table->all_saved = table->all_saved || copy.all_columns;
    table->refilled = table->refilled || of_rebuild;
  }
}

void Successors::list_free_columns(Table& table) const {
  for (const auto& [name, column] : table.added) {
    if (column.derived || table.dropped.contains(name)) continue;
    table.free.push_back(&column);
    table.free_by_type[type_key(column.added->get<op::AddColumn>().type)].push_back(&column);
  }
}

const Successors::Drop* Successors::lost(const Action& drop) const {
  const auto found = drops_.find(&drop);
  if (found == drops_.end()) return nullptr;
  const Drop& its = found->second;
  const Table& table = *its.table;
  const bool saved = its.saved || (drop.of_rebuild && (table.all_saved || table.saved.contains(its.name)));
  return its.carried || (saved && table.refilled) ? nullptr : &its;
}

const Successors::Column* Successors::with_name_of(const Action& drop) const {
  const Drop* const its = lost(drop);
  if (its == nullptr) return nullptr;
  const auto column = its->table->added.find(its->name);
  return column != its->table->added.end() && !column->second.derived ? &column->second : nullptr;
}

std::span<const Successors::Column* const> Successors::with_type(const Action& drop,
                                                                 const std::optional<std::string>& type) const {
  const Drop* const its = lost(drop);
  if (its == nullptr || its->table->added.contains(its->name)) return {};
  if (!type) return its->table->free;
  const auto found = its->table->free_by_type.find(type_key(*type));
  if (found == its->table->free_by_type.end()) return {};
  return found->second;
}

}  // namespace syzygy::migration
