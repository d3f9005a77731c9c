// vote.h - formats the votes of a round. Pure.
#pragma once

#include <string>

#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

// "2 of 3: eu-west and us-east have voted, ap-south is missing". With a full quorum, adds what the round waits for.
std::string votes_text(const v1::Round& round);

// What became of a vote that was cast with nothing pending.
struct VoteNote {
  std::string summary;  // appended to the final line
  std::string warning;
};
// `view` is the daemon's answer.
VoteNote empty_vote_note(const v1::Target& view, const std::string& party, const std::string& release);

}  // namespace syzygy::cli
