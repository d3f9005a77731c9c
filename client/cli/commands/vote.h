// vote.h - votes in words. Pure.
#pragma once

#include <string>

#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

// "2 of 3: eu-west and us-east are through, ap-south is missing"; of a complete round what it waits for.
std::string votes_text(const v1::Round& round);

}  // namespace syzygy::cli
