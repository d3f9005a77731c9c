#include "workflow/check/branch_check.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iterator>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"
#include "capture/source_binding.h"
#include "migration/plan/tool_order.h"
#include "migration/plan/unnoticed_steps.h"
#include "migration/rules/drops/drop_rule.h"
#include "migration/rules/linter/steps_lint.h"
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/locks.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/rules/verdict/verdict.h"
#include "migration/rules/verdict/waivers.h"
#include "migration/source/amended_files.h"
#include "migration/source/amendment.h"
#include "migration/source/detect.h"
#include "migration/source/project_orm.h"
#include "migration/source/steps.h"
#include "migration/source/text.h"
#include "migration/sql/uses/analysis_cache.h"
#include "workflow/check/captured_checks.h"
#include "workflow/check/guard_checks.h"
#include "workflow/check/hold_check.h"
#include "workflow/check/java_checks.h"
#include "workflow/check/merged_checks.h"
#include "workflow/check/rails_checks.h"
#include "workflow/check/repeatable_checks.h"
#include "workflow/check/stale_steps.h"
#include "workflow/check/tenant_checks.h"
#include "workflow/database_access.h"
#include "workflow/lint/lint.h"
#include "workflow/pending/gap_checks.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"
#include "workflow/text/migration_summary.h"

