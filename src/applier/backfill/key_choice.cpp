#include "applier/backfill/key_choice.h"

#include <algorithm>
#include <map>

namespace syzygy::migration {
namespace {

std::string why_not_in_batches(const BatchedStatement& statement, const TableFacts& table) {
  const std::string& name = statement.table_sql;
  switch (table.obstacle) {
    case TableFacts::Obstacle::kNotATable:
      return name + " is not a table. Change the table behind it instead";
    case TableFacts::Obstacle::kChildTables:
      return "other tables inherit from " + name +
             ", and its key does not cover them. Write a backfill for each table, with ONLY before the parent's name";
    case TableFacts::Obstacle::kRules:
      return "a rule rewrites statements on " + name + ". Remove the marker, or the rule";
    case TableFacts::Obstacle::kRowSecurity:
      return "row-level security may hide rows of " + name + " from this role. Use a role with BYPASSRLS";
    case TableFacts::Obstacle::kNone:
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

}  // namespace

std::expected<std::vector<std::string>, std::string> choose_key(Dialect dialect, const BatchedStatement& statement,
                                                                const TableFacts& table,
                                                                const std::vector<std::string>& wanted) {
  if (std::string why = why_not_in_batches(statement, table); !why.empty()) return std::unexpected(std::move(why));
  std::map<std::string, std::string> set_by;
  for (const std::string& column : statement.assigned) set_by.emplace(column, "it");
  for (const TableFacts::Trigger& trigger : table.triggers) {
    for (const std::string& column : columns_set_by(dialect, trigger.code, statement.table.name)) {
      set_by.emplace(column, "the trigger " + trigger.name);
    }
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

}  // namespace syzygy::migration
