// unique_keys.h - compares the unique indexes and constraints of a table by their columns, expressions and predicates.
//
// Two expressions are equal if they parse alike, apart from casts to text. Pure.
#pragma once

#include <optional>
#include <vector>

#include "migration/schema/schema.h"

namespace syzygy::migration {

// The unique key that a CREATE INDEX or ADD CONSTRAINT adds, and the one that a DROP removes, as an index.
std::optional<KnownIndex> key_added_by(const Action& action);
std::optional<KnownIndex> key_dropped_by(const Action& action, const Schema& schema);
// Without those that are DEFERRABLE.
std::vector<KnownIndex> unique_keys_of(const Schema& schema, const ObjectName& table);

// A constraint, or a dropped unique index as Schema::lived_with() lists it.
KnownIndex index_of_key(const ObjectName& table, const KnownConstraint& key);

// What one key does of another's work. False means "not proved".
struct KeyComparison {
  bool rejects_its_duplicates = false;  // every two rows that the other key rejects
  bool serves_its_upserts = false;      // ON CONFLICT finds it under the other key's columns and predicate
};

KeyComparison compare_keys(const KnownIndex& key, const KnownIndex& other);
// Each rejects the other's duplicates, and both definitions are known.
bool reject_same_rows(const KnownIndex& a, const KnownIndex& b);

// Whether the names of its columns say everything about which values it takes as equal.
bool compares_plain_columns(const KnownIndex& key);

}  // namespace syzygy::migration
