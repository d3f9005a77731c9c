// notice.h - the daemon's notice in an answer to a join or a vote. Internal. Pure.
#pragma once

#include <string>

namespace syzygy {

// Older daemons end the notice with a count of the votes, which the round itself shows.
inline std::string without_vote_count(const std::string& notice) {
  return notice.starts_with("voted: ") ? "" : notice.substr(0, notice.find("; voted: "));
}

}  // namespace syzygy
