// exit_codes.h - the exit code for each result. docs/troubleshooting.md and `syzygy --help-all` list the same codes.
#pragma once

#include "base/result.h"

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

// The reason of an error in the portable program, which has no code to reach a database or the daemon.
inline constexpr const char* kCannotConnect = "CANNOT_CONNECT";

// For an error from the daemon or from the connection to it.
int exit_code(const Error& error);
// For an error from reading the directory, from planning, or from the target database.
int plan_exit_code(const Error& error);

}  // namespace syzygy::workflow
