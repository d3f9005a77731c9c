// notifier.h - sends notifications. Each receiver has its own thread, so a slow one delays neither other receivers nor
// any round.
//
// see() only records the newest state. A notification is claimed in the store before it is sent (claims.h), and retried
// with backoff for about 20 minutes. Unsent notifications from shortly before startup are sent too. Thread-safe; call
// stop() from a thread of the daemon. The store must outlive it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/activity.h"
#include "engine/engine.h"
#include "notify/receiver.h"
#include "store/store.h"

namespace syzygy::notify {

inline constexpr Duration kPostTimeout{10'000};
inline constexpr std::size_t kQueuedNotificationsMax = 1'000;  // per receiver; beyond it the oldest is dropped
inline constexpr Duration kStartupLookback{600'000};           // older notifications are not sent at startup

class Notifier {
 public:
  // `log`: one line for the log, without secrets.
  using Log =
      std::function<void(const std::string& text, const std::string& receiver, const std::string& notification)>;
  Notifier(store::Store& store, const std::vector<Receiver>& receivers, const Log& log);
  ~Notifier();  // stop()

  void see(const engine::TargetStatePtr& state);
  void see(const std::string& target, const api::ActivityRecord& record);
  void stop();

  [[nodiscard]] std::uint64_t sent() const { return sent_; }
  [[nodiscard]] std::uint64_t failed() const { return failed_; }  // given up

 private:
  class Line;
  std::atomic<std::uint64_t> sent_{0};
  std::atomic<std::uint64_t> failed_{0};
  std::vector<std::unique_ptr<Line>> lines_;
};

// Sends a test message to each receiver and prints the results. Returns 0, or 1 if any delivery failed.
int send_tests(const std::vector<Receiver>& receivers);

}  // namespace syzygy::notify
