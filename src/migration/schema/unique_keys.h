// unique_keys.h - compares the unique indexes and constraints of a table by the rows that they reject. Pure.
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

// False means "not proved".
bool reject_same_rows(const KnownIndex& a, const KnownIndex& b);

}  // namespace syzygy::migration
