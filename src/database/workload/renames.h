// renames.h - what the text of an entry of pg_stat_statements may mean after the renames of applied migrations. Pure.
//
// The server identifies tables, columns and functions by number, and keeps the first text that it saw. Calls that use a
// new name are therefore counted under the old one, which may since have been given to another object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "migration/source/source.h"
#include "workload/mentions.h"

namespace syzygy::workload {

inline constexpr std::size_t kRespellingsMax = 8;

struct Rename {
  enum class Kind : std::uint8_t { kRelation, kColumn, kRoutine };  // a type counts as a relation
  Kind kind = Kind::kRelation;
  std::string table;  // of a column
  std::string from;
  std::string to;
  Instant at = {};  // when it was applied, or later

  friend bool operator==(const Rename&, const Rename&) = default;
};

// Appends the renames of a migration that was applied at that time. One that cannot be read has none.
void add_renames(const migration::Migration& migration, Instant at, std::vector<Rename>& renames);

// Adds the names that the objects may have now, if the text was recorded at `recorded` or later. False: there are none.
// `renames` are in the order of application, here and below.
bool add_later_names(std::span<const Rename> renames, Instant recorded, Mentions& mentions);

// The statement with today's names, for each time at which it may have been recorded. The latest time comes first; the
// statement itself is left out, and so is what exceeds kRespellingsMax. A result is only a guess until it is prepared.
std::vector<std::string> respellings(std::span<const Rename> renames, std::string_view statement);

}  // namespace syzygy::workload
