// receiver.h - one [[notify]] table of the configuration: where to send notifications, and which ones. Plain values.
//
// A URL may be a secret, as Slack's are, so display only shown_as().
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/alerts.h"
#include "base/result.h"

namespace syzygy::notify {

enum class Kind : std::uint8_t {
  kWaits,
  kLost,
  kFailed,
  kIndeterminate,
  kApplied,
  kGate,
  kStuck,
  kOverdue,
  kRejected,
  kBackfill,
  kIncompatible,
  kTest,
  kStore,
};
inline constexpr std::array<std::string_view, 13> kKinds = {
    "waits",   "lost",     "failed",   "indeterminate", "applied", "gate", "stuck",
    "overdue", "rejected", "backfill", "incompatible",  "test",    "store"};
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

// Accepts http and https URLs without a user name. An error's message is the end of a sentence, and never contains the
// URL.
Result<Url> read_url(std::string_view text);

struct Receiver {
  std::string address;  // as written
  Url url;
  Format format = Format::kJson;
  std::vector<Kind> kinds = {Kind::kWaits,    Kind::kLost,         Kind::kFailed,  Kind::kIndeterminate,
                             Kind::kGate,     Kind::kStuck,        Kind::kOverdue, Kind::kRejected,
                             Kind::kBackfill, Kind::kIncompatible, Kind::kStore};
  std::vector<std::string> targets = {"*"};
  Duration waits_longer_than = api::kDefaultPatience;
  std::string secret;  // the signing key; empty: do not sign
  std::string ca;      // PEM; empty: the system's
  // Where `address`, `secret` and `ca` come from; empty: not from a file.
  std::string url_file;
  std::string secret_file;
  std::string ca_file;

  [[nodiscard]] std::string shown_as() const;  // "https://hooks.example.com"
  [[nodiscard]] bool wants(Kind kind, std::string_view target) const;
};

// Returns `receiver` with its files' current contents. An error starts with the key and never quotes a file.
Result<Receiver> with_files_read(Receiver receiver);

}  // namespace syzygy::notify
