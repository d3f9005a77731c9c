// outcome.h - how a run of `migrate` or `exec` has ended.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "applier/counting/step_report.h"
#include "syzygy/v1/syzygy.pb.h"
#include "workflow/exit_codes.h"

namespace syzygy::workflow {

enum class Outcome : std::uint8_t {
  kApplied,  // by any party
  kNothingPending,
  kAlreadyApplied,  // before this process joined
  kVoted,           // the round continues without this process
  kVoteReplaced,
  kPending,  // a later run applies the migrations in Ended::pending
  kFailed,
  kIndeterminate,  // an operator or the next run must determine the outcome
  kSevered,        // aborted before the run started
  kLeft,           // after a signal, or in order to join again
  kDiverged,       // the parties have different plans
  kTimeout,
  kStillApplying,  // timed out while another party is applying
  kRefused,
  kUnreachable,  // the daemon
  kPlanFailed,
  kNotDeployable,  // the migrations succeeded, but the release cannot run on the schema
  kReplicaBehind,
};

struct TenantsOutcome {
  std::size_t total = 0;
  std::size_t behind = 0;  // including the failed ones
  std::vector<std::string> failed;
  std::size_t steps_done = 0;                                     // by this process, in all tenants together
  std::map<std::string, std::vector<applier::StepReport>> steps;  // those that have written rows, by tenant
};

struct Ended {
  int exit_code = kExitOk;  // an ExitCode, or the exit code of the command of `exec`
  Outcome outcome = Outcome::kFailed;
  std::string message = {};
  std::string reason = {};  // of the Error that ended the run, if one did
  std::string cause = {};   // the daemon's explanation and its completed commands, shown below the message
  std::string round_id = {};
  std::string plan_hash = {};
  std::string applier_party = {};
  std::uint64_t token = 0;
  bool by_this_process = false;
  std::optional<v1::Round> round = std::nullopt;  // set if the daemon reported the round's outcome
  std::size_t steps_done = 0;  // of this process's plan, by any party, including a prefix before the last round
  std::vector<std::string> pending = {};
  std::vector<applier::StepReport> steps = {};  // that this process has run
  std::optional<TenantsOutcome> tenants = std::nullopt;

  [[nodiscard]] bool is_applied() const { return outcome == Outcome::kApplied || outcome == Outcome::kAlreadyApplied; }
};

// For an error from reading the directory, from planning, or from the target database.
inline Ended plan_failure(const Error& error) {
  return {plan_exit_code(error), Outcome::kPlanFailed, error.message, error.reason};
}

}  // namespace syzygy::workflow
