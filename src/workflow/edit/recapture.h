// recapture.h - replaces captured files that no database can have applied: the branch's own, and a head that was merged
// under a number which another had taken.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "capture/files.h"
#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// Removes from the listing, and returns, the captured files that must be captured again: from the first that shares its
// number or is among `outdated`, by name. None if that would put them behind a file that was written by hand.
// Error: MIGRATIONS_TWO_OF_ONE_NUMBER, if git cannot tell which file to keep.
Result<std::vector<migration::SourceFile>> set_aside(const Config& config, const std::string& base,
                                                     const BranchFiles& branch, const std::set<std::string>& outdated,
                                                     migration::Listing& listing);

// Writes `files` in place of `old`, whose comments and steps files they inherit. Errors: CAPTURE_OUTDATED, before
// anything is written, if that would lose an edit; CAPTURE_UNWRITABLE.
Result<void> replace_captured(const Config& config, const std::vector<migration::SourceFile>& old,
                              std::vector<capture::CapturedFile>& files);

}  // namespace syzygy::workflow
