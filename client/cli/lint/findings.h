// findings.h - the steps around the linter that `lint` and `check` share. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/cli/config/settings.h"
#include "client/cli/lint/output.h"
#include "migration/rules/linter.h"

namespace syzygy::cli {

// The severities of syzygy.toml and of `flags` (RULE=LEVEL), which win. Errors: RULE_UNKNOWN, SEVERITY_UNKNOWN.
Result<std::map<std::string, migration::Severity>> chosen_severities(const Settings& settings,
                                                                     const std::vector<std::string>& flags);

// Adds the findings that depend on the directory's format, and rewrites advice in the syntax of its tool.
Presentation adapt_to_format(const std::string& format, const std::vector<migration::Migration>& migrations,
                             const std::vector<bool>& selected, migration::LintReport& report);

}  // namespace syzygy::cli
