// captured_checks.h - what `syzygy check` reports about the files of `syzygy capture`. Needs no database.
#pragma once

#include "client/cli/config/settings.h"
#include "client/cli/lint/git.h"
#include "client/cli/output/check_report.h"
#include "migration/source/formats.h"

namespace syzygy::cli {

// Adds a problem for each file whose source has changed, and sets report.extends_tool_history. `listing` is the
// directory as it will be after the merge.
void check_captured_files(const Settings& settings, const BranchFiles& branch, const migration::Listing& listing,
                          CheckReport& report);

}  // namespace syzygy::cli
