#include "client/cli/config/help.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <iterator>
#include <map>
#include <set>
#include <sstream>

#include "base/help_layout.h"
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

constexpr const char* kIntroduction =
    R"(Most flags have an environment variable, SYZYGY_<FLAG> (--lock-timeout: SYZYGY_LOCK_TIMEOUT), and a key in
syzygy.toml (lock_timeout, at top level or under [migrate]). A flag overrides the variable, which overrides the file.

Example, with target, daemon and regions in syzygy.toml, and DATABASE_URL, SYZYGY_REGION and SYZYGY_RELEASE set:
  syzygy check                    # on each pull request
  syzygy migrate --pre-deploy     # before a region deploys
  syzygy run -- ./server          # each instance
  syzygy migrate --post-deploy    # with --deployed after a region has deployed, and without it on a schedule

)";

constexpr const char* kProgramHelp = R"(syzygy: Coordinate zero-downtime schema migrations across regions
Usage: syzygy COMMAND [OPTIONS]

Commands:
  init      Find the project's migrations, and write syzygy.toml
  new       Create the next migration
  split     Prepare the branch: split its migrations into safe steps, and check it
  check     Check that a branch's migrations can ship in one release
  migrate   Apply pending migrations
  run       Run an instance of the application, and report its release
  status    Show what each region runs, and what is pending
  doctor    Diagnose the daemon, database and migrations

To ship a release:
  syzygy split                    # before you commit
  syzygy check                    # on each pull request
  syzygy migrate --pre-deploy     # before a region deploys
  syzygy run -- ./server          # each instance
  syzygy migrate --post-deploy    # with --deployed after a region has deployed, and without it on a schedule

If all regions deploy together:
  syzygy migrate --quorum 3       # waits until three regions agree; one applies, and all get the result

To undo:
  syzygy presence gate --pause --reason REASON   # hold every pending drop
  syzygy abort --reason REASON                   # stop the migration that is running
  syzygy withdraw ID --reason REASON             # take back a merged migration that has not run
  syzygy dropped restore TABLE.COLUMN            # bring back the data of a dropped table or column

In syzygy.toml:       target = "shop", daemon = "HOST:7411", regions = ["eu", "us", "ap"], hold = "2h"
In the environment:   DATABASE_URL, SYZYGY_REGION, SYZYGY_RELEASE

See syzygy COMMAND --help for a command's flags, and syzygy --help-all for all commands and the exit codes.
)";

constexpr const char* kMigrateHelp = R"(Apply pending migrations once, in coordination with the other regions
Usage: syzygy migrate [OPTIONS]

Options:
  --pre-deploy          Apply the migrations that are safe while the old release runs
  --post-deploy         Apply the others, once every region has deployed and the old release has stopped
  --quorum N            Wait until N regions ask for the same migrations; one applies them, and all get the result
  --deployed            With --post-deploy, in the pipeline: the region has deployed this release, even if no instance runs
  --local               Migrate a development database, without a daemon
  --rehearse            Migrate a marked copy of production, and report each step's time, locks and rows
  --dry-run             Print the plan without applying it
  --region TEXT         This region's name, e.g. eu [SYZYGY_REGION]
  --release TEXT        Name of the release being deployed, e.g. v42 [SYZYGY_RELEASE]
  --database TEXT       postgresql://user@host/db or sqlite:app.db [DATABASE_URL, with --quorum, regions or --local]
  --dir TEXT            The migrations directory
  --hold DURATION       Time to allow for a rollback after the old release has stopped [0]
  --timeout DURATION    How long to wait. With regions, --post-deploy waits only if this is set [30m]
  --output TEXT         text, json or, with --rehearse, markdown [text]

Examples, with target, daemon and regions in syzygy.toml:
  syzygy migrate --local          # on a development machine
  syzygy migrate --pre-deploy     # before a region deploys
  syzygy migrate --post-deploy    # with --deployed after a region has deployed, and without it on a schedule

See syzygy migrate --help-all for all flags and the exit codes.
)";

constexpr const char* kCheckHelp = R"(Check that a branch's migrations can ship in one release
Usage: syzygy check [OPTIONS] [DIRECTORY]

Options:
  --base TEXT           The git revision that the branch will be merged into [the default branch]
  --strict              Fail on blocked tables even without steps files, and on any lint error
  --rows                Count the rows of the configured database that pending constraints would reject
  --database TEXT       Lint with this database's tables and sizes
  --output TEXT         text, json, github or markdown [text]

Examples:
  syzygy check                            # on a development machine
  syzygy check --strict --output github   # annotations on the pull request
  syzygy check --output markdown          # a comment for the pull request

See syzygy check --help-all for all flags and the exit codes.
)";

