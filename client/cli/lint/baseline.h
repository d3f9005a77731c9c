// baseline.h - reads and writes the fingerprints of accepted findings, for `syzygy lint --baseline FILE`.
//
// Each line has a fingerprint and a description; # begins a comment. Any other line is an error, so that a damaged file
// is noticed.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "base/result.h"
#include "migration/rules/linter/linter.h"

namespace syzygy::cli {

using Fingerprints = std::set<std::string, std::less<>>;

// `path` is for messages. Errors: kFailedPrecondition BASELINE_INVALID, metadata "path", "line".
Result<Fingerprints> parse_baseline(std::string_view text, const std::string& path);
// The baseline file for a report. Notes and ignored findings are omitted.
std::string baseline_of(const migration::LintReport& report);

// Errors: also BASELINE_MISSING (no such file, or one that cannot be read).
Result<Fingerprints> read_baseline(const std::string& path);

}  // namespace syzygy::cli
