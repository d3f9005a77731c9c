// lookup.h - finds the copy that a name on the command line means. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "dropped/description.h"

namespace syzygy::dropped {

struct Chosen {
  const Copy* copy = nullptr;
  const KeptColumn* column = nullptr;  // nullptr: all of its rows
};

// A column can be restored from a copy of its whole table, but purging it must not remove that copy.
enum class Purpose : std::uint8_t { kRestore, kPurge };

// `name` is [SCHEMA.]TABLE[.COLUMN], or COPY[.COLUMN]. The result points into `copies`. Errors: COPY_UNKNOWN,
// COPY_AMBIGUOUS.
Result<Chosen> choose_copy(const std::vector<Copy>& copies, const std::string& name, Purpose purpose);

// The change logs that `name` means, the oldest first: those of a migration, by its ID or as ID_NAME, or the one of
// that name. A down migration's count only if there are no others. Empty if choose_copy() is to be asked. Errors:
// COPY_AMBIGUOUS.
Result<std::vector<Copy>> choose_logs(const std::vector<Copy>& copies, const std::string& name, Purpose purpose);

// The ID of the migration whose step has made the copy.
std::string migration_of(const Copy& copy);
bool is_of_same_migration(const Copy& copy, const Copy& other);

// The shortest name for which choose_copy() or choose_logs() returns that copy, which must be one of `copies`.
std::string shortest_name(const std::vector<Copy>& copies, const Copy& copy);

}  // namespace syzygy::dropped
