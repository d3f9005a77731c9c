// flags.h - declares the commands' flags. Each flag also has an environment variable and a key in syzygy.toml.
//
// Commands are declared in groups, by the declare_...() functions. The add_...()
// functions declare flags that several commands share.
#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/config/arguments.h"
#include "client/cli/config/settings.h"

namespace syzygy::cli {

// Where a setting's value comes from, weakest first.
enum class Origin : std::uint8_t { kDefault, kFile, kEnvironment, kCommandLine };

inline constexpr std::chrono::days kDurationMax{30};

// The flags of one command, with their configuration keys.
class Flags {
 public:
  // A key's values in syzygy.toml, as command-line text. nullopt if the key is absent; empty if its type is
  // unsupported.
  using Configured = std::function<std::optional<std::vector<std::string>>(const std::string& key)>;

  // While it exists, --help lists the flags that are declared under this heading.
  class Group {
   public:
    Group(Flags& flags, const std::string& heading)
        : defaults_(flags.app_->option_defaults()), outer_(defaults_->get_group()) {
      defaults_->group(heading);
    }
    ~Group() { defaults_->group(outer_); }
    Group(const Group&) = delete;
    Group& operator=(const Group&) = delete;

   private:
    CLI::OptionDefaults* defaults_;
    std::string outer_;
  };

  explicit Flags(CLI::App* app) : app_(app) {}

  CLI::Option* text(const std::string& flag, std::string& value, const std::string& help);
  // A shell command. syzygy.toml may not set it, because CI also reads that file from pull requests.
  CLI::Option* command(const std::string& flag, std::string& value, const std::string& help);
  CLI::Option* one_of(const std::string& flag, std::string& value, const std::string& help,
                      const std::set<std::string>& values);
  // The same, but stores what the word means.
  template <class T>
  CLI::Option* choice(const std::string& flag, T& value, const std::string& help,
                      const std::map<std::string, T>& meanings) {
    const auto store = [&value, meanings](const std::string& word) { value = meanings.at(word); };
    std::set<std::string> words;
    for (const auto& meaning : meanings) words.insert(meaning.first);
    return keep(flag, app_->add_option_function<std::string>(flag, store, help)->check(CLI::IsMember(words)));
  }
  template <class N>
  CLI::Option* number(const std::string& flag, N& value, const std::string& help) {
    return keep(flag, app_->add_option(flag, value, help)->type_name("N"));
  }
  CLI::Option* yes(const std::string& flag, bool& value, const std::string& help);
  CLI::Option* list(const std::string& flag, std::vector<std::string>& values, const std::string& help);
  // A repeatable flag. Each value is taken literally, without splitting at commas.
  CLI::Option* each(const std::string& flag, std::vector<std::string>& values, const std::string& help);
  CLI::Option* duration(const std::string& flag, Duration& value, const std::string& help,
                        std::chrono::days most = kDurationMax);

  // A number of bytes with a unit, such as 20MB.
  CLI::Option* size(const std::string& flag, std::uint64_t& value, const std::string& help);

  // Only on the command line, for a flag whose variable and key already configure another command.
  CLI::Option* duration_argument(const std::string& flag, Duration& value, const std::string& help,
                                 std::chrono::days most = kDurationMax);

  // Gives the flag's second name a variable and a key too. Within one source, the first name wins.
  CLI::Option* configure_alias(CLI::Option* option);
  // The same, but the second name wins, because it is the older one.
  CLI::Option* configure_older_name(CLI::Option* option);

  // Each fills the flags that are still unset, so call them in this order. They return an error, or an empty string.
  std::string fill_from_environment(const std::function<const char*(const std::string&)>& environment);
  std::string fill_from_file(const Configured& configured);

  [[nodiscard]] bool has(const std::string& flag) const { return app_->get_option_no_throw(flag) != nullptr; }
  // kDefault also for a flag that this command does not have.
  [[nodiscard]] Origin origin(const std::string& flag) const;

  // --config has no configuration key, because it names the configuration file.
  void accept_config(std::string& config) const { app_->add_option("--config", config, "Configuration file"); }

