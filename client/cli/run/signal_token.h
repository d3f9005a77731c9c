// signal_token.h - exposes a stop request (Ctrl-C, SIGTERM) as a stop_token, for calls that wait for a database.
#pragma once

#include <stop_token>
#include <thread>

#include "client/cpp/stop.h"
#include "db/pacing.h"

namespace syzygy::cli {

// Polls on its own thread until destroyed. `stop` must outlive it.
class SignalToken {
 public:
  explicit SignalToken(const StopSource& stop)
      : watcher_([this, &stop](const std::stop_token& over) {
          for (bool watches = true; watches && stop.signal() == 0;) watches = db::pause(Duration{50}, over);
          if (stop.signal() != 0) source_.request_stop();
        }) {}
  [[nodiscard]] std::stop_token token() const { return source_.get_token(); }

 private:
  std::stop_source source_;
  std::jthread watcher_;  // must be last: it uses the members above
};

}  // namespace syzygy::cli
