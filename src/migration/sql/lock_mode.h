// lock_mode.h - PostgreSQL's table locks, from the weakest to the strongest.
#pragma once

#include <cstdint>
#include <string_view>

namespace syzygy::migration {

// The values are PostgreSQL's own.
enum class LockMode : std::uint8_t {
  kNone,
  kAccessShare,
  kRowShare,
  kRowExclusive,
  kShareUpdateExclusive,
  kShare,
  kShareRowExclusive,
  kExclusive,
  kAccessExclusive,
};

// Whether the lock, or a request for it, blocks other sessions' writes, and perhaps their reads.
inline bool is_blocking(LockMode mode) { return mode >= LockMode::kShare; }

std::string_view to_string(LockMode mode);  // "ACCESS EXCLUSIVE"

}  // namespace syzygy::migration
