// check_report.h - the output formats of `syzygy check`.
#pragma once

#include <string>
#include <string_view>

#include "workflow/check/branch_check.h"

namespace syzygy::cli {

// `format`: text, json, github (workflow commands) or markdown (a comment for the pull request).
std::string render_check(workflow::CheckReport report, std::string_view format);

}  // namespace syzygy::cli
