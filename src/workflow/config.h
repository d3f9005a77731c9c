// config.h - the plain values that a workflow takes: what several workflows share, and the options of each.
//
// A field is named after its flag, because errors suggest commands that repeat these values (text/suggested_command.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <map>
#include "base/plan.h"
#include "base/time.h"
#include "capture/tool.h"
#include "migration/plan/tenant_flag.h"
#include "migration/stage/stage.h"

namespace syzygy::workflow {

using migration::kLeadTenant;

struct Config {
  // The connection to the daemon.
  std::string daemon = "127.0.0.1:7411";
  bool tls = false;
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  std::string server_name;
  std::string token_file;
  bool insecure_token = false;
  bool shares_credentials = true;  // false: the reader of a message needs no flag for them, or has other credentials
  Duration connect_timeout{30'000};

  // Coordination. Party and quorum deliberately have no default, such as the host name or 1.
  std::string target;
  std::string party;
  std::vector<std::string> regions;  // the project's regions; the quorum, unless one of the next two is set
  std::optional<std::uint32_t> quorum;
  std::vector<std::string> expect;
  std::string release;
  Duration timeout{1'800'000};
  Duration lease{0};
  bool voter_only = false;
  bool fails_on_divergence = false;
  bool vote = false;
  Duration vote_for{std::chrono::hours{24 * 7}};
  bool vote_for_given = false;  // then running instances do not renew the vote
  Duration hold{0};
  bool unattended = false;
  bool exits_when_pending = false;  // a voter exits 0 instead of waiting for the release gate or a backfill
  bool local = false;               // a development database, without a daemon; `target` and `party` are then empty

  // The database.
  std::string database;
  bool database_from_url = false;  // it is the value of DATABASE_URL
  // Flyway's placeholders that follow from `database`. The program that can connect to it sets them.
  std::map<std::string, std::string> url_placeholders;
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

  // Copies of dropped data; see KeepOptions in db/options.h.
  Duration keep_dropped = std::chrono::days{7};  // 0: none are kept
  std::uint64_t keep_dropped_limit = std::uint64_t{1} << 30;
  bool keep_dropped_limit_given = false;  // then a worker's replaces the one that a backfill was queued with
  std::string keep_changed;               // "try", "require" or "off"; empty: not set, which means try
  std::vector<std::string> discard_dropped;
  std::vector<std::string> accept_data_loss;  // migrations; see pending/foreseen_losses.h

  // The migrations, and which of them to plan.
  std::string dir;
  std::vector<std::string> left_out;  // top-level `exclude` in syzygy.toml: files that every command ignores
  bool steps_files = false;           // only in syzygy.toml: `split` leaves a migration as it is, and writes its steps
  std::string format;
  std::vector<std::string> placeholders;      // NAME=VALUE, of Flyway
  std::optional<migration::Dialect> dialect;  // nullopt: by the database's URL
  bool pre_deploy = false;
  bool post_deploy = false;
  std::string to;
  std::string revert_to;
  bool allow_out_of_order = false;
  std::vector<std::string> allow_filtered_rows;  // migrations
  std::vector<std::string> allow_shared;         // migrations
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
  int steps_format = 2;  // only in syzygy.toml: the migration::StepsFormat that `split` writes

  std::vector<std::string> repeatable;  // [FILE=]run or [FILE=]skip; see pending/repeatables.h
  bool application_given = false;       // then `dropped` sees only its copies
  bool rehearse = false;                // see run/rehearsal.h

  // See tenants/tenant.h.
  std::string tenants;                 // the query; empty in a tenant's own Config
  bool tenants_given = false;          // on the command line, so suggested commands repeat it
  std::string tenant;                  // --tenant, or the name of the tenant whose Config this is
  std::shared_ptr<const Config> lead;  // only in a tenant's Config
};

struct MigrateOptions {
  bool deployed = false;  // the pipeline states that the region has deployed the release
  Duration apply_timeout{0};
  bool terminates_blocker = false;  // ends the session of an earlier applier instead of waiting for it
  bool break_glass = false;
  bool attest_stopped = false;
  bool ignore_gate = false;
  Duration unused_for{0};             // 0: no check
  bool checks_pending = false;        // fail if a pre-deploy migration is still pending afterwards
  bool checks_compatibility = false;  // fail if can-deploy would
  bool refuses_rollback = false;      // fail if the release is known to be incompatible with the schema
  bool allow_incompatible = false;    // only warn of that
  bool checks_rollout = false;        // vote only for a release that the region runs or has deployed
  bool unattended_given = false;      // --unattended is set to true or false, and so is not implied
};

struct ExecOptions {
  std::string plan_hash;
  bool again = false;
  bool checked = false;
  OnApplierLost on_applier_lost = OnApplierLost::kStop;
  Duration apply_timeout{0};
  Duration lock_timeout{0};  // 0: the command's own
  std::vector<std::string> child;
  std::string mode = "settings";  // or "reject", "require": what the target's DDL guard must do
};

struct StartOptions {
  Duration start_within{30'000};
  bool start_within_given = false;  // then it also applies if the database has confirmed the schema
  bool allow_incompatible = false;
};

struct WaitOptions {
  std::string plan_hash;
  std::string on_failure = "wait";    // or "fail"
  bool fail_on_incompatible = false;  // also if that cannot be checked
  bool allow_incompatible = false;
};

struct WorkerOptions {
  std::string step;      // empty: all
  Duration time_max{0};  // of run; 0: no limit
};

struct ResolveOptions {
  std::string round;
  std::string verdict;  // "succeeded", "failed" or empty
  std::uint64_t revision = 0;
  bool attest_stopped = false;
  bool attest_database_gone = false;
};

struct AbandonOptions {
  std::string migration;
  bool ignore_gate = false;
  bool by_hand = false;
};

struct DroppedOptions {
  std::string name;
  std::string as;
  bool into_existing = false;
  bool allow_triggers = false;
  bool same_key = false;
  bool dry_run = false;
  bool overwrite = false;
  bool allow_outdated = false;
  bool partial = false;
};

struct LintRequest {
  std::vector<std::string> paths;  // a directory, or files of one
  std::string since;
  std::vector<std::string> include;
  std::vector<std::string> exclude;
  bool quality = false;
  bool one_phase = false;
  std::optional<int> server_version;
  std::vector<std::string> severity;  // RULE=LEVEL
};

struct VerifyOptions {
  std::string workload;
  std::string from;
  std::string schema;
  bool down = false;
};

struct SplitRequest {
  std::string file;
  std::string since;  // a git revision; used if there is no file
  bool check = false;
  bool precedes_verdict = false;  // report nothing that `check` is about to
  bool organize = false;
  bool bridge_renames = false;
  bool allow_triggers = false;
  bool allow_published = false;
  bool drop_defaults = false;
  std::vector<std::string> bridging_defaults;  // [TABLE.]COLUMN=EXPRESSION, or EXPRESSION for all
  std::vector<std::string> answers;            // [LINE=]STAGE
  std::vector<std::string> reverses;           // [TABLE.]COLUMN = EXPRESSION
  std::vector<std::string> fills;              // [[TABLE.]COLUMN=]MODE
  bool names_database = false;                 // on the command line, so the branch's own steps are written again
  bool splits_again = false;                   // even if the steps of `file` are up to date
};

struct CheckOptions {
  std::string base;      // empty: the default branch
  std::string database;  // only from the command line
  bool strict = false;
  std::string schema_flag = {};  // a flag on the command line that asks for the check of the schema file
  bool names_directory = false;  // on the command line
  bool replays = false;          // --scratch is on the command line; a setting must not run the branch's code
};

struct WithdrawOptions {
  std::vector<std::string> migrations;
  std::string base;  // empty: the default branch
  bool corrected = false;
};

struct CaptureRequest {
  std::string base;                 // of --check; empty: the default branch
  std::string baseline;             // the path of a dump
  std::vector<std::string> accept;  // numbers of captured files, or "all"
  Duration time_limit{600'000};
  bool replaces_outdated = false;  // capture the branch's own changed migrations again
};

}  // namespace syzygy::workflow