  void keys(std::set<std::string>& into) const;

 private:
  CLI::Option* keep(const std::string& flag, CLI::Option* option);
  // `source` names the variable or key in an error.
  std::string fill(CLI::Option* option, const std::vector<std::string>& values, Origin origin,
                   const std::string& source);

  CLI::App* app_;
  std::vector<std::pair<std::string, CLI::Option*>> options_;
  std::set<std::string> commands_;  // the flags declared by command()
  std::map<const CLI::Option*, Origin> filled_;
};

struct Commands {
  std::map<std::string, Flags> flags;          // by full command name: "target set"
  std::map<std::string, Arguments> arguments;  // by top-level command name

  // Where the parser stores the options of that command. The reference is valid as long as this object.
  template <class Args>
  Args& arguments_of(const std::string& command) {
    return arguments[command].template emplace<Args>();
  }
};

std::pair<CLI::App*, Flags*> add_command(Commands& commands, CLI::App& parent, const std::string& name,
                                         const std::string& help);

// The exit codes of the commands that join a round.
inline constexpr const char* kExitCodesHelp =
    R"(Exit codes: 0 applied (by this or another region), nothing to do, or vote recorded; 2 usage; 65 invalid migrations or plan;
66 database unreachable or refusing, nothing applied; 69 daemon unreachable; 75 a limit was reached, try again; 77 permission denied;
80 a migration failed; 81 timed out waiting for the quorum; 82 the regions disagree; 83 aborted; 84 outcome unknown;
85 timed out while another region is applying; 86 timed out at the release gate or --unused-for; 128+n interrupted by signal n.)";

// `s` outlives the parsing.
void declare_runs(CLI::App& app, Commands& commands, Settings& s);       // migrate, exec, wait, vote, ...
void declare_operators(CLI::App& app, Commands& commands, Settings& s);  // status, target, history, ...
void declare_files(CLI::App& app, Commands& commands, Settings& s);      // lint, explain, plan, split, check
void declare_local(CLI::App& app, Commands& commands, Settings& s);      // init, new, list, redo, abandon
void declare_schemas(CLI::App& app, Commands& commands, Settings& s);    // schema, drift

// Completes the settings of a command that can run without a daemon, once every source has been read. Returns an
// error, or an empty string.
std::string resolve_local(const Flags& flags, Settings& s, const Arguments& arguments,
                          const std::function<const char*(const std::string&)>& environment);

void declare_backfill(CLI::App& app, Commands& commands, Settings& s);  // for declare_operators()
void declare_dropped(CLI::App& app, Commands& commands, Settings& s);   // likewise

void add_backfill_limits(Flags& flags, Settings& s);
void add_keep_dropped(Flags& flags, Settings& s);
void add_daemon(Flags& flags, Settings& s);
void add_output(Flags& flags, Settings& s);
void add_target(Flags& flags, Settings& s);
void add_party(Flags& flags, Settings& s);
void add_regions(Flags& flags, Settings& s);
void add_round(Flags& flags, Settings& s);  // party, quorum and timeouts
void add_vote(Flags& flags, Settings& s);
void add_database(Flags& flags, Settings& s);
void add_replicas(Flags& flags, Settings& s);
void add_directory(Flags& flags, Settings& s);
void add_dialect(Flags& flags, Settings& s);
void add_stages(Flags& flags, Settings& s);
void add_scratch(Flags& flags, Settings& s);
void add_schema_file(Flags& flags, Settings& s);  // and --scratch
void add_actor(Flags& flags, Settings& s);
void add_decision(Flags& flags, Settings& s);  // for operator actions: reason, actor, daemon and output
// --pre-deploy and --post-deploy, with this command's help texts.
void add_deployment(Flags& flags, Settings& s,
                    const std::string& before = "Only migrations that are safe while the old release runs",
                    const std::string& after = "Only migrations that need the old release to have stopped");
void add_filtered_rows(Flags& flags, Settings& s);
void add_range(Flags& flags, Settings& s);  // which migrations to apply or revert

}  // namespace syzygy::cli
