// arguments.h - the options that belong to one command, as plain values. Those that several commands share are in
// settings.h, which also says where a value comes from.
//
// A command with subcommands has one struct for all of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "workflow/config.h"

namespace syzygy::cli {

struct MigrateArgs : workflow::MigrateOptions {
  bool plan_only = false;
  // What the command line has, as opposed to the environment and syzygy.toml.
  bool local_given = false;
  bool coordination_given = false;
};

struct ExecArgs : workflow::ExecOptions {
  std::string mode = "settings";  // or "reject", "require": what the target's DDL guard must do
};

struct WaitArgs {
  std::string plan_hash;
  std::string steps_file;
  std::string on_failure = "wait";  // or "fail"
  bool fail_on_incompatible = false;
};

// What the command line asks for, which takes precedence over the environment and syzygy.toml.
struct CanDeployArgs {
  bool release_given = false;
  bool directory_given = false;  // --dir or --database
};

struct VoteArgs {
  std::string plan_hash;
  bool withdraw = false;
};

struct PresenceArgs {
  std::string who;  // an instance, a party or a release
  Duration exempt_for{0};
  bool end = false;
  std::string gate_mode;
  bool open_gate = false;
  bool close_gate = false;
  bool pause = false;
  bool resume = false;
  bool sets_expiry = false;
  Duration expire_after{0};  // 0: never
  bool always = false;
  bool new_name = false;
  bool unreported = false;
  bool applied = false;
  std::string confirm_backfill;
};

struct SidecarArgs {
  std::string instance_file;
  std::string probe_file;
  std::uint16_t probe_port = 0;
  std::string process;
  std::string pid_file;
  Duration start_within{30'000};
};

struct RunArgs : workflow::StartOptions {
  std::vector<std::string> command;
  std::string instance_file;
};

struct StatusArgs {
  bool watch = false;
  bool verbose = false;
};

struct TargetArgs {
  bool clear_pin = false;
  std::vector<std::string> excuse_names;  // [TARGET] PARTY
  std::string excuse_party;
  Duration excuse_for{0};
  bool excuse_end = false;
  bool new_name = false;
  bool list_all = false;
  bool unarchive = false;
};

struct HistoryArgs {
  std::string step;      // of accept, mark-applied and repair
  std::string at;        // of adopt
  std::string required;  // of mark-applied
};

struct BackfillArgs {
  std::string step;      // empty: all
  Duration time_max{0};  // of run; 0: no limit
  bool watch = false;
  bool edited = false;  // of resume
};

struct GuardArgs {
  std::string mode = "reject";  // or "require"
  std::vector<std::string> allow_roles;
  bool print_only = false;
};

struct WorkloadArgs {};

struct SeverArgs {
  std::string round;
};

struct LeaveArgs {
  std::string incarnation;
};

struct ResolveArgs {
  std::string round;
  std::string verdict;  // "succeeded", "failed" or empty
  std::uint64_t revision = 0;
  bool attest_stopped = false;
  bool attest_database_gone = false;
};

struct DoctorArgs {};

struct AuditArgs {
  bool verify = false;
  std::int64_t since_seconds = 0;  // since 1970
};

struct InitArgs {};

struct NewArgs {
  std::string name;
};

struct ListArgs {};

struct RedoArgs {};

struct AbandonArgs {
  std::string migration;
  bool ignore_gate = false;
  bool by_hand = false;
};

struct LintArgs {
  std::vector<std::string> paths;  // a directory, or files of one
  std::string since;
  std::vector<std::string> include;
  std::vector<std::string> exclude;
  std::string baseline;
  std::string write_baseline;
  bool warnings_as_errors = false;
  bool quality = false;
  bool one_phase = false;
  std::optional<int> server_version;
  std::vector<std::string> severity;  // RULE=LEVEL
};

struct VerifyArgs {
  std::string workload;
  std::string from;
  std::string schema;
  std::string baseline;
  std::string write_baseline;
  bool warnings_as_errors = false;
  std::uint32_t min_coverage = 90;  // percent of the calls
  bool down = false;
};

struct SchemaArgs {
  bool write = false;
};

struct DriftArgs {
  std::vector<std::string> ignore;  // patterns
};

struct ExplainArgs {
  std::string rule;
};

struct PlanArgs {
  std::string directory;  // takes precedence over --dir
  std::string since;
};

struct SplitArgs {
  std::string file;
  std::string since;  // a git revision; used if there is no file
  bool check = false;
  bool diff = false;
  bool organize = false;
  bool bridge_renames = false;
  bool allow_triggers = false;
  bool allow_published = false;
  bool drop_defaults = false;
  std::vector<std::string> bridging_defaults;  // [TABLE.]COLUMN=EXPRESSION, or EXPRESSION for all
  std::vector<std::string> answers;            // [LINE=]STAGE
  std::string finish;                          // the directory of an interrupted split
};

struct CheckArgs {
  std::string directory;  // takes precedence over --dir
  std::string base;       // empty: the default branch
  std::string database;   // only from the command line
  bool strict = false;
  bool rows = false;  // likewise; Settings::database is then the configured one
  Duration rows_timeout{30'000};
};

struct WithdrawArgs {
  std::vector<std::string> migrations;
  std::string base;  // empty: the default branch
  bool corrected = false;
};

struct CaptureArgs {
  bool check = false;
  std::string base;                 // of --check; empty: the default branch
  std::string baseline;             // the path of a dump
  std::vector<std::string> accept;  // numbers of captured files, or "all"
  Duration time_limit{600'000};
};

// The alternative identifies the command.
using Arguments =
    std::variant<MigrateArgs, InitArgs, NewArgs, ListArgs, RedoArgs, ExecArgs, WaitArgs, VoteArgs, PresenceArgs,
                 SidecarArgs, StatusArgs, TargetArgs, HistoryArgs, GuardArgs, WorkloadArgs, SeverArgs, LeaveArgs,
                 ResolveArgs, DoctorArgs, AuditArgs, LintArgs, VerifyArgs, ExplainArgs, PlanArgs, SplitArgs, CheckArgs,
                 CanDeployArgs, BackfillArgs, RunArgs, SchemaArgs, DriftArgs, CaptureArgs, WithdrawArgs, AbandonArgs>;

}  // namespace syzygy::cli
