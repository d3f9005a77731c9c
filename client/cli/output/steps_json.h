// steps_json.h - the value of "steps" in the result of `migrate`. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <vector>

#include "applier/counting/step_report.h"

namespace syzygy::cli {

// The keys that only a rehearsal measures are absent otherwise.
boost::json::array step_reports_json(const std::vector<applier::StepReport>& reports, bool is_rehearsal);

}  // namespace syzygy::cli