namespace syzygy::workflow {
namespace {

namespace fs = std::filesystem;

constexpr std::array kCaveatRules{&migration::kNewKeyBlocksDeletes, &migration::kNewEnumValue,
                                  &migration::kLateDataChange};

// A file that the base has with the same text, as after a cherry-pick, is no conflict.
void add_name_conflicts(const migration::Listing& listing, const std::string& base, const BranchFiles& files,
                        std::vector<CheckProblem>& problems) {
  for (const migration::SourceFile& file : listing.files) {
    const auto merged = files.merged.find(file.name);
    if (!files.added.contains(file.name) || merged == files.merged.end()) continue;
    if (migration::clean_text(merged->second, file.name) == file.text) continue;
    problems.push_back({"MERGED_CHANGED",
                        {.file = file.path.string(),
                         .problem = base + " now has a migration with the same name",
                         .fixes = {migration::edit_fix("rebase on " + base + " and renumber this one")}}});
  }
}

// The directory after the merge: the work tree, plus the migrations added to the base since the branch point. Of the
// base's new steps files, only those of a migration that the branch changes concern it.
migration::Listing as_merged(migration::Listing listing, const BranchFiles& files) {
  std::set<std::string> steps_of_changed;
  for (const std::string& name : files.changed)
    steps_of_changed.insert({migration::steps_file_name(name, false), migration::steps_file_name(name, true)});
  for (const auto& [name, bytes] : files.merged) {
    if (files.added.contains(name)) continue;
    if (name.ends_with(".sql")) {
      migration::put_file(listing, name, bytes);
    } else if (steps_of_changed.contains(name)) {
      listing.others[name] = bytes;
    }
  }
  if (!files.merged.empty() && listing.others.contains("atlas.sum")) {
    listing.others["atlas.sum"] = migration::atlas_sum(listing);  // git reports the conflict in that file
  }
  return listing;
}

struct Directory {
  migration::Listing listing;
  Result<std::vector<migration::Migration>> migrations;
};

// The base's new files may need its other changes, such as a squash or a setting. If they make the directory unreadable
// through no file of the branch, the branch is read without them.
Directory read_as_merged(const Config& config, migration::Listing own, const BranchFiles& files) {
  const auto read = [&](migration::Listing listing) {
    auto migrations = migration::read_listing(listing, source_options(config));
    return Directory{std::move(listing), std::move(migrations)};
  };
  const auto names_branch_file = [&](const auto& entry) {
    const std::string name = fs::path(entry.second).lexically_relative(config.dir).string();
    return files.added.contains(name) || files.changed.contains(name);
  };
  if (!files.merged.empty()) {
    Directory merged = read(as_merged(own, files));
    if (merged.migrations || std::ranges::any_of(merged.migrations.error().metadata, names_branch_file)) return merged;
  }
  return read(std::move(own));
}

bool is_pending(const Config& config, const BranchFiles& files, const migration::Migration& migration) {
  const migration::Script& up = original_of(migration).up;
  const std::string name = fs::path(up.path).lexically_relative(config.dir).string();
  return files.added.contains(name) || changes_steps(config, files, migration) ||
         (files.changed.contains(name) && (migration.repeatable || migration::is_amended(up)));
}

std::string reason_of(const migration::Objection& objection) {
  if (objection.rule == "stage-ambiguous") return "STAGE_AMBIGUOUS";
  if (objection.consequence == migration::Consequence::kBlocksTable)
    return objection.split_has_recipe ? "STEPS_MISSING" : "BLOCKS_TABLE";
  if (objection.consequence == migration::Consequence::kCannotRun) return "CANNOT_RUN";
  if (objection.split_has_recipe) return "NEEDS_SPLIT";
  return objection.answer == migration::ReleaseAnswer::kBreaksRelease ? "BREAKS_RELEASE" : "NEEDS_DECISION";
}

// The locks of a file come after the objections that will change it.
void add_problems(const migration::ReleaseVerdict& verdict, const std::vector<migration::Migration>& migrations,
                  std::vector<CheckProblem>& problems) {
  std::set<std::string> changing;
  for (const CheckProblem& problem : problems) changing.insert(problem.diagnostic.file);
  for (const migration::Objection& one : verdict.objections) {
    if (one.stops_split) changing.insert(one.file);
  }
  for (const migration::Objection& one : verdict.objections) {
    if (one.consequence == migration::Consequence::kBlocksTable && changing.contains(one.file)) continue;
    problems.push_back({reason_of(one), diagnostic_of(one)});
    name_source(problems.back().diagnostic, migrations);
  }
}

std::vector<bool> pending_of(const Config& config, const std::vector<migration::Migration>& migrations,
                             const BranchFiles& files) {
  std::vector<bool> pending;
  pending.reserve(migrations.size());
  for (const migration::Migration& migration : migrations) pending.push_back(is_pending(config, files, migration));
  return pending;
}

migration::VerdictOptions options_for_branch(const Config& config, const std::vector<migration::Migration>& migrations,
                                             const CheckOptions& args,
                                             const std::vector<migration::Migration>& repeatables) {
  migration::VerdictOptions options = verdict_options(config);
  options.orm = migration::orm_of_project(config.dir, migrations);
  options.repeatables = repeatables;
  options.program_words = words_of_programs(config, migrations);
  options.splits_branch = config.steps_files && args.base.empty() && !args.names_directory;
  return options;
}

// Replaces the plan's question about stages with the verdict, which knows whether any stage would help.
void put_verdict_first(const migration::ReleaseVerdict& verdict, const std::vector<migration::Migration>& migrations,
                       CheckReport& report) {
  if (std::ranges::none_of(verdict.objections, &migration::Objection::stops_split)) return;
  report.problems.pop_back();
  add_problems(verdict, migrations, report.problems);
  report.is_judged = true;
}

// Whether the finding would only add a second fix to the objection's.
bool repeats(const migration::Finding& finding, const migration::Objection& objection) {
  if (finding.file != objection.file) return false;
  // The advice of any other finding would complete the loss.
  return objection.comes_first() || (objection.split_has_recipe && migration::blocks_table(finding)) ||
         (finding.rule->id == objection.rule && finding.place.line == objection.place.line);
}

// What is left for a reader besides the problems.
void lint_branch(const std::vector<migration::Migration>& migrations, const std::vector<bool>& pending,
                 const std::string& format, const migration::LintOptions& options, CheckReport& report) {
  report.lint = migration::lint_with_steps(migrations, pending, options);
  migration::mark_answered(migrations, options, migration::AnswersOf::kAll, report.lint);
  for (migration::Finding& finding : report.lint.findings) {
    const auto decision = report.lint.decisions.find(finding.migration);
    const bool is_late = decision != report.lint.decisions.end() && decision->second.stage == Stage::kPostDeploy;
    if (finding.rule->ruling.only_before_deployment && is_late)
      finding.severity = std::min(finding.severity, migration::Severity::kWarning);
  }
  migration::merge_tool_locks(migrations, report.lint);
  report.advice_format = adapt_to_format(format, migrations, pending, report.lint);
  std::erase_if(report.lint.findings, [](const migration::Finding& finding) {
    // The verdict has decided about each drop.
    return finding.ignored_because.has_value() || migration::explains_drops(*finding.rule);
  });
}

// An error that is no objection is one of the project's choice, or one that only the database shows.
bool fails_strictly(const migration::Finding& finding) {
  return migration::blocks_table(finding) || finding.severity == migration::Severity::kError;
}

// Reports the verdict, and lints the branch's migrations. A finding that is also an objection is reported once, as a
// problem.
void judge_branch(const Config& config, const std::vector<migration::Migration>& migrations,
                  const std::vector<bool>& pending, const migration::VerdictOptions& judged, const std::string& format,
                  const migration::LintOptions& options, CheckReport& report) {
  const migration::ReleaseVerdict verdict = project_verdict(migrations, pending, judged);
  add_problems(verdict, migrations, report.problems);
  report.is_judged = true;
  lint_branch(migrations, pending, format, options, report);
  std::vector<const migration::Finding*> strict_findings;
  for (const migration::Finding& finding : report.lint.findings) {
    if (report.strict && fails_strictly(finding)) strict_findings.push_back(&finding);
  }
  report.stopped = stopped_files(migrations, pending, judged, verdict, strict_findings);
  omit_kept_changes(config, migrations, report.lint);
  std::erase_if(report.lint.findings, [&](const migration::Finding& one) {
    return config.keep_dropped.count() > 0 && one.rule == &migration::kDroppedData &&
           one.severity == migration::Severity::kNote;
  });
  for (const migration::Objection& one : verdict.objections)
    std::erase_if(report.lint.findings, [&](const migration::Finding& finding) { return repeats(finding, one); });
  migration::show_in_authors_files(migrations, report.lint);
}

std::string amendment_note(const migration::Script& up) {
  if (!migration::is_amended(up)) return "";
  return migration::is_withdrawn(up) ? " (withdrawn)" : " (corrected)";
}

// False if a plan cannot be made.
bool make_plans(const Config& config, const std::vector<migration::Migration>& migrations, const BranchFiles& files,
                const migration::VerdictOptions& judged, CheckReport& verdict) {
  migration::PlanRequest request = plan_request(config);
  request.stage = PlanStage::kPreDeploy;
  request.for_author = true;
  request.command_flags = {};  // the report is read on other machines
  std::vector<migration::AppliedStep> applied;
  for (const migration::Migration& migration : migrations) {
    if (!is_pending(config, files, migration)) applied.push_back({migration.id, "", std::nullopt});
    // A merged migration can get its steps later. If the next ones have overtaken it, `migrate` says so.
    const std::string name = fs::path(original_of(migration).up.path).lexically_relative(config.dir).string();
    request.allow_out_of_order |= !files.added.contains(name) && changes_steps(config, files, migration);
  }
  const auto described = [&](const migration::PlannedStep& step) {
    const migration::Migration* migration = migration::find_migration(migrations, step.step.id);
    if (migration == nullptr) return CheckedFile{step.file, ""};
    const migration::Script& up = original_of(*migration).up;
    return CheckedFile{up.path, migration_summary(request.dialect, *migration), amendment_note(up), migration->step > 0,
                       step.step.id.value};
  };
  auto before = migration::make_plan(migrations, applied, request);
  if (!before) {
    verdict.problems.push_back(problem_of_plan(config, migrations, before.error()));
    return false;
  }
  const auto check_tool_steps = [&](const migration::MigrationPlan& plan) {
    const auto checked = migration::check_tool_steps(plan, migrations, tool_step_rules(config));
    if (!checked) verdict.problems.push_back(problem_of(checked.error()));
    for (const migration::PlannedStep& step : plan.steps) {
      if (step.tool_id.empty()) continue;
      const migration::Migration& tool_step = *migration::find_migration(migrations, step.step.id);
      std::string order = migration::planning::order_between_releases(request, tool_step, step.step.stage);
      if (!order.empty()) verdict.tool_step_order.push_back(std::move(order));
    }
  };
  check_tool_steps(*before);
  if (auto wait = wait_during_hold(migrations, pending_of(config, migrations, files), request, judged)) {
    verdict.wait_during_hold = *std::move(wait);
    // So far, those notes only say that a tool step may have to wait.
    if (!verdict.wait_during_hold.empty()) verdict.tool_step_order.clear();
  } else {
    verdict.problems.push_back(problem_of_plan(config, migrations, wait.error()));
  }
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
    if (!verdict.first_irreversible.empty() || step.step.stage == Stage::kPreDeploy) continue;
    if (request.dialect != migration::Dialect::kPostgres || !migration::is_unnoticed(step, migrations))
      verdict.first_irreversible = verdict.after.back().path;
  }
  return true;
}

}  // namespace

