#include "client/cli/config/command_line.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>
#include <set>
#include <span>
#include <sstream>
#include <string_view>

#include "address/address.h"
#include "base/commit.h"
#include "base/escaping.h"
#include "base/help_layout.h"
#include "base/join.h"
#include "base/name.h"
#include "base/text.h"
#include "base/typed_path.h"
#include "base/version.h"
#include "client/cli/config/configuration.h"
#include "client/cli/config/deployment.h"
#include "client/cli/config/flags.h"
#include "client/cli/config/help.h"
#include "client/cli/config/project_root.h"
#include "client/cli/config/tenant_scope.h"
#include "migration/sql/parser_version.h"
#include "workflow/keep_changed.h"

namespace syzygy::cli {
namespace {

// Scripts read these lines by position, so the first has only the name and the version, and new ones go last.
std::string version_text(const std::string& libpq_version) {
  const std::string commit = source_commit().empty() ? "" : "\ncommit " + std::string(source_commit());
  return "syzygy " + std::string(kVersion) + "\nPostgreSQL parser " +
         migration::parser_version(migration::Dialect::kPostgres) + "\nlibpq " + libpq_version + "\nSQLite " +
         migration::parser_version(migration::Dialect::kSqlite) + commit;
}

// Lets the paths of the portable commands be typed in the system's own way, on the command line or as settings.
void accept_typed_paths(CLI::App& app) {
  for (const char* name : {"directory", "file", "path", "--baseline", "--config", "--dir", "--exclude", "--finish",
                           "--include", "--write-baseline"}) {
    if (CLI::Option* option = app.get_option_no_throw(name)) option->transform(from_typed_path);
  }
  for (CLI::App* command : app.get_subcommands([](const CLI::App*) { return true; })) accept_typed_paths(*command);
}

// Replaces an alias in the first word that is not a flag. Returns an error if that word is not a command, because
// CLI11 would only say that one is missing.
std::string resolve_command(const CLI::App& app, std::vector<const char*>& words) {
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (std::string_view(words[i]) == "abort") words[i] = "sever";
    const std::string word = words[i];
    if (word == "--config") ++i;
    if (word.starts_with('-')) continue;
    std::string names;
    for (const CLI::App* sub : app.get_subcommands([](const CLI::App*) { return true; })) {
      if (sub->get_name() == word) return {};
      append_item(names, ", ", sub->get_name() == "sever" ? "abort" : sub->get_name());
    }
    return "syzygy: unknown command \"" + ascii_excerpt(word) + "\"; the commands are " + names +
           "\nSee: syzygy --help, which also says how to undo a change\n";
  }
  return {};
}

std::string help_hint(const std::string& command) {
  return "\nSee: syzygy " + (command.empty() ? "" : command + " ") + "--help\n";
}

// Text sent to the daemon must be valid UTF-8, or Protobuf drops it and the daemon's error is misleading. Paths, URLs
// and the wrapped command are not sent, and may contain any bytes.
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
    if (!is_utf8(text)) return what + " \"" + ascii_excerpt(text) + "\" is not valid UTF-8";
  }
  return {};
}

// Reads the configuration file into the flags of `command` that are still unset. Returns an error, or an empty string.
std::string read_file(const std::string& config, Commands& commands, const std::string& command, Settings& s) {
  Flags& flags = commands.flags.at(command);
  const auto needs_directory = [&] {
    return flags.origin("--dir") == Origin::kDefault && lacks_directory(s, commands.arguments.at(s.command));
  };
  const std::filesystem::path root = config.empty() && needs_directory() ? project_above() : "";
  const Configuration file =
      read_configuration(config.empty() ? (root / "syzygy.toml").string() : config, !config.empty());
  if (!file.wrong.empty()) return sanitize_line(file.wrong) + "\n";
  std::map<std::string, std::set<std::string>> keys;
  for (const auto& [path, others] : commands.flags) others.keys(keys[path.substr(0, path.find(' '))]);
  if (const std::string wrong = unknown_key(file.table, keys); !wrong.empty()) return sanitize_line(wrong) + "\n";
  if (const std::string wrong = read_tables(file.table, s); !wrong.empty()) return sanitize_line(wrong) + "\n";
  std::error_code unreadable;
  s.has_configuration = !config.empty() || std::filesystem::exists(root / "syzygy.toml", unreadable);
  s.tool.root = "." / (config.empty() ? root : std::filesystem::path(config).parent_path());
  const auto from_file = [&](const std::string& key) {
    auto values = configured(file.table, s.command, key);
    if (values && values->size() == 1) values->front() = relative_to_cwd(root, key, values->front());
    return values;
  };
  if (const std::string wrong = flags.fill_from_file(from_file); !wrong.empty())
    return sanitize_line(wrong) + help_hint(command);
  std::error_code ignored;
  if (const auto usual = root / "migrations";
      !s.regions.empty() && needs_directory() && std::filesystem::is_directory(usual, ignored)) {
    s.dir = usual.string();
  }
  return {};
}

