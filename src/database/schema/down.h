// down.h - proves down migrations in a temporary database: up, down, compare the schemas, and up again.
//
// The tables have only the rows that migrations insert, so this says nothing about the application's data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/rules/linter/linter.h"
#include "schema/compare.h"
#include "schema/replay.h"
#include "schema/steps.h"

namespace syzygy::schema {

struct DownProblem {
  enum class Kind : std::uint8_t {
    kFails,        // the down migration does
    kDiffers,      // it leaves another schema than the one before the up migration
    kCannotRerun,  // the up migration then fails, or builds another schema
  };
  Kind kind = Kind::kFails;
  migration::PlannedStep down;
  std::string error = {};                    // of a failure
  std::size_t line = 0;                      // of the down migration's statement that fails; 0: none
  std::vector<Difference> differences = {};  // otherwise
};

struct DownProof {
  std::vector<DownProblem> problems;  // at most one for each migration
  std::size_t checked = 0;
  std::size_t without_down = 0;
};

// `current` builds the schema on which the `pending` steps of the directory run. Errors: those of Replay for these
// steps, and of single_step().
Result<DownProof> prove_downs(const Directory& directory, const Steps& current, const Steps& pending,
                              const migration::PlanRequest& request, const ReplayOptions& options);

// The problems as lint findings, so that they have lint's output formats and baselines.
std::span<const migration::Rule* const> down_rules();
migration::Finding finding_of(const DownProblem& problem);

}  // namespace syzygy::schema
