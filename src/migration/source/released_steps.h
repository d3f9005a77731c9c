// released_steps.h - recognises what a step does by its SQL, in files and records that do not say it. Pure.
//
// Those are steps files of format 1, the migrations that `split` writes without steps files, and an undo that a
// database has stored only as SQL. A new kind of step needs nothing here.
#pragma once

#include <span>

#include "migration/source/step_work.h"
#include "migration/sql/analysis/shared_analyses.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

// For a script that runs outside a transaction. REQUIRES: an analysis for each statement.
StepWork recognized_work(std::span<const Statement> statements, const SharedAnalyses& analyses);

// Sets Undo::index and Undo::validations from the SQL.
Undo recognized_undo(Undo undo);

}  // namespace syzygy::migration
