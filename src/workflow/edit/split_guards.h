// split_guards.h - runs the guards of a migration's steps on the database of --database. Read-only.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "migration/source/source.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// `steps` has the SQL of each step. `is_settled`: leaves_obstacles() holds for the earlier migrations that the database
// lacks. An obstacle is an error, SPLIT_REFUSED with the metadata "obstacle" and "database", unless a statement before
// the guard may remove it; then it is a warning. Other errors: those of connecting.
Result<void> run_split_guards(const Context& context, const migration::Migration& original,
                              const std::vector<std::string>& steps, bool is_settled);

}  // namespace syzygy::workflow
