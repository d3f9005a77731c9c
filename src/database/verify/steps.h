// steps.h - which SQL builds the current schema, and which is pending. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"
#include "workload/renames.h"
#include "workload/workload.h"

namespace syzygy::verify {

struct Steps {
  std::optional<migration::PlannedStep> dump;
  std::vector<migration::PlannedStep> applied;  // empty if there is a dump
  // In the order of a release: the pre-deploy stage, then the rest. If the planner refuses that stage, for example
  // because a migration has none, in the directory's order.
  std::vector<migration::PlannedStep> pending;
  std::vector<StepId> not_in_directory;                 // applied ones, which the rebuilt schema lacks
  std::vector<workload::Rename> renames;                // of the applied ones, without times
  std::map<std::string, std::uint64_t> applied_shapes;  // how many of their statements have each shape_of()
};

// The ids up to and including `last`; none for "zero". Error: STEP_UNKNOWN.
Result<std::vector<std::string>> ids_up_to(const std::vector<migration::Migration>& directory, const std::string& last);

// Reads the plain output of pg_dump --schema-only. Errors: those of split_statements().
Result<migration::PlannedStep> read_dump(std::string text, const std::string& path);

// Uses only the stages, flags and `quit` of `request`. Errors: those of make_plan().
Result<Steps> choose_steps(std::vector<migration::Migration> directory, const std::vector<std::string>& applied,
                           std::optional<migration::PlannedStep> dump, const migration::PlanRequest& request);

// Removes the statements that the applied migrations have sent, unless the server counted more calls than they explain.
// Returns how many it removed.
std::size_t leave_out_migrations(const Steps& steps, workload::Workload& workload);

}  // namespace syzygy::verify
