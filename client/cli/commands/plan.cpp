// syzygy plan: shows which migrations would run, which are deferred, and why. Uses the same planner as `migrate`.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "migration/plan/stage_order.h"
#include "migration/rules/diagnostics/tool_syntax.h"
#include "migration/source/steps.h"
#include "migration/stage/unmatched.h"
#include "workflow/check/git.h"
#include "workflow/database_access.h"
#include "workflow/pending/release_verdict.h"
#include "workflow/project.h"
#include "workflow/text/plan_text.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

// The Django package makes its own steps of these.
json::object work_as_json(const migration::PlannedStep& step) {
  using migration::StepKind;
  const migration::StepWork work = work_of(step);
  json::object object{{"kind", to_string(work.kind)}};
  if (const auto* const backfill = std::get_if<migration::Backfill>(&work.statement)) {
    object.insert({{"table", backfill->table},
                   {"set", backfill->set},
                   {"where", backfill->where},
                   {"skips_triggers", backfill->triggers != migration::Triggers::kFire},
                   {"may_fire_triggers", backfill->triggers != migration::Triggers::kSkip}});
  } else if (const auto* const check = std::get_if<migration::Validation>(&work.statement)) {
    object.insert({{"table", check->table}, {"name", check->name}, {"hint", check->hint}});
    object[check->is_foreign_key ? "foreign_key" : "check"] = check->check;
  }
  const bool is_index = work.kind == StepKind::kCreateIndex || work.kind == StepKind::kDropIndex;
  for (std::size_t i = 0; i < step.statements.size() && !step.step.atomic; ++i) {
    if (is_setting(migration::Dialect::kPostgres, step.statements[i].text, step.analyses[i])) continue;
    object["statement"] = i;
    const migration::Action& action = step.analyses[i].actions.front();
    if (is_index && action.concurrently && !action.object.name.empty()) {
      const bool builds = work.kind == StepKind::kCreateIndex;
      object["index"] = builds ? migration::sql_name(action.object.name) : sql_name(action.object);
      if (builds) object["table"] = sql_name(action.on);
    }
    break;
  }
  return object;
}

json::object as_json(const migration::PlannedStep& step) {
  return {{"id", step.step.id.value},
          {"name", step.name},
          {"file", step.file},
          {"direction", to_string(step.step.direction)},
          {"stage", to_string(step.decision.stage)},
          {"source", to_string(step.decision.source)},
          {"why", step.decision.why},
          {"either_stage", step.decision.suits_either_stage},
          {"atomic", step.step.atomic},
          {"backfill", step.backfill.has_value()},
          {"background", step.backfill && step.backfill->background},
          {"statements", step.statements.size()},
          {"content", step.step.content},
          {"work", work_as_json(step)}};
}

std::string_view how_it_runs(const migration::PlannedStep& step) {
  if (step.backfill) return step.backfill->background ? "in the background" : "in batches";
  return step.step.atomic ? "in a transaction" : "outside a transaction";
}

json::object as_json(const migration::HeldBack& back) {
  return {{"id", back.id.value},
          {"file", back.file},
          {"stage", to_string(back.decision.stage)},
          {"source", to_string(back.decision.source)},
          {"why", back.why}};
}

// Without a history: the migrations in the git revision of --since, or for --revert-to the whole directory.
Result<std::vector<migration::AppliedStep>> assumed_applied(const Settings& settings, const PlanArgs& args,
                                                            const std::vector<migration::Migration>& migrations) {
  std::vector<migration::AppliedStep> applied;
  if (args.since.empty() && settings.revert_to.empty()) return applied;
  const auto changed =
      SYZYGY_TRY(args.since.empty() ? std::set<std::string>{} : workflow::changed_since(settings.dir, args.since));
  const auto is_changed = [&](const std::string& path) {
    return changed.contains(fs::path(path).lexically_relative(settings.dir).string());
  };
  for (const migration::Migration& migration : migrations) {
    if (std::ranges::none_of(files_of(migration), is_changed))
      applied.push_back({migration.id, migration.up.content, std::nullopt});
  }
  return applied;
}

void print_plan_json(const Settings& settings, const migration::MigrationPlan& plan, const std::string& hash) {
  json::array steps;
  json::array held;
  json::array unknown;
  json::array waiting;
  for (const migration::WaitingStep& one : plan.waiting) {
    waiting.push_back(json::object{{"id", one.id.value}, {"backfill", one.backfill.value}, {"why", one.why}});
  }
  for (const migration::PlannedStep& step : plan.steps) steps.push_back(as_json(step));
  for (const migration::HeldBack& back : plan.held_back) held.push_back(as_json(back));
  for (const StepId& id : plan.not_in_directory) unknown.emplace_back(id.value);
  fmt::print("{}\n", json::serialize(json::object{{"target", settings.target},
                                                  {"stage", to_string(plan.plan.stage)},
                                                  {"why_all", why_all_stages(settings, plan)},
                                                  {"plan_hash", hash},
                                                  {"steps", steps},
                                                  {"held_back", held},
                                                  {"waiting", waiting},
                                                  {"not_in_directory", unknown}}));
}

