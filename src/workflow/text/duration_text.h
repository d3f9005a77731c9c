// duration_text.h - a duration, as progress lines and summaries show it. Pure.
#pragma once

#include <string>

#include "base/time.h"

namespace syzygy::workflow {

std::string duration_text(Duration duration);  // "12 s", "3 min 20 s", "450 ms"

}  // namespace syzygy::workflow
