// backfill.h - the statement that fills a column of a table in use, as `split` writes it for everybody's tools, and
// read back by who knows to run it batch by batch. Pure.
//
// What stands in a database's history was written in this form: it is read for ever. A new form is another one beside
// it.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace syzygy {

// Who keeps the column filled while a backfill runs: a trigger in every row that is written, or nobody, so that a row
// that is moved behind the backfill's back is still to be filled.
enum class Filled : std::uint8_t { kByTrigger, kByNobody };

struct Backfill {
  std::string table;  // this and the others as SQL spells them
  std::string set;    // "total = price * amount"
  std::string where;  // holds for the rows that are still to be filled
  Filled filled = Filled::kByTrigger;
  std::uint64_t pages = 200;  // in a transaction

  friend bool operator==(const Backfill&, const Backfill&) = default;
};

// The PL/pgSQL variables of the block. PostgreSQL rejects a name that is both a variable and a column.
inline constexpr std::array<std::string_view, 4> kBackfillVariables = {"batch", "found", "page", "pages"};

// A DO block: page by page, each batch in a transaction of its own; can be run again from the start. `columns_clash`:
// the table has a column named like one of kBackfillVariables.
std::string backfill_sql(const Backfill& backfill, bool columns_clash = false);

// Compares SQL tokens, so comments and formatting do not matter. Nullopt if the statement is anything else.
std::optional<Backfill> read_backfill(std::string_view statement);

}  // namespace syzygy