void print_plan_steps(const std::vector<migration::PlannedStep>& steps) {
  std::size_t width = 24;
  const auto named = [](const migration::PlannedStep& step) { return sanitize_line(workflow::whole_name(step)); };
  for (const migration::PlannedStep& step : steps)
    width = std::min<std::size_t>(60, std::max(width, named(step).size()));
  for (const migration::PlannedStep& step : steps) {
    fmt::print("  {:<5} {:<{}} {:<12} {:<21}  {}\n", to_string(step.step.direction), named(step), width,
               to_string(step.decision.stage), how_it_runs(step), sanitize_line(step.decision.why));
  }
}

// In these two, `settings` has the directory of the command line.
Exit plan_from_database(const Context& context, const Settings& settings) {
  const auto current = SYZYGY_TRY(from_plan(context.database.plan(context.with(settings))));
  preview_release(context, current.directory, current.plan);
  const int code = show_plan(context, current.database, current.plan);
  if (settings.target.empty() && settings.output == "text" && !current.plan.steps.empty()) {
    context.reporter.info("the plan hash needs --target, the name that the regions share");
  }
  return code;
}

Exit plan_from_files(const Context& context, const Settings& settings, const PlanArgs& args) {
  const auto files = SYZYGY_TRY(from_plan(read_project_directory(context.with(settings))));
  for (const std::string& why : migration::unmatched(settings.stages, files.directory)) context.reporter.warn(why);
  const auto applied =
      SYZYGY_TRY(or_exit(kExitUsage, without_reason(assumed_applied(settings, args, files.directory))));
  auto plan = migration::make_plan(files.directory, applied, plan_request(settings));
  if (!plan) {
    plan.error() = workflow::with_verdicts_advice(plan.error(), files.directory, applied, plan_request(settings));
    plan.error().message = migration::in_words_of(files.project.format, plan.error().message);
    return exit_with(workflow::plan_exit_code(plan.error()), plan.error());
  }
  if (!args.since.empty()) preview_release(context, files.directory, *plan);
  const std::string where = !args.since.empty()           ? "migrations added since " + args.since
                            : !settings.revert_to.empty() ? "as if all were applied (no --database)"
                                                          : "as on an empty database (no --database)";
  return show_plan(context, where, *plan);
}

}  // namespace

int show_plan(const Context& context, const std::string& where, const migration::MigrationPlan& plan) {
  const std::string& target = context.settings.target;
  const std::string hash = plan.plan.steps.empty() || target.empty() ? "" : plan_hash(plan.plan).value;
  if (context.settings.output == "json") {
    print_plan_json(context.settings, plan, hash);
    return kExitOk;
  }
  fmt::print("{}{}, stage {}\n", target.empty() ? "" : target + " on ", sanitize_line(where),
             to_string(plan.plan.stage));
  if (const std::string why = why_all_stages(context.settings, plan); !why.empty()) fmt::print("{}\n", why);
  if (plan.steps.empty()) {
    fmt::print("{}\n",
               plan.held_back.empty() && plan.waiting.empty() ? "nothing is pending" : "nothing to run in this stage");
  }
  print_plan_steps(plan.steps);
  for (const migration::HeldBack& back : plan.held_back)
    fmt::print("  deferred {}: {}\n", sanitize_line(back.id.value), sanitize_line(back.why));
  for (const migration::WaitingStep& one : plan.waiting) {
    fmt::print("  {} waits for backfill {}: {}\n", sanitize_line(one.id.value), sanitize_line(one.backfill.value),
               sanitize_line(one.why));
  }
  for (const StepId& id : plan.not_in_directory)
    fmt::print("  applied, but not in this directory (an older image?): {}\n", sanitize_line(id.value));
  if (!hash.empty()) fmt::print("plan hash {}\n", hash);
  if (const auto ordered = migration::check_stage_order(plan); !ordered) {
    fmt::print("migrate refuses this plan until {} is applied\n",
               sanitize_line(ordered.error().metadata.at("pending")));
  }
  return kExitOk;
}

Exit run_command(const Context& context, const PlanArgs& args) {
  Settings settings = context.settings;
  if (!args.directory.empty()) settings.dir = args.directory;
  if (settings.dir.empty()) {
    return exit_with(
        kExitUsage,
        "no migrations directory was given: run syzygy plan migrations/, or set dir = \"migrations\" in syzygy.toml");
  }
  if (settings.pre_deploy && settings.post_deploy) {
    return exit_with(kExitUsage,
                     "--pre-deploy and --post-deploy are mutually exclusive; omit both to show all pending migrations");
  }
  if (!settings.database.empty() && !args.since.empty()) {
    return exit_with(
        kExitUsage,
        "--since and --database are mutually exclusive: both determine which migrations count as applied; pass "
        "only one");
  }
  return settings.database.empty() ? plan_from_files(context, settings, args) : plan_from_database(context, settings);
}

}  // namespace syzygy::cli
