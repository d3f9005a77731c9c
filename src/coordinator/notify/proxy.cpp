#include "notify/proxy.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>

#include "base/text.h"

namespace syzygy::notify {
namespace {

// The 4 or 16 bytes of an IP address; empty if `text` is not one.
std::string ip_bytes(const std::string& text) {
  std::array<char, 16> bytes{};
  if (::inet_pton(AF_INET, text.c_str(), bytes.data()) == 1) return {bytes.data(), 4};
  if (::inet_pton(AF_INET6, text.c_str(), bytes.data()) == 1) return {bytes.data(), bytes.size()};
  return {};
}

// `network` is an address, or a range such as 10.0.0.0/8.
bool in_network(const std::string& host, std::string_view network) {
  const std::size_t slash = network.find('/');
  const std::string ours = ip_bytes(host);
  const std::string theirs = ip_bytes(std::string(network.substr(0, slash)));
  if (ours.empty() || ours.size() != theirs.size()) return false;
  std::size_t bits = ours.size() * 8;
  if (slash != std::string_view::npos) {
    const auto read = std::from_chars(network.data() + slash + 1, network.data() + network.size(), bits);
    if (read.ec != std::errc{} || bits > ours.size() * 8) return false;
  }
  for (std::size_t bit = 0; bit < bits; ++bit) {
    if (((ours[bit / 8] ^ theirs[bit / 8]) & (0x80 >> (bit % 8))) != 0) return false;
  }
  return true;
}

bool entry_matches(std::string_view entry, const std::string& host, const std::string& port) {
  if (entry == "*" || in_network(host, entry)) return true;
  if (entry.ends_with(":" + port)) entry.remove_suffix(port.size() + 1);
  if (entry.starts_with('[') && entry.ends_with(']')) entry = entry.substr(1, entry.size() - 2);
  if (!ip_bytes(host).empty()) return in_network(host, entry);
  if (entry.starts_with('*')) entry.remove_prefix(1);
  if (entry.starts_with('.')) entry.remove_prefix(1);
  return !entry.empty() && (host == entry || host.ends_with("." + std::string(entry)));
}

bool is_exempt(const Url& url, const std::string& no_proxy) {
  const std::string host = to_lower(url.host);
  const std::string list = "localhost,127.0.0.0/8,::1," + to_lower(no_proxy);
  for (std::string_view rest = list; !rest.empty();) {
    const std::string_view entry = rest.substr(0, rest.find_first_of(", "));
    rest.remove_prefix(std::min(rest.size(), entry.size() + 1));
    if (entry_matches(entry, host, url.port)) return true;
  }
  return false;
}

std::optional<Proxy> read_proxy(std::string_view text) {
  if (text.starts_with("http://")) text.remove_prefix(7);
  if (text.contains("://")) return std::nullopt;
  Proxy proxy;
  if (const std::size_t at = text.rfind('@'); at != std::string_view::npos) {
    proxy.login = text.substr(0, at);
    text.remove_prefix(at + 1);
  }
  auto url = read_url("http://" + std::string(text));
  if (!url) return std::nullopt;
  proxy.url = *std::move(url);
  return proxy;
}

}  // namespace

Result<std::optional<Proxy>> proxy_for(const Url& url, const std::function<const char*(const char*)>& environment) {
  const auto value_of = [&](const std::string& variable) {
    for (const std::string& name : {to_lower(variable), variable}) {
      const char* value = environment(name.c_str());
      if (value != nullptr && *value != '\0') return std::string(trim(value));
    }
    return std::string();
  };
  const std::string variable = url.tls ? "HTTPS_PROXY" : "HTTP_PROXY";
  const std::string value = value_of(variable);
  if (value.empty() || is_exempt(url, value_of("NO_PROXY"))) return std::optional<Proxy>();
  if (auto proxy = read_proxy(value)) return proxy;
  return failure(ErrorCode::kInvalidArgument, "PROXY_INVALID",
                 variable +
                     " must have the form http://[USER:PASSWORD@]HOST:PORT. Correct it, or add the receiver's host to "
                     "NO_PROXY");
}

}  // namespace syzygy::notify
