// options.h - how a target database is reached, and how long each kind of wait may last.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "migration/plan/suggestion.h"
#include "migration/source/captured.h"
#include "migration/source/project.h"

namespace syzygy::db {

// The history table of the directory's own tool, for a database without one.
struct NewTable {
  std::string tool;     // as ForeignHistory names it
  std::string name;     // unqualified
  std::string spelled;  // in SQL
  std::vector<std::string> create;
};

// How fast a backfill may work. A limit of 0 is off.
struct BackfillOptions {
  Duration batch_time{8};            // the aim for how long a batch keeps its rows locked
  std::uint64_t batch_rows = 5'000;  // at most; limits the first slow batch after many fast ones
  Duration max_lag{0};               // of the slowest standby
  std::uint64_t max_wal_rate = 0;    // of the whole server, in bytes per second
  std::string pause_when = {};       // a query
};

// Copies of the data that steps destroy; see keeping.h.
struct KeepOptions {
  Duration time{0};
  std::uint64_t bytes_max = 0;            // of each copy
  std::vector<std::string> discard = {};  // the objects that get none: "users.fax"
};

// Asks the directory's own tool to run one migration.
struct ToolRun {
  std::string id;                                                // the tool's
  std::vector<std::pair<std::string, std::string>> environment;  // names the round and token
  std::function<bool()> may_continue;                            // to be polled; false: stop the tool
};

struct TargetOptions {
  std::string application = "default";     // one fence row, one history per application
  std::string target;                      // the target's name; empty: not checked
  std::string rebind_command;              // the `target rebind` command for messages; empty: a generic one
  std::string schema = "syzygy";           // of Syzygy's tables; on SQLite, their prefix
  migration::ProjectSchemas schemas = {};  // of the migrations (PostgreSQL); a search_path in the URL overrides them
  Duration connect_timeout{10'000};        // for one attempt to connect
  // How long open_target() retries a server that is unreachable or not ready. 0: one attempt.
  Duration reach_within{0};
  std::function<void(const std::string& why)> on_unreachable =
      {};  // once, on the calling thread, before it tries again
  // Limits the wait for a lock, not the statement. A lock that blocks other sessions is requested only when no session
  // seems to hold it, and with a shorter timeout. 0: wait in the queue without limit.
  Duration lock_timeout{500};
  Duration lock_patience{300'000};  // a step's total lock wait before it fails; 0: no limit
  // A repeatable statement that blocks a session for longer than this is cancelled and retried. 0: never.
  Duration yield_after{0};
  int lock_attempts = 60;         // for Syzygy's own transactions
  Duration retry_delay_min{100};  // between attempts: jittered, growing to the maximum
  Duration retry_delay_max{5'000};
  Duration poll_interval{250};  // of a claim that waits for another session
  // The connection counts as lost if a reply that is due at once takes this long, plus lock_timeout. The statements of
  // a migration have no limit.
  Duration answer_timeout{30'000};
  Duration stop_timeout{5'000};   // for the reply to a cancel request
  Duration report_after{10'000};  // a statement that runs longer is reported periodically (kWaiting)
  std::stop_token quit;           // the process is ending, so every wait for a reply gives up soon
  // How soon the server notices that this client has died (PostgreSQL 14 and newer). 0: the server's own setting.
  Duration client_check_interval{2'000};
  // How long the server keeps the locks of a client that is frozen or cut off.
  Duration lease{15'000};
  // URLs of physical standbys, whose locks are checked before a table is locked on the primary.
  std::vector<std::string> replicas = {};
  // A shell command that prints PostgreSQL's password. It is run for each new connection, and overrides the URL's.
  std::string password_command = {};
  BackfillOptions backfill = {};
  KeepOptions keep = {};
  migration::CommandFlags command_flags = {};  // for the commands that messages suggest
  std::optional<NewTable> new_table = std::nullopt;
  std::optional<migration::ToolTable> captured_table = std::nullopt;  // that the directory's records name
  // Whether deferred steps are listed in a kept table too, as they always are in that one. nullopt: the history
  // decides; see Snapshot::records_ahead_by_default.
  std::optional<bool> records_ahead = std::nullopt;
  // Returns the tool's exit code. An error means that it was not asked to migrate.
  std::function<Result<int>(const ToolRun&)> run_tool = {};
  bool reads_only = false;  // errors then advise no privilege to write
  // It may be one of thousands in its database, so the other schemas and their histories are not searched.
  bool is_tenant_schema = false;
};

}  // namespace syzygy::db
