// activity.h - converts the messages of syzygy.v1.Activity, for both transports. Pure and thread-safe.
#pragma once

#include "api/activity_keeper.h"
#include "syzygy/v1/activity.pb.h"

namespace syzygy::wire {

// Errors: as in request.h.
Result<activity::Report> to_report(const v1::ReportActivityRequest& request);

v1::ListActivityResponse to_activity_response(const api::ActivityPage& page);

}  // namespace syzygy::wire
