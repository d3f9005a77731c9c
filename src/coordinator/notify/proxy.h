// proxy.h - chooses the HTTP proxy for a receiver from HTTPS_PROXY, HTTP_PROXY and NO_PROXY. Pure.
//
// The lower-case variables take precedence, as in curl. Loopback receivers are always reached directly. libcurl
// does not make this choice, because it ignores HTTP_PROXY, and entries of NO_PROXY such as *.DOMAIN and HOST:PORT.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/result.h"
#include "notify/receiver.h"

namespace syzygy::notify {

struct Proxy {
  Url url;
  std::string login;  // USER:PASSWORD, percent-encoded; empty: none
};

// nullopt: connect directly. The error names the variable and never quotes it, since it may contain a password.
Result<std::optional<Proxy>> proxy_for(const Url& url, const std::function<const char*(const char*)>& environment);

}  // namespace syzygy::notify
