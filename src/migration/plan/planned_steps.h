// planned_steps.h - what plans in both directions share: reading a script, and making a step of it. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "migration/plan/footprint.h"
#include "migration/plan/plan.h"
#include "migration/sql/analysis/deduplication.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration::planning {

// One direction of a migration, split into statements and analysed.
struct Read : ReadStatements {
  TransactionMode mode;
  Footprint footprint;  // file_footprint_of(), which decides whether a plan is refused
  // footprint_of(), which decides what a plan leaves out. That is in the plan hash of 0.8.0, so it cannot change.
  Footprint wide_footprint;
};

// Leaves the footprints empty.
Result<Read> read_script(const PlanRequest& request, const Script& script);

// Reports invalid SQL and invisible characters before a round starts, so that no party waits for a plan that will fail.
Result<void> check_script(const PlanRequest& request, const Script& script, const Read& read);

PlannedStep planned(const Migration& migration, StepId id, Direction direction, const Script& script, Read read,
                    StageDecision decision, PlanStage asked);

// A migration without a stage of its own runs in whichever stage comes first.
bool takes_any(const StageDecision& decision);
// REQUIRES: the migration's stage is known, or `asked` is kAll.
bool wanted(PlanStage asked, const StageDecision& decision);

bool is_background(const Migration& migration);
bool is_tool_step(const Migration& migration);
bool is_repeatable(const StepId& id);

// "0004 (post_deploy, inferred: drops column email of table users (migrations/0004_x.sql:3:1))"
std::string named(const StepId& id, const StageDecision& decision);

std::unexpected<Error> refuse(std::string reason, std::string message, std::map<std::string, std::string> metadata);
std::unexpected<Error> stopped();
std::unexpected<Error> unknown_step(const std::vector<Migration>& migrations, std::string_view flag, const StepId& id);

}  // namespace syzygy::migration::planning