std::size_t strict_failures(const CheckReport& report) {
  return report.strict ? static_cast<std::size_t>(std::ranges::count_if(report.lint.findings, fails_strictly)) : 0;
}

bool is_caveat(const migration::Finding& finding) {
  return std::ranges::count(kCaveatRules, finding.rule) > 0 && finding.severity == migration::Severity::kNote;
}

int exit_code(const CheckReport& report) {
  if (!report.problems.empty()) return kExitPlan;
  return strict_failures(report) > 0 ? kExitFindings : kExitOk;
}

Result<std::string> find_directory(const Config& config) {
  for (const std::string& root : {std::string("."), work_tree_root()}) {
    if (root.empty()) continue;
    auto project = migration::detect_project(root, {}, source_options(config));
    if (!project && project.error().reason == "MIGRATIONS_WHICH") {
      project.error().message += "\nName the directory, for example: syzygy check " +
                                 for_shell(sanitize_line(project.error().metadata.at("path")));
    }
    if (!project) return std::unexpected(project.error());
    if (std::error_code error; fs::is_directory(project->directory, error)) return project->directory.string();
  }
  return failure(ErrorCode::kNotFound, "MIGRATIONS_MISSING",
                 "found no migrations directory; run syzygy check migrations/, or set dir = \"migrations\" in "
                 "syzygy.toml");
}

