// post.h - sends one HTTP/1.1 POST from the calling thread, on its own connection.
//
// Certificates are verified, also through a proxy. Redirects are not followed, and interim replies (1xx) are skipped.
// REQUIRES: SIGPIPE is ignored.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "notify/proxy.h"
#include "notify/receiver.h"
#include "notify/reply.h"

namespace syzygy::notify {

// The request is cancelled when the descriptor `stop` becomes readable; -1: none. Errors: kUnavailable POST_FAILED; the
// message contains neither the path nor the body.
Result<Reply> post(const Url& url, const std::optional<Proxy>& proxy, std::string_view body,
                   std::string_view more_headers, const std::string& ca, Duration timeout, int stop);

}  // namespace syzygy::notify
