#include "client/cli/config/flags.h"

#include <algorithm>
#include <string_view>

#include "base/duration.h"
#include "base/name.h"
#include "base/text.h"

namespace syzygy::cli {
namespace {

std::string key_of(const std::string& flag) {  // "--lock-timeout" -> "lock_timeout"
  std::string key = flag.substr(2);
  std::ranges::replace(key, '-', '_');
  return key;
}

std::string variable_of(const std::string& key) {
  std::string name = "SYZYGY_";
  for (const char c : key) name.push_back(to_upper(c));
  return name;
}

constexpr DurationRules kFlagDurations{.max = kDurationMax, .bare_seconds = true};

}  // namespace

std::optional<Duration> parse_duration(const std::string& text) {
  const auto parsed = syzygy::parse_duration(text, kFlagDurations);
  return parsed ? std::optional(*parsed) : std::nullopt;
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

CLI::Option* Flags::duration(const std::string& flag, Duration& value, const std::string& help,
                             std::chrono::days most) {
  return keep(flag, duration_argument(flag, value, help, most));
}

CLI::Option* Flags::size(const std::string& flag, std::uint64_t& value, const std::string& help) {
  CLI::Option* option = app_->add_option(flag, value, help)->transform(CLI::AsSizeValue(false).description(""));
  return keep(flag, option->type_name("SIZE"));
}

CLI::Option* Flags::duration_argument(const std::string& flag, Duration& value, const std::string& help,
                                      std::chrono::days most) {
  CLI::Option* option = app_->add_option_function<std::string>(
      flag,
      [&value, flag, most](const std::string& text) {
        const auto parsed = syzygy::parse_duration(text, {.max = most, .bare_seconds = true});
        if (!parsed && parsed.error() == DurationError::kTooLong) {
          throw CLI::ValidationError(flag, ascii_excerpt(text) + " is longer than the maximum of " +
                                               std::to_string(most.count()) + " days; use a shorter duration");
        }
        if (!parsed)
          throw CLI::ValidationError(
              flag, "\"" + ascii_excerpt(text) + "\" is not a duration; use a value such as 30s, 500ms, 2h or 1h30m");
        value = *parsed;
      },
      help);
  return option->type_name("DURATION");
}

CLI::Option* Flags::configure_alias(CLI::Option* option) { return keep("--" + option->get_lnames().back(), option); }

CLI::Option* Flags::configure_older_name(CLI::Option* option) {
  configure_alias(option);
  std::iter_swap(options_.rbegin(), options_.rbegin() + 1);
  return option;
}

std::string Flags::fill_from_environment(const std::function<const char*(const std::string&)>& environment) {
  for (const auto& [flag, option] : options_) {
    const std::string variable = variable_of(key_of(flag));
    const char* const set = environment(variable);
    // A secret created with `echo` ends with a newline.
    const std::string_view value = trim(set == nullptr ? "" : set);
    if (option->count() > 0 || value.empty()) continue;
    if (value.size() > 1 && value.front() == value.back() && (value.front() == '"' || value.front() == '\'')) {
      return variable +
             " has quotes around its value; remove them. An env file (docker run --env-file) keeps quotes as part of "
             "the value";
    }
    if (auto wrong = fill(option, {std::string(value)}, Origin::kEnvironment, variable); !wrong.empty()) return wrong;
  }
  return {};
}

std::string Flags::fill_from_file(const Configured& configured) {
  for (const auto& [flag, option] : options_) {
    const std::string key = key_of(flag);
    const auto values = option->count() > 0 ? std::nullopt : configured(key);
    if (!values) continue;
    const std::string source = "the key " + key + " in syzygy.toml";
    if (commands_.contains(flag)) {
      return source + " is not allowed, because a change to the repository could then run any command. Use " + flag +
             " or " + variable_of(key);
    }
    if (values->empty()) return source + " must be a string, an integer, a boolean or a list of strings";
    if (auto wrong = fill(option, *values, Origin::kFile, source); !wrong.empty()) return wrong;
  }
  return {};
}

std::string Flags::fill(CLI::Option* option, const std::vector<std::string>& values, Origin origin,
                        const std::string& source) {
  filled_[option] = origin;
  try {
    for (const std::string& value : values) option->add_result(value);
    option->run_callback();
  } catch (const CLI::Error& error) {
    return source + ": " + error.what();
  }
  return {};
}

Origin Flags::origin(const std::string& flag) const {
  const CLI::Option* option = app_->get_option_no_throw(flag);
  if (const auto found = filled_.find(option); found != filled_.end()) return found->second;
  return option != nullptr && option->count() > 0 ? Origin::kCommandLine : Origin::kDefault;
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
  const Flags::Group group(flags, "Daemon connection");
  flags.text("--daemon", s.daemon, "The daemon's gRPC address, host:port; separate several with commas")
      ->capture_default_str();
  flags.yes("--tls", s.tls, "Connect to the daemon with TLS");
  flags.text("--ca-file", s.ca_file, "PEM file of the authority that signed the daemon's certificate (implies --tls)");
  flags.text("--cert-file", s.cert_file, "PEM file with the client certificate, for mutual TLS");
  flags.text("--key-file", s.key_file, "PEM file with the client certificate's key");
  flags.text("--server-name", s.server_name, "Host name to verify in the daemon's certificate");
  flags.text("--token-file", s.token_file, "File that contains the bearer token");
  flags.yes("--insecure-token", s.insecure_token, "Allow sending the token to a remote daemon without TLS");
  flags.duration("--connect-timeout", s.connect_timeout,
                 "How long to wait for a daemon or database that is unreachable at the start [30s]");
}
void add_output(Flags& flags, Settings& s) {
  flags.one_of("--output", s.output, "Output format: text or json", {"text", "json"})->capture_default_str();
}
void add_target(Flags& flags, Settings& s) {
  flags.text("--target", s.target, "Name of the application's schema, the same in every region, e.g. orders-prod");
}
void add_party(Flags& flags, Settings& s) {
  flags.configure_older_name(
      flags.text("--region,--party", s.party, "Stable name of this region, e.g. eu-west; not a host or pod name"));
}
void add_regions(Flags& flags, Settings& s) {
  flags.list("--regions", s.regions, "Names of all regions that run the application; usually set in syzygy.toml");
}
void add_round(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Coordination");
  add_target(flags, s);
  add_party(flags, s);
  add_regions(flags, s);
  flags.number("--quorum", s.quorum,
               "Number of regions that must join before migrations are applied [with --regions: 1 for --pre-deploy, "
               "else all]");
  flags.list("--expect", s.expect, "Names of the regions that must join, instead of --quorum");
  flags.text("--release", s.release, "Name of the release being deployed, e.g. v42");
  flags.duration(
      "--timeout", s.timeout,
      "How long to wait for other regions and the release gate; does not interrupt a running migration [30m]");
  flags.duration("--lease", s.lease,
                 "How long this process may be unresponsive before it is replaced [the daemon's default: 15s]");
  flags.yes("--voter-only", s.voter_only, "Count towards the quorum, but never apply");
  flags
      .choice("--on-divergence", s.fails_on_divergence, "What to do if the regions' plans differ: wait or fail",
              {{"wait", false}, {"fail", true}})
      ->default_str("wait");
  flags.text("--result", s.result_file, "Write the outcome as JSON to this file");
}
void add_vote(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Release gate");
  flags.yes("--vote", s.vote,
            "Record that this region's rollout is complete. Exit immediately if other regions have not voted; the "
            "last voter applies the migrations");
  flags.duration("--vote-for", s.vote_for,
                 "How long the vote remains valid [with --deployed, until it is replaced; else 7d, renewed while the "
                 "release runs]");
  flags.duration(
      "--hold", s.hold,
      "Delay post-deploy migrations for this long after the last instance of an older release has stopped [0]");
  flags.yes("--unattended", s.unattended,
            "For scheduled runs: if no earlier release has reported, hold post-deploy steps until an operator runs "
            "syzygy presence confirm-gone --unreported");
}
void add_database(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Database");
  flags.text("--database", s.database, "postgresql://user@host/db or sqlite:///path/file.db");
  flags.command("--password-command", s.password_command,
                "Shell command that prints the database password, run for each new connection. Not read from "
                "syzygy.toml");
  flags.text("--application,--app", s.application, "Application name, if several applications share the database")
      ->capture_default_str();
}
void add_replicas(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Database");
  flags
      .each("--replica", s.replicas,
            "A standby of --database: check its locks before locking, and wait for its replay before reporting "
            "success; repeatable")
      ->type_name("URL");
}
void add_directory(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Migrations");
  flags.text("--dir", s.dir, "The migrations directory");
  flags.text("--format", s.format,
             "Migration format: golang-migrate, flyway, goose, dbmate, atlas, sqlx, prisma, diesel, supabase, "
             "drizzle, refinery, sql-migrate, tern, node-pg-migrate or plain [detected]");
  flags.each("--placeholder", s.placeholders, "A Flyway placeholder as NAME=VALUE; overrides flyway.conf")
      ->check([](const std::string& value) {
        const auto equals = value.find('=');
        return equals != std::string::npos && equals != 0 ? std::string() : "write it as NAME=VALUE";
      });
}
void add_dialect(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Migrations");
  flags.choice("--dialect", s.dialect, "SQL dialect: postgresql or sqlite [that of --database, else postgresql]",
               {{"postgresql", migration::Dialect::kPostgres}, {"sqlite", migration::Dialect::kSqlite}});
}
void add_deployment(Flags& flags, Settings& s, const std::string& before, const std::string& after) {
  const Flags::Group group(flags, "Migrations");
  flags.yes("--pre-deploy", s.pre_deploy, before);
  flags.yes("--post-deploy", s.post_deploy, after);
}
void add_range(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Migrations");
  flags.text("--to", s.to, "Apply migrations up to and including this one");
  flags.text("--revert-to", s.revert_to, "Revert all migrations after this one; zero reverts everything");
  flags.yes("--allow-out-of-order", s.allow_out_of_order,
            "Also apply pending migrations that are older than the newest applied one");
}
void add_filtered_rows(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Migrations");
  flags.list("--allow-filtered-rows", s.allow_filtered_rows,
             "Migrations that may run although row-level security hides rows from them");
  flags.list("--allow-shared", s.allow_shared, "Migrations that may use objects outside each tenant's schema");
}
void add_stages(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Migrations");
  flags.text("--stages-after", s.stages.after,
             "Migrations up to this one need no stage; the next run of either stage applies them");
}
void add_actor(Flags& flags, Settings& s) {
  flags.text("--reason", s.reason, "Reason, recorded in the history or audit log");
  flags.text("--actor", s.actor, "Name to record for this action [the current user]");
}
void add_decision(Flags& flags, Settings& s) {
  add_actor(flags, s);
  add_daemon(flags, s);
  add_output(flags, s);
}

}  // namespace syzygy::cli
