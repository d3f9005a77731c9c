// settings.h - the options that several commands share, as plain values. Those of one command are in arguments.h.
//
// Precedence: the flag, then SYZYGY_<FLAG>, then the key in syzygy.toml (`[command]` before top level), then the
// default. Each value is resolved once. Party and quorum deliberately have no default, such as the host name or 1.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "capture/tool.h"
#include "migration/stage/stage.h"

namespace syzygy::cli {

struct Settings {
  std::string command;     // "migrate"
  std::string subcommand;  // "set" of "target set"

  // The connection to the daemon.
  std::string daemon = "127.0.0.1:7411";
  bool tls = false;
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  std::string server_name;
  std::string token_file;
  bool insecure_token = false;
  Duration connect_timeout{30'000};
  std::string output = "text";  // or "json"

  // Coordination.
  std::string target;
  std::string party;
  std::vector<std::string> regions;  // the project's regions; the quorum, unless one of the next two is set
  std::optional<std::uint32_t> quorum;
  std::vector<std::string> expect;
  std::string release;
  Duration timeout{1'800'000};
  Duration lease{0};
  bool voter_only = false;
  std::string on_divergence = "wait";  // or "fail"
  std::string result_file;
  bool vote = false;
  Duration vote_for{std::chrono::hours{24 * 7}};
  Duration hold{0};
  bool unattended = false;
  bool exits_when_pending = false;  // a voter exits 0 instead of waiting for the release gate or a backfill
  bool local = false;               // a development database, without a daemon; `target` and `party` are then empty

  // The database.
  std::string database;
  bool database_from_url = false;  // it is the value of DATABASE_URL
  std::string password_command;
  std::vector<std::string> replicas;  // URLs
  std::string application = "default";
  Duration lock_timeout{500};
  Duration lock_patience{300'000};
  Duration yield_after{0};

  // Backfills; see BackfillOptions in db/options.h.
  Duration batch_time{0};  // 0: the default
  std::optional<std::uint32_t> batch_rows;
  Duration max_lag{0};
  std::uint64_t max_wal_rate = 0;
  std::string pause_when;

  // The migrations, and which of them to plan.
  std::string dir;
  std::vector<std::string> left_out;  // top-level `exclude` in syzygy.toml: files that every command ignores
  bool steps_files = false;           // only in syzygy.toml: `split` leaves a migration as it is, and writes its steps
  std::string format;
  std::vector<std::string> placeholders;  // NAME=VALUE, of Flyway
  std::string dialect;                    // "postgresql", "sqlite"; empty: by the database's URL
  bool pre_deploy = false;
  bool post_deploy = false;
  std::string to;
  std::string revert_to;
  bool allow_out_of_order = false;
  migration::StageRules stages;
  std::vector<std::pair<std::string, std::string>> lint_severities;  // [lint.severity] of syzygy.toml

  // Replaying the migrations in a temporary database.
  std::string scratch;  // a URL; empty: start a temporary server
  std::string setup_file;
  std::string schema_file;

  // The application's own migration tool. Only in syzygy.toml.
  capture::Tool tool;                       // [capture]
  std::optional<bool> migrates_at_startup;  // nullopt: the project does not say

  // For the audit log.
  std::string reason;
  std::string actor;
};

// Parses "30s", "500ms", "2h", "1h30m" or "45" (seconds). nullopt if invalid or longer than 30 days.
std::optional<Duration> parse_duration(const std::string& text);

}  // namespace syzygy::cli
