// seen_versions.h - the version at which this daemon last saw each record, by a poll, a load or its own commit.
//
// The poll reports a record whose version differs, or that is missing. Comparing with the previous poll alone would
// miss a store that is rolled back to what that poll found. All lanes of an engine share one SeenVersions. Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "store/store.h"

namespace syzygy::engine {

class SeenVersions {
 public:
  // Returns whether the version differs from the one noted before. nullopt means that the record is absent.
  bool note(const std::string& key, const std::optional<store::Version>& version) {
    const std::lock_guard lock(mutex_);
    if (!version) return records_.erase(key) > 0;
    const std::string commit = version->epoch + version->commit;
    return std::exchange(records_[key], {commit, scan_}).commit != commit;
  }

  // Call before a scan of the whole store, which notes every record that it finds.
  void begin_scan() {
    const std::lock_guard lock(mutex_);
    ++scan_;
  }

  // Call after a complete scan. Forgets the records that were not noted since it began, and returns their keys in
  // order.
  std::vector<std::string> take_missing() {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> missing;
    for (const auto& [key, seen] : records_) {
      if (seen.scan != scan_) missing.push_back(key);
    }
    for (const std::string& key : missing) records_.erase(key);
    std::ranges::sort(missing);
    return missing;
  }

 private:
  struct Seen {
    std::string commit;
    std::uint64_t scan = 0;  // the latest that had begun when it was noted
  };

  std::mutex mutex_;
  std::unordered_map<std::string, Seen> records_;
  std::uint64_t scan_ = 0;
};

}  // namespace syzygy::engine
