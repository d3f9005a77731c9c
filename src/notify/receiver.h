// receiver.h - a [[notify]] of the daemon's configuration: where news goes, and which. Plain values.
//
// A URL may itself be a secret (Slack's are): what is shown is shown_as().
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace syzygy::notify {

enum class Kind : std::uint8_t { kWaits, kLost, kFailed, kIndeterminate, kApplied, kGate, kTest };
inline constexpr std::array<std::string_view, 7> kKinds = {"waits",   "lost", "failed", "indeterminate",
                                                           "applied", "gate", "test"};
constexpr std::string_view to_string(Kind kind) { return kKinds[static_cast<std::size_t>(kind)]; }

enum class Format : std::uint8_t { kJson, kSlack };

struct Url {
  bool tls = false;
  std::string host;  // an IPv6 address without its brackets
  std::string port;
  std::string target;  // path and query

  [[nodiscard]] std::string place() const;  // "hooks.example.com", "[::1]:8080"
  friend bool operator==(const Url&, const Url&) = default;
};

// http and https, without a user in it. The error's message is the rest of a sentence, and never holds the address.
Result<Url> read_url(std::string_view text);

struct Receiver {
  std::string address;  // as written
  Url url;
  Format format = Format::kJson;
  std::vector<Kind> kinds = {Kind::kWaits, Kind::kLost, Kind::kFailed, Kind::kIndeterminate, Kind::kGate};
  std::vector<std::string> targets = {"*"};
  Duration waits_longer_than{900'000};
  std::string secret;  // of the signature; empty: none
  std::string ca;      // PEM; empty: the system's
  // Where `address`, `secret` and `ca` come from; empty: not from a file.
  std::string url_file;
  std::string secret_file;
  std::string ca_file;

  [[nodiscard]] std::string shown_as() const;  // "https://hooks.example.com"
  [[nodiscard]] bool wants(Kind kind, std::string_view target) const;
};

// `receiver` with what its files hold now. The error begins with the key, and never quotes a file's content.
Result<Receiver> with_files_read(Receiver receiver);

}  // namespace syzygy::notify
