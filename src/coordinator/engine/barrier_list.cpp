#include "engine/barrier_list.h"

#include <utility>

#include "engine/record_batches.h"

namespace syzygy::engine {

std::vector<std::string> BarrierList::possibly_live(std::span<const store::Listed> listed) const {
  std::vector<std::string> keys;
  const std::lock_guard lock(mutex_);
  for (const auto& [key, version] : listed) {
    const auto over = over_.find(key);
    if (over == over_.end() || over->second != version.commit) keys.push_back(key);
  }
  return keys;
}

Result<std::vector<barrier::Record>> BarrierList::live_among(std::span<const store::Listed> listed) {
  const std::vector<std::string> keys = possibly_live(listed);
  const Instant now = SYZYGY_TRY(store_.now());
  std::vector<barrier::Record> live;
  SYZYGY_TRY(for_each_record(store_, keys, [&](std::size_t index, store::Loaded stored) {
    auto record = barrier::decode(stored.bytes);
    if (record && barrier::is_live(*record, now, settings_)) return live.push_back(*std::move(record));
    const std::lock_guard lock(mutex_);
    over_[keys[index]] = std::move(stored.version.commit);
  }));
  return live;
}

}  // namespace syzygy::engine
