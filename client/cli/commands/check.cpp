// syzygy check: checks that a branch can ship in one release (pre-deploy, deploy, post-deploy), and lints its
// migrations.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"
#include "capture/source_binding.h"
#include "client/cli/commands/commands.h"
#include "client/cli/lint/findings.h"
#include "client/cli/output/check_report.h"
#include "client/cli/output/row_report.h"
#include "client/cli/run/process_exit.h"
#include "migration/rules/steps_lint.h"
#include "migration/rules/verdict.h"
#include "migration/source/amendment.h"
#include "migration/source/detect.h"
#include "migration/source/formats.h"
#include "migration/source/steps.h"
#include "migration/source/text.h"
#include "workflow/check/captured_checks.h"
#include "workflow/check/git.h"
#include "workflow/check/inspected_target.h"
#include "workflow/check/live_schema.h"
#include "workflow/check/merged_checks.h"
#include "workflow/check/schema_file.h"
#include "workflow/pending/migrations.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/text/migration_summary.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;

CheckProblem problem_of(const Error& error) {
  const auto of = [&](const std::string& key) {
    const auto found = error.metadata.find(key);
    return found == error.metadata.end() ? std::string() : found->second;
  };
  CheckProblem problem{error.reason, of("file").empty() ? of("path") : of("file"), "1", shown_lines(error.message)};
  if (!of("line").empty() && of("line") != "0") problem.line = of("line");
  return problem;
}

bool is_migration(std::string_view name) { return name.ends_with(".sql"); }

// The directory after the merge: the work tree plus the files added to the base since the branch point.
Result<migration::Listing> as_merged(const Settings& settings, const std::string& base,
                                     const workflow::BranchFiles& files, std::vector<CheckProblem>& problems) {
  auto listing = SYZYGY_TRY(migration::list_directory(settings.dir, source_options(settings)));
  for (const auto& [name, bytes] : files.merged) {
    if (files.added.contains(name)) {
      const std::string path = (fs::path(settings.dir) / name).string();
      if (is_migration(name)) {
        problems.push_back({"MERGED_CHANGED", path, "1",
                            shown(path + ": " + base + " now has a migration with the same name; rebase on " + base +
                                  " and renumber this one")});
      }
      continue;
    }
    if (migration::may_be_steps_file(name)) listing.others[name] = bytes;
    if (!is_migration(name)) continue;
    auto text = migration::clean_text(bytes, name);
    if (!text) continue;  // not this branch's problem
    migration::SourceFile file{name, fs::path(settings.dir) / name, std::move(*text), {}};
    if (file.text != bytes) file.bytes = bytes;
    listing.files.push_back(std::move(file));
  }
  std::ranges::sort(listing.files, {}, &migration::SourceFile::name);
  if (!files.merged.empty() && listing.others.contains("atlas.sum")) {
    listing.others["atlas.sum"] = migration::atlas_sum(listing);  // git reports the conflict in that file
  }
  return listing;
}

bool is_pending(const Settings& settings, const workflow::BranchFiles& files, const migration::Migration& migration) {
  const migration::Script& up = original_of(migration).up;
  const std::string name = fs::path(up.path).lexically_relative(settings.dir).string();
  return files.added.contains(name) || changes_steps(settings, files, migration) ||
         (files.changed.contains(name) && (migration.repeatable || migration::is_amended(up)));
}

std::string reason_of(const migration::Objection& objection) {
  if (objection.rule == "stage-ambiguous") return "STAGE_AMBIGUOUS";
  if (objection.split_has_recipe) return "NEEDS_SPLIT";
  return objection.answer == migration::ReleaseAnswer::kBreaksRelease ? "BREAKS_RELEASE" : "NEEDS_DECISION";
}

CheckProblem problem_of(const migration::Objection& objection) {
  return {reason_of(objection), objection.file, std::to_string(objection.place.line), migration::describe(objection)};
}

std::vector<bool> pending_of(const Settings& settings, const std::vector<migration::Migration>& migrations,
                             const workflow::BranchFiles& files) {
  std::vector<bool> pending;
  pending.reserve(migrations.size());
  for (const migration::Migration& migration : migrations) pending.push_back(is_pending(settings, files, migration));
  return pending;
}

// Replaces the plan's question about stages with the verdict, which knows whether any stage would help.
void put_verdict_first(const Settings& settings, const std::vector<migration::Migration>& migrations,
                       const workflow::BranchFiles& files, std::vector<CheckProblem>& problems) {
  if (problems.empty() || problems.back().reason != "STAGE_AMBIGUOUS") return;
  const migration::ReleaseVerdict verdict =
      migration::judge_release(migrations, pending_of(settings, migrations, files),
                               {.dialect = dialect_of(settings), .stages = settings.stages});
  if (verdict.objections.empty()) return;
  problems.pop_back();
  for (const migration::Objection& one : verdict.objections) problems.push_back(problem_of(one));
}

