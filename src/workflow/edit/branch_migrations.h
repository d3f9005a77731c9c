// branch_migrations.h - which migrations of a branch `split` concerns, and which steps files belong to them.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// In order: the migrations that the branch adds or corrects, and those whose steps it has made stale. A stage marker is
// the author's decision, or that of an earlier split, so such a file counts only if `check` would ask for a split.
Result<std::vector<std::filesystem::path>> migrations_to_split(const Config& config, const migration::Listing& listing,
                                                               const std::string& base, const BranchFiles& branch);

// Such a file may need an earlier fill to run again first, or it would delete the rows that old code has inserted.
bool deletes_nulls_late(const Config& config, const migration::Script& script);

// The names of a steps file whose migration the branch has renamed or renumbered.
struct MovedSteps {
  std::string from;
  std::string to;
};
std::vector<MovedSteps> steps_left_behind(const Config& config, const migration::Listing& listing,
                                          const BranchFiles& branch);

}  // namespace syzygy::workflow
