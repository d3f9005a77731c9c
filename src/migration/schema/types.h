// types.h - the cost and data loss of ALTER COLUMN ... TYPE. The tests verify this matrix on a real PostgreSQL server.
#pragma once

#include <cstdint>
#include <string_view>

namespace syzygy::migration {

class Schema;
struct Action;
enum class DefaultKind : std::uint8_t;

struct TypeChange {
  bool known = true;        // false: the old type is not known, and the worst is assumed
  bool rewrites = false;    // the table is rewritten
  bool narrows = false;     // some value of the old type does not fit into the new one
  bool alike = true;        // code written for the old type can read, compare and write the new one
  bool unless_utc = false;  // no rewrite if the session's TimeZone is UTC
  bool reindexes = false;   // indexes on the column are rebuilt even without a rewrite
};

// Types as op::ColumnType spells them: "varchar(20)", "int8", "numeric(10,2)", "text[]". An empty `from` is unknown.
TypeChange type_change(std::string_view from, std::string_view to);
// The same, resolving domains through the schema.
TypeChange type_change(const Schema& schema, std::string_view from, std::string_view to);

// The default that a column of this type has without one of its own: that of its domain.
DefaultKind default_of_domain(const Schema& schema, std::string_view type);

// The work that ALTER COLUMN ... TYPE does under its ACCESS EXCLUSIVE lock.
enum class TypeWork : std::uint8_t {
  kNone,
  kRewrite,          // rewrites the table
  kSortedIndexes,    // rebuilds every index on the column: the collation changes
  kIndexes,          // rebuilds every index on the column: values compare differently
  kComputedIndexes,  // rebuilds its expression and partial indexes
  kPartitions,       // scans the partitions, for the parent's indexes or their own indexes and CHECKs
  kChecks,           // rechecks its CHECKs for every row
};
// Based on what the schema knows about the column. `utc`: the session's TimeZone is UTC.
TypeWork type_work(const Schema& schema, const Action& action, bool utc);

// Whether the zone always has offset zero in PostgreSQL's time zone data.
bool is_utc(std::string_view zone);

}  // namespace syzygy::migration
