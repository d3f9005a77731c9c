// vote.h - formats the votes of a round. Pure.
#pragma once

#include <string>

#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

// "2 of 3: eu-west and us-east have voted, ap-south is missing". With a full quorum, adds what the round waits for.
std::string votes_text(const v1::Round& round);

}  // namespace syzygy::cli
