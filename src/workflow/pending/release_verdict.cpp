#include "workflow/pending/release_verdict.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>

#include "base/reasons.h"
#include "migration/rules/verdict.h"
#include "workflow/pending/migrations.h"
#include "workflow/pending/steps_checks.h"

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

std::vector<std::string> objection_texts(std::span<const migration::Objection> objections) {
  std::vector<std::string> texts;
  for (const migration::Objection& one : objections.first(std::min(objections.size(), kObjectionsShownMax))) {
    texts.push_back(migration::describe(one));
  }
  if (objections.size() > texts.size()) {
    texts.push_back("and " + std::to_string(objections.size() - texts.size()) + " more; syzygy lint lists them");
  }
  return texts;
}

// A plan of both stages is not judged otherwise, but in an image without its steps files it would run a plain rename.
Result<void> require_steps(const Config& config, const std::vector<migration::Migration>& directory,
                           const std::vector<bool>& pending) {
  if (!config.steps_files || config.local) return {};
  std::vector<Error> missing = missing_steps_files(config, directory, pending);
  if (!config.pre_deploy && !config.post_deploy) {
    const migration::VerdictOptions options{.dialect = dialect_of(config), .stages = config.stages};
    for (const migration::Objection& one : migration::judge_release(directory, pending, options).objections) {
      if (!one.stops_migrate || !one.split_has_recipe) continue;
      missing.push_back({ErrorCode::kFailedPrecondition,
                         "STEPS_MISSING",
                         describe(one),
                         {{"id", one.id.value}, {"file", one.file}, {"line", std::to_string(one.place.line)}},
                         std::nullopt});
    }
  }
  if (missing.empty()) return {};
  std::string message =
      "a pending migration needs a steps file, so none is applied. If the repository has it, check that the image "
      "includes the files *.steps";
  for (const Error& one : missing) message += "\n" + one.message;
  missing.front().message = std::move(message);
  return std::unexpected(std::move(missing.front()));
}

Result<void> require_verdict(const Context& context, const std::vector<migration::Migration>& directory,
                             const std::vector<bool>& pending) {
  const Config& config = context.config;
  const migration::ReleaseVerdict verdict = migration::judge_release(
      directory, pending, {.dialect = dialect_of(config), .stages = config.stages, .quit = context.quit});
  if (context.quit.stop_requested()) {
    return failure(ErrorCode::kCancelled, reasons::kStopped,
                   "interrupted while planning; nothing was applied. Rerun this command to continue");
  }
  std::vector<migration::Objection> refused;
  std::vector<migration::Objection> tolerated;
  for (const migration::Objection& one : verdict.objections) (one.stops_migrate ? refused : tolerated).push_back(one);
  for (const std::string& text : objection_texts(tolerated)) context.reporter.warn(text);
  if (refused.empty()) return {};
  const bool loses_data = std::ranges::any_of(refused, &migration::Objection::loses_data);
  std::string message = std::string("the pending migrations would ") +
                        (loses_data ? "lose data" : "break the old or the new release") +
                        ", so --pre-deploy applies none";
  for (const std::string& text : objection_texts(refused)) message += "\n" + text;
  const migration::Objection& first = refused.front();
  return failure(ErrorCode::kFailedPrecondition, "BREAKS_RELEASE", std::move(message),
                 {{"id", first.id.value}, {"file", first.file}, {"line", std::to_string(first.place.line)}});
}

}  // namespace

Result<void> admit_release(const Context& context, const std::vector<migration::Migration>& directory,
                           const migration::MigrationPlan& plan) {
  const Config& config = context.config;
  if (!config.revert_to.empty() || !plan.first_deployment_reason.empty()) return {};
  const std::vector<bool> pending = release_of(directory, plan);
  if (config.pre_deploy) SYZYGY_TRY(require_verdict(context, directory, pending));
  return require_steps(config, directory, pending);
}

Error with_losses_first(Error refusal, const std::vector<migration::Migration>& directory,
                        const std::vector<migration::AppliedStep>& applied, const migration::PlanRequest& request) {
  if (refusal.reason != "STAGE_AMBIGUOUS") return refusal;
  std::set<StepId> ids;
  for (const migration::AppliedStep& step : applied) ids.insert(step.id);
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const migration::Migration& migration : directory) pending.push_back(!ids.contains(migration.id));
  std::vector<migration::Objection> losses =
      migration::judge_release(directory, pending, {.dialect = request.dialect, .stages = request.stages}).objections;
  std::erase_if(losses, [](const migration::Objection& one) { return !one.loses_data; });
  std::string text;
  for (const std::string& loss : objection_texts(losses)) text += loss + "\n";
  if (!text.empty()) refusal.message = text + "After that: " + refusal.message;
  return refusal;
}

void preview_release(const Context& context, const std::vector<migration::Migration>& directory,
                     const migration::MigrationPlan& plan) {
  if (const auto admitted = admit_release(context, directory, plan); !admitted) {
    context.reporter.warn(admitted.error().message);
  }
}

}  // namespace syzygy::workflow