// Judges and lints the branch's migrations. A finding that is also an objection is reported once, as a problem.
void judge(const Settings& settings, const std::vector<migration::Migration>& migrations,
           const workflow::BranchFiles& files, const std::string& format, const migration::LintOptions& options,
           CheckReport& report) {
  const std::vector<bool> pending = pending_of(settings, migrations, files);
  const migration::ReleaseVerdict verdict =
      migration::judge_release(migrations, pending, {.dialect = options.dialect, .stages = settings.stages});
  report.lint = migration::lint_with_steps(migrations, pending, options);
  report.presentation = adapt_to_format(format, migrations, pending, report.lint);
  for (const migration::Objection& one : verdict.objections) {
    report.problems.push_back(problem_of(one));
    if (const auto* about = migration::find_migration(migrations, one.id); about != nullptr && about->step > 0)
      report.problems.back().message += "\n" + edit_advice(*about->steps_file);
    std::erase_if(report.lint.findings, [&](const migration::Finding& finding) {
      // The advice of any other finding would complete the loss.
      return finding.file == one.file &&
             (one.loses_data || (finding.rule->id == one.rule && finding.place.line == one.place.line));
    });
  }
  for (const Error& missing : missing_steps_files(settings, migrations, pending)) {
    const auto is_its = [&](const CheckProblem& one) { return one.file == missing.metadata.at("file"); };
    if (std::ranges::none_of(report.problems, is_its)) report.problems.push_back(problem_of(missing));
  }
  std::erase_if(report.lint.findings,
                [](const migration::Finding& finding) { return finding.ignored_because.has_value(); });
}

std::string amendment_note(const migration::Script& up) {
  if (!migration::is_amended(up)) return "";
  return migration::is_withdrawn(up) ? " (withdrawn)" : " (corrected)";
}

// False if a plan cannot be made.
bool make_plans(const Settings& settings, const std::vector<migration::Migration>& migrations,
                const workflow::BranchFiles& files, CheckReport& verdict) {
  migration::PlanRequest request = plan_request(settings);
  request.stage = PlanStage::kPreDeploy;
  request.for_author = true;
  request.command_flags = {};  // the report is read on other machines
  std::vector<migration::AppliedStep> applied;
  for (const migration::Migration& migration : migrations) {
    if (!is_pending(settings, files, migration)) applied.push_back({migration.id, "", std::nullopt});
    // A merged migration can get its steps later. If the next ones have overtaken it, `migrate` says so.
    const std::string name = fs::path(original_of(migration).up.path).lexically_relative(settings.dir).string();
    request.allow_out_of_order |= !files.added.contains(name) && changes_steps(settings, files, migration);
  }
  const auto described = [&](const migration::PlannedStep& step) {
    const migration::Migration* migration = migration::find_migration(migrations, step.step.id);
    if (migration == nullptr) return CheckedFile{step.file, ""};
    const migration::Script& up = original_of(*migration).up;
    return CheckedFile{up.path, workflow::migration_summary(request.dialect, *migration), amendment_note(up),
                       migration->step > 0};
  };
  auto before = migration::make_plan(migrations, applied, request);
  if (!before) {
    verdict.problems.push_back(problem_of(before.error()));
    return false;
  }
  const auto check_tool_steps = [&](const migration::MigrationPlan& plan) {
    const auto checked = migration::check_tool_steps(plan, migrations, tool_step_rules(settings));
    if (!checked) verdict.problems.push_back(problem_of(checked.error()));
  };
  check_tool_steps(*before);
  for (const migration::PlannedStep& step : before->steps) {
    verdict.before.push_back(described(step));
    applied.push_back({step.step.id, "", step.step.stage});
  }
  request.stage = PlanStage::kAll;
  request.allow_out_of_order = true;  // deferred migrations may precede applied ones
  auto after = migration::make_plan(migrations, applied, request);
  if (!after) {
    verdict.problems.push_back(problem_of(after.error()));
    return false;
  }
  check_tool_steps(*after);
  for (const migration::PlannedStep& step : after->steps) {
    verdict.after.push_back(described(step));
    if (verdict.first_irreversible.empty() && step.step.stage != Stage::kPreDeploy)
      verdict.first_irreversible = verdict.after.back().path;
  }
  return true;
}

// Looks below the current directory, then in the whole repository.
Result<std::string> find_directory(const Settings& settings) {
  for (const std::string& root : {std::string("."), workflow::work_tree_root()}) {
    if (root.empty()) continue;
    auto project = migration::detect_project(root, {}, source_options(settings));
    if (!project && project.error().reason == "MIGRATIONS_WHICH") {
      project.error().message +=
          "\nName the directory, for example: syzygy check " + for_shell(shown(project.error().metadata.at("path")));
    }
    if (!project) return std::unexpected(project.error());
    if (std::error_code error; fs::is_directory(project->directory, error)) return project->directory.string();
  }
  return failure(ErrorCode::kNotFound, "MIGRATIONS_MISSING",
                 "found no migrations directory; run syzygy check migrations/, or set dir = \"migrations\" in "
                 "syzygy.toml");
}

