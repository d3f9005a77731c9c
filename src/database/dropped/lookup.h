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

// The shortest name for which choose_copy() returns that copy, which must be one of `copies`.
std::string shortest_name(const std::vector<Copy>& copies, const Copy& copy);

}  // namespace syzygy::dropped
