// slot_cache.h - chooses which of a lane's records stay decoded in memory. Used only by the lane's thread.
//
// Each Use has a limit of its own, so that idle records never displace active ones, and a store with many idle records
// costs little more than one with few. Within a Use, the least recently used record goes first.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <list>

#include "engine/slot.h"

namespace syzygy::engine {

class SlotCache {
 public:
  // The limit for active records, in encoded bytes. Idle ones get a part of it, and retired ones none.
  explicit SlotCache(std::size_t active_bytes_max);

  // REQUIRES: the slot is loaded, and not in the cache.
  void add(Slot& slot);
  // Has no effect if the slot is not in the cache.
  void remove(Slot& slot);
  // Removes a slot that is beyond a limit and not needed; nullptr if it finds none.
  Slot* take_excess(const std::function<bool(const Slot&)>& is_needed);

 private:
  struct Part {
    std::size_t bytes_max = 0;
    std::size_t bytes = 0;
    std::list<CacheEntry> entries = {};  // NOLINT(readability-redundant-member-init): least recently used first
  };

  Part& part_of(Use use) { return parts_.at(static_cast<std::size_t>(use)); }

  std::array<Part, 3> parts_;
};

}  // namespace syzygy::engine
