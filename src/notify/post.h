// post.h - one HTTP/1.1 POST, from the calling thread: connects, sends, reads the reply, hangs up.
//
// Certificates are verified, also through a proxy; redirects are an answer as any other; interim replies (1xx) are
// skipped. REQUIRES: SIGPIPE is ignored.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "notify/proxy.h"
#include "notify/receiver.h"
#include "notify/reply.h"

namespace syzygy::notify {

// `stop`: a descriptor that becomes readable when it must end early; -1: none. Errors: kUnavailable POST_FAILED; the
// message names neither path nor body.
Result<Reply> post(const Url& url, const std::optional<Proxy>& proxy, std::string_view body,
                   std::string_view more_headers, const std::string& ca, Duration timeout, int stop);

}  // namespace syzygy::notify