// Sets the flags that the command line gives. Returns the help or the error, if the program ends with one.
std::optional<Ends> read_arguments(CLI::App& app, int argc, const char* const* argv) {
  std::vector<const char*> words(argv, argv + argc);
  if (const std::string wrong = resolve_command(app, words); !wrong.empty()) return Ends{2, wrong};
  try {
    app.parse(argc, words.data());
  } catch (const CLI::CallForHelp&) {
    return Ends{0, short_help(app)};
  } catch (const CLI::CallForAllHelp&) {
    return Ends{0, full_help(app)};
  } catch (const CLI::ParseError& error) {
    std::ostringstream out, err;
    const bool asked = error.get_exit_code() == 0;
    app.exit(error, out, err);
    if (asked) return Ends{0, out.str()};
    // Print the error, which may contain control characters, and then the help command.
    const std::string text = err.str();
    const std::string wrong = text.substr(0, std::min(text.rfind("\nRun with "), text.find_last_not_of('\n') + 1));
    std::string chosen;
    for (auto within = app.get_subcommands(); !within.empty(); within = within.front()->get_subcommands()) {
      append_item(chosen, " ", within.front()->get_name());
    }
    return Ends{2, "syzygy: " + sanitize_line(wrong) + help_hint(chosen)};
  }
  return std::nullopt;
}

// The wrapped command of `run` and `exec` is the end of argv. CLI11's copy has lost every "[...]", read as a list.
void take_wrapped_command(const CLI::App& command, std::span<const char* const> words, Arguments& arguments) {
  const CLI::Option* const option = command.get_option_no_throw("command");
  const auto wrapped = words.last(static_cast<std::size_t>(std::ranges::count(command.parse_order(), option)));
  if (auto* args = std::get_if<RunArgs>(&arguments)) args->command.assign(wrapped.begin(), wrapped.end());
  if (auto* args = std::get_if<ExecArgs>(&arguments)) args->child.assign(wrapped.begin(), wrapped.end());
}

// An operator who has typed the credentials needs them in the next command too. A pipeline's or an instance's are of no
// use to the person who reads its log, and a shell that has them in its environment needs no flag.
bool shares_credentials(const Flags& flags, const Settings& s) {
  constexpr std::string_view kUnattended[] = {"migrate", "exec", "wait", "can-deploy", "run", "sidecar"};
  const auto is_typed = [&](const char* flag) { return flags.has(flag) && flags.origin(flag) == Origin::kCommandLine; };
  return std::ranges::count(kUnattended, s.command) == 0 && (is_typed("--token-file") || is_typed("--cert-file"));
}

// Checks the settings from all sources together, and fills in those that follow from others. Returns what is wrong.
std::string complete_settings(Flags& flags, Settings& s, Arguments& arguments,
                              const std::function<const char*(const std::string&)>& environment) {
  if (const std::string& after = s.stages.after;
      !after.empty() && std::isdigit(static_cast<unsigned char>(after.front())) == 0) {
    return "stages_after is \"" + sanitize_line(after) + "\", and must be the number of a migration, such as 0042";
  }
  // Suggested commands contain this placeholder, and it must not end up in the audit log.
  if (const std::string_view reason = trim(s.reason); reason == "..." || reason == "…") {
    return "--reason \"...\" is a placeholder; replace it with the reason for this action";
  }
  if (!s.ca_file.empty()) s.tls = true;
  s.shares_credentials = shares_credentials(flags, s);
  if (std::string wrong = resolve_local(flags, s, arguments, environment); !wrong.empty()) return wrong;
  if (std::string wrong = resolve_deployment(flags, s, arguments); !wrong.empty()) return wrong;
  if (std::string wrong = resolve_tenants(flags, s, arguments); !wrong.empty()) return wrong;
  // Only PostgreSQL keeps copies. Another database says so only to a project that has asked for them.
  if (flags.origin("--keep-dropped") == Origin::kDefault && workflow::dialect_of(s) != migration::Dialect::kPostgres)
    s.keep_dropped = Duration{0};
  s.keep_dropped_limit_given = flags.origin("--keep-dropped-limit") != Origin::kDefault;
  return not_text(s, arguments);
}

