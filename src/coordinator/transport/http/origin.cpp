#include "transport/http/origin.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/name.h"
#include "base/text.h"
#include "transport/http/router.h"
#include "transport/listen/address.h"

namespace syzygy::http {

std::optional<std::string> host_of(std::string_view header) {
  if (header.starts_with('[')) {
    const std::size_t end = header.find(']');
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view rest = header.substr(end + 1);
    if (!rest.empty() && (rest[0] != ':' || !parse_number(rest.substr(1)))) return std::nullopt;
    return std::string(header.substr(1, end - 1));
  }
  const std::size_t colon = header.find(':');
  if (colon != std::string_view::npos && colon + 1 < header.size() && !parse_number(header.substr(colon + 1))) {
    return std::nullopt;
  }
  const std::string_view host = header.substr(0, colon);
  if (host.empty() || host.find_first_of("/@?# \t") != std::string_view::npos) return std::nullopt;
  return std::string(host);
}

std::optional<Problem> refuse_origin(std::string_view host_header, std::string_view origin, bool guarded,
                                     std::span<const std::string> allowed_hosts) {
  const auto host = host_of(host_header);
  if (guarded) {
    const bool known = host && (transport::is_loopback(to_lower(*host)) ||
                                std::ranges::any_of(allowed_hosts, [&](const std::string& allowed) {
                                  return equals_ignoring_case(*host, allowed);
                                }));
    if (!known) {
      return Problem{421,
                     "HOST_REFUSED",
                     fmt::format("The host name \"{}\" is not allowed. To prevent DNS rebinding, a loopback daemon "
                                 "without a token accepts only localhost, 127.0.0.1 and [::1]. Use one of those, "
                                 "configure a token, or add the name with --allow-host.",
                                 ascii_excerpt(host_header, 200)),
                     {{"host", ascii_excerpt(host_header, 200)}},
                     {},
                     {}};
    }
  }
  if (!origin.empty()) {
    const std::size_t scheme = origin.find("://");
    if (scheme == std::string_view::npos || !equals_ignoring_case(origin.substr(scheme + 3), host_header)) {
      return Problem{
          403,
          "ORIGIN_REFUSED",
          fmt::format(
              "The request comes from a web page of another origin ({}). Only this daemon's own "
              "dashboard may call it from a browser. If this is the dashboard behind a reverse proxy, make the proxy "
              "forward the browser's Host header instead of \"{}\" (nginx: proxy_set_header Host $http_host;).",
              ascii_excerpt(origin, 200), ascii_excerpt(host_header, 200)),
          {{"origin", ascii_excerpt(origin, 200)}},
          {},
          {}};
    }
  }
  return std::nullopt;
}

}  // namespace syzygy::http
