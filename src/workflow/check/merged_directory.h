// merged_directory.h - the migrations that a branch started from, beside those that it has now.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// The directory at the merge base with `base`. `listing` is the work tree's. Errors: those of git.h.
Result<migration::Listing> listing_at_merge_base(const Config& config, const std::string& base,
                                                 const BranchFiles& files, migration::Listing listing);

// As read_listing(), but with the migrations as written. atlas.sum may be outdated, and Drizzle's journal may still
// list the `removed` files.
Result<std::vector<migration::Migration>> read_edited(const Config& config, migration::Listing listing,
                                                      const std::set<std::string>& removed = {});

// The migration of `directory` that has the same file; nullptr if there is none. An ID can pass to another file.
const migration::Migration* with_same_file(const std::vector<migration::Migration>& directory,
                                           const migration::Migration& migration);

// That of its first step, if it has steps; nullopt if it is unclear. REQUIRES: `migration` is an element of
// `directory`.
std::optional<Stage> stage_in(const Config& config, const std::vector<migration::Migration>& directory,
                              const migration::Migration& migration);

}  // namespace syzygy::workflow
