// seen_versions.h - the version at which this daemon last saw each record, by a poll, a load or its own commit.
//
// The poll reports a record whose version differs. Comparing with the previous poll alone would miss a store that is
// rolled back to what that poll found. All lanes of an engine share one SeenVersions. Thread-safe.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "store/store.h"

namespace syzygy::engine {

class SeenVersions {
 public:
  // Returns whether the version differs from the one noted before. nullopt means that the record is absent.
  bool note(const std::string& key, const std::optional<store::Version>& version) {
    const std::lock_guard lock(mutex_);
    if (!version) return commits_.erase(key) > 0;
    const std::string commit = version->epoch + version->commit;
    return std::exchange(commits_[key], commit) != commit;
  }

 private:
  std::mutex mutex_;
  std::unordered_map<std::string, std::string> commits_;
};

}  // namespace syzygy::engine
