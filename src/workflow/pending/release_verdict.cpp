#include "workflow/pending/release_verdict.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>

#include "base/reasons.h"
#include "migration/plan/stage_question.h"
#include "migration/rules/rules.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/rules/verdict/verdict.h"
#include "workflow/pending/gap_checks.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kObjectionsShownMax = 20;  // of each kind; the others are counted

// The release includes what the plan defers, since new code runs before that is applied.
std::vector<bool> release_of(const std::vector<migration::Migration>& directory, const migration::MigrationPlan& plan) {
  std::set<StepId> ids;
  for (const migration::PlannedStep& step : plan.steps) ids.insert(step.step.id);
  for (const migration::HeldBack& deferred : plan.held_back) ids.insert(deferred.id);
  for (const migration::WaitingStep& waiting : plan.waiting) ids.insert(waiting.id);
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const migration::Migration& migration : directory) pending.push_back(ids.contains(migration.id));
  return pending;
}

std::vector<std::string> objection_texts(std::span<const migration::Objection> objections,
                                         std::string_view severity = "error") {
  std::vector<std::string> texts;
  for (const migration::Objection& one : objections.first(std::min(objections.size(), kObjectionsShownMax))) {
    texts.push_back(describe(diagnostic_of(one), {.severity = severity}));
  }
  if (objections.size() > texts.size()) {
    texts.push_back("and " + std::to_string(objections.size() - texts.size()) + " more; syzygy lint lists them");
  }
  return texts;
}

Result<void> refuse_release(std::string reason, std::string message, std::span<const migration::Objection> objections) {
  if (objections.empty()) return {};
  for (const std::string& text : objection_texts(objections)) message += "\n" + text;
  const migration::Objection& first = objections.front();
  return failure(
      ErrorCode::kFailedPrecondition, std::move(reason), std::move(message),
      {{"id", first.id.value}, {"file", first.shown_file()}, {"line", std::to_string(first.shown_place().line)}});
}

bool is_about_blocking(const migration::Objection& objection) {
  return objection.consequence == migration::Consequence::kBlocksTable;
}

// A plan of both stages is not judged otherwise, but in an image without its steps files it would run a plain rename.
Result<void> require_steps(const Config& config, std::vector<migration::Objection> objections) {
  const bool both_stages = !config.pre_deploy && !config.post_deploy;
  std::erase_if(objections, [&](const migration::Objection& one) {
    const bool counts =
        is_about_blocking(one) || (both_stages && one.consequence == migration::Consequence::kFailsRelease);
    return !counts || !one.stops_migrate || !one.split_has_recipe;
  });
  return refuse_release(
      "STEPS_MISSING",
      "a pending migration needs a steps file, so none is applied. If the repository has it, check that the "
      "image includes the files *.steps",
      objections);
}

// With --pre-deploy, require_verdict() prints these.
void warn_of_missing_steps(const Context& context, std::vector<migration::Objection> objections) {
  std::erase_if(objections, [](const migration::Objection& one) {
    return !is_about_blocking(one) || !one.split_has_recipe || one.stops_migrate;
  });
  for (const std::string& text : objection_texts(objections, "")) context.reporter.warn(text);
}

Result<void> require_verdict(const Context& context, const std::vector<migration::Migration>& directory,
                             std::span<const migration::Objection> objections) {
  std::vector<migration::Objection> refused;
  std::vector<migration::Objection> tolerated;
  for (const migration::Objection& one : objections) {
    if (!one.stops_migrate) tolerated.push_back(one);
    if (one.stops_migrate && !is_about_blocking(one)) refused.push_back(one);
  }
  for (const std::string& text : objection_texts(tolerated, "")) context.reporter.warn(text);
  const bool loses_data = std::ranges::any_of(refused, &migration::Objection::comes_first);
  auto admitted = refuse_release("BREAKS_RELEASE",
                                 std::string("the pending migrations would ") +
                                     (loses_data ? "lose data or expose it" : "break the old or the new release") +
                                     ", so --pre-deploy applies none",
                                 refused);
  if (!admitted) admitted.error().message += advice_on_pending_copies(context.config, directory, refused);
  return admitted;
}

}  // namespace

Result<void> admit_release(const Context& context, const std::vector<migration::Migration>& directory,
                           const migration::MigrationPlan& plan, const HoldsData& holds_data) {
  const Config& config = context.config;
  const bool needs_steps = config.steps_files && !config.local;
  if (!config.revert_to.empty() || !plan.first_deployment_reason.empty()) return {};
  warn_of_pending_gaps(context, directory, plan);
  if (!config.pre_deploy && !needs_steps) return {};
  migration::VerdictOptions options = verdict_options(config);
  options.blocking = options.blocking && needs_steps;
  options.quit = context.quit;
  options.accepted_losses = accepted_losses(config, directory);
  const std::vector<bool> pending = release_of(directory, plan);
  migration::ReleaseVerdict verdict = project_verdict(directory, pending, options);
  if (context.quit.stop_requested()) {
    return failure(ErrorCode::kCancelled, reasons::kStopped,
                   "interrupted while planning; nothing was applied. Rerun this command to continue");
  }
  if (config.pre_deploy) SYZYGY_TRY(require_verdict(context, directory, verdict.objections));
  if (config.pre_deploy && holds_data && options.dialect == migration::Dialect::kPostgres)
    SYZYGY_TRY(require_unused(context, directory, pending, verdict.objections, holds_data));
  if (!config.pre_deploy) warn_of_missing_steps(context, verdict.objections);
  return needs_steps ? require_steps(config, std::move(verdict.objections)) : Result<void>{};
}

Error with_verdicts_advice(Error refusal, const std::vector<migration::Migration>& directory,
                           const std::vector<migration::AppliedStep>& applied, const migration::PlanRequest& request) {
  if (refusal.reason != "STAGE_AMBIGUOUS") return refusal;
  std::set<StepId> ids;
  for (const migration::AppliedStep& step : applied) ids.insert(step.id);
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const migration::Migration& migration : directory) pending.push_back(!ids.contains(migration.id));
  const migration::VerdictOptions options{.dialect = request.dialect, .stages = request.stages};
  std::vector<migration::Objection> objections = migration::judge_release(directory, pending, options).objections;
  std::erase_if(objections, [](const migration::Objection& one) {
    return !one.comes_first() && one.rule != migration::kStageAmbiguous.id;
  });
  if (std::ranges::count(objections, metadata_of(refusal, "file"), &migration::Objection::file) == 0) return refusal;
  for (migration::Objection& one : objections) {
    if (std::ranges::count(one.fixes, migration::Fix::Kind::kMarker, &migration::Fix::kind) == 0) continue;
    one.notes.push_back("Instead of a marker, set the stage of \"" + one.id.value +
                        "\" under [stages.override] in syzygy.toml.");
  }
  refusal.message.resize(std::min(refusal.message.find('\n'), refusal.message.size()));
  for (const std::string& text : objection_texts(objections)) refusal.message += "\n" + text;
  refusal.message += migration::stages_after_advice(metadata_of(refusal, "stages_after"));
  return refusal;
}

void preview_release(const Context& context, const std::vector<migration::Migration>& directory,
                     const migration::MigrationPlan& plan, const HoldsData& holds_data) {
  if (const auto admitted = admit_release(context, directory, plan, holds_data); !admitted) {
    context.reporter.warn(admitted.error().message);
  }
}

}  // namespace syzygy::workflow
