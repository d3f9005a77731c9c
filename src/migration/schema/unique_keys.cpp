#include "migration/schema/unique_keys.h"

#include <algorithm>

#include "migration/schema/table_indexes.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool is_unique_kind(ConstraintKind kind) {
  return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey;
}

KnownIndex index_of_key(const ObjectName& table, const KnownConstraint& key) {
  return {.table = table,
          .columns = key.columns,
          .unique = true,
          .null_passes = key.null_passes,
          .body = key.deferrable ? std::nullopt : key.definition.body};
}

// An expression, an operator class or a collation can make other values equal.
bool compares_plain_columns(const KnownIndex& key) {
  return key.body && std::ranges::count(key.columns, "") == 0 && !key.method.contains(' ') &&
         find_keyword(Dialect::kPostgres, *key.body, "COLLATE") == std::string::npos;
}

// Rows with NULL in a key never conflict anyway.
std::string effective_predicate(const KnownIndex& key) {
  return key.null_passes && only_keeps_nulls_out(key.check, key.columns) ? "" : key.check;
}

}  // namespace

std::optional<KnownIndex> key_added_by(const Action& action) {
  const auto* const key = action.as<op::Constraint>();
  if (key == nullptr || !is_unique_kind(key->kind)) return std::nullopt;
  KnownIndex index{.table = action.table(),
                   .columns = key->columns,
                   .unique = true,
                   .null_passes = key->null_passes,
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

bool reject_same_rows(const KnownIndex& a, const KnownIndex& b) {
  if (a.body && a.body == b.body) return true;
  return compares_plain_columns(a) && compares_plain_columns(b) && std::ranges::is_permutation(a.columns, b.columns) &&
         a.null_passes == b.null_passes && effective_predicate(a) == effective_predicate(b);
}

}  // namespace syzygy::migration
