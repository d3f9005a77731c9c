#include "migration/schema/unique_keys.h"

#include <algorithm>
#include <string>
#include <utility>

#include "migration/schema/table_indexes.h"
#include "migration/sql/editing/column_substitution.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace {

bool is_unique_kind(ConstraintKind kind) {
  return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey;
}

// One column or expression of a key.
struct KeyTerm {
  std::string value;       // a column's name in quotes, or the text of an expression's tree
  std::string comparison;  // its collation and operator class, which can make other values equal
};

struct KeyDefinition {
  std::vector<KeyTerm> terms;
  std::vector<std::string> columns;  // of the terms that are no expressions
  std::string predicate;             // as implies() reads it; empty if it has none
  bool nulls_are_equal = false;

  void add_column(const std::string& column, std::string comparison = {}) {
    terms.push_back({'"' + column + '"', std::move(comparison)});
    columns.push_back(column);
  }
};

// Of an expression without a text, as in SQLite, only the columns that it reads are known.
KeyDefinition definition_from_columns(const KnownIndex& key) {
  KeyDefinition definition{.terms = {}, .columns = {}, .predicate = key.check};
  for (const std::string& column : key.columns) {
    if (column.empty()) {
      definition.terms.push_back({"(" + sql_names(key.computed_from) + ")", ""});
    } else {
      definition.add_column(column);
    }
  }
  return definition;
}

KeyDefinition definition_of(const KnownIndex& key) {
  using namespace postgres;
  if (!key.body) return definition_from_columns(key);
  // Drizzle writes the table's name before each column of a predicate, and the schema keeps definitions without it.
  const std::string body = without_table_name(key.body, key.table.name).value_or(*key.body);
  const auto tree = parse_postgres("CREATE INDEX ON t " + body);
  if (!tree || tree->root().empty()) return definition_from_columns(key);
  const JsonValue& index = tree->root().front();
  KeyDefinition definition;
  for (const JsonValue& item : list(index, "indexParams")) {
    const JsonValue& element = child(item, "IndexElem");
    const std::string column =
        element.contains("name") ? text(element, "name") : postgres::column_of(child(element, "expr"));
    std::string comparison;
    for (const char* clause : {"collation", "opclass"}) {
      if (element.contains(clause)) comparison += clause + sql_names(strings(list(element, clause)));
    }
    if (!column.empty()) {
      definition.add_column(column, std::move(comparison));
    } else if (std::string expression = condition_text(child(element, "expr")); !expression.empty()) {
      definition.terms.push_back({std::move(expression), std::move(comparison)});
    } else {  // too long to compare, except with the same text
      definition.terms.push_back({body, {}});
    }
  }
  if (index.contains("whereClause")) definition.predicate = condition_text(child(index, "whereClause"));
  definition.nulls_are_equal = flag(index, "nulls_not_distinct");
  return definition;
}

// Spares most pairs of a table's keys the parser.
bool has_column_that_other_lacks(const KnownIndex& key, const KnownIndex& other) {
  const auto has = [](const std::vector<std::string>& columns, const std::string& column) {
    return std::ranges::count(columns, column) > 0;
  };
  return !has(other.columns, "") && std::ranges::any_of(key.columns, [&](const std::string& column) {
    return !column.empty() && !has(other.columns, column) && !has(key.included, column);
  });
}

// Values that are identical are equal in any collation.
bool has_only_terms_of(const KeyDefinition& key, const KeyDefinition& other) {
  return !key.terms.empty() && std::ranges::all_of(key.terms, [&](const KeyTerm& term) {
    return std::ranges::any_of(other.terms, [&](const KeyTerm& its) {
      return its.value == term.value && (its.comparison.empty() || its.comparison == term.comparison);
    });
  });
}

// WHERE c IS NOT NULL leaves out only rows that never conflict anyway.
bool covers_rows_of(const KeyDefinition& key, const KeyDefinition& other) {
  if (other.nulls_are_equal && !key.nulls_are_equal) return false;
  return key.predicate.empty() || implies(other.predicate, key.predicate) ||
         (!other.nulls_are_equal && only_keeps_nulls_out(key.predicate, other.columns));
}

}  // namespace

KnownIndex index_of_key(const ObjectName& table, const KnownConstraint& key) {
  return {.table = table,
          .columns = key.columns,
          .unique = true,
          .null_passes = key.null_passes,
          .check = key.check,
          .body = key.deferrable ? std::nullopt : key.definition.body};
}

std::optional<KnownIndex> key_added_by(const Action& action) {
  const auto* const key = action.as<op::Constraint>();
  if (key == nullptr || !is_unique_kind(key->kind)) return std::nullopt;
  KnownIndex index{.table = action.table(),
                   .columns = key->columns,
                   .unique = true,
                   .null_passes = key->null_passes,
                   .computed_from = key->computed_from,
                   .check = key->check,
                   .body = key->body};
  if (const auto* const created = action.as<op::CreateIndex>()) index.method = created->method;
  if (const auto* const added = action.as<op::AddConstraint>(); added != nullptr && added->deferrable)
    index.body.reset();
  return index;
}

std::optional<KnownIndex> key_dropped_by(const Action& action, const Schema& schema) {
  if (action.is<op::Drop>() && action.object.kind == ObjectKind::kIndex) {
    const KnownIndex* index = schema.index(action.object);
    return index != nullptr && index->unique ? std::optional(*index) : std::nullopt;
  }
  const KnownConstraint* key =
      action.is<op::DropConstraint>() ? schema.constraint(action.object, action.part) : nullptr;
  return key != nullptr && is_unique_kind(key->kind) ? std::optional(index_of_key(action.object, *key)) : std::nullopt;
}

std::vector<KnownIndex> unique_keys_of(const Schema& schema, const ObjectName& table) {
  std::vector<KnownIndex> keys;
  const KnownTable* known = schema.find_table(table);
  if (known == nullptr) return keys;
  for (const auto& [name, key] : known->constraints) {
    if (is_unique_kind(key.kind) && !key.deferrable) keys.push_back(index_of_key(table, key));
  }
  for (const KnownIndex* index : indexes_of(schema, *known)) {
    if (index->unique) keys.push_back(*index);
  }
  return keys;
}

KeyComparison compare_keys(const KnownIndex& key, const KnownIndex& other) {
  if (has_column_that_other_lacks(key, other)) return {};
  const KeyDefinition own = definition_of(key);
  const KeyDefinition its = definition_of(other);
  // ON CONFLICT ignores the order of the terms, and their collations and operator classes unless it names them.
  const bool has_same_values = std::ranges::is_permutation(own.terms, its.terms, {}, &KeyTerm::value, &KeyTerm::value);
  return {.rejects_its_duplicates = has_only_terms_of(own, its) && covers_rows_of(own, its),
          .serves_its_upserts = has_same_values && (own.predicate.empty() || own.predicate == its.predicate)};
}

bool reject_same_rows(const KnownIndex& a, const KnownIndex& b) {
  return a.body && b.body && compare_keys(a, b).rejects_its_duplicates && compare_keys(b, a).rejects_its_duplicates;
}

bool compares_plain_columns(const KnownIndex& key) {
  const KeyDefinition definition = definition_of(key);
  return definition.columns.size() == definition.terms.size() && !definition.nulls_are_equal &&
         std::ranges::all_of(definition.terms, [](const KeyTerm& term) { return term.comparison.empty(); });
}

}  // namespace syzygy::migration
