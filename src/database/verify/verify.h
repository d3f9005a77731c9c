// verify.h - finds the statements of a workload that pending migrations would break or slow down.
//
// Each statement is checked on the current schema, after the pre-deploy stage and after the post-deploy stage; only
// what gets worse is reported. To find the responsible lines, the schema is then rebuilt, and one statement for each
// distinct problem is checked after each line that could cause it. Runs on the calling thread, and removes its database
// and roles however it ends.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.h"
#include "scratch/migrator.h"
#include "scratch/scratch.h"
#include "verify/observation.h"
#include "verify/steps.h"
#include "workload/workload.h"

namespace syzygy::verify {

// The pointers lead into the arguments of verify_workload().
struct Regression {
  const workload::WorkloadStatement* statement = nullptr;
  Problem problem;
  const migration::PlannedStep* step = nullptr;
  std::size_t index = 0;       // of the statement of `step` that causes it
  std::string respelled = {};  // as in Recorded
};

struct Unchecked {
  const workload::WorkloadStatement* statement = nullptr;
  std::string why;  // the server's message on the current schema
};

struct Verification {
  std::vector<Regression> regressions;  // by step and line, then the most frequent first
  std::vector<Unchecked> unchecked;     // the most frequent first
  std::size_t checked = 0;
  std::size_t without_privileges = 0;  // of those: checked as the superuser, because their role was denied
  std::size_t without_plan = 0;        // of those: only prepared
  std::vector<scratch::Skipped> skipped;
  int server_version = 0;
  std::string migrated_as = {};  // the owner of the dump's history, if the pending migrations ran as that role
};

// Errors: those of Scratch and Migrator.
Result<Verification> verify_workload(const Steps& steps, const workload::Workload& workload,
                                     const scratch::ScratchOptions& options);

}  // namespace syzygy::verify