std::variant<Invocation, Ends> parse(int argc, const char* const* argv,
                                     const std::function<const char*(const std::string&)>& environment,
                                     const std::string& libpq_version, Settings& s) {
  CLI::App app{"syzygy: Coordinate zero-downtime schema migrations across regions", "syzygy"};
  HelpLayout::install(app, kFullHelpColumn);
  app.set_help_all_flag("--help-all", "Print all commands or flags, and the exit codes");
  app.set_version_flag("--version", version_text(libpq_version));
  std::string config;
  app.add_option("--config", config, "Configuration file [./syzygy.toml, if it exists]")->envname("SYZYGY_CONFIG");
  app.require_subcommand(1);
  app.fallthrough(false);

  Commands commands;
  declare_runs(app, commands, s);
  declare_operators(app, commands, s);
  declare_local(app, commands, s);
  declare_files(app, commands, s);
  declare_schemas(app, commands, s);
  declare_tenant_flags(app, commands, s);
  add_examples(app);

  // Accept --config after the command too, like every other flag.
  for (auto& [path, flags] : commands.flags) {
    flags.accept_config(config);
    // `regions` describes the project, so every command reads it. Those that it changes most list it in their help.
    if (!flags.has("--regions")) flags.list("--regions", s.regions, "")->group("");
    // So does `keep_dropped`, which decides whether a message mentions the copies.
    if (!flags.has("--keep-dropped")) flags.duration("--keep-dropped", s.keep_dropped, "")->group("");
    if (path == "check") flags.list("--allow-shared", s.allow_shared, "")->group("");
    // `keep_changed` silences a note of lint, and with its limit overrides what a background backfill was queued with.
    if (!flags.has("--keep-changed")) {
      flags.one_of("--keep-changed", s.keep_changed, "", {"try", "require", "off"})->group("");
      flags.size("--keep-dropped-limit", s.keep_dropped_limit, "")->group("");
    }
  }

  accept_typed_paths(app);

  if (auto ends = read_arguments(app, argc, argv)) return std::move(*ends);
  const CLI::App* picked = app.get_subcommands().front();
  s.command = picked->get_name();
  std::string chosen = s.command;
  if (const auto nested = picked->get_subcommands(); !nested.empty()) {
    s.subcommand = nested.front()->get_name();
    chosen += " " + s.subcommand;
  }

  Flags& flags = commands.flags.at(chosen);
  Arguments& arguments = commands.arguments.at(s.command);
  take_wrapped_command(*picked, {argv, argv + argc}, arguments);
  if (const std::string wrong = flags.fill_from_environment(environment); !wrong.empty())
    return Ends{2, "syzygy: " + sanitize_line(wrong) + help_hint(chosen)};
  if (const std::string wrong = read_file(config, commands, chosen, s); !wrong.empty())
    return Ends{2, "syzygy: " + wrong};
  if (const std::string wrong = complete_settings(flags, s, arguments, environment); !wrong.empty())
    return Ends{2, "syzygy: " + wrong + help_hint(chosen)};
  if (s.keep_changed == "require" && flags.has("--discard-dropped") && s.command != "backfill" &&
      !workflow::keeps_changed_rows(s))
    return Ends{2,
                "syzygy: --keep-changed require needs PostgreSQL and --keep-dropped, such as 7d" + help_hint(chosen)};
  return Invocation{std::move(s), std::move(arguments)};
}

// For a command line that could not be parsed to its end.
bool asks_for_json(int argc, const char* const* argv, const char* variable) {
  std::string_view output = variable == nullptr ? "" : variable;
  for (int i = 1; i < argc && std::string_view(argv[i]) != "--"; ++i) {
    const std::string_view word = argv[i];
    if (word == "--output" && i + 1 < argc) output = argv[i + 1];
    if (word.starts_with("--output=")) output = word.substr(word.find('=') + 1);
  }
  return output == "json";
}

}  // namespace

std::variant<Invocation, Ends> parse_command_line(int argc, const char* const* argv,
                                                  const std::function<const char*(const std::string&)>& environment,
                                                  const std::string& libpq_version) {
  Settings settings;
  auto parsed = parse(argc, argv, environment, libpq_version, settings);
  // An error echoes the arguments, which may include a misplaced URL with a password.
  if (Ends* ends = std::get_if<Ends>(&parsed); ends != nullptr && ends->code != 0) {
    ends->text = address::without_passwords(ends->text, {argv, argv + argc});
    ends->json = settings.output == "json" || asks_for_json(argc, argv, environment("SYZYGY_OUTPUT"));
  }
  return parsed;
}

}  // namespace syzygy::cli
