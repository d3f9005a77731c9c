// syzygy lint DIR: reads the directory, selects the migrations to check, and prints the findings.
#include <malloc.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>

#include "client/cli/commands/commands.h"
#include "client/cli/lint/directory.h"
#include "client/cli/lint/findings.h"
#include "client/cli/lint/report.h"
#include "client/cli/run/process_exit.h"
#include "migration/rules/linter.h"
#include "migration/rules/steps_lint.h"
#include "migration/source/files.h"
#include "migration/source/steps.h"
#include "workflow/check/git.h"
#include "workflow/check/live_schema.h"
#include "workflow/pending/migrations.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;

int refuse(const Context& context, const std::string& why) { return fail(context, kExitUsage, why); }

bool matches(const std::vector<std::string>& globs, const std::string& path) {
  return std::ranges::any_of(globs, [&](const std::string& glob) { return migration::names_file(glob, path); });
}

std::string canonical(const std::string& path) {
  std::error_code failed;
  const fs::path real = fs::canonical(path, failed);
  return failed ? path : real.string();
}

// A directory to lint, optionally restricted to some files.
struct Scope {
  std::string directory;
  std::set<std::string> files;
};

Result<Scope> scope_of(const Settings& settings, const LintArgs& args) {
  const auto refuse = [](std::string why) {
    return failure(ErrorCode::kInvalidArgument, "LINT_PATHS", std::move(why));
  };
  // An inaccessible path (link loop, no permission) has type `none`; reading the directory reports the cause.
  const auto kind_of = [](const std::string& path) {
    std::error_code failed;
    return fs::status(path, failed).type();
  };
  Scope scope;
  if (args.paths.size() == 1 &&
      (kind_of(args.paths.front()) == fs::file_type::directory || kind_of(args.paths.front()) == fs::file_type::none)) {
    scope.directory = args.paths.front();
    return scope;
  }
  for (const std::string& path : args.paths) {
    if (kind_of(path) == fs::file_type::directory)
      return refuse(path + " is a directory; pass either one directory or files from one directory");
    if (kind_of(path) == fs::file_type::not_found || kind_of(path) == fs::file_type::none)
      return refuse(path + ": no such file or directory; pass a migrations directory");
    scope.files.insert(canonical(path));
  }
  // Hooks pass individual files. Their directory is --dir if it contains them, and otherwise their parent.
  const auto below = [](const std::string& directory, const std::string& file) {
    return (file + "/").starts_with(canonical(directory) + "/");
  };
  scope.directory = settings.dir;
  const auto all_below = [&] {
    return std::ranges::all_of(scope.files, [&](const auto& file) { return below(scope.directory, file); });
  };
  if (!scope.files.empty() && (scope.directory.empty() || !all_below())) {
    scope.directory = fs::path(args.paths.front()).parent_path().string();
    if (scope.directory.empty()) scope.directory = ".";
    if (!all_below())
      return refuse(
          "the files are in several directories; lint each directory separately, or pass the common one with --dir");
  }
  if (scope.directory.empty()) {
    return refuse(
        "no migrations directory given; run syzygy lint migrations/, or set dir = \"migrations\" in syzygy.toml");
  }
  return scope;
}

// The migrations that the database's history lists as applied.
Result<std::vector<migration::AppliedStep>> applied_in(const Context& context) {
  auto target = SYZYGY_TRY(applier::open_target(context.settings.database, target_options(context)));
  const auto snapshot = SYZYGY_TRY(target->snapshot());
  if (const auto refusal = applier::refuses_unadopted(snapshot, {}, command_flags(context.settings)))
    return std::unexpected(*refusal);
  return history::applied_steps(snapshot);
}

// The parser allocates and frees blocks for every statement; do not return them to the system each time.
void keep_freed_memory() {
#ifdef __GLIBC__
  ::mallopt(M_TRIM_THRESHOLD, 256 << 20);
  ::mallopt(M_TOP_PAD, 16 << 20);
  ::mallopt(M_MMAP_THRESHOLD, 32 << 20);  // glibc's maximum
  ::mallopt(M_MXFAST, 0);
#endif
}