constexpr const char* kRunHelp = R"(Run an instance of the application, and report its release
Usage: syzygy run [OPTIONS] -- COMMAND...

It waits for the release's pre-deploy migrations, starts the command, forwards signals to it, and reports when it has exited.

Options:
  --region TEXT         This region's name, one of the regions in syzygy.toml [SYZYGY_REGION]
  --release TEXT        The release that this instance runs, e.g. v42 [SYZYGY_RELEASE]
  --dir TEXT            The migrations directory [without one, the daemon's record of the release is used]
  --database TEXT       Optional, and only read: postgresql://user@host/db or sqlite:app.db
  --timeout DURATION    How long to wait for the release's pre-deploy migrations [30m]

Example, with target, daemon and regions in syzygy.toml:
  syzygy run -- ./server --port 8080

See syzygy run --help-all for all flags and the exit codes.
)";

constexpr const char* kSplitHelp = R"(Prepare the branch: split its migrations into safe steps, and check it
Usage: syzygy split [OPTIONS] [FILE]

With steps_files = true, it writes steps beside each migration. Otherwise it needs a FILE and replaces it, which must not
have been applied anywhere. It asks what only you can know; outside a terminal, it prints the flags that answer.

Options:
  --diff                Write nothing; show what would be written
  --base TEXT           The git revision that the branch will be merged into [the default branch]
  --database TEXT       Read the tables from this database, instead of from the earlier migrations

Answers to its questions, for one FILE:
  --stage STAGE         Run a statement before or after the deployment: pre_deploy, post_deploy or both
  --default TEXT        The value of a required column in rows that a release inserts without it: COLUMN=EXPRESSION
  --fill TEXT           Whether a new column follows the column that it is filled from: COLUMN=follow, once or existing
  --reverse TEXT        How to compute an old column from the new ones, for old code: "COLUMN = EXPRESSION"
  --bridge-renames      Keep the old and the new name working during the deployment
  --allow-published     Add helper columns to a replicated table, once its subscribers have them

Examples:
  syzygy split
  syzygy split migrations/0007_drop_email.sql --diff

See syzygy split --help-all for all flags and the exit codes.
)";

constexpr const char* kSharedExitCodes =
    "Exit codes: 0 success; 2 usage; the others are listed by syzygy --help-all.\n";

constexpr std::array<std::pair<const char*, const char*>, 8> kCommandsByTask{{
    {"Authoring", "init new split check capture explain lint verify workload"},
    {"Development", "list plan redo schema"},
    {"Deployment", "migrate run sidecar wait can-deploy exec vote"},
    {"Inspection", "status doctor drift audit"},
    {"Undo", "withdraw abandon dropped abort"},
    {"Operation", "backfill presence target guard"},
    {"Repair", "history resolve leave"},
    {"Older spellings of", "sever"},
}};

std::vector<std::string> words_of(const std::string& text) {
  std::istringstream words(text);
  return {std::istream_iterator<std::string>(words), {}};
}

std::string help_row(const std::string& name, const std::string& description, std::size_t column = 24) {
  return "  " + name + std::string(std::max(column - 2, name.size() + 2) - name.size(), ' ') + description + "\n";
}

std::string commands_by_task(const CLI::App& app) {
  std::string text;
  for (const auto& [task, names] : kCommandsByTask) {
    text += std::string(task) + " commands:\n";
    for (const std::string& name : words_of(names)) {
      const std::string description = app.get_subcommand(name == "abort" ? "sever" : name)->get_description();
      text += help_row(name, name == "sever" ? "The same as abort" : description, kFullHelpColumn);
    }
    text += "\n";
  }
  return text;
}

// The command's own flags, and of the shared ones those that most users need.
bool is_essential(const CLI::Option* option) {
  static const std::set<std::string> kShared{"--database", "--dir", "--format", "--region", "--release", "--target"};
  static const std::set<std::string> kNever{"--actor", "--config", "--help", "--help-all"};
  const std::string& group = option->get_group();
  if (group.empty() || kNever.contains(option->get_name())) return false;
  return group == kDefaultOptionGroup || kShared.contains(option->get_name());
}

std::string generated_help(const CLI::App& command, const std::string& path) {
  std::string usage = path + " [OPTIONS]";
  std::string rows;
  for (const CLI::Option* option : command.get_options(is_essential)) {
    std::string name = option->get_name();
    if (option->get_positional()) {
      std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::toupper(c); });
      usage += option->get_required() ? " " + name : " [" + name + "]";
    } else if (option->get_expected_max() > 0) {
      name += " " + option->get_type_name().substr(0, option->get_type_name().find(':'));
    }
    rows += help_row(name, option->get_description());
  }
  std::string commands;
  for (const CLI::App* one : command.get_subcommands([](const CLI::App*) { return true; }))
    commands += help_row(one->get_name(), one->get_description());
  const std::string footer = command.get_footer();
  const std::string examples = footer.starts_with("Example") ? footer.substr(0, footer.find("\n\n")) + "\n\n" : "";
  return command.get_description() + "\nUsage: " + usage + (commands.empty() ? "" : " [COMMAND]\n\nCommands:") + "\n" +
         commands + (rows.empty() ? "" : "\nOptions:\n" + rows) + "\n" + examples + "See " + path +
         " --help-all for all flags and the exit codes.\n";
}

