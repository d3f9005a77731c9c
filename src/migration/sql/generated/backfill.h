// backfill.h - the statement that backfills a column of a table in use. `split` writes it so that any tool can run it,
// and the applier recognises it and runs it batch by batch. Pure.
//
// Users' repositories contain this form, so it must be recognised forever. Add a new form; never change this one.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

// Whether a trigger fills the column in rows written during the backfill. Without one, a row that moves to a page
// already visited needs a final pass.
enum class Filled : std::uint8_t { kByTrigger, kByNobody };

// What a backfill does about the table's ordinary triggers. Skipping them needs the privilege to set
// session_replication_role; without it, kSkip fails unless the table is empty.
enum class Triggers : std::uint8_t { kFire, kSkip, kSkipIfAllowed };

struct Backfill {
  std::string table;  // as SQL, like `set` and `where`
  std::string set;    // "total = price * amount"
  std::string where;  // holds for the rows that are still to be filled
  Filled filled = Filled::kByTrigger;
  std::uint64_t pages = 200;  // per transaction
  Triggers triggers = Triggers::kFire;

  friend bool operator==(const Backfill&, const Backfill&) = default;
};

// The PL/pgSQL variables of the block. PostgreSQL rejects a name that is both a variable and a column.
inline constexpr std::array<std::string_view, 4> kBackfillVariables = {"batch", "found", "page", "pages"};

// A DO block: page by page, each batch in a transaction of its own; can be run again from the start. `columns_clash`:
// the table has a column named like one of kBackfillVariables.
std::string backfill_sql(const Backfill& backfill, bool columns_clash = false);

// The same assignment for every row, in the caller's transaction.
std::string fill_at_once_sql(const Backfill& backfill);

// Compares SQL tokens, so comments and formatting do not matter. Nullopt if the statement is anything else.
std::optional<Backfill> read_backfill(std::string_view statement);

}  // namespace syzygy::migration
