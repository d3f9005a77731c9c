// reply.h - a receiver's HTTP response and its interpretation. Pure.
#pragma once

#include <chrono>
#include <string>

#include "base/time.h"
#include "notify/receiver.h"

namespace syzygy::notify {

inline constexpr std::chrono::seconds kRetryAfterMax{3'600};  // a longer Retry-After is shortened to this

struct Reply {
  int status = 0;
  Duration retry_after{0};  // zero if the header is missing or invalid
  std::string body;         // the first bytes, and only for a failure
};

// One short line for the log; empty for an HTML page. Receivers often echo the request's path, which may be the secret,
// so the parts of `url` are removed.
std::string error_text(const Reply& reply, const Url& url);

}  // namespace syzygy::notify
