// findings.h - the step after the linter that `lint` and `check` share. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/cli/lint/output.h"
#include "migration/rules/linter.h"

namespace syzygy::cli {

// Adds the findings that depend on the directory's format, and rewrites advice in the syntax of its tool.
Presentation adapt_to_format(const std::string& format, const std::vector<migration::Migration>& migrations,
                             const std::vector<bool>& selected, migration::LintReport& report);

}  // namespace syzygy::cli
