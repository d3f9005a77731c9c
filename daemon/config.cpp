#include "daemon/config.h"

#include <fmt/format.h>
#include <unistd.h>

#include <toml++/toml.h>
#include <CLI/CLI.hpp>
#include <charconv>
#include <fstream>
#include <map>
#include <sstream>
#include <utility>

#include "access/credentials.h"
#include "address/address.h"
#include "base/duration.h"
#include "base/escaping.h"
#include "base/help_layout.h"
#include "base/join.h"
#include "base/name.h"
#include "base/text.h"
#include "base/text_decoding.h"
#include "daemon/build.h"
#include "store/open.h"
#include "transport/listen/address.h"

namespace syzygy::daemon {
namespace {

constexpr std::size_t kFileBytesMax = 1 << 20;
constexpr const char* kDefaultFile = "/etc/syzygy/syzygyd.toml";

std::unexpected<Error> bad(std::string message) {
  return failure(ErrorCode::kInvalidArgument, "CONFIG_INVALID", std::move(message));
}

// Parses "500ms", "15s", "2m" or "1h". The unit is required.
Result<Duration> read_duration(std::string_view text) {
  const auto parsed = parse_duration(text, {.max = std::chrono::days{365}});
  if (!parsed) {
    return bad("it must be a duration such as 500ms, 15s, 2m or 1h, at most a year");
  }
  return *parsed;
}

Result<std::size_t> read_count(std::string_view text, std::size_t min, std::size_t max) {
  std::size_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc{} || end != text.data() + text.size() || count < min || count > max) {
    return bad(fmt::format("it must be a number from {} to {}", min, max));
  }
  return count;
}

// A setting, given as --name, as SYZYGY_NAME, or as `name = ...` in the file.
struct Setting {
  std::string name;
  std::string value;  // the placeholder in --help; empty for a switch
  std::string help;
  std::string group;
  std::function<Result<void>(Config&, std::string_view)> set;
  bool list = false;  // may be given several times
};

using Set = std::function<Result<void>(Config&, std::string_view)>;

Set text(std::string Config::* field) {
  return [field](Config& config, std::string_view value) -> Result<void> {
    if (value.empty()) return bad("it must not be empty");
    config.*field = value;
    return {};
  };
}

Set duration(std::function<Duration&(Config&)> field, Duration min = Duration{1}) {
  return [field = std::move(field), min](Config& config, std::string_view value) -> Result<void> {
    const auto read = SYZYGY_TRY(read_duration(value));
    if (read < min) return bad(fmt::format("it must be at least {} ms", min.count()));
    field(config) = read;
    return {};
  };
}

Set count(std::function<std::size_t&(Config&)> field, std::size_t min, std::size_t max) {
  return [field = std::move(field), min, max](Config& config, std::string_view value) -> Result<void> {
    const auto read = SYZYGY_TRY(read_count(value, min, max));
    field(config) = read;
    return {};
  };
}

template <class Enum>
Set one_of(Enum Config::* field, std::map<std::string, Enum, std::less<>> values) {
  return [field, values = std::move(values)](Config& config, std::string_view value) -> Result<void> {
    const auto found = values.find(value);
    if (found == values.end()) {
      std::string known;
      for (const auto& [name, meaning] : values) append_item(known, ", ", name);
      return bad("it must be one of " + known);
    }
    config.*field = found->second;
    return {};
  };
}

std::vector<Setting> settings() {
  const std::string listen = "Listening";
  const std::string state = "State";
  const std::string rules = "Rules (for every target)";
  const std::string limits = "Limits";
  const std::string output = "Output";
  return {
      {"http", "HOST:PORT", "HTTP/JSON, metrics and dashboard; port 0 picks a free port [127.0.0.1:7410]", listen,
       text(&Config::http)},
      {"grpc", "HOST:PORT", "gRPC; port 0 picks a free port [127.0.0.1:7411]", listen, text(&Config::grpc)},
      {"tls-cert", "FILE", "the server's certificate chain in PEM, for both ports", listen,
       text(&Config::tls_cert_file)},
      {"tls-key", "FILE", "its private key in PEM, not encrypted", listen, text(&Config::tls_key_file)},
      {"tls-client-ca", "FILE",
       "the CA for client certificates on both ports, in PEM; list their names in the token file", listen,
       text(&Config::tls_client_ca_file)},
      {"token-file", "FILE",
       "the identities and roles for both ports (see syzygyd token add), or one bearer token with full access", listen,
       text(&Config::token_file)},
      {"insecure-listen", "", "allow listening on a non-loopback address without TLS or without a token", listen,
       [](Config& config, std::string_view value) -> Result<void> {
         if (value != "true" && value != "false") return bad("it must be true or false");
         config.insecure_listen = value == "true";
         return {};
       }},
      {"allow-host", "NAME", "an additional host name that browsers may use for a loopback daemon without a token",
       listen,
       [](Config& config, std::string_view value) -> Result<void> {
         if (value.empty() || value.find_first_of(" /:@") != std::string_view::npos) {
           return bad("it must be a host name without a port");
         }
         config.allowed_hosts.emplace_back(value);
         return {};
       },
       true},
      {"store", "KIND:WHERE",
       "where the state is stored: " + store::kinds_of_store() +
           " [sqlite:/var/lib/syzygy, or under $XDG_STATE_HOME if that is not writable]",
       state, text(&Config::store)},
      {"replay-dir", "DIR",
       "where to write a replay file if an invariant is violated [DIR/replay for sqlite:/DIR, otherwise under the "
       "default store's directory]",
       state, text(&Config::replay_directory)},
      {"poll", "DURATION", "how often to check a shared store for changes whose notification was missed [2s]", state,
       duration([](Config& c) -> Duration& { return c.poll; }, Duration{100})},
      {"lease", "DURATION", "how long a region may be unresponsive before it is considered lost [15s]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.lease; }, Duration{100})},
      {"lease-max", "DURATION", "the longest lease that a client may request [5m]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.lease_max; }, Duration{100})},
      {"lease-unfenced", "DURATION", "the lease of an applier that the target cannot fence [60s]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.lease_unfenced; }, Duration{100})},
      {"lock-delay", "DURATION", "how long to delay a takeover after an unfenced applier is lost [10s]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.lock_delay_unfenced; })},
      {"kill-after", "DURATION",
       "how long clients wait for a stopped command before killing it; the lock delay must be longer [3s]", rules,
       duration([](Config& c) -> Duration& { return c.kill_after; })},
      {"linger", "DURATION", "how long a finished round answers late and retrying callers [10m]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.linger; })},
      {"decline", "DURATION", "how long a region that could not reach the database is not elected [5s]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.decline; })},
      {"timeout", "DURATION", "how long a region waits if its request has no timeout [30m]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.wait_default; })},
      {"presence-lease", "DURATION", "how long an instance may not report before it is considered silent [90s]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.presence_lease; }, Duration{1'000})},
      {"expire-after", "DURATION",
       "how long until a silent instance counts as stopped, unless its target sets that [0: never]", rules,
       duration([](Config& c) -> Duration& { return c.rounds.expire_after; }, Duration{0})},
      {"barrier-lease", "DURATION", "the same as --lease, for plain barriers [60s]", rules,
       duration([](Config& c) -> Duration& { return c.barriers.lease; }, Duration{100})},
      {"barrier-linger", "DURATION", "the same as --linger, for plain barriers [10m]", rules,
       duration([](Config& c) -> Duration& { return c.barriers.linger; })},
      {"parties-max", "N", "maximum regions per round [1000]", limits,
       [](Config& config, std::string_view value) -> Result<void> {
         const auto read = SYZYGY_TRY(read_count(value, 1, 100'000));
         config.rounds.parties_max = config.barriers.parties_max = read;
         return {};
       }},
      {"gathering-max", "N", "maximum waiting rounds per target [64]", limits,
       count([](Config& c) -> std::size_t& { return c.rounds.gathering_max; }, 1, 10'000)},
      {"waiters-max", "N", "maximum concurrent waiting calls [20000]", limits,
       count([](Config& c) -> std::size_t& { return c.waiters_max; }, 1, 1'000'000)},
      {"history-max", "N", "number of events kept per target; 0: all [50000]", limits,
       count([](Config& c) -> std::size_t& { return c.history_max; }, 0, 1'000'000'000)},
      {"drain", "DURATION", "how long shutdown waits for calls in progress [5s]", limits,
       duration([](Config& c) -> Duration& { return c.drain; }, Duration{0})},
      {"port-file", "FILE", "written when both ports are ready: two lines, http=HOST:PORT and grpc=HOST:PORT", output,
       text(&Config::port_file)},
      {"log-format", "FORMAT", "logfmt or json, to stderr [logfmt]", output,
       one_of(&Config::log_format, {{"logfmt", LogFormat::kLogfmt}, {"json", LogFormat::kJson}})},
      {"log-level", "LEVEL", "debug, info, warning or error [info]", output,
       one_of(&Config::log_level, {{"debug", LogLevel::kDebug},
                                   {"info", LogLevel::kInfo},
                                   {"warning", LogLevel::kWarning},
                                   {"error", LogLevel::kError}})},
  };
}

constexpr const char* kFooter = R"(Examples:
  syzygyd                                          embedded store, loopback only: HTTP 7410, gRPC 7411
  syzygyd --store sqlite:/var/lib/syzygy --http 127.0.0.1:7410 --grpc 127.0.0.1:7411
  syzygyd --http 0.0.0.0:7410 --grpc 0.0.0.0:7411 --tls-cert server.pem --tls-key server.key --token-file token
  syzygyd store check --store redis://cache/       check a store before using it
  SYZYGY_LEASE=30s syzygyd --config /etc/syzygy/syzygyd.toml

Every flag is also an environment variable (--tls-cert: SYZYGY_TLS_CERT) and a key of the file (tls-cert = "server.pem").
Flags override the environment, which overrides the file.

Exit codes: 0 clean shutdown, 2 usage or configuration error, 65 the store is damaged or from a newer version,
69 a port or the state directory is unavailable, 128+n a second signal n forced an immediate exit.)";

std::string variable_of(const std::string& name) {
  std::string variable = "SYZYGY_";
  for (const char c : name) variable += c == '-' ? '_' : to_upper(c);
  return variable;
}

Result<std::string> read_file(const std::string& path, std::string_view what) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) {
    return bad(
        fmt::format("Cannot read the {} {}: it is a directory. Specify a file.", what, ascii_excerpt(path, 200)));
  }
  std::ifstream in(path, std::ios::binary);
  if (!in) {
    return bad(fmt::format("Cannot read the {} {}: {}. Check the path and its permissions.", what,
                           ascii_excerpt(path, 200), std::system_category().message(errno)));
  }
  std::string content(kFileBytesMax + 1, '\0');
  in.read(content.data(), static_cast<std::streamsize>(content.size()));
  content.resize(static_cast<std::size_t>(in.gcount()));
  if (content.size() > kFileBytesMax) {
    return bad(
        fmt::format("The {} {} is larger than 1 MiB. Check that the path is correct.", what, ascii_excerpt(path, 200)));
  }
  return content;
}

// A string or a list of strings; empty for any other value.
std::vector<std::string> strings_of(const toml::node& node) {
  if (const auto* one = node.as_string()) return {one->get()};
  std::vector<std::string> texts;
  if (const auto* many = node.as_array()) {
    for (const toml::node& item : *many) {
      const auto* one = item.as_string();
      if (one == nullptr) return {};
      texts.push_back(one->get());
    }
  }
  return texts;
}

Result<void> set_kinds(notify::Receiver& receiver, const std::vector<std::string>& kinds) {
  receiver.kinds.clear();
  for (const std::string& kind : kinds) {
    const auto found = std::ranges::find(notify::kKinds, kind);
    if (found == notify::kKinds.end() || kind == "test") {
      return bad(
          "kinds must be waits, lost, failed, indeterminate, applied, gate, stuck, overdue, rejected, backfill, "
          "store or incompatible, not \"" +
          ascii_excerpt(kind) + "\"");
    }
    receiver.kinds.push_back(static_cast<notify::Kind>(found - notify::kKinds.begin()));
  }
  return {};
}

Result<void> set_receiver_key(notify::Receiver& receiver, const std::string& name,
                              const std::vector<std::string>& texts) {
  if (texts.empty()) return bad(ascii_excerpt(name) + " must be a string, or a list of strings for kinds and targets");
  if (name == "kinds") return set_kinds(receiver, texts);
  const std::string& text = texts.front();
  if (name == "targets") {
    receiver.targets = texts;
  } else if (name == "url") {
    receiver.address = text;
    auto url = notify::read_url(text);
    if (!url) return bad("url " + url.error().message);
    receiver.url = *std::move(url);
  } else if (name == "format") {
    if (text != "json" && text != "slack") return bad("format must be json or slack");
    receiver.format = text == "slack" ? notify::Format::kSlack : notify::Format::kJson;
  } else if (name == "waits_longer_than") {
    const auto duration = read_duration(text);
    if (!duration) return bad("waits_longer_than: " + duration.error().message);
    receiver.waits_longer_than = *duration;
  } else if (name == "url_file" || name == "secret_file" || name == "ca_file") {
    if (text.empty()) return bad(name + " must not be empty");
    (name == "url_file" ? receiver.url_file : name == "ca_file" ? receiver.ca_file : receiver.secret_file) = text;
  } else {
    return bad(
        ascii_excerpt(name) +
        " is not a valid key; the keys are url, url_file, format, kinds, targets, waits_longer_than, secret_file and "
        "ca_file");
  }
  return {};
}

// Reads one [[notify]] table. The caller prefixes an error with the file and line.
Result<notify::Receiver> read_receiver(const toml::table& table) {
  notify::Receiver receiver;
  for (const auto& [key, node] : table) {
    std::string name(key.str());
    std::ranges::replace(name, '-', '_');
    SYZYGY_TRY(set_receiver_key(receiver, name, strings_of(node)));
  }
  if (receiver.address.empty() && receiver.url_file.empty()) return bad("url is missing; set url or url_file");
  if (!receiver.address.empty() && !receiver.url_file.empty()) return bad("url and url_file are both set; remove one");
  return notify::with_files_read(std::move(receiver));
}

// Returns the file's values as strings, by name. Errors name the file and, if known, the line.
Result<std::map<std::string, std::vector<std::string>>> read_toml(const std::string& path,
                                                                  const std::vector<Setting>& known,
                                                                  std::vector<notify::Receiver>& receivers) {
  const auto content = SYZYGY_TRY(read_file(path, "configuration file"));
  toml::table table;
  try {
    table = toml::parse(content, path);
  } catch (const toml::parse_error& e) {
    return bad(
        fmt::format("{}:{}: {}. Correct the TOML syntax on that line.", path, e.source().begin.line, e.description()));
  }
  std::map<std::string, std::vector<std::string>> values;
  for (const auto& [key, node] : table) {
    std::string name(key.str());
    const std::string where = fmt::format("{}:{}: {}", path, node.source().begin.line, ascii_excerpt(name));
    std::ranges::replace(name, '_', '-');
    if (values.contains(name)) return bad(where + " is set twice, with dashes and with underscores. Remove one.");
    if (name == "notify") {
      const toml::array* tables = node.as_array();
      for (std::size_t i = 0; tables != nullptr && i < tables->size(); ++i) {
        const toml::table* one = tables->get(i)->as_table();
        const Result<notify::Receiver> receiver =
            one == nullptr ? Result<notify::Receiver>(bad("each must be a table")) : read_receiver(*one);
        if (!receiver) {
          return bad(fmt::format("{}:{}: [[notify]]: {}.", path, tables->get(i)->source().begin.line,
                                 receiver.error().message));
        }
        receivers.push_back(*receiver);
      }
      if (tables == nullptr) return bad(where + " must be an array of tables. Write [[notify]], followed by its keys.");
      continue;
    }
    const auto setting = std::ranges::find(known, name, &Setting::name);
    if (setting == known.end())
      return bad(where + " is not a valid key. The keys are the flags in syzygyd --help, without the leading dashes.");
    std::vector<std::string>& texts = values[name];
    const auto add = [&](const toml::node& item) -> bool {
      if (const auto* string = item.as_string()) {
        texts.push_back(string->get());
      } else if (const auto* integer = item.as_integer()) {
        texts.push_back(std::to_string(integer->get()));
      } else if (const auto* boolean = item.as_boolean()) {
        texts.emplace_back(boolean->get() ? "true" : "false");
      } else {
        return false;
      }
      return true;
    };
    bool understood = true;
    if (const auto* array = node.as_array(); array != nullptr && setting->list) {
      for (const toml::node& item : *array) understood = understood && add(item);
    } else {
      understood = add(node);
    }
    if (!understood) {
      return bad(where +
                 (setting->list ? " must be a list of strings." : " must be a string, a number, true or false."));
    }
  }
  return values;
}

bool writable_or_creatable(const std::filesystem::path& directory) {
  std::error_code error;
  if (std::filesystem::exists(directory, error)) return ::access(directory.c_str(), W_OK | X_OK) == 0;
  return ::access(directory.parent_path().c_str(), W_OK | X_OK) == 0;
}

Result<std::string> default_directory(const Environment& environment) {
  if (writable_or_creatable("/var/lib/syzygy")) return "/var/lib/syzygy";
  const auto set = [&](const char* name) -> const char* {
    const char* value = environment(name);
    return value != nullptr && *value != '\0' ? value : nullptr;
  };
  if (const char* state = set("XDG_STATE_HOME")) return fmt::format("{}/syzygy", state);
  if (const char* home = set("HOME")) return fmt::format("{}/.local/state/syzygy", home);
  return bad(
      "Cannot choose a state directory: /var/lib/syzygy is not writable, and neither XDG_STATE_HOME nor HOME "
      "is set. Specify one with --store sqlite:/DIR.");
}

Result<void> check_listening(const Config& config) {
  for (const auto& [flag, text] : {std::pair{"--http", &config.http}, std::pair{"--grpc", &config.grpc}}) {
    const auto address = transport::parse_address(*text);
    if (!address) return bad(fmt::format("{}: {}", flag, address.error().message));
    if (transport::is_loopback(address->host) || config.insecure_listen || (config.tls && !config.token.empty())) {
      continue;
    }
    std::string lacks;
    if (!config.tls) lacks = "TLS (--tls-cert, --tls-key)";
    if (config.token.empty()) append_item(lacks, " and ", "a token (--token-file)");
    return bad(fmt::format(
        "{} {} is reachable from other machines and requires {}. Add the missing flags, or listen on 127.0.0.1. To "
        "skip this check, use --insecure-listen; anyone who can reach an unprotected port can control your migrations.",
        flag, ascii_excerpt(*text, 200), lacks));
  }
  return {};
}

Result<void> check_rules(const Config& config) {
  if (config.rounds.lock_delay_unfenced <= config.kill_after) {
    return bad(fmt::format(
        "--lock-delay ({} ms) must be longer than --kill-after ({} ms): a stopped command can run for that "
        "long, and must have exited before another party takes over. Raise --lock-delay or lower --kill-after.",
        config.rounds.lock_delay_unfenced.count(), config.kill_after.count()));
  }
  if (config.rounds.lease > config.rounds.lease_max) {
    return bad(fmt::format("--lease ({} ms) is longer than --lease-max ({} ms). Lower --lease or raise --lease-max.",
                           config.rounds.lease.count(), config.rounds.lease_max.count()));
  }
  return store::check_store(config.store);
}

// `syzygyd store ...`, beside the flags of the daemon itself.
struct StoreFlags {
  CLI::App* check;
  CLI::App* migrate;
  CLI::App* reopen;
  CLI::App* upgrade;
  CLI::App* store;

  [[nodiscard]] StoreCommand::Kind chosen() const {
    if (check->parsed()) return StoreCommand::Kind::kCheck;
    if (migrate->parsed()) return StoreCommand::Kind::kMigrate;
    if (upgrade->parsed()) return StoreCommand::Kind::kUpgrade;
    return reopen->parsed() ? StoreCommand::Kind::kReopen : StoreCommand::Kind::kNone;
  }

  // Returns the error if `store` has no valid subcommand, and otherwise an empty string.
  [[nodiscard]] std::string what_is_wrong() const {
    if (!store->parsed() || chosen() != StoreCommand::Kind::kNone) return {};
    const std::vector<std::string> given = store->remaining();
    return (given.empty() ? "store requires a subcommand"
                          : fmt::format("unknown store subcommand \"{}\"", given.front())) +
           ": use check, upgrade, migrate or reopen. See syzygyd store --help.";
  }
};

StoreFlags add_store_commands(CLI::App& app, StoreCommand& command) {
  CLI::App* store = app.add_subcommand("store", "Check, upgrade, migrate or reopen a store");
  store->require_subcommand(1);
  StoreFlags flags{};
  flags.store = store;
  const auto output = [&command](CLI::App* to) {
    to->add_option_function<std::string>(
          "--output", [&command](const std::string& value) { command.json = value == "json"; }, "text or json [text]")
        ->check(CLI::IsMember({"text", "json"}))
        ->type_name("FORMAT");
  };
  const std::string url = "KIND:WHERE";
  flags.check = store->add_subcommand("check", "Connect to a store and check its configuration");
  flags.check->add_option("--store", command.store, store::kinds_of_store() + " [the daemon's own]")->type_name(url);
  output(flags.check);
  flags.check->footer(
      R"(Checks privileges, settings, version, clock and latency by writing a test record. If the store does not exist
yet, it is created.

Exit codes: 0 passed, possibly with warnings; 1 a check failed; 2 usage; 65 damaged or from a newer version;
69 unreachable or access denied; 75 locked by a daemon (sqlite only; check that daemon's /readyz).)");
  flags.migrate = store->add_subcommand("migrate", "Copy all state to an empty store, and verify the copy");
  flags.migrate->add_option("--from", command.from, "the current store")->type_name(url)->required();
  flags.migrate->add_option("--to", command.to, "an empty store: " + store::kinds_of_store())
      ->type_name(url)
      ->required();
  output(flags.migrate);
  flags.migrate->footer(
      R"(First stop every daemon that uses either store; the command refuses to run otherwise. If it is interrupted, rerun it
to resume. The old store keeps its data, but daemons refuse to use it afterwards.

Exit codes: 0 moved; 2 usage; 65 damaged or from a newer version; 69 unreachable or access denied; 75 in use.)");
  flags.reopen = store->add_subcommand("reopen", "Undo a store migration by reopening the old store");
  flags.reopen->add_option("--store", command.store, "the store that was --from")->type_name(url)->required();
  flags.reopen->footer(
      "Use this only before a daemon has used the new store, because its changes are not copied back.");
  flags.upgrade = store->add_subcommand("upgrade", "Let the daemons of a shared store use the newest record format");
  flags.upgrade->add_option("--store", command.store, "the store that the daemons share")->type_name(url)->required();
  flags.upgrade->footer(
      "A daemon does this when it starts, so it is needed only if the store was read-only then. The daemons can keep "
      "running. It cannot be undone.");
  return flags;
}

Result<void> read_tokens(Config& config) {
  const std::string path = ascii_excerpt(config.token_file, 200);
  const auto unusable = [&](const std::string& why) {
    return bad(
        fmt::format("{}: {}. Add a token with `syzygyd token add`, or write one line of 16 to 4096 printable "
                    "characters without spaces (`openssl rand -hex 32`).",
                    path, why));
  };
  const auto bytes = SYZYGY_TRY(read_file(config.token_file, "token file"));
  const auto text = decode_text(bytes);
  if (!text) return unusable("the file " + text.error());
  const auto file = access::read_token_file(*text);
  if (!file) return unusable(file.error().message);
  if (file->credentials.empty()) {
    return unusable("the file has no token" + (file->warnings.empty() ? "" : "; " + file->warnings.front()));
  }
  config.token.clear();
  bool certificates = false;
  for (const std::string& line : file->credentials) {
    append_item(config.token, "\n", line);
    certificates = certificates || (access::is_entry(line) && access::read_entry(line)->by_certificate());
  }
  if (certificates && config.tls_client_ca_file.empty()) {
    return bad(fmt::format("{} identifies clients by certificate. Specify their CA with --tls-client-ca.", path));
  }
  config.token_warnings = file->warnings;
  return {};
}

// `syzygyd token ...`.
void add_token_commands(CLI::App& app, TokenCommand& command) {
  using Kind = TokenCommand::Kind;
  CLI::App* token = app.add_subcommand("token", "Add, list or remove identities in the token file");
  token->require_subcommand(1);
  const auto one = [&](const char* name, const char* help, Kind kind) {
    CLI::App* sub = token->add_subcommand(name, help);
    sub->add_option("--token-file", command.file, "The file [the daemon's own]")->type_name("FILE");
    sub->callback([&command, kind] { command.kind = kind; });
    return sub;
  };
  CLI::App* add = one("add", "Create a token and print it once; the file stores only its hash", Kind::kAdd);
  add->add_option("name", command.name, "Name of the identity, e.g. eu-west")->required();
  add->add_option(
         "--role", command.role,
         "viewer (reads status), reporter (reports instances), party (a region; joins rounds), operator (aborts and "
         "resolves rounds), admin")
      ->check(CLI::IsMember({"viewer", "reporter", "party", "operator", "admin"}))
      ->type_name("ROLE");
  add->add_option("--targets", command.targets, "The targets and barriers that it may use: orders-*,billing; all: '*'")
      ->type_name("PATTERNS");
  add->add_option("--certificate", command.certificate,
                  "Instead of a token, accept a client certificate with this name (needs --tls-client-ca)")
      ->type_name("NAME");
  add->footer(R"(Example:
  syzygyd token add eu-west --role party --targets 'orders-*' --token-file /etc/syzygy/tokens > eu-west.token

To rotate a token, add a second one with the same name. A running daemon loads it within two seconds.)");
  one("list", "List the identities", Kind::kList);
  CLI::App* remove = one("remove", "Remove an identity", Kind::kRemove);
  remove->add_option("name", command.name, "Name of the identity")->required();
  remove->add_flag("--older", command.older, "Remove only the older of its two tokens");
}

}  // namespace

Result<void> read_secrets(Config& config) {
  if (config.tls_cert_file.empty() != config.tls_key_file.empty()) {
    return bad("--tls-cert and --tls-key must be used together. Add the missing one.");
  }
  if (!config.tls_cert_file.empty()) {
    auto certificate = SYZYGY_TRY(read_file(config.tls_cert_file, "TLS certificate"));
    auto key = SYZYGY_TRY(read_file(config.tls_key_file, "TLS key"));
    config.tls = transport::Tls{std::move(certificate), std::move(key)};
    if (!config.tls_client_ca_file.empty()) {
      auto ca = SYZYGY_TRY(read_file(config.tls_client_ca_file, "client CA"));
      config.tls->client_ca = ca.empty() ? "-" : std::move(ca);
    }
    if (auto ok = transport::check(*config.tls); !ok) {
      return bad(fmt::format("{} (--tls-cert {}, --tls-key {})", ok.error().message,
                             ascii_excerpt(config.tls_cert_file, 200), ascii_excerpt(config.tls_key_file, 200)));
    }
  }
  if (!config.tls_client_ca_file.empty() && !config.tls) {
    return bad(
        "--tls-client-ca requires --tls-cert and --tls-key, because client certificates need TLS. Add both flags.");
  }
  return config.token_file.empty() ? Result<void>{} : read_tokens(config);
}

namespace {

using Values = std::map<std::string, std::vector<std::string>>;  // by the name of the setting

struct CommandLine {
  std::optional<std::string> help;  // the output of --help or --version; nothing else is set
  std::string file;
  std::string replay;
  Values flags;
  StoreCommand store;
  TokenCommand token;
  bool test_notify = false;
};

void add_settings(CLI::App& app, const std::vector<Setting>& known, Values& flags) {
  for (const Setting& setting : known) {
    const std::string flag = "--" + setting.name;
    if (setting.value.empty()) {
      app.add_flag_callback(
             flag, [&flags, name = setting.name] { flags[name] = {"true"}; }, setting.help)
          ->group(setting.group);
    } else {
      auto* option = app.add_option(flag, flags[setting.name], setting.help);
      option->type_name(setting.value)->group(setting.group)->expected(1);
      if (!setting.list) option->multi_option_policy(CLI::MultiOptionPolicy::Throw);
    }
  }
}

Result<CommandLine> read_command_line(int argc, const char* const* argv, const std::vector<Setting>& known) {
  CommandLine line;
  CLI::App app(
      "Syzygy's daemon: waits for a quorum of regions, elects one to apply the migrations, and reports the result to "
      "all.",
      "syzygyd");
  HelpLayout::install(app, /*column=*/34);
  app.footer(kFooter);
  app.set_version_flag("--version", build_text());
  app.add_option("--config", line.file, "configuration file [/etc/syzygy/syzygyd.toml, if it exists]")
      ->type_name("FILE")
      ->group("State");
  app.add_option("--replay", line.replay, "replay a frozen target's file from --replay-dir, print the events, and exit")
      ->type_name("FILE")
      ->group("State");
  add_settings(app, known, line.flags);
  const StoreFlags store_flags = add_store_commands(app, line.store);
  add_token_commands(app, line.token);
  CLI::App* test =
      app.add_subcommand("notify", "Test the notification receivers in the configuration file ([[notify]])");
  test->fallthrough();
  bool tests = false;
  test->add_flag("--test", tests, "Send one message to each receiver, and print the result")->required();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    if (e.get_exit_code() != 0) {
      const std::string wrong = store_flags.what_is_wrong();
      return bad(wrong.empty() ? e.what() : wrong);
    }
    std::ostringstream out;
    (void)app.exit(e, out, out);
    line.help = out.str();
    return line;
  }
  line.store.kind = store_flags.chosen();
  line.test_notify = test->parsed();
  return line;
}

// nullopt if the variable is unset or blank.
std::optional<std::string> from_environment(const Environment& environment, const std::string& name) {
  const char* value = environment(variable_of(name).c_str());
  const std::string_view trimmed = trim(value == nullptr ? "" : value);
  return trimmed.empty() ? std::nullopt : std::optional<std::string>(trimmed);
}

// Empty if there is none.
std::string configuration_file(const CommandLine& line, const Environment& environment) {
  if (!line.file.empty()) return line.file;
  if (auto named = from_environment(environment, "config")) return *std::move(named);
  std::error_code ignored;
  return std::filesystem::exists(kDefaultFile, ignored) ? kDefaultFile : "";
}

// Takes each setting from its flag, else from the environment, else from the file.
Result<Config> merge_settings(const std::vector<Setting>& known, const CommandLine& line,
                              const Environment& environment) {
  Config config;
  config.file = configuration_file(line, environment);
  Values from_file;
  if (!config.file.empty()) from_file = SYZYGY_TRY(read_toml(config.file, known, config.receivers));
  for (const Setting& setting : known) {
    std::vector<std::string> values;
    std::string source;
    if (const auto flag = line.flags.find(setting.name); flag != line.flags.end() && !flag->second.empty()) {
      values = flag->second;
      source = "--" + setting.name;
    } else if (const auto variable = from_environment(environment, setting.name)) {
      values = {*variable};
      source = variable_of(setting.name);
    } else if (const auto found = from_file.find(setting.name); found != from_file.end()) {
      values = found->second;
      source = fmt::format("{} in {}", setting.name, config.file);
    }
    for (const std::string& value : values) {
      if (auto ok = setting.set(config, value); !ok) {
        return bad(fmt::format("{} is \"{}\": {}.", source, ascii_excerpt(value, 200), ok.error().message));
      }
    }
  }
  return config;
}

Result<Parsed> for_store_migration(StoreCommand store) {
  for (const auto& [flag, url] : {std::pair{"--from", &store.from}, std::pair{"--to", &store.to}}) {
    if (auto ok = store::check_store(*url); !ok) return bad(fmt::format("{}: {}", flag, ok.error().message));
  }
  return Parsed{std::nullopt, {}, 0, {}, std::move(store)};
}

Result<Parsed> for_store_command(StoreCommand store, const Config& config) {
  if (store.store.empty()) store.store = config.store;
  SYZYGY_TRY(store::check_store(store.store));
  return Parsed{std::nullopt, {}, 0, {}, std::move(store)};
}

Result<Parsed> for_token_command(TokenCommand token, const Config& config) {
  if (token.file.empty()) token.file = config.token_file;
  if (token.file.empty())
    return bad("no token file is configured. Specify the daemon's token file with --token-file FILE.");
  return Parsed{std::nullopt, {}, 0, {}, {}, std::move(token)};
}

Result<Parsed> for_notify_test(Config config) {
  if (!config.receivers.empty()) return Parsed{std::move(config), {}, 0, {}, {}, {}, true};
  if (config.file.empty())
    return bad("no configuration file was found. Specify one that has a [[notify]] table with --config FILE.");
  return bad("there is no [[notify]] in " + ascii_excerpt(config.file, 200) + ". Add a [[notify]] table with a url.");
}

Result<Parsed> for_serving(Config config, const Environment& environment) {
  if (config.replay_directory.empty()) {
    std::string directory = store::directory_of_store(config.store);
    // Best effort: a daemon whose store is elsewhere may run where there is no directory to write to.
    if (directory.empty()) directory = default_directory(environment).value_or("");
    if (!directory.empty()) config.replay_directory = directory + "/replay";
  }
  for (const auto& check : {read_secrets(config), check_rules(config)}) {
    if (!check) return std::unexpected(check.error());
  }
  SYZYGY_TRY(check_listening(config));
  return Parsed{std::move(config), {}, 0};
}

Result<Parsed> choose_command(int argc, const char* const* argv, const Environment& environment) {
  const std::vector<Setting> known = settings();
  auto line = SYZYGY_TRY(read_command_line(argc, argv, known));
  if (line.help) return Parsed{std::nullopt, *line.help, 0};
  if (!line.replay.empty()) return Parsed{std::nullopt, {}, 0, line.replay};
  if (line.store.kind == StoreCommand::Kind::kMigrate) return for_store_migration(std::move(line.store));

  auto config = SYZYGY_TRY(merge_settings(known, line, environment));
  if (line.token.kind != TokenCommand::Kind::kNone) return for_token_command(std::move(line.token), config);
  if (line.test_notify) return for_notify_test(std::move(config));
  if (config.store.empty()) {
    const auto directory = SYZYGY_TRY(default_directory(environment));
    config.store = "sqlite:" + directory;
    config.store_chosen = true;
  }
  if (line.store.kind != StoreCommand::Kind::kNone) return for_store_command(std::move(line.store), config);
  return for_serving(std::move(config), environment);
}

}  // namespace

Parsed parse(int argc, const char* const* argv, const Environment& environment) {
  auto parsed = choose_command(argc, argv, environment);
  if (parsed) return *std::move(parsed);
  const std::string message = sanitize_line(address::without_passwords(parsed.error().message, {argv, argv + argc}));
  return {std::nullopt, "syzygyd: " + message + "\nRun syzygyd --help for usage.\n", kExitUsage};
}

}  // namespace syzygy::daemon
