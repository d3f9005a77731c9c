// row_report.h - the results of `check --rows`, as parts of its report.
#pragma once

#include <boost/json/array.hpp>
#include <span>
#include <string>

#include "rows/outcome.h"

namespace syzygy::cli {

// "existing rows: 3 constraints satisfied, 1 violated, 0 unknown"
std::string row_summary(std::span<const rows::RowCheck> checks);
boost::json::array row_checks_json(std::span<const rows::RowCheck> checks);

}  // namespace syzygy::cli
