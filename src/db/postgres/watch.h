// watch.h - a second session that looks at a statement of the first: how far it is, whom it waits for, and who
// waits behind it.
//
// It has a thread of its own, which ends with the object, whatever the server does. Where it cannot connect, nothing is
// seen. It holds nothing between two looks.
#pragma once

#include <mutex>
#include <optional>
#include <thread>

#include "db/driver.h"
#include "db/postgres/connect.h"
#include "db/postgres/session.h"

namespace syzygy::migration {

class PostgresWatch {
 public:
  PostgresWatch(const PostgresAddress& address, int pid, Duration every);

  // What was seen since the last call; nullopt: nothing new.
  std::optional<Beside> take();

 private:
  void work(const PostgresAddress& address, int pid, Duration every, const std::stop_token& over);

  std::mutex mutex_;
  std::optional<Beside> seen_;
  std::jthread thread_;  // last: it uses what stands above
};

// How much of an index build is done, from 0 to 1, by its phase as pg_stat_progress_create_index names it and the share
// of that phase. nullopt: that phase does not tell.
std::optional<double> share_of_index(std::string_view phase, bool concurrently, double share_of_phase);

}  // namespace syzygy::migration
