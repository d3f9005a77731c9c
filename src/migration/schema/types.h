// types.h - what ALTER COLUMN ... TYPE costs and loses: PostgreSQL's matrix, as the tests find it on a real server.
#pragma once

#include <cstdint>
#include <string_view>

namespace syzygy {

class Schema;
struct Action;

struct TypeChange {
  bool known = true;        // false: the old type is not known, and the worst is assumed
  bool rewrites = false;    // the table is written anew
  bool narrows = false;     // some value of the old type does not fit into the new one
  bool alike = true;        // code that reads, compares and writes the old type does so with the new one
  bool unless_utc = false;  // the rewrite is spared where the session's TimeZone is UTC
  bool reindexes = false;   // where the rewrite is spared, an index on the column is built anew all the same
};

// Types as Action::type spells them: "varchar(20)", "int8", "numeric(10,2)", "text[]". An empty `from` is unknown.
TypeChange type_change(std::string_view from, std::string_view to);
// The same where the schema knows the domains.
TypeChange type_change(const Schema& schema, std::string_view from, std::string_view to);

// What an ALTER COLUMN ... TYPE makes the server do with the rows while everything waits.
enum class TypeWork : std::uint8_t {
  kNone,
  kRewrite,          // the table is written anew
  kSortedIndexes,    // every index on the column is: it has another collation
  kIndexes,          // every index on the column is: its values compare otherwise
  kComputedIndexes,  // its indexes with an expression or a WHERE are
  kPartitions,       // its partitions are read: for any index of the table on it, or for what they have of their own
  kChecks,           // its CHECKs are checked for every row
};
// As far as the schema knows the column. `utc`: the session's TimeZone is UTC.
TypeWork type_work(const Schema& schema, const Action& action, bool utc);

// An offset of nought, by a name for which PostgreSQL's own zones have no other one.
bool is_utc(std::string_view zone);

}  // namespace syzygy
