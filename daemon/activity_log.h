// activity_log.h - the activity records (api/activity.h) in the daemon's store: a key per target and part, without
// history.
//
// Daemons that share a store update a record by compare-and-swap, and poll for each other's changes. Reads are served
// from memory. A record that cannot be decoded counts as empty, because clients repeat what matters. Owns one thread.
// Thread-safe, but do not call stop() from a callback. The store must outlive it.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/activity_keeper.h"
#include "store/store.h"

namespace syzygy::daemon {

class ActivityLog final : public api::ActivityKeeper {
 public:
  static constexpr std::size_t kWaitingMax = 1'000;  // reports; more are refused with ACTIVITY_UNAVAILABLE

  // Called with each record that was loaded or written, one call at a time. It must not block.
  using OnChange = std::function<void(const std::string& target, const api::ActivityRecord& record)>;
  // Loads the records before it returns. If the store is unavailable, it retries every `poll`.
  ActivityLog(store::Store& store, Duration poll, OnChange on_change);
  ~ActivityLog() override { stop(); }

  void report(const std::string& target, activity::Report report, Stored done) override;
  [[nodiscard]] api::ActivityPage list(const std::string& after, std::size_t limit,
                                       const Filter& wanted) const override;
  void stop();  // refuses the queued reports and all later ones

 private:
  using Reports = std::vector<std::pair<activity::Report, Stored>>;

  void run();
  Result<Instant> read_clock();
  Result<void> refresh();
  Result<void> write(const std::string& target, const Reports& reports);
  void publish(const std::string& target, api::ActivityRecord record);

  store::Store& store_;
  const Duration poll_;
  const OnChange on_change_;
  std::map<std::string, store::Version> versions_;  // by key; used only by the thread
  bool loaded_ = false;                             // the same

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::string, api::ActivityRecord> records_;  // those that are not empty
  Duration store_ahead_{0};                             // of this machine's clock
  std::map<std::string, Reports> waiting_;              // by target
  std::size_t waiting_count_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace syzygy::daemon
