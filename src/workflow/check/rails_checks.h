// rails_checks.h - whether Rails survives a branch, given that each process caches the catalog. Needs no database.
#pragma once

#include <string>
#include <vector>

#include "workflow/check/problem.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// Reports the changes that break a release without the column list of capture/rails.h, and a list that the branch has
// visibly outdated. `pending` marks the branch's migrations. Nothing for a project of another tool.
std::vector<CheckProblem> check_rails_columns(const Config& config, const std::string& base,
                                              const std::vector<migration::Migration>& migrations,
                                              const std::vector<bool>& pending);

}  // namespace syzygy::workflow
