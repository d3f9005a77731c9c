#include "store/redis_url.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "base/duration.h"
#include "base/join.h"
#include "base/name.h"
#include "base/percent.h"
#include "base/reasons.h"

namespace syzygy::store {
namespace {

constexpr std::uint16_t kRedisPort = 6379;
constexpr std::uint16_t kSentinelPort = 26379;
constexpr std::size_t kHostsMax = 32;
constexpr std::size_t kPrefixBytesMax = 100;
constexpr Duration kTimeoutMin{50};
constexpr Duration kTimeoutMax{60'000};

std::unexpected<Error> bad_url(const std::string& what) {
  return failure(
      ErrorCode::kInvalidArgument, reasons::kStoreAddressInvalid,
      "--store: " + what + ". The format is redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE][?OPTION=VALUE&...].");
}

template <class Number>
std::optional<Number> number_of(std::string_view text, Number most) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number > most) return std::nullopt;
  return number;
}

std::optional<bool> truth_of(std::string_view text) {
  if (text == "true") return true;
  if (text == "false") return false;
  return std::nullopt;
}

Result<RedisEndpoint> endpoint_of(std::string_view text, std::uint16_t default_port) {
  RedisEndpoint endpoint{.host = {}, .port = default_port};
  std::string_view port;
  bool has_port = false;
  if (text.starts_with('[')) {
    const auto end = text.find(']');
    if (end == std::string_view::npos)
      return bad_url("'" + ascii_excerpt(text) + "' has no closing bracket after the IPv6 address");
    endpoint.host = text.substr(1, end - 1);
    std::string_view rest = text.substr(end + 1);
    has_port = rest.starts_with(':');
    if (!has_port && !rest.empty()) return bad_url("'" + ascii_excerpt(text) + "' is not a valid HOST:PORT");
    if (has_port) port = rest.substr(1);
  } else {
    const auto colon = text.find(':');
    endpoint.host = text.substr(0, colon);
    has_port = colon != std::string_view::npos;
    if (has_port) port = text.substr(colon + 1);
  }
  const bool plain = std::ranges::all_of(endpoint.host, [](unsigned char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' || c == '-' ||
           c == '_' || c == ':' || c == '%';
  });
  if (endpoint.host.empty() || !plain) return bad_url("a host is empty or contains invalid characters");
  if (has_port) {
    const auto number = number_of<unsigned>(port, 65'535);
    if (!number || *number == 0)
      return bad_url("the port of host '" + ascii_excerpt(endpoint.host) + "' is not a number from 1 to 65535");
    endpoint.port = static_cast<std::uint16_t>(*number);
  }
  return endpoint;
}

// One URL option. `set` returns false if the value is invalid.
struct Option {
  std::string_view name;
  std::string_view values;  // for the message
  bool (*set)(RedisUrl& url, const std::string& value);
};

template <std::string RedisUrl::* kMember>
bool set_text(RedisUrl& url, const std::string& value) {
  if (value.empty()) return false;
  url.*kMember = value;
  return true;
}

bool is_prefix(std::string_view text) {
  return !text.empty() && text.size() <= kPrefixBytesMax && std::ranges::all_of(text, [](unsigned char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' || c == '-' ||
           c == '_' || c == ':' || c == '/';
  });
}

constexpr Option kOptions[] = {
    {"allow-eviction", "true or false",
     [](RedisUrl& url, const std::string& value) {
       const auto truth = truth_of(value);
       url.allow_eviction = truth.value_or(false);
       return truth.has_value();
     }},
    {"ca", "the path of a PEM file with CA certificates", set_text<&RedisUrl::ca_file>},
    {"cert", "the path of a PEM certificate file", set_text<&RedisUrl::cert_file>},
    {"key", "the path of a PEM private key file", set_text<&RedisUrl::key_file>},
    {"master", "the master's name in Sentinel", set_text<&RedisUrl::master>},
    {"password-file", "a file whose first line is the password",
     [](RedisUrl& url, const std::string& value) {
       url.login.password_file = value;
       return !url.login.password_file.empty();
     }},
    {"prefix", "1 to 100 letters, digits and . - _ : /",
     [](RedisUrl& url, const std::string& value) {
       const bool good = is_prefix(value);
       url.prefix = value;
       return good;
     }},
    {"sentinel-password-file", "a file whose first line is the sentinels' password",
     [](RedisUrl& url, const std::string& value) {
       url.sentinel_login.password_file = value;
       return !url.sentinel_login.password_file.empty();
     }},
    {"sentinel-user", "a Sentinel user name",
     [](RedisUrl& url, const std::string& value) {
       url.sentinel_login.user = value;
       return !url.sentinel_login.user.empty();
     }},
    {"timeout", "a duration from 50ms to 60s",
     [](RedisUrl& url, const std::string& value) {
       const auto timeout = parse_duration(value, {.max = kTimeoutMax});
       url.timeout = timeout.value_or(Duration{0});
       return url.timeout >= kTimeoutMin;
     }},
    {"tls-name", "the name in the server's certificate", set_text<&RedisUrl::tls_name>},
    {"wait-replicas", "a number from 0 to 10",
     [](RedisUrl& url, const std::string& value) {
       const auto number = number_of<unsigned>(value, 10);
       url.wait_replicas = number.value_or(0);
       return number.has_value();
     }},
};

std::string names_of_options() {
  std::string names;
  for (const Option& option : kOptions) append_item(names, ", ", option.name);
  return names;
}

Result<void> take_options(std::string_view query, RedisUrl& url) {
  while (!query.empty()) {
    const auto end = query.find('&');
    const std::string_view pair = query.substr(0, end);
    query = end == std::string_view::npos ? std::string_view() : query.substr(end + 1);
    if (pair.empty()) continue;
    const auto equals = pair.find('=');
    const std::string_view name = pair.substr(0, equals);
    const auto* option = std::ranges::find(kOptions, name, &Option::name);
    if (option == std::end(kOptions)) {
      // Do not print the name: it could be a misplaced password.
      return bad_url("the URL has an unknown option; the valid options are " + names_of_options());
    }
    const auto value = equals == std::string_view::npos ? std::nullopt : percent_decode(pair.substr(equals + 1));
    if (!value || !option->set(url, *value)) {
      return bad_url(fmt::format("the value of option '{}' must be {}", name, option->values));
    }
  }
  return {};
}

Result<void> take_login(std::string_view login, RedisUrl& url) {
  const auto colon = login.find(':');
  const auto user = percent_decode(login.substr(0, colon));
  const auto password =
      colon == std::string_view::npos ? std::optional<std::string>("") : percent_decode(login.substr(colon + 1));
  if (!user || !password)
    return bad_url("a '%' in the user or password is not followed by two hexadecimal digits; write %25 for '%'");
  url.login.user = *user;
  url.login.password = *password;
  return {};
}

Result<void> take_hosts(std::string_view list, RedisUrl& url) {
  while (true) {
    const auto comma = list.find(',');
    auto endpoint = SYZYGY_TRY(endpoint_of(list.substr(0, comma), url.sentinel ? kSentinelPort : kRedisPort));
    url.hosts.push_back(std::move(endpoint));
    if (url.hosts.size() > kHostsMax) return bad_url(fmt::format("the URL lists more than {} hosts", kHostsMax));
    if (comma == std::string_view::npos) return {};
    list = list.substr(comma + 1);
  }
}

Result<void> check_combination(const RedisUrl& url) {
  if (url.sentinel && url.master.empty())
    return bad_url("redis+sentinel:// needs ?master=NAME, the master's name in Sentinel");
  if (!url.sentinel && !url.master.empty()) return bad_url("?master= requires redis+sentinel://");
  if (!url.login.password.empty() && !url.login.password_file.empty())
    return bad_url("the URL has both a password and a password-file; remove one");
  if (url.cert_file.empty() != url.key_file.empty()) return bad_url("cert and key must be given together");
  const bool tls_options = !url.ca_file.empty() || !url.cert_file.empty() || !url.tls_name.empty();
  if (tls_options && !url.tls) return bad_url("ca, cert, key and tls-name require rediss://");
  return {};
}

}  // namespace

std::string to_string(const RedisEndpoint& endpoint) {
  const bool v6 = endpoint.host.find(':') != std::string::npos;
  return fmt::format("{}{}{}:{}", v6 ? "[" : "", ascii_excerpt(endpoint.host, 255), v6 ? "]" : "", endpoint.port);
}

Result<RedisUrl> parse_redis_url(std::string_view text) {
  RedisUrl url;
  const auto scheme_end = text.find("://");
  const std::string_view scheme = text.substr(0, scheme_end);
  url.tls = scheme.starts_with("rediss");
  url.sentinel = scheme.ends_with("+sentinel");
  if (scheme_end == std::string_view::npos ||
      (scheme != "redis" && scheme != "rediss" && scheme != "redis+sentinel" && scheme != "rediss+sentinel")) {
    return bad_url("the URL must begin with redis://, rediss://, redis+sentinel:// or rediss+sentinel://");
  }
  std::string_view rest = text.substr(scheme_end + 3);
  if (const auto at = rest.find('#'); at != std::string_view::npos)
    return bad_url("the URL contains '#'; in a password, write it as %23");

  std::string_view query;
  if (const auto at = rest.find('?'); at != std::string_view::npos) {
    query = rest.substr(at + 1);
    rest = rest.substr(0, at);
  }
  std::string_view path;
  // An unencoded "/" in the password puts the "@" into the path; report that specifically.
  if (const auto at = rest.find('/'); at != std::string_view::npos) {
    path = rest.substr(at + 1);
    rest = rest.substr(0, at);
    if (path.find('@') != std::string_view::npos)
      return bad_url("the URL has an '@' after a '/'; percent-encode both in a password");
  }
  if (const auto at = rest.rfind('@'); at != std::string_view::npos) {
    SYZYGY_TRY(take_login(rest.substr(0, at), url));
    rest = rest.substr(at + 1);
  }
  SYZYGY_TRY(take_hosts(rest, url));
  if (!path.empty()) {
    const auto database = number_of<unsigned>(path, 10'000);
    if (!database) return bad_url("the text after '/' must be a database number from 0 to 10000");
    url.database = *database;
  }
  SYZYGY_TRY(take_options(query, url));
  SYZYGY_TRY(check_combination(url));
  return url;
}

}  // namespace syzygy::store
