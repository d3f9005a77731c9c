// partitioned.h - what several rules ask of partitioned tables, and advise there.
#pragma once

#include <string>
#include <string_view>

#include "migration/rules/rule.h"

namespace syzygy {

// The table that the action is about, or stands on; nullptr: it is not known to be partitioned.
const KnownTable* partitioned_table(const Action& action, const Subject& subject);
// ALTER TABLE ONLY: the partitions are left as they are.
bool on_only(const Subject& subject);
// A key for a partitioned table, which takes over what its partitions have. `key`: "UNIQUE", "PRIMARY KEY".
std::string key_by_partitions(const Action& action, std::string_view key);

// The table is known to have partitions, and each of them has what it is to get: it takes that over, and reads nothing.
bool partitions_have(const Action& index_or_foreign_key, const Subject& subject);

}  // namespace syzygy
