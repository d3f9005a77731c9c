#include "migration/schema/keyed_rows.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "migration/schema/names.h"
#include "migration/sql/builtins.h"
#include "migration/sql/uses/row_keys.h"

namespace syzygy::migration {
namespace {

// Whether a statement reaches only its own rows, and runs no code of the application there.
bool is_self_contained(const Schema& schema, const KnownTable* table) {
  const auto calls_code = [](const KnownColumn& column) {
    return column.default_value.default_kind == DefaultKind::kFunction;
  };
  return table != nullptr && table->is_plain() && schema.triggers().of(table->name).empty() &&
         std::ranges::none_of(table->columns | std::views::values, calls_code);
}

bool names_only_known_objects(const Schema& schema, const Analysis& analysis) {
  return std::ranges::all_of(analysis.names, [&](const ObjectName& name) {
    if (name.kind == ObjectKind::kFunction) return volatility_of(name.name).has_value() && !schema.exists(name);
    return name.kind != ObjectKind::kTable || is_self_contained(schema, schema.table(name));
  });
}

// Whether foreign keys may carry a change of `written` to `table`, or to a trigger.
bool may_cascade_to(const Schema& schema, const ObjectName& written, const ObjectName& table) {
  std::vector<ObjectName> parents{written};
  std::set<std::string> seen{key_of(written)};
  while (!parents.empty()) {
    for (const auto& [referring, key] : schema.foreign_keys_to_any(std::exchange(parents, {}))) {
      if (same_object(referring->name, table)) return true;
      if (!key->cascade || !seen.insert(key_of(referring->name)).second) continue;
      if (!is_self_contained(schema, referring)) return true;
      parents.push_back(referring->name);
    }
  }
  return false;
}

// The columns of each unique key. An exclusion constraint has none that tell rows apart.
std::set<std::vector<std::string>> columns_of_keys(const Schema& schema, const KnownTable& table) {
  std::set<std::vector<std::string>> keys;
  for (const KnownConstraint& constraint : table.constraints | std::views::values) {
    if (constraint.kind == ConstraintKind::kExclude) keys.emplace();
    if (constraint.kind == ConstraintKind::kUnique || constraint.kind == ConstraintKind::kPrimaryKey)
      keys.insert(constraint.columns);
  }
  for (const std::string& column : table.columns | std::views::keys) {
    for (const Dependent& dependent : schema.dependents_of(table.name, column)) {
      if (dependent.is_unique() && same_object(dependent.table, table.name)) keys.insert(dependent.key);
    }
  }
  return keys;
}

// A column that is in every unique key, apart from those that a sequence fills.
std::optional<KeyColumn> key_column_of(const Schema& schema, const KnownTable& table) {
  std::vector<const KnownColumn*> columns;
  for (const KnownColumn& column : table.columns | std::views::values) columns.push_back(&column);
  std::ranges::sort(columns, {}, &KnownColumn::order);

  KeyColumn key{.table = table.name.name, .name = {}, .columns = {}, .drawn = {}};
  std::set<std::vector<std::string>> keys = columns_of_keys(schema, table);
  for (const KnownColumn* column : columns) {
    key.columns.push_back(column->name);
    if (column->owns_sequence && keys.size() > 1 && keys.erase({column->name}) > 0) key.drawn.insert(column->name);
  }
  for (const KnownColumn* column : columns | std::views::reverse) {  // the last is the most specific
    const auto has_it = [&](const auto& its_columns) { return std::ranges::count(its_columns, column->name) > 0; };
    const std::string type = column->type.substr(0, column->type.find('('));
    const bool is_text = (type == "text" || type == "varchar") && column->collation == "";
    key.is_integer = type == "int2" || type == "int4" || type == "int8";
    key.name = column->name;
    const bool is_comparable = (is_text || key.is_integer) && !column->type.ends_with("[]") && !column->generated;
    if (is_comparable && !keys.empty() && std::ranges::all_of(keys, has_it)) return key;
  }
  return std::nullopt;
}

}  // namespace

std::optional<KeyedRows> keyed_rows_of(const Schema& schema, const ObjectName& table, std::string_view statement,
                                       const Analysis& analysis) {
  const KnownTable* known = schema.table(table);
  if (known == nullptr || analysis.is_block || !std::ranges::all_of(analysis.actions, &Action::is<op::Write>) ||
      !names_only_known_objects(schema, analysis))
    return std::nullopt;
  const std::optional<KeyColumn> key = key_column_of(schema, *known);
  std::optional<RowKeys> rows = key ? row_keys_of(statement, *key) : std::nullopt;
  const auto cascades = [&](const Action& write) { return may_cascade_to(schema, write.object, table); };
  if (!key || !rows || std::ranges::any_of(analysis.actions, cascades)) return std::nullopt;
  const bool has_sequence = std::ranges::any_of(known->columns | std::views::values, [&](const KnownColumn& column) {
    return column.owns_sequence && column.name != key->name;
  });
  return KeyedRows{key->name, std::move(rows->keys), rows->inserts && has_sequence};
}

bool are_disjoint(const KeyedRows& first, const KeyedRows& second) {
  return first.column == second.column && !(first.draws_numbers && second.draws_numbers) &&
         std::ranges::none_of(first.keys, [&](const std::string& key) { return second.keys.contains(key); });
}

}  // namespace syzygy::migration