Attempt<CheckReport> check_branch(const Context& context, const CheckOptions& args) {
  const Config& config = context.config;
  const migration::AnalysisCache cache;
  auto there = SYZYGY_TRY(from_plan(migration::list_directory(config.dir, source_options(config))));
  CheckReport report;
  report.directory = config.dir;
  report.strict = args.strict;
  report.base = SYZYGY_TRY(or_exit(kExitUsage, args.base.empty() ? default_base(config.dir) : args.base));
  const auto files = SYZYGY_TRY(or_exit(kExitUsage, branch_files(config.dir, report.base)));
  migration::LintOptions options;
  options.dialect = dialect_of(config);
  options.stages = config.stages;
  options.one_plan = true;
  options.severities = SYZYGY_TRY(or_exit(kExitUsage, chosen_severities(config, {})));
  for (const migration::Rule* caveat : kCaveatRules)
    options.severities.try_emplace(std::string(caveat->id), migration::Severity::kNote);

  report.problems = SYZYGY_TRY(or_exit(kExitUsage, check_merged(config, report.base, files, there)));
  add_name_conflicts(there, report.base, files, report.problems);
  const auto [listing, migrations] = read_as_merged(config, std::move(there), files);
  report.extends_tool_history = extends_tool_history(config, files, listing);
  add_outdated_captures(config, files, listing, report.problems);
  add_uncaptured(config, report.base, listing, report.problems);
  report.has_sources_elsewhere = !config.tool.run.empty() && capture::has_sources_elsewhere(listing, config.tool);
  if (!migrations) {
    report.problems.push_back(problem_of(capture::with_capture_advice(migrations.error(), listing)));
    return report;
  }
  const std::vector<bool> pending = pending_of(config, *migrations, files);
  LiveSchema live;
  SYZYGY_TRY(or_exit(kExitUsage, consult_catalog(context, args.database, *migrations, pending, live, options)));
  for (const Error& fault : faults_of_steps_files(config, files, listing, *migrations))
    report.problems.push_back(problem_of(fault));
  const auto stale =
      SYZYGY_TRY(or_exit(kExitUsage, check_stale_steps(config, report.base, files, listing, *migrations)));
  std::ranges::copy(stale, std::back_inserter(report.problems));
  if (!stale.empty()) return report;  // objections to such steps would only mislead
  std::ranges::move(check_gaps(context, files, *migrations), std::back_inserter(report.problems));
  const auto crossings = check_tenant_boundary(context, listing, *migrations, pending);
  std::ranges::copy(crossings, std::back_inserter(report.problems));
  const auto format = migration::choose_format(listing, config.format);
  if (format && *format == &migration::kFlyway) {
    const auto java = SYZYGY_TRY(or_exit(kExitUsage, check_java_migrations(config, report.base)));
    std::ranges::copy(java, std::back_inserter(report.problems));
    options.repeatables = SYZYGY_TRY(or_exit(kExitUsage, repeatables_of_base(config, report.base, files, listing)));
    const auto conflicts = check_repeatables(config, *migrations, pending, options.repeatables);
    std::ranges::copy(conflicts, std::back_inserter(report.problems));
    if (!conflicts.empty()) return report;  // their fixes change the stages
  }
  const migration::VerdictOptions judged = options_for_branch(config, *migrations, args, options.repeatables);
  if (make_plans(config, *migrations, files, judged, report)) {
    judge_branch(config, *migrations, pending, judged, format ? std::string((*format)->name) : "", options, report);
  } else if (report.problems.back().reason == "STAGE_AMBIGUOUS") {
    put_verdict_first(project_verdict(*migrations, pending, judged), *migrations, report);
  }
  std::ranges::move(check_rails_columns(config, report.base, *migrations, pending),
                    std::back_inserter(report.problems));
  if (!args.database.empty() && report.problems.empty()) report.problems = check_guards(context, *migrations, pending);
  return report;
}

