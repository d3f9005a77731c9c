#include "client/cli/config/command_line.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <sstream>

#include "address/address.h"
#include "base/name.h"
#include "base/shown.h"
#include "base/version.h"
#include "client/cli/config/configuration.h"
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

constexpr const char* kFooter =
    R"(Every flag has an environment variable, SYZYGY_<FLAG> (--lock-timeout: SYZYGY_LOCK_TIMEOUT), and a key in
syzygy.toml (lock_timeout, at top level or under [migrate]). The flag wins, then the variable, then the file.

Example, in each of three clusters' pipelines, at the same time:
  syzygy migrate --target orders --party eu-west --quorum 3 --database postgresql://orders@db/orders --dir migrations --pre-deploy

With --vote a pipeline has nothing to do once its vote is counted.
Exit codes: 0 applied, or nothing to do, or applied by another party; 2 usage; 65 the plan cannot be made; 66 the database is
unreachable or refuses, before anything ran; 69 daemon unreachable; 75 a limit, try again; 77 denied; 128+n left on a signal;
80 the apply failed; 81 quorum not reached in time; 82 parties disagree; 83 severed or cancelled; 84 indeterminate;
85 still being applied elsewhere at my deadline; 86 held by the release gate at my deadline.)";

// The first word that is no flag must be a command: CLI11 would only say that one is missing.
std::string unknown_command(const CLI::App& app, int argc, const char* const* argv) {
  for (int i = 1; i < argc; ++i) {
    const std::string word = argv[i];
    if (word == "--config") ++i;
    if (word.starts_with('-')) continue;
    std::string names;
    for (const CLI::App* sub : app.get_subcommands([](const CLI::App*) { return true; })) {
      if (sub->get_name() == word) return {};
      names += (names.empty() ? "" : ", ") + sub->get_name();
    }
    return "syzygy: there is no command \"" + printable(word) + "\"; there are " + names + "\nSee: syzygy --help\n";
  }
  return {};
}

std::string help_hint(const std::string& command) {
  return "\nSee: syzygy " + (command.empty() ? "" : command + " ") + "--help\n";
}

// What goes to the daemon as text must be text: Protobuf drops anything else on the way, and the daemon's answer would
// be about that. Paths, addresses and the wrapped command are bytes, and stay here.
std::string not_text(const Settings& s, const Arguments& arguments) {
  std::vector<std::pair<std::string, std::string>> texts{
      {"the target", s.target}, {"the party", s.party}, {"--release", s.release},
      {"--reason", s.reason},   {"--actor", s.actor},   {"--app", s.application},
  };
  std::visit(
      [&texts](const auto& args) {
        if constexpr (requires { args.excuse_party; }) texts.emplace_back("the party", args.excuse_party);
        if constexpr (requires { args.round; }) texts.emplace_back("--round", args.round);
        if constexpr (requires { args.plan_hash; }) texts.emplace_back("--plan-hash", args.plan_hash);
        if constexpr (requires { args.incarnation; }) texts.emplace_back("--incarnation", args.incarnation);
        if constexpr (requires { args.who; }) texts.emplace_back("the name", args.who);
      },
      arguments);
  for (const std::string& party : s.expect) texts.emplace_back("a party of --expect", party);
  for (const auto& [what, text] : texts) {
    if (!is_utf8(text)) return what + " \"" + printable(text) + "\" is not valid UTF-8";
  }
  return {};
}

std::variant<Invocation, Ends> parse(int argc, const char* const* argv,
                                     const std::function<const char*(const std::string&)>& environment) {
  Settings s;
  CLI::App app{
      "syzygy: migrations that run once, when every cluster is there, and release everybody the moment they stand",
      "syzygy"};
  app.footer(kFooter);
  app.set_version_flag("--version", "syzygy " + std::string(kVersion));
  std::string config;
  app.add_option("--config", config, "Configuration file [syzygy.toml in this directory, if it is there]")
      ->envname("SYZYGY_CONFIG");
  app.require_subcommand(1);
  app.fallthrough(false);

  Commands commands;  // in the order of --help
  declare_runs(app, commands, s);
  declare_operators(app, commands, s);
  declare_files(app, commands, s);

  // Also behind the command, where one writes all the others.
  for (const auto& [path, flags] : commands.flags) flags.accept_config(config);

  if (const std::string wrong = unknown_command(app, argc, argv); !wrong.empty()) return Ends{2, wrong};
  std::string chosen;
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    std::ostringstream out, err;
    const bool asked = error.get_exit_code() == 0;
    app.exit(error, out, err);
    if (asked) return Ends{0, out.str()};
    // What was wrong (perhaps a word with control characters in it), then where to look.
    const std::string text = err.str();
    const std::string wrong = text.substr(0, std::min(text.rfind("\nRun with "), text.find_last_not_of('\n') + 1));
    for (auto within = app.get_subcommands(); !within.empty(); within = within.front()->get_subcommands()) {
      chosen += (chosen.empty() ? "" : " ") + within.front()->get_name();
    }
    return Ends{2, "syzygy: " + shown(wrong) + help_hint(chosen)};
  }
  const CLI::App* picked = app.get_subcommands().front();
  s.command = picked->get_name();
  chosen = s.command;
  if (const auto nested = picked->get_subcommands(); !nested.empty()) {
    s.subcommand = nested.front()->get_name();
    chosen += " " + s.subcommand;
  }

  const Configuration file = read_configuration(config.empty() ? "syzygy.toml" : config, !config.empty());
  if (!file.wrong.empty()) return Ends{2, "syzygy: " + shown(file.wrong) + "\n"};
  std::map<std::string, std::set<std::string>> keys;
  for (const auto& [path, flags] : commands.flags) flags.keys(keys[path.substr(0, path.find(' '))]);
  if (const std::string wrong = unknown_key(file.table, keys); !wrong.empty())
    return Ends{2, "syzygy: " + shown(wrong) + "\n"};
  if (const std::string wrong = read_tables(file.table, s); !wrong.empty())
    return Ends{2, "syzygy: " + shown(wrong) + "\n"};
  const auto told = [&](const std::string& key) { return configured(file.table, s.command, key); };
  if (const std::string wrong = commands.flags.at(chosen).fill(environment, told); !wrong.empty()) {
    return Ends{2, "syzygy: " + shown(wrong) + help_hint(chosen)};
  }
  if (const std::string& after = s.stages.after;
      !after.empty() && std::isdigit(static_cast<unsigned char>(after.front())) == 0) {
    return Ends{2, "syzygy: stages_after is \"" + shown(after) +
                       "\", and must be the number of a migration, such as 0042" + help_hint(chosen)};
  }
  if (!s.ca_file.empty()) s.tls = true;
  Arguments& arguments = commands.arguments.at(s.command);
  if (const std::string wrong = not_text(s, arguments); !wrong.empty())
    return Ends{2, "syzygy: " + wrong + help_hint(chosen)};
  return Invocation{std::move(s), std::move(arguments)};
}

}  // namespace

std::variant<Invocation, Ends> parse_command_line(int argc, const char* const* argv,
                                                  const std::function<const char*(const std::string&)>& environment) {
  auto parsed = parse(argc, argv, environment);
  // A complaint repeats what was typed, which may be an address in the wrong place.
  if (Ends* ends = std::get_if<Ends>(&parsed); ends != nullptr && ends->code != 0) {
    ends->text = address::without_passwords(ends->text, {argv, argv + argc});
  }
  return parsed;
}

}  // namespace syzygy::cli
