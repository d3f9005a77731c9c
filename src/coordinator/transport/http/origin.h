// origin.h - protects the daemon from requests made by other web pages.
//
// A loopback daemon without a token trusts anything that can connect. That includes a web page in a local browser,
// through DNS rebinding or a cross-origin request. Such a daemon therefore requires a loopback or explicitly allowed
// Host. Every daemon requires an Origin, if sent, to match the Host. With a token any Host is accepted, because the
// page does not know the token. Pure and thread-safe.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "transport/http/problem.h"

namespace syzygy::http {

// The host of a Host header, without brackets and port; nullopt: not a Host.
std::optional<std::string> host_of(std::string_view header);

// Returns the problem with the request's Host or Origin, if any. `guarded` means on loopback and without a token.
std::optional<Problem> refuse_origin(std::string_view host_header, std::string_view origin, bool guarded,
                                     std::span<const std::string> allowed_hosts);

}  // namespace syzygy::http
