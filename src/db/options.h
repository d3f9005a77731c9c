// options.h - how a target database is reached, and how long each kind of wait may last.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/time.h"
#include "migration/source/project.h"

namespace syzygy::migration {

struct TargetOptions {
  std::string application = "default";  // one fence row, one history per application
  std::string target;                   // the name that the clusters share for it; empty: not compared
  std::string rebind_command;           // that makes it this database's name, for a message; empty: in general words
  std::string schema = "syzygy";        // where the fence lives; on SQLite the prefix of its tables
  ProjectSchemas schemas = {};          // of the migrations; PostgreSQL's. An address that sets search_path wins
  Duration connect_timeout{10'000};     // for one attempt to connect
  // How long open_target() tries to reach a server that is not there yet, or not ready. 0: once.
  Duration reach_within{0};
  std::function<void(const std::string& why)> on_unreachable =
      {};  // once, on the calling thread, before it tries again
  // To get a lock, never to run. A lock that makes others wait is asked for when nobody is in the way, and for less.
  // 0: for ever, and without looking.
  Duration lock_timeout{500};
  Duration lock_patience{300'000};  // of a step with locks that it is not given, in all; then it fails. 0: no end
  // Sessions that wait for longer than this behind a statement that can be repeated make it give way, and come again.
  // 0: never.
  Duration yield_after{0};
  int lock_attempts = 60;         // of our own transactions, likewise
  Duration retry_delay_min{100};  // between attempts: jittered, growing to the maximum
  Duration retry_delay_max{5'000};
  Duration poll_interval{250};  // of a claim that waits for another session
  // For a server that says nothing where an answer is due at once, over and above lock_timeout: then the connection is
  // lost. A statement of a migration may run as long as it likes.
  Duration answer_timeout{30'000};
  Duration stop_timeout{5'000};  // for a server that was asked to stop a statement, and says nothing
  Duration tell_after{10'000};   // a statement that runs for longer is told of, again and again (kWaiting)
  std::stop_token quit;          // this process is to end: whatever waits for an answer gives up soon
  // How soon the server notices that this client has died (PostgreSQL 14 and newer). 0: the server's own setting.
  Duration client_check_interval{2'000};
  // How long the server keeps the locks of a client that is frozen or cut off.
  Duration lease{15'000};
  // URLs of physical standbys, whose locks are checked before a table is locked on the primary.
  std::vector<std::string> replicas = {};
  // A shell command that prints PostgreSQL's password. It is run for each new connection, and overrides the URL's.
  std::string password_command = {};
};

}  // namespace syzygy::migration
