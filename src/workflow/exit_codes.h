// exit_codes.h - the exit code for each result. docs/commands.md and `syzygy --help-all` list the same codes.
#pragma once

#include "base/result.h"
#include "client/cpp/session.h"

namespace syzygy::workflow {

enum ExitCode : int {
  kExitOk = 0,              // applied by this or another party, or nothing to do
  kExitFindings = 1,        // a check found problems
  kExitUsage = 2,           // flags, environment, syzygy.toml
  kExitPlan = 65,           // the plan cannot be made
  kExitDatabase = 66,       // unreachable or refusing; nothing was applied
  kExitDaemon = 69,         // the daemon is unreachable
  kExitLimit = 75,          // a limit was reached; try again
  kExitDenied = 77,         // token missing or invalid
  kExitFailed = 80,         // a migration failed, in this or another process
  kExitNoQuorum = 81,       // timed out waiting for the quorum
  kExitDisagree = 82,       // the parties' plans, stages, quorums or databases differ
  kExitSevered = 83,        // aborted or cancelled
  kExitIndeterminate = 84,  // outcome unknown; needs syzygy resolve
  kExitElsewhere = 85,      // timed out while another party is applying
  kExitGate = 86,           // timed out at the release gate
  kExitSignalBase = 128,    // plus the signal's number
};

// For an error from the daemon or from the connection to it.
int exit_code(const Error& error);
// For an error from reading the directory, from planning, or from the target database.
int plan_exit_code(const Error& error);
int exit_code(const happening::Finished& finished);
int exit_code(WaitsFor waited_for);
// For `can-deploy`: safe, kExitPlan if not safe, or kExitGate if that is unknown.
int exit_code(const v1::Compatibility& answer);

}  // namespace syzygy::workflow
