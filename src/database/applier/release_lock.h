// release_lock.h - shows the release of an instance that no daemon has accepted in its database, where the appliers
// look for it (PROTOCOL.md, "Unreported instances"). PostgreSQL only.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "applier/target.h"
#include "applier/target_session.h"

namespace syzygy::applier {

// As Target::shown_releases().
Result<std::optional<std::vector<ShownRelease>>> read_shown_releases(TargetSession& session);

// Holds the lock of one release in one region until it is destroyed. If another instance has that lock, it keeps no
// connection, and tries again every few seconds. It works on a thread of its own; its methods belong to the owner's.
class ReleaseLock {
 public:
  struct Instance {
    std::string region;
    std::string release;
    std::string host;
  };

  // The target is that of `options`. Returns after the first attempt, or after a few seconds.
  ReleaseLock(std::string url, db::TargetOptions options, Instance instance);

  // Why the release cannot be shown, once for each failure; otherwise empty.
  std::string take_obstacle();

 private:
  void hold(const std::stop_token& stop);
  void end_attempt(std::string obstacle);

  const std::string url_;
  const db::TargetOptions options_;
  const Instance instance_;
  std::mutex mutex_;  // guards the next three
  std::condition_variable attempted_;
  bool has_attempted_ = false;
  std::string obstacle_;
  std::jthread holder_;  // must be last: it uses the others
};

}  // namespace syzygy::applier