// `live` receives the tables of --database, and must outlive the options.
Result<migration::LintOptions> lint_options(const Settings& settings, const CheckArgs& args,
                                            workflow::LiveSchema& live) {
  migration::LintOptions options;
  options.dialect = dialect_of(settings);
  options.stages = settings.stages;
  options.one_plan = true;
  options.severities = SYZYGY_TRY(chosen_severities(settings, {}));
  if (args.database.empty() || options.dialect != migration::Dialect::kPostgres) return options;
  live = SYZYGY_TRY(workflow::read_live_schema(args.database, settings.password_command));
  options.catalogue = &live.schema;
  options.server = live.server;
  options.server_known = true;
  return options;
}

int check_branch(const Context& context, const Settings& settings, const CheckArgs& args, CheckReport& report) {
  const migration::SourceOptions source = source_options(settings);
  const auto there = migration::list_directory(settings.dir, source);
  if (!there) return fail(context, workflow::plan_exit_code(there.error()), there.error().message);
  const auto base = args.base.empty() ? workflow::default_base(settings.dir) : args.base;
  const auto files = base ? workflow::branch_files(settings.dir, *base) : std::unexpected(base.error());
  if (!files) return fail(context, kExitUsage, files.error().message);
  workflow::LiveSchema live;
  const auto options = lint_options(settings, args, live);
  if (!options) return fail(context, kExitUsage, options.error().message);

  report.base = *base;
  auto merged = check_merged(settings, *base, *files, *there);
  if (!merged) return fail(context, kExitUsage, merged.error().message);
  report.problems = std::move(*merged);
  const auto listing = as_merged(settings, *base, *files, report.problems);
  if (!listing) return fail(context, workflow::plan_exit_code(listing.error()), listing.error().message);
  report.extends_tool_history = extends_tool_history(settings, *files, *listing);
  add_outdated_captures(settings, *files, *listing, report.problems);
  const auto migrations = migration::read_listing(*listing, source);
  if (!migrations) {
    report.problems.push_back(problem_of(capture::with_capture_advice(migrations.error(), *listing)));
    return kExitOk;
  }
  for (const Error& fault : faults_of_steps_files(settings, *files, *listing, *migrations))
    report.problems.push_back(problem_of(fault));
  if (make_plans(settings, *migrations, *files, report)) {
    const auto format = migration::choose_format(*listing, settings.format);
    judge(settings, *migrations, *files, format ? std::string((*format)->name) : "", *options, report);
  } else {
    put_verdict_first(settings, *migrations, *files, report.problems);
  }
  return kExitOk;
}

// A migration that fails in the temporary database is the branch's problem; a missing server is not.
int check_schema(const Context& context, CheckReport& report) {
  end_on_signal(false);
  const auto problem = check_schema_file(context);
  end_on_signal(true);
  if (!problem && !problem.error().metadata.contains("line")) return fail_replay(context, problem.error());
  if (!problem || *problem) report.problems.push_back(problem ? **problem : problem_of(problem.error()));
  return kExitOk;
}

int check_existing_rows(const Context& context, Duration time_limit, CheckReport& report) {
  if (const int code = require_project(context)) return code;
  if (dialect_of(context.settings) != migration::Dialect::kPostgres) {
    return fail(context, kExitUsage, "--rows needs PostgreSQL; omit it for SQLite");
  }
  auto checks = row_checks_of(context, time_limit);
  if (!checks) {
    // The report already says why the directory cannot be planned.
    const int code = workflow::plan_exit_code(checks.error());
    if (code != kExitPlan || report.problems.empty()) return fail(context, code, checks.error());
    context.reporter.warn("existing rows were not checked: " + shown(checks.error().message));
    return kExitOk;
  }
  for (const rows::RowCheck& check : *checks) {
    if (check.outcome != rows::RowCheck::Outcome::kViolated) continue;
    report.problems.push_back({"ROWS_VIOLATE", shown(check.file), std::to_string(check.line), row_check_text(check)});
  }
  report.rows = std::move(*checks);
  return kExitOk;
}

}  // namespace

int run_command(const Context& context, const CheckArgs& args) {
  Settings settings = context.settings;
  if (!args.directory.empty()) settings.dir = args.directory;
  if (settings.dir.empty()) {
    const auto found = find_directory(settings);
    if (!found) return fail(context, kExitUsage, found.error().message);
    settings.dir = *found;
  }
  CheckReport report;
  report.directory = settings.dir;
  report.strict = args.strict;
  if (const int code = check_branch(context, settings, args, report)) return code;
  const Context resolved = context.with(settings);
  if (const int code = report.problems.empty() ? check_schema(resolved, report) : 0) return code;
  if (const int code = args.rows ? check_existing_rows(resolved, args.rows_timeout, report) : 0) return code;
  const bool fails_strictly = strict_failures(report) > 0;
  const bool ships = report.problems.empty();
  const std::string text = render_check(std::move(report), settings.output);
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size() || std::fflush(stdout) != 0) {
    return fail(context, kExitUsage, "cannot write to standard output; check the pipe or the free disk space");
  }
  if (!ships) return kExitPlan;
  return fails_strictly ? kExitFindings : kExitOk;
}

}  // namespace syzygy::cli
