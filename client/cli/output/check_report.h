// check_report.h - the output formats of `syzygy check`.
#pragma once

#include <string>
#include <string_view>

#include "workflow/check/branch_check.h"

namespace syzygy::cli {

// `format`: text, json, github (workflow commands) or markdown (a comment for the pull request). Text is
// wrapped to `columns`, unless that is 0.
std::string render_check(workflow::CheckReport report, std::string_view format, std::size_t columns = 0);

}  // namespace syzygy::cli
