// post.h - sends one HTTP/1.1 POST with libcurl, from the calling thread, on its own connection.
//
// Certificates are verified, also through a proxy. Redirects are not followed, and interim replies (1xx) are skipped.
// REQUIRES: SIGPIPE is ignored.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "notify/proxy.h"
#include "notify/receiver.h"
#include "notify/reply.h"

namespace syzygy::notify {

struct Request {
  Url url;
  std::optional<Proxy> proxy;
  std::vector<std::string> headers;  // "Name: value"
  std::string body;
  std::string ca;       // PEM; empty: the system's
  Duration timeout{0};  // of the whole exchange
};

// The request is cancelled when the descriptor `stop` becomes readable; -1: none. Errors: kUnavailable POST_FAILED; the
// message contains neither the path nor the body.
Result<Reply> post(const Request& request, int stop);

}  // namespace syzygy::notify
