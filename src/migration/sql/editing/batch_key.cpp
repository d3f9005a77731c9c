#include "migration/sql/editing/batch_key.h"

#include <algorithm>
#include <map>

#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {
namespace {

std::string why_not_in_batches(const BatchedStatement& statement, const BatchedTable& table) {
  const std::string& name = statement.table_sql;
  switch (table.obstacle) {
    case BatchedTable::Obstacle::kNotATable:
      return name + " is not a table. Change the table behind it instead";
    case BatchedTable::Obstacle::kChildTables:
      return "other tables inherit from " + name +
             ", and its key does not cover them. Write a backfill for each table, with ONLY before the parent's name";
    case BatchedTable::Obstacle::kRules:
      return "a rule rewrites statements on " + name + ". Remove the marker, or the rule";
    case BatchedTable::Obstacle::kNone:
      break;
  }
  if (statement.deletes && table.refers_to_itself) {
    return name + " refers to itself through a foreign key, so deleting one batch can affect the rows of another. " +
           "Remove the marker";
  }
  for (const std::string& column : statement.assigned) {
    if (!table.checked_late.contains(column)) continue;
    return "a deferrable constraint or a foreign key compares column " + column +
           " between rows, and could fail after one batch. Remove the marker";
  }
  return "";
}

// A trigger that updates its own table may do so in the rows of a later batch, as a counter in a parent row does.
std::string why_not_with_trigger(Dialect dialect, const BatchedStatement& statement,
                                 const BatchedTable::Trigger& trigger) {
  const auto is_own = [&](const WriteTarget& target) { return target.table.name == statement.table.name; };
  if (std::ranges::none_of(write_targets(dialect, trigger.code), is_own)) return "";
  for (const std::string& column : columns_assigned(dialect, trigger.code, statement.table.name)) {
    if (!statement.references.words.contains(column) && !statement.references.all_columns) continue;
    return "it uses column " + column + ", which the trigger " + trigger.name +
           " may change in other rows, so each batch would see the changes of the earlier ones. Remove the marker, or "
           "the trigger";
  }
  return "";
}

}  // namespace

std::string why_not_with_any_key(Dialect dialect, const BatchedStatement& statement, const BatchedTable& table) {
  std::string why = why_not_in_batches(statement, table);
  for (const BatchedTable::Trigger& trigger : table.triggers) {
    if (why.empty()) why = why_not_with_trigger(dialect, statement, trigger);
  }
  return why;
}

std::expected<std::vector<std::string>, std::string> choose_key(Dialect dialect, const BatchedStatement& statement,
                                                                const BatchedTable& table,
                                                                const std::vector<std::string>& wanted) {
  if (std::string why = why_not_with_any_key(dialect, statement, table); !why.empty())
    return std::unexpected(std::move(why));
  std::map<std::string, std::string> set_by;
  for (const std::string& column : statement.assigned) set_by.emplace(column, "it");
  for (const BatchedTable::Trigger& trigger : table.triggers) {
    for (const std::string& column : columns_assigned(dialect, trigger.code, statement.table.name)) {
      set_by.emplace(column, "the trigger " + trigger.name);
    }
  }
  // An INTEGER PRIMARY KEY has three more names.
  for (const char* alias : {"rowid", "_rowid_", "oid"}) {
    if (dialect != Dialect::kSqlite || !set_by.contains(alias) || table.keys.empty()) continue;
    set_by.emplace(table.keys.front().front(), set_by.at(alias));
  }
  std::string changed;
  for (const std::vector<std::string>& key : table.keys) {
    if (!wanted.empty() && key != wanted) continue;
    const auto column = std::ranges::find_if(key, [&](const std::string& one) { return set_by.contains(one); });
    if (column == key.end()) return key;
    if (changed.empty()) changed = set_by.at(*column) + " sets the key column " + *column;
  }
  constexpr const char* kAddKey = "Add a unique index on NOT NULL columns that stay unchanged, or remove the marker";
  if (!changed.empty()) return std::unexpected(changed + ", so a row could be changed twice or missed. " + kAddKey);
  return std::unexpected(
      (wanted.empty() ? statement.table_sql + " has no usable key"
                      : "(" + join_key(wanted) + ") is not a usable key of " + statement.table_sql) +
      ". Batches need an ascending primary key or unique index without NULLs, expressions, generated or "
      "floating-point columns. " +
      kAddKey);
}

DefinitionCheck::DefinitionCheck(Dialect dialect, const BatchedStatement& statement, const BatchedTable& table)
    : dialect_(dialect), side_effects_(table.cascades_to), called_once_(statement.references.subquery_functions) {
  for (const BatchedTable::Trigger& trigger : table.triggers) {
    const SqlReferences references = references_of(dialect, trigger.code);
    for (const ObjectName& changed : references.changed) side_effects_.insert(changed.name);
  }
  follow(statement.references);
}

void DefinitionCheck::follow(const SqlReferences& references) {
  for (const ObjectName& relation : references.read) {
    if (seen_.insert(relation.schema + '\n' + relation.name).second) next_.relations.push_back(relation);
  }
  for (const std::string& function : references.functions) {
    if (seen_.insert(function + "()").second) next_.functions.push_back(function);
  }
}

std::string DefinitionCheck::why_not(const UsedDefinition& definition, bool indirect) {
  using Kind = UsedDefinition::Kind;
  const bool is_relation = definition.kind == Kind::kTarget || definition.kind == Kind::kRelation;
  const std::string name = definition.name + (is_relation ? "" : "()");
  if (definition.kind == Kind::kTarget || (is_relation && side_effects_.contains(name))) {
    return "it also uses " + name + (indirect ? " through a view or function" : "") +
           (definition.kind == Kind::kTarget ? "" : ", which its triggers or foreign keys change") +
           ", so each batch would see the changes of the earlier ones. Copy what it reads to another table in an "
           "earlier migration";
  }
  if (definition.kind == Kind::kVolatileFunction && called_once_.contains(definition.name)) {
    return "a subquery " + unrepeatable_text("the volatile function " + name) + ", or declare the function STABLE";
  }
  // A view is a subquery of the statement.
  SqlReferences inner = references_of(dialect_, is_relation ? "(" + definition.code : definition.code);
  if (!inner.clock.empty()) return name + " " + uses_clock_text(dialect_, inner.clock);
  if (is_relation && !inner.unrepeatable.empty()) return name + " " + unrepeatable_text(inner.unrepeatable);
  if (is_relation) called_once_.merge(inner.subquery_functions);
  inner.read.insert(inner.read.end(), inner.changed.begin(), inner.changed.end());
  follow(inner);
  return "";
}

}  // namespace syzygy::migration
