#include "migration/rules/drops/holders.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace syzygy::migration::drop_rule {

std::string Holders::folded(const std::string& name) const {
  return dialect_ == Dialect::kSqlite ? to_lower(name) : name;
}

ObjectName Holders::folded(const ObjectName& name) const {
  return {ObjectKind::kTable, name.schema == "public" ? "" : name.schema, folded(name.name)};
}

HolderId Holders::table(const ObjectName& name) {
  const ObjectName key = folded(name);
  const auto [entry, is_new] = names_.tables[key.name].try_emplace(key.schema, holders_.size());
  if (is_new) holders_.push_back({.table = entry->second, .name = {ObjectKind::kTable, name.schema, name.name}});
  return entry->second;
}

HolderId Holders::column(HolderId table, const std::string& name) {
  const auto [entry, is_new] = names_.columns.try_emplace({table, folded(name)}, holders_.size());
  if (is_new) holders_.push_back({.table = table, .column = name});
  const KnownConstraint* key = schema_.primary_key_of(holders_[table].name);
  holders_[entry->second].is_key = key != nullptr && key->columns == std::vector{name};
  return entry->second;
}

std::vector<HolderId> Holders::candidates(const ObjectName& name) {
  std::vector<HolderId> found;
  if (name.schema.empty()) {
    for (const auto& [schema, id] : names_.tables[folded(name.name)]) found.push_back(id);
  }
  if (found.empty()) found.push_back(table(name));
  return found;
}

std::vector<HolderId> Holders::tables() const {
  std::vector<HolderId> all;
  for (const auto& [name, by_schema] : names_.tables) {
    for (const auto& [schema, id] : by_schema) all.push_back(id);
  }
  return all;
}

const KnownTable* Holders::known(HolderId table) const {
  return dialect_ == Dialect::kPostgres ? schema_.table(holders_[table].name) : nullptr;
}

bool Holders::may_have(HolderId table, const KnownTable* definition, const std::string& column) const {
  return definition == nullptr || definition->column(column) != nullptr ||
         names_.guarded_drops.contains({table, column});
}

// A table shares its rows with its parents and its partitions.
void Holders::add_relatives(HolderId table, std::set<HolderId>& tables) {
  const KnownTable* first = schema_.find_table(holders_[table].name);
  tables.insert(table);
  if (first == nullptr) return;
  for (const KnownTable* partition : schema_.partitions_of(first->name)) tables.insert(this->table(partition->name));
  for (const ObjectName& child : first->children) tables.insert(this->table(child));
  for (const KnownTable* one = first; one != nullptr && !one->parent.name.empty();
       one = schema_.find_table(one->parent)) {
    if (!tables.insert(this->table(one->parent)).second) break;
  }
}

Reading Holders::resolve(const NamesRead& names, std::optional<HolderId> own, std::size_t order) {
  const auto tables_of = [&](const std::set<ObjectName>& relations, bool with_own) {
    std::set<HolderId> found;
    if (own && with_own) add_relatives(*own, found);
    for (const ObjectName& name : relations) {
      if (is_of_catalogue(name)) continue;
      for (const HolderId id : candidates(name)) add_relatives(id, found);
    }
    return found;
  };
  const std::set<HolderId> tables = tables_of(names.relations, true);
  // A trigger may also read its rows from a transition table, under any name.
  const auto is_unknown = [&](const ObjectName& name) { return !schema_.exists(name); };
  Reading reading{tables, tables_of(names.whole, names.has_trigger_row || std::ranges::any_of(names.whole, is_unknown)),
                  order};
  for (const HolderId id : tables) {
    const KnownTable* table = known(id);
    for (const std::string& name : names.columns) {
      if (may_have(id, table, name)) reading.named.insert(column(id, name));
    }
  }
  return reading;
}

HolderId Holders::add_table(const ObjectName& name, const Site& site) {
  forget(table(name));
  names_.vacant_tables.erase(folded(name));
  const HolderId id = table(name);
  holders_[id].added = site;
  return id;
}

HolderId Holders::add_column(HolderId table, const std::string& name, const Site& site) {
  names_.columns.erase({table, folded(name)});
  names_.vacant_columns.erase({table, folded(name)});
  const HolderId id = column(table, name);
  holders_[id].added = site;
  return id;
}

void Holders::forget(HolderId id) {
  const Holder& holder = holders_[id];
  if (holder.table != id) {
    names_.columns.erase({holder.table, folded(holder.column)});
  } else {
    const ObjectName key = folded(holder.name);
    names_.tables[key.name].erase(key.schema);
  }
}

void Holders::rename(HolderId table, const ObjectName& name) {
  forget(table);
  const ObjectName key = folded(name);
  names_.tables[key.name][key.schema] = table;
  names_.vacant_tables.erase(key);
  holders_[table].name = {ObjectKind::kTable, name.schema, name.name};
}

void Holders::rename(HolderId column, const std::string& name) {
  forget(column);
  names_.columns[{holders_[column].table, folded(name)}] = column;
  names_.vacant_columns.erase({holders_[column].table, folded(name)});
  holders_[column].column = name;
}

void Holders::drop(HolderId id, const Site& site) {
  forget(id);
  Holder& holder = holders_[id];
  holder.dropped = site;
  if (holder.table == id) {
    names_.vacant_tables.insert(folded(holder.name));
  } else {
    names_.vacant_columns.emplace(holder.table, folded(holder.column));
  }
}

void Holders::replace(HolderId dropped, HolderId copy, const Site& site) {
  drop(copy, site);
  holders_[copy].became = dropped;
  holders_[dropped].dropped.reset();
  names_.columns[{holders_[dropped].table, holders_[dropped].column}] = dropped;
  names_.vacant_columns.erase({holders_[dropped].table, holders_[dropped].column});
}

}  // namespace syzygy::migration::drop_rule
