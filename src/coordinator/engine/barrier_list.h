// barrier_list.h - finds the live barriers among those that a scan has listed.
//
// A store keeps every barrier that was ever used. One that is over stays so until its record changes, so it is read
// only once. Thread-safe. It blocks on the store, and returns its errors.
#pragma once

#include <mutex>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "round/barrier.h"
#include "store/store.h"

namespace syzygy::engine {

class BarrierList {
 public:
  BarrierList(store::Store& store, const barrier::Settings& settings) : store_(store), settings_(settings) {}

  Result<std::vector<barrier::Record>> live_among(std::span<const store::Listed> listed);

 private:
  std::vector<std::string> possibly_live(std::span<const store::Listed> listed) const;

  store::Store& store_;
  const barrier::Settings settings_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, std::string> over_;  // by key: the commit at which the barrier was not live
};

}  // namespace syzygy::engine
