// split_guards.h - runs the guards of a split on the database of --database, before any file is written. Read-only.
#pragma once

#include "base/result.h"
#include "migration/rewrite/split.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// `is_settled`: leaves_obstacles() holds for the earlier migrations that the database lacks. An obstacle is an error,
// SPLIT_REFUSED, unless a statement before the guard may remove it; then it is a warning. Other errors: those of
// connecting.
Result<void> run_split_guards(const Context& context, const migration::Migration& original,
                              const migration::SplitResult& split, bool is_settled);

}  // namespace syzygy::workflow