Result<migration::LintOptions> lint_options_of(const Settings& settings, const LintArgs& args) {
  migration::LintOptions options;
  options.dialect = dialect_of(settings);
  options.stages = settings.stages;
  options.one_phase = args.one_phase;
  options.one_plan = !args.since.empty() || !settings.database.empty();
  options.quality = args.quality;
  options.fingerprints = settings.output != "text" || !args.baseline.empty() || !args.write_baseline.empty();
  if (args.server_version) {
    options.server = *args.server_version;
    options.server_known = true;
  }
  options.severities = SYZYGY_TRY(chosen_severities(settings, args.severity));
  return options;
}

// The files that the arguments select.
struct FileSelection {
  const Scope& scope;
  const LintArgs& args;
  std::optional<std::set<std::string>> changed = {};  // by --since, relative to the directory

  [[nodiscard]] bool contains(const std::string& path) const {
    if (matches(args.exclude, path) || (!args.include.empty() && !matches(args.include, path))) return false;
    if (!scope.files.empty() && !scope.files.contains(canonical(path))) return false;
    return !changed || changed->contains(fs::path(path).lexically_relative(scope.directory).string());
  }
};

// Returns the migrations that --database has applied, and lets the rules see its catalog, which is kept in `live`.
Result<std::vector<migration::AppliedStep>> consult_database(const Context& context, workflow::LiveSchema& live,
                                                             migration::LintOptions& options) {
  auto applied = applied_in(context);
  if (!applied || options.dialect != migration::Dialect::kPostgres) return applied;
  live = SYZYGY_TRY(workflow::read_live_schema(context.settings.database, context.settings.password_command));
  options.catalogue = &live.schema;
  options.server = live.server;
  options.server_known = true;
  return applied;
}

std::vector<bool> select_pending(const std::vector<migration::Migration>& migrations, const FileSelection& files,
                                 const std::vector<migration::AppliedStep>& applied) {
  std::vector<bool> selected;
  selected.reserve(migrations.size());
  for (const migration::Migration& migration : migrations) {
    const auto is_this = [&](const migration::AppliedStep& step) { return same_id(step.id, migration.id); };
    const auto is_chosen = [&](const std::string& path) { return files.contains(path); };
    selected.push_back(std::ranges::any_of(files_of(migration), is_chosen) && std::ranges::none_of(applied, is_this));
  }
  return selected;
}

}  // namespace

int run_command(const Context& context, const LintArgs& args) {
  keep_freed_memory();
  const Settings& settings = context.settings;
  const auto scope = scope_of(settings, args);
  if (!scope) return refuse(context, scope.error().message);
  const std::string& directory = scope->directory;
  auto options = lint_options_of(settings, args);
  if (!options) return refuse(context, options.error().message);

  const auto current = std::make_shared<Result<LintedDirectory>>(read_leniently(directory, source_options(settings)));
  keep(current);  // like the report below: freeing them would take 5% of the run time
  Result<LintedDirectory>& listing = *current;
  if (!listing) return refuse(context, listing.error().message);
  std::vector<migration::Migration>& migrations = listing->migrations;

  FileSelection files{*scope, args};
  if (!args.since.empty()) {
    auto since = workflow::changed_since(directory, args.since);
    if (!since) return refuse(context, since.error().message);
    files.changed = std::move(*since);
  }
  workflow::LiveSchema live;
  std::vector<migration::AppliedStep> applied;
  if (!settings.database.empty()) {
    auto consulted = consult_database(context, live, *options);
    if (!consulted) return refuse(context, consulted.error().message);
    applied = std::move(*consulted);
    migration::match_history(migrations, applied);
  }
  const std::vector<bool> selected = select_pending(migrations, files, applied);

  options->unseen = !listing->refused.empty();
  const auto report =
      std::make_shared<migration::LintReport>(migration::lint_with_steps(migrations, selected, *options));
  keep(report);
  for (const Error& error : listing->refused) {
    auto finding = migration::refused_file(error, *options);
    if (finding && files.contains(finding->file)) report->findings.push_back(std::move(*finding));
  }
  const Presentation presentation = adapt_to_format(listing->format, migrations, selected, *report);
  return report_findings(context, *report, presentation,
                         {directory, args.baseline, args.write_baseline, args.warnings_as_errors});
}

}  // namespace syzygy::cli
