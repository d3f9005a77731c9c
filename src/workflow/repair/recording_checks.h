// recording_checks.h - keeps a command that edits the history from recording a half-finished migration as finished.
//
// The history itself says what is half finished (migration/plan/applied_steps.h). Where it does not describe the
// database, as in a copy without Syzygy's schema, the catalog is asked (schema/unfinished_change.h). Every error has
// the reason HALF_FINISHED, or is one of the database.
#pragma once

#include <optional>

#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// Before `history adopt`. What that command refuses by itself passes here.
Result<void> check_adoption(const Config& config, Migrations& migrations, const history::Snapshot& snapshot,
                            const std::optional<StepId>& at);

// Before `history mark-applied`, and before `history accept` of a half-finished migration.
Result<void> check_recording(const Config& config, Migrations& migrations, const history::Snapshot& snapshot,
                             const StepId& id);

}  // namespace syzygy::workflow
