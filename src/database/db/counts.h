// counts.h - the rows that were written to a table, and the lock that blocked it. Plain values.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "base/time.h"

namespace syzygy::db {

struct RowCounts {
  std::uint64_t inserted = 0;
  std::uint64_t updated = 0;
  std::uint64_t deleted = 0;

  [[nodiscard]] bool any() const { return inserted + updated + deleted > 0; }
  // A counter that was reset meanwhile gives 0.
  [[nodiscard]] RowCounts since(const RowCounts& earlier) const {
    return {inserted - std::min(inserted, earlier.inserted), updated - std::min(updated, earlier.updated),
            deleted - std::min(deleted, earlier.deleted)};
  }
  void add(const RowCounts& more) {
    inserted += more.inserted;
    updated += more.updated;
    deleted += more.deleted;
  }
};

struct BlockingLock {
  // From the weakest. All block writes, and the last also blocks reads.
  enum class Mode : std::uint8_t { kShare, kShareRowExclusive, kExclusive, kAccessExclusive };
  static constexpr std::array<std::string_view, 4> kModeNames{"ShareLock", "ShareRowExclusiveLock", "ExclusiveLock",
                                                              "AccessExclusiveLock"};

  Mode mode = Mode::kShare;                     // the strongest that was held
  std::optional<Duration> held = std::nullopt;  // the longest that any was held; nullopt: unknown

  [[nodiscard]] bool blocks_reads() const { return mode == Mode::kAccessExclusive; }
  [[nodiscard]] std::string_view mode_name() const { return kModeNames[static_cast<std::size_t>(mode)]; }
  void add(const BlockingLock& other) {
    mode = std::max(mode, other.mode);
    held = std::max(held, other.held);
  }
};

using RelationId = std::uint64_t;  // an OID
using BlockingLocks = std::map<RelationId, BlockingLock>;

}  // namespace syzygy::db
