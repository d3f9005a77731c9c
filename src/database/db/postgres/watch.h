// watch.h - a second session that observes a statement of the first: whether it is running, its progress, its blocker,
// and the sessions that it blocks.
//
// It has its own thread, which ends with the object whatever the server does, and holds nothing between two checks. It
// connects at once and stays connected, because a short-lived password may have expired by the time it is needed.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <thread>

#include "db/connection.h"
#include "db/postgres/connect.h"
#include "db/postgres/session.h"

namespace syzygy::db {

class PostgresWatch {
 public:
  struct Subject {
    int pid = 0;            // of a direct connection
    std::uint32_t key = 0;  // behind a pooler: an advisory lock that the transaction holds
    Duration every{0};
  };

  explicit PostgresWatch(const PostgresAddress& address);

  // nullopt: pause.
  void follow(const std::optional<Subject>& subject);
  // What was seen of the current subject since the last call.
  std::optional<StatementStatus> take();

 private:
  void work(const PostgresAddress& address, const std::stop_token& over);

  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::optional<Subject> subject_;
  std::uint64_t generation_ = 0;  // of `subject_`
  std::optional<StatementStatus> seen_;
  std::jthread thread_;  // last, because it uses the members above
};

// The progress of an index build from 0 to 1, given its phase in pg_stat_progress_create_index and the progress within
// that phase. nullopt for an unknown phase.
std::optional<double> share_of_index(std::string_view phase, bool concurrently, double share_of_phase);

}  // namespace syzygy::db
