// recorded_answers.h - reads the answers in a steps file, so that `split` can write it again without asking. Pure.
#pragma once

#include <span>

#include "base/result.h"
#include "migration/rewrite/split.h"
#include "migration/source/source.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// `given`, completed by the answers with which the migration was split. The stage is left out if the statements have
// different ones, or if the tables now raise a question that the author has not seen.
// REQUIRES: `migration` is an element of `written`, and has_current_steps().
SplitRequest with_recorded_answers(SplitRequest given, migration::Dialect dialect,
                                   std::span<const migration::Migration> written,
                                   const migration::Migration& migration);

// Adds the recorded --fill of each column that `given` does not answer. What a column means outlasts an edit.
void add_recorded_fills(const migration::Migration& migration, migration::FillAnswers& given);

// Whether its steps are current, and compute a column without recording a --fill. Before that flag existed, they
// followed every input.
bool has_unasked_fills(const migration::Migration& migration);

// Refuses to drop a recorded --reverse silently. It is not reused, because an edit may have made it wrong.
Result<void> check_recorded_reverses(const migration::Migration& migration, migration::SplitOptions options);

}  // namespace syzygy::workflow
