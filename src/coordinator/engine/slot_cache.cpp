#include "engine/slot_cache.h"

#include <algorithm>
#include <utility>

namespace syzygy::engine {
namespace {

// An idle record is worth keeping only to restore it after a loss of the store.
constexpr std::size_t kIdleShareDivisor = 8;
// What a decoded record costs besides its contents, as encoded bytes. Those take about four times as much when decoded.
constexpr std::size_t kEntryOverheadBytes = 1'024;
// Bounds the search in a cache that is full of needed slots.
constexpr std::size_t kNeededSlotsPassedMax = 64;

}  // namespace

SlotCache::SlotCache(std::size_t active_bytes_max) {
  part_of(Use::kActive).bytes_max = active_bytes_max;
  part_of(Use::kIdle).bytes_max = active_bytes_max / kIdleShareDivisor;
}

void SlotCache::add(Slot& slot) {
  Part& part = part_of(slot.use());
  const CacheEntry entry{&slot, slot.use(), slot.bytes() + kEntryOverheadBytes};
  slot.cached = part.entries.insert(part.entries.end(), entry);
  part.bytes += entry.bytes;
}

void SlotCache::remove(Slot& slot) {
  if (!slot.cached) return;
  const auto entry = *std::exchange(slot.cached, std::nullopt);
  Part& part = part_of(entry->use);
  part.bytes -= entry->bytes;
  part.entries.erase(entry);
}

Slot* SlotCache::take_excess(const std::function<bool(const Slot&)>& is_needed) {
  for (Part& part : parts_) {
    if (part.bytes <= part.bytes_max) continue;
    for (std::size_t left = std::min(part.entries.size(), kNeededSlotsPassedMax); left > 0; --left) {
      Slot* oldest = part.entries.front().slot;
      if (!is_needed(*oldest)) {
        remove(*oldest);
        return oldest;
      }
      part.entries.splice(part.entries.end(), part.entries, part.entries.begin());
    }
  }
  return nullptr;
}

}  // namespace syzygy::engine