void put_refusals(std::vector<CheckProblem> refusals, bool has_answers, const std::set<std::string>& split_again,
                  CheckReport& report) {
  // Such a conflict is the cause of what `split` refuses, and has the fix that works.
  if (std::ranges::count(report.problems, kRepeatableConflict, &CheckProblem::reason) > 0) return;
  using Kind = migration::Fix::Kind;
  const auto is_answer = [](const migration::Fix& fix) {
    return fix.kind == Kind::kSplit || fix.kind == Kind::kIgnore;
  };
  std::set<std::string> refused;
  std::vector<CheckProblem> problems;
  for (CheckProblem& refusal : refusals) {
    migration::Diagnostic& own = refusal.diagnostic;
    bool counts = has_answers || !report.is_judged || split_again.contains(own.file);
    for (const CheckProblem& problem : report.problems) {
      const migration::Diagnostic& objection = problem.diagnostic;
      counts = counts || objection.file == own.file;
      if (objection.file != own.file || objection.place != own.place || std::ranges::any_of(own.fixes, is_answer))
        continue;
      std::ranges::copy_if(objection.fixes, std::back_inserter(own.fixes),
                           [](const migration::Fix& fix) { return fix.kind == Kind::kIgnore; });
    }
    if (!counts) continue;
    refused.insert(own.file);
    problems.push_back(std::move(refusal));
  }
  for (CheckProblem& problem : report.problems) {
    const bool is_elsewhere = problem.reason.starts_with("MERGED_") || problem.reason.starts_with("CAPTURE_");
    if (is_elsewhere || !refused.contains(problem.diagnostic.file)) problems.push_back(std::move(problem));
  }
  report.problems = std::move(problems);
  std::erase_if(report.lint.findings, [&](const migration::Finding& one) { return refused.contains(one.file); });
}

Attempt<void> check_schema(const Context& context, const CheckOptions& args, CheckReport& report) {
  if (!context.config.schema_file.empty()) {
    if (!args.schema_flag.empty()) SYZYGY_TRY(or_exit(kExitUsage, context.database.require(args.schema_flag)));
    if (report.problems.empty()) SYZYGY_TRY(context.database.compare_schema_file(context, report));
  }
  if (!args.replays || !report.problems.empty()) return {};
  return context.database.replay_steps(context, report);
}

}  // namespace syzygy::workflow
