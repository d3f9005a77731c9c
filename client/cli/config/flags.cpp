#include "client/cli/config/flags.h"

#include <algorithm>
#include <cctype>
#include <string_view>

#include "address/address.h"
#include "base/name.h"

namespace syzygy::cli {
namespace {

std::string key_of(const std::string& flag) {  // "--lock-timeout" -> "lock_timeout"
  std::string key = flag.substr(2);
  std::ranges::replace(key, '-', '_');
  return key;
}

std::string variable_of(const std::string& key) {
  std::string name = "SYZYGY_";
  for (const char c : key) name.push_back(static_cast<char>(std::toupper(static_cast<unsigned char>(c))));
  return name;
}

// `too_long`: it is a duration, and longer than the limit.
std::optional<Duration> read_duration(const std::string& text, bool& too_long) {
  static const std::map<std::string, std::int64_t> kUnits{
      {"ms", 1}, {"s", 1'000}, {"m", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};
  constexpr std::int64_t kMax = std::int64_t{30} * 86'400'000;
  std::int64_t total = 0;
  std::size_t at = 0;
  if (text.empty()) return std::nullopt;
  while (at < text.size()) {
    std::int64_t value = 0;
    const std::size_t digits = at;
    while (at < text.size() && std::isdigit(static_cast<unsigned char>(text[at])) != 0) {
      value = value * 10 + (text[at++] - '0');
      if (value > kMax) value = kMax + 1;
    }
    if (at == digits) return std::nullopt;
    std::string unit;
    while (at < text.size() && std::isalpha(static_cast<unsigned char>(text[at])) != 0) unit.push_back(text[at++]);
    if (unit.empty() && digits == 0 && at == text.size()) unit = "s";
    const auto scale = kUnits.find(unit);
    if (scale == kUnits.end()) return std::nullopt;
    total = value > kMax / scale->second ? kMax + 1 : std::min(kMax + 1, total + value * scale->second);
  }
  too_long = total > kMax;
  if (too_long) return std::nullopt;
  return Duration{total};
}

}  // namespace

std::optional<Duration> parse_duration(const std::string& text) {
  bool too_long = false;
  return read_duration(text, too_long);
}

CLI::Option* Flags::text(const std::string& flag, std::string& value, const std::string& help) {
  return keep(flag, app_->add_option(flag, value, help)->type_name("TEXT"));
}

CLI::Option* Flags::command(const std::string& flag, std::string& value, const std::string& help) {
  commands_.insert(flag);
  return text(flag, value, help)->type_name("COMMAND");
}

CLI::Option* Flags::one_of(const std::string& flag, std::string& value, const std::string& help,
                           const std::set<std::string>& values) {
  return keep(flag, app_->add_option(flag, value, help)->check(CLI::IsMember(values)));
}

CLI::Option* Flags::yes(const std::string& flag, bool& value, const std::string& help) {
  return keep(flag, app_->add_flag(flag, value, help));
}

CLI::Option* Flags::list(const std::string& flag, std::vector<std::string>& values, const std::string& help) {
  return keep(flag, app_->add_option(flag, values, help)->delimiter(',')->type_name("A,B,..."));
}

CLI::Option* Flags::each(const std::string& flag, std::vector<std::string>& values, const std::string& help) {
  return keep(flag, app_->add_option(flag, values, help)->allow_extra_args(false)->type_name("TEXT"));
}

CLI::Option* Flags::duration(const std::string& flag, Duration& value, const std::string& help) {
  return keep(flag, duration_argument(flag, value, help));
}

CLI::Option* Flags::duration_argument(const std::string& flag, Duration& value, const std::string& help) {
  CLI::Option* option = app_->add_option_function<std::string>(
      flag,
      [&value, flag](const std::string& text) {
        bool too_long = false;
        const auto parsed = read_duration(text, too_long);
        if (too_long) {
          throw CLI::ValidationError(flag, printable(text) + " is longer than 30 days, which is the most");
        }
        if (!parsed)
          throw CLI::ValidationError(flag, "\"" + printable(text) + "\" is no duration; write 30s, 500ms, 2h or 1h30m");
        value = *parsed;
      },
      help);
  return option->type_name("DURATION");
}

std::string Flags::fill(const std::function<const char*(const std::string&)>& environment,
                        const Configured& configured) {
  for (const auto& [flag, option] : options_) {
    if (option->count() > 0) continue;
    const std::string key = key_of(flag);
    std::string source;
    std::vector<std::string> values;
    const char* const set = environment(variable_of(key));
    // A secret that was made with `echo` ends with a line break.
    if (const std::string_view value = address::trimmed(set == nullptr ? "" : set); !value.empty()) {
      source = variable_of(key);
      if (value.size() > 1 && value.front() == value.back() && (value.front() == '"' || value.front() == '\'')) {
        return source +
               " has quotes around its value, which are part of it: an env file (docker run --env-file) takes "
               "them as they are; leave them out";
      }
      values.emplace_back(value);
    } else if (auto told = configured(key)) {
      source = "the key " + key + " in syzygy.toml";
      if (commands_.contains(flag)) {
        return source + " is not allowed, because a change to the repository could then run any command. Use " + flag +
               " or " + variable_of(key);
      }
      values = std::move(*told);
      if (values.empty()) return source + " is neither text, a number, true or false, nor a list of texts";
    } else {
      continue;
    }
    try {
      for (const std::string& value : values) option->add_result(value);
      option->run_callback();
    } catch (const CLI::Error& error) {
      return source + ": " + error.what();
    }
  }
  return {};
}

void Flags::keys(std::set<std::string>& into) const {
  for (const auto& [flag, option] : options_) into.insert(key_of(flag));
}

CLI::Option* Flags::keep(const std::string& flag, CLI::Option* option) {
  options_.emplace_back(flag.substr(0, flag.find(',')), option);
  return option;
}

std::pair<CLI::App*, Flags*> add_command(Commands& commands, CLI::App& parent, const std::string& name,
                                         const std::string& help) {
  CLI::App* sub = parent.add_subcommand(name, help);
  const std::string path = parent.get_parent() == nullptr ? name : parent.get_name() + " " + name;
  return {sub, &commands.flags.emplace(path, Flags(sub)).first->second};
}

void add_daemon(Flags& flags, Settings& s) {
  flags.text("--daemon", s.daemon, "Where syzygyd answers gRPC: host:port, several separated by commas")
      ->capture_default_str();
  flags.yes("--tls", s.tls, "Speak TLS with the daemon");
  flags.text("--ca-file", s.ca_file, "PEM file of the authority that signed the daemon's certificate (implies --tls)");
  flags.text("--cert-file", s.cert_file, "PEM file with a certificate of our own, where that says who we are");
  flags.text("--key-file", s.key_file, "PEM file with its key");
  flags.text("--server-name", s.server_name, "The name that the daemon's certificate must carry");
  flags.text("--token-file", s.token_file, "File that holds the bearer token");
  flags.yes("--insecure-token", s.insecure_token, "Send the token without TLS to other machines, too");
  flags.duration("--connect-timeout", s.connect_timeout, "How long to wait for the first answer of any daemon [30s]");
}
void add_output(Flags& flags, Settings& s) {
  flags.one_of("--output", s.output, "How to print: text or json", {"text", "json"})->capture_default_str();
}
void add_target(Flags& flags, Settings& s) {
  flags.text("--target", s.target, "The name that the clusters share for this application's schema, e.g. orders-prod");
}
void add_party(Flags& flags, Settings& s) {
  flags.text("--party", s.party, "The name of this cluster, e.g. eu-west; never a host's or a pod's");
}
void add_round(Flags& flags, Settings& s) {
  add_target(flags, s);
  add_party(flags, s);
  flags.number("--quorum", s.quorum, "How many clusters must be here before anything is applied");
  flags.list("--expect", s.expect, "Exactly which clusters must be here, instead of --quorum");
  flags.text("--release", s.release, "The release that is being deployed");
  flags.duration("--timeout", s.timeout, "How long to wait for the others; never cuts off a running apply [30m]");
  flags.duration("--lease", s.lease, "After which silence the others go on without this process [the daemon's: 15s]");
  flags.yes("--voter-only", s.voter_only, "Count towards the quorum, but never apply");
  flags.one_of("--on-divergence", s.on_divergence, "When parties hold different plans: wait or fail", {"wait", "fail"})
      ->capture_default_str();
  flags.text("--result", s.result_file, "Write the outcome as JSON to this file");
}
void add_vote(Flags& flags, Settings& s) {
  flags.yes(
      "--vote", s.vote,
      "This cluster is through: its vote stands without this process, which ends at once where others are missing. "
      "Whose vote is the last one stays, and applies");
  flags.duration("--vote-for", s.vote_for, "How long a vote stands [7d]");
  flags.duration("--hold", s.hold,
                 "Keep post-deploy steps back for so long after the last instance of an older release has ended [0]");
  flags.yes("--unattended", s.unattended,
            "For scheduled runs: if no earlier release has reported, hold post-deploy steps until an operator runs "
            "syzygy presence confirm-gone --unreported");
}
void add_database(Flags& flags, Settings& s) {
  flags.text("--database", s.database, "postgresql://user@host/db or sqlite:///path/file.db");
  flags.command("--password-command", s.password_command,
                "Shell command that prints the database password, run for each new connection. Not read from "
                "syzygy.toml");
  flags.text("--application,--app", s.application, "Which application's schema in that database")
      ->capture_default_str();
}
void add_replicas(Flags& flags, Settings& s) {
  flags
      .each("--replica", s.replicas,
            "A standby of --database: check its locks before locking, and wait for its replay before reporting "
            "success; repeatable")
      ->type_name("URL");
}
void add_directory(Flags& flags, Settings& s) {
  flags.text("--dir", s.dir, "The migrations directory");
  flags.text("--format", s.format,
             "whose directory it is: golang-migrate, flyway, goose, dbmate, atlas, sqlx, prisma, diesel, supabase, "
             "sql-migrate, tern, node-pg-migrate or plain [recognised]");
  flags.each("--placeholder", s.placeholders, "NAME=VALUE of a placeholder of Flyway, over flyway.conf")
      ->check([](const std::string& value) {
        const auto equals = value.find('=');
        return equals != std::string::npos && equals != 0 ? std::string() : "write it as NAME=VALUE";
      });
}
void add_dialect(Flags& flags, Settings& s) {
  flags.one_of("--dialect", s.dialect, "postgresql or sqlite [by --database, else postgresql]",
               {"postgresql", "sqlite"});
}
void add_deployment(Flags& flags, Settings& s, const std::string& before, const std::string& after) {
  flags.yes("--pre-deploy", s.pre_deploy, before);
  flags.yes("--post-deploy", s.post_deploy, after);
}
void add_range(Flags& flags, Settings& s) {
  flags.text("--to", s.to, "Forwards, up to and including this migration");
  flags.text("--revert-to", s.revert_to, "Backwards: revert everything above this migration (zero: all)");
  flags.yes("--allow-out-of-order", s.allow_out_of_order, "Apply pending migrations below the highest applied one");
}
void add_stages(Flags& flags, Settings& s) {
  flags.text("--stages-after", s.stages.after,
             "Migrations up to this one are older than your use of stages: the next run applies them, whichever it is");
}
void add_actor(Flags& flags, Settings& s) {
  flags.text("--reason", s.reason, "Why: kept in the history");
  flags.text("--actor", s.actor, "Who does this [the user's name]");
}
void add_decision(Flags& flags, Settings& s) {
  add_actor(flags, s);
  add_daemon(flags, s);
  add_output(flags, s);
}

}  // namespace syzygy::cli
