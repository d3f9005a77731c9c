// backfills.h - the planner's rules for backfills (-- syzygy:backfill) that are not complete. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/result.h"
#include "migration/plan/suggestion.h"
#include "migration/source/source.h"
#include "migration/sql/analysis.h"
#include "migration/sql/editing/batched_statement.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

// A backfill that has been started or queued in the target, and is not in its history.
struct IncompleteBackfill {
  Step step = {};
  std::string statement = {};
  std::vector<std::string> key = {};  // the names of its columns
  bool background = false;            // it counts as applied, except for the migrations that depend on it
  bool started = false;               // a batch has been committed
  bool cancelled = false;
  bool edit_accepted = false;  // an operator has allowed another statement to continue at the cursor
};

enum class BackfillStart : std::uint8_t { kAtCursor, kFromStart, kRefused };

// Where a new version of the step begins. `statement` is empty if that version is not a backfill.
BackfillStart where_to_start(Dialect dialect, const IncompleteBackfill& earlier, const Step& step,
                             std::string_view statement);

// The reason for BackfillStart::kRefused, with the ways out.
std::string edited_backfill_text(const StepId& id, const CommandFlags& flags);

// The error for a revert that includes a backfill which is neither complete nor cancelled.
Error cannot_revert_backfill(const StepId& id, const CommandFlags& flags);

}  // namespace syzygy::migration
