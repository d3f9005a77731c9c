// update_cache.h - serialises each state and each commit's events once, however many watchers there are.
//
// The engine passes the same objects to every watcher, so each v1::WatchTargetResponse (binary or JSON) is assembled
// from shared pieces. The cache has a fixed number of slots, indexed by the object's address and checked against the
// object itself. A collision overwrites the slot and costs one more serialisation. Thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "engine/engine.h"
#include "transport/wire/backlog.h"

namespace syzygy::wire {

using Bytes = std::shared_ptr<const std::string>;

template <class Object>
class Encoded {
 public:
  // Calls `make` to encode an object that is not cached.
  template <class Make>
  Bytes of(const std::shared_ptr<const Object>& object, Make make) {
    const auto address = reinterpret_cast<std::uintptr_t>(object.get());
    Slot& slot = slots_[(address >> 6U) % slots_.size()];
    // Held while serialising, so that concurrent callers wait for the result instead of repeating the work.
    const std::lock_guard lock(slot.mutex);
    // lock() compares live objects, so a reused address is not mistaken for the old object.
    if (!slot.bytes || slot.object.lock() != object) {
      slot.bytes = std::make_shared<const std::string>(make(*object));
      slot.object = object;
    }
    return slot.bytes;
  }

 private:
  struct Slot {
    std::mutex mutex;
    std::weak_ptr<const Object> object;  // weak: a slot keeps bytes, not records
    Bytes bytes;
  };
  std::array<Slot, 64> slots_;
};

class UpdateCache {
 public:
  enum class Form { kBinary, kJson };
  explicit UpdateCache(Form form) : form_(form) {}

  // Returns the pieces of one message, in order.
  std::vector<Bytes> encode(const Unsent& unsent);

 private:
  const Form form_;
  Encoded<engine::TargetState> states_;
  Encoded<std::vector<round::Event>> events_;
};

}  // namespace syzygy::wire