// `sever` keeps its name in syzygy.toml and in JSON.
std::string in_current_spelling(std::string text) {
  constexpr std::string_view kOld = "syzygy sever";
  for (std::size_t at = 0; (at = text.find(kOld, at)) != std::string::npos;)
    text.replace(at, kOld.size(), "syzygy abort");
  return text;
}

}  // namespace

void add_examples(CLI::App& app) {
  for (CLI::App* command : app.get_subcommands([](const CLI::App*) { return true; })) command->group("");
  app.footer(commands_by_task(app) + kIntroduction + kExitCodesHelp);
  // For the commands that do not write their own footer.
  static const std::map<std::string, std::string> kArguments = {
      {"vote", "--target orders --region dba --plan-hash 5f0c62a1 --reason reviewed"},
      {"presence", "--target orders"},
      {"presence list", "--target orders"},
      {"presence confirm-gone", R"(us-east --target orders --reason "node lost")"},
      {"presence forget", R"(staging --target orders --reason "wrong target")"},
      {"presence exempt", R"(us-east --for 24h --target orders --reason "no pods there")"},
      {"presence compatible", R"('report-*' --always --target orders --reason "reads only the views")"},
      {"status", "--target orders --watch"},
      {"target list", "--all"},
      {"target archive", R"(orders-staging --reason "environment deleted")"},
      {"target", R"(excuse orders ap-south --for 2h --reason "region down")"},
      {"target set", R"(orders --quorum 3 --reason "three regions")"},
      {"target excuse", R"(orders ap-south --for 2h --reason "region down")"},
      {"target rebind", R"(orders --database postgresql://orders@new-db/orders --reason "moved")"},
      {"history", "--database postgresql://orders@db/orders"},
      {"history adopt", "--target orders --database postgresql://orders@db/orders --dir migrations"},
      {"history accept",
       R"(0003 --target orders --database postgresql://orders@db/orders --dir migrations --reason "comment fixed")"},
      {"history mark-applied",
       R"(0003 --database postgresql://orders@db/orders --dir migrations --reason "created by hand")"},
      {"history repair", R"(0003 --database postgresql://orders@db/orders --reason "safe to repeat")"},
      {"guard", "--database postgresql://orders@db/orders"},
      {"guard install", R"(--database postgresql://postgres@db/orders --reason "fence exec runs")"},
      {"guard remove", R"(--database postgresql://postgres@db/orders --reason "no longer needed")"},
      {"sever", R"(--target orders --reason "wrong release")"},
      {"leave", R"sh(--target orders --incarnation "$ID" --reason "job was cancelled")sh"},
      {"resolve",
       R"(--target orders --database postgresql://orders@db/orders --as failed --attest-stopped --reason "nothing was applied")"},
      {"doctor", "--target orders --database postgresql://orders@db/orders --dir migrations"},
      {"explain", "create-index"},
  };
  for (const auto& [path, arguments] : kArguments) {
    CLI::App* command = &app;
    for (const std::string& word : words_of(path)) command = command->get_subcommand(word);
    command->footer(std::string("Example:\n  syzygy ").append(path).append(" ").append(arguments));
  }
}

std::string short_help(const CLI::App& app) {
  const auto chosen = app.get_subcommands();
  if (chosen.empty()) return kProgramHelp;
  static const std::map<std::string, const char*> kShortHelp = {
      {"check", kCheckHelp}, {"migrate", kMigrateHelp}, {"run", kRunHelp}, {"split", kSplitHelp}};
  const auto found = kShortHelp.find(chosen.front()->get_name());
  if (found != kShortHelp.end()) return found->second;
  const CLI::App* command = chosen.front();
  std::string path = "syzygy " + command->get_name();
  if (const auto nested = command->get_subcommands(); !nested.empty()) {
    command = nested.front();
    path += " " + command->get_name();
  }
  return in_current_spelling(generated_help(*command, path));
}

std::string full_help(const CLI::App& app) {
  const std::string text = in_current_spelling(app.help());
  return text.contains("Exit codes: ") ? text : text + "\n" + kSharedExitCodes;
}

}  // namespace syzygy::cli
