// cancellation.h - provides a stop_token for database work, triggered by the session's stop conditions or a time limit.
#pragma once

#include <atomic>
#include <stop_token>
#include <thread>

#include "client/cpp/session.h"
#include "db/pacing.h"

namespace syzygy::workflow {

// A fenced run continues without contact to the daemon, because the fence guards its commits.
inline bool stops_fenced_run(Session::MustStop why) {
  return why == Session::MustStop::kTokenLost || why == Session::MustStop::kSevered ||
         why == Session::MustStop::kRequested;
}
inline bool stops_unfenced_run(Session::MustStop why) { return why != Session::MustStop::kNo; }

// Polls on its own thread until destroyed. The session must outlive it. A `limit` of 0 means no time limit.
class Cancellation {
 public:
  Cancellation(const Session& session, Duration limit, bool (*stops)(Session::MustStop))
      : watcher_([this, &session, limit, stops](const std::stop_token& over) {
          const BootTime until = limit.count() > 0 ? BootClock::now() + limit : BootTime::max();
          do {
            if (BootClock::now() >= until) {
              timed_out_ = true;
              source_.request_stop();
            }
            if (stops(session.must_stop())) source_.request_stop();
          } while (db::pause(Duration{50}, over));
        }) {}

  [[nodiscard]] std::stop_token token() const { return source_.get_token(); }
  [[nodiscard]] bool timed_out() const { return timed_out_; }

 private:
  std::stop_source source_;
  std::atomic<bool> timed_out_{false};
  std::jthread watcher_;  // must be last: it uses the members above
};

}  // namespace syzygy::workflow
