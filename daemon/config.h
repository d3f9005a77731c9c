// config.h - the daemon's settings. Flags override SYZYGY_* variables, which override syzygyd.toml.
//
// Everything is validated before any port or store is opened: unknown flags and keys, invalid values, and unprotected
// public addresses. The certificate, key and token files are also read here; their contents never appear in an error or
// log.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "daemon/store_command.h"
#include "daemon/token_command.h"
#include "notify/receiver.h"
#include "round/barrier.h"
#include "round/round.h"
#include "transport/listen/tls.h"

namespace syzygy::daemon {

enum class LogFormat { kLogfmt, kJson };
enum class LogLevel { kDebug, kInfo, kWarning, kError };

struct Config {
  std::string http = "127.0.0.1:7410";
  std::string grpc = "127.0.0.1:7411";
  std::string store;  // as store/open.h takes it; may hold a password: show address::redacted(store)
  std::string replay_directory;
  bool store_chosen = false;  // the default was used, which is logged

  std::string tls_cert_file;
  std::string tls_key_file;
  std::string tls_client_ca_file;
  std::string token_file;
  std::optional<transport::Tls> tls;  // read from those files
  std::string token;                  // the token file's credential lines (access/credentials.h)
  std::vector<std::string> token_warnings;
  bool insecure_listen = false;
  std::vector<std::string> allowed_hosts;

  std::vector<notify::Receiver> receivers;  // [[notify]]; only from the file

  std::string port_file;
  LogFormat log_format = LogFormat::kLogfmt;
  LogLevel log_level = LogLevel::kInfo;
  Duration drain{5'000};
  Duration poll{2'000};
  Duration kill_after{3'000};  // from SIGTERM to SIGKILL of a stopped child; the lock delay must be longer
  std::size_t waiters_max = 20'000;
  std::size_t history_max = 50'000;

  round::Settings rounds;
  barrier::Settings barriers;

  std::string file;  // the syzygyd.toml that was read; empty: none
};

// What main() must do: run with a configuration, run a subcommand, replay a file, or print a text and exit.
struct Parsed {
  std::optional<Config> config;
  std::string text;  // to stdout where code is 0, else to stderr
  int code = 0;
  std::string replay = {};   // if not empty, the file to replay
  StoreCommand store = {};   // run unless kNone
  TokenCommand token = {};   // run unless kNone
  bool test_notify = false;  // with `config`: send a test message to each receiver and exit
};

inline constexpr int kExitUsage = 2;  // flags, file, values, certificates, token

using Environment = std::function<const char*(const char* name)>;

// Reads certificate, key and tokens from the files that `config` names, and checks them.
Result<void> read_secrets(Config& config);

Parsed parse(int argc, const char* const* argv, const Environment& environment);

}  // namespace syzygy::daemon
