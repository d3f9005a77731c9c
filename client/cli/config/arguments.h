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

using ExecArgs = workflow::ExecOptions;

struct WaitArgs : workflow::WaitOptions {
  std::string steps_file;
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
  bool store_lost = false;  // only from the command line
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

struct BackfillArgs : workflow::WorkerOptions {
  bool watch = false;
  bool edited = false;  // of resume
};

using DroppedArgs = workflow::DroppedOptions;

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

using ResolveArgs = workflow::ResolveOptions;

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

using AbandonArgs = workflow::AbandonOptions;

struct LintArgs : workflow::LintRequest {
  std::string baseline;
  std::string write_baseline;
  bool warnings_as_errors = false;
};

struct VerifyArgs : workflow::VerifyOptions {
  std::string baseline;
  std::string write_baseline;
  bool warnings_as_errors = false;
  std::uint32_t min_coverage = 90;  // percent of the calls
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

struct SplitArgs : workflow::SplitRequest {
  std::string base;  // without a file or --since; empty: the default branch
  bool diff = false;
  std::string finish;  // the directory of an interrupted split
  bool fold = false;   // `file` is a steps file that the Django package has put together
};

struct CheckArgs : workflow::CheckOptions {
  std::string directory;  // takes precedence over --dir
  bool rows = false;      // only from the command line; Settings::database is then the configured one
  Duration rows_timeout{30'000};
};

using WithdrawArgs = workflow::WithdrawOptions;

struct CaptureArgs : workflow::CaptureRequest {
  bool check = false;
};

// The alternative identifies the command.
using Arguments = std::variant<MigrateArgs, InitArgs, NewArgs, ListArgs, RedoArgs, ExecArgs, WaitArgs, VoteArgs,
                               PresenceArgs, SidecarArgs, StatusArgs, TargetArgs, HistoryArgs, GuardArgs, WorkloadArgs,
                               SeverArgs, LeaveArgs, ResolveArgs, DoctorArgs, AuditArgs, LintArgs, VerifyArgs,
                               ExplainArgs, PlanArgs, SplitArgs, CheckArgs, CanDeployArgs, BackfillArgs, RunArgs,
                               SchemaArgs, DriftArgs, CaptureArgs, WithdrawArgs, AbandonArgs, DroppedArgs>;

}  // namespace syzygy::cli
