#include "workflow/lint/lint.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>

#include "migration/rules/diagnostics/tool_syntax.h"
#include "migration/rules/linter/steps_lint.h"
#include "migration/rules/rules.h"
#include "migration/rules/verdict/waivers.h"
#include "migration/source/files.h"
#include "migration/source/markers.h"
#include "migration/source/steps.h"
#include "workflow/check/git.h"
#include "workflow/check/working_catalog.h"
#include "workflow/keep_changed.h"
#include "workflow/lint/exposed_down.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

namespace fs = std::filesystem;

bool matches_any(const std::vector<std::string>& globs, const std::string& path) {
  return std::ranges::any_of(globs, [&](const std::string& glob) { return migration::names_file(glob, path); });
}

std::string real_path(const std::string& path) {
  std::error_code failed;
  const fs::path real = fs::canonical(path, failed);
  return failed ? path : real.string();
}

// A directory to lint, optionally restricted to some files.
struct Scope {
  std::string directory;
  std::set<std::string> files;
};

Result<Scope> scope_of(const Config& config, const LintRequest& args) {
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
    scope.files.insert(real_path(path));
  }
  // Hooks pass individual files. Their directory is --dir if it contains them, and otherwise their parent.
  const auto below = [](const std::string& directory, const std::string& file) {
    return (file + "/").starts_with(real_path(directory) + "/");
  };
  scope.directory = config.dir;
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

Result<migration::LintOptions> lint_options_of(const Config& config, const LintRequest& args) {
  migration::LintOptions options;
  options.dialect = dialect_of(config);
  options.stages = config.stages;
  options.one_phase = args.one_phase;
  options.one_plan = !args.since.empty() || !config.database.empty();
  options.quality = args.quality;
  if (args.server_version) {
    options.server = *args.server_version;
    options.server_known = true;
  }
  options.severities = SYZYGY_TRY(chosen_severities(config, args.severity));
  return options;
}

// The files that the arguments select.
struct FileSelection {
  const Scope& scope;
  const LintRequest& args;
  std::optional<std::set<std::string>> changed = {};  // by --since, relative to the directory

  [[nodiscard]] bool contains(const std::string& path) const {
    if (matches_any(args.exclude, path) || (!args.include.empty() && !matches_any(args.include, path))) return false;
    if (!scope.files.empty() && !scope.files.contains(real_path(path))) return false;
    return !changed || changed->contains(fs::path(path).lexically_relative(scope.directory).string());
  }
};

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

Result<void> consult_catalog(const Context& context, const std::string& database,
                             const std::vector<migration::Migration>& migrations, const std::vector<bool>& pending,
                             LiveSchema& live, migration::LintOptions& options) {
  if (database.empty() || options.dialect != migration::Dialect::kPostgres) return {};
  if (!context.config.tenants.empty()) {
    context.reporter.info("note: the lead's table sizes say nothing about the tenants', so lint does not use them");
    return {};
  }
  live = SYZYGY_TRY(working_catalog(context, database, migrations, pending));
  options.catalogue = &live.schema;
  options.server = live.server;
  options.server_known = true;
  return {};
}

void omit_kept_changes(const Config& config, const std::vector<migration::Migration>& migrations,
                       migration::LintReport& report) {
  if (!keeps_changed_rows(config)) return;
  std::erase_if(report.findings, [&](const migration::Finding& finding) {
    if (finding.rule != &migration::kOverwrittenData || finding.severity != migration::Severity::kNote) return false;
    const migration::Script& written = migration::original_of(migrations.at(finding.migration)).up;
    return !migration::forbids_copies(written) && !written.no_transaction;
  });
}

std::string adapt_to_format(const std::string& format, const std::vector<migration::Migration>& migrations,
                            const std::vector<bool>& selected, migration::LintReport& report) {
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    auto finding = selected[i] ? find_exposed_down(format, migrations[i]) : std::nullopt;
    if (finding) report.findings.push_back(std::move(*finding));
  }
  std::string adapted;
  for (migration::Finding& finding : report.findings) {
    if (!finding.safe.contains(migration::kOutsideMark) && !finding.safe.contains(migration::kDownMark)) continue;
    adapted = format;
    finding.safe = migration::in_words_of(format, finding.safe);
  }
  return adapted;
}

Result<Linted> lint_directory(const Context& context, const LintRequest& args, bool fingerprints) {
  const Config& config = context.config;
  const Scope scope = SYZYGY_TRY(scope_of(config, args));
  auto options = SYZYGY_TRY(lint_options_of(config, args));
  options.fingerprints = fingerprints;
  auto directory = SYZYGY_TRY(read_leniently(scope.directory, source_options(config)));
  FileSelection files{scope, args};
  if (!args.since.empty()) files.changed = SYZYGY_TRY(changed_since(scope.directory, args.since));
  std::vector<migration::AppliedStep> applied;
  if (!config.database.empty()) {
    applied = SYZYGY_TRY(context.database.history(context, DatabaseAccess::Applied::kEverywhere));
    migration::match_history(directory.migrations, applied);
  }
  const std::vector<bool> selected = select_pending(directory.migrations, files, applied);
  LiveSchema live;
  SYZYGY_TRY(consult_catalog(context, config.database, directory.migrations, selected, live, options));

  options.unseen = !directory.refused.empty();
  migration::LintReport report = migration::lint_with_steps(directory.migrations, selected, options);
  migration::mark_answered(directory.migrations, options, migration::AnswersOf::kSplit, report);
  for (const Error& error : directory.refused) {
    auto finding = migration::refused_file(error, options);
    if (finding && files.contains(finding->file)) report.findings.push_back(std::move(*finding));
  }
  for (migration::Finding& finding : report.findings) {
    if (config.keep_dropped.count() > 0 && finding.rule == &migration::kDroppedData)
      finding.safe = "If the data is needed again, syzygy dropped lists the copy that keep_dropped makes.";
  }
  omit_kept_changes(config, directory.migrations, report);
  std::string advice_format = adapt_to_format(directory.format, directory.migrations, selected, report);
  migration::show_in_authors_files(directory.migrations, report);
  return Linted{scope.directory, std::move(directory), std::move(report), std::move(advice_format)};
}

}  // namespace syzygy::workflow
