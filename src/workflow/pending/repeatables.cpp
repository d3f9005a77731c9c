#include "workflow/pending/repeatables.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "base/repeatable.h"
#include "history/deployment_record.h"
#include "migration/source/order.h"
#include "workflow/text/repeatable_text.h"

namespace syzygy::workflow {
namespace {

using migration::TextDecision;

bool has_applied_text(const history::Snapshot& snapshot) {
  return std::ranges::any_of(snapshot.applied, [](const auto& row) { return !repeatable_file(row.step.id).empty(); });
}

// The directory's texts that might replace an applied one. Usually there are none, and nothing more is read.
std::vector<const migration::Migration*> unapplied_texts(const std::vector<migration::Migration>& directory,
                                                         const history::Snapshot& snapshot) {
  std::vector<const migration::Migration*> texts;
  if (!has_applied_text(snapshot)) return texts;
  const history::StepStates states(snapshot);
  for (const migration::Migration& one : directory) {
    if (one.repeatable && !states.is_applied(one.id)) texts.push_back(&one);
  }
  return texts;
}

// Adoption imports only the last text of each file.
std::set<StepId> texts_replaced_by_flyway(const std::vector<const migration::Migration*>& texts,
                                          const history::Snapshot& snapshot) {
  std::set<StepId> replaced;
  const auto kept = std::ranges::find_if(snapshot.foreign, &history::ForeignHistory::kept);
  if (kept == snapshot.foreign.end()) return replaced;
  for (const migration::Migration* one : texts) {
    const bool has_run = std::ranges::count(snapshot.recorded_ahead, one->id) == 0;
    // Flyway's path begins at a location, which may be a folder of the directory.
    const auto is_it = [&](const auto& row) {
      return row.second == one->checksum && ("/" + one->script).ends_with("/" + row.first);
    };
    if (has_run && std::ranges::any_of(kept->replaced_repeatables, is_it)) replaced.insert(one->id);
  }
  return replaced;
}

Result<migration::TextHistory> read_text_history(applier::Target& target, std::set<StepId> replaced_by_flyway = {}) {
  // In this order, so that no deployment refers to rows that were not read.
  const auto deployments = SYZYGY_TRY(target.deployments());
  const auto entries = SYZYGY_TRY(target.history());
  migration::TextHistory texts;
  texts.replaced_by_flyway = std::move(replaced_by_flyway);
  for (const history::AuditEntry& entry : deployments) texts.deployments.push_back(history::deployment_in(entry));
  for (const history::HistoryEntry& entry : entries) {
    const bool is_applied = entry.direction == Direction::kUp && !entry.reverted;
    texts.rows.push_back({entry.id, is_applied, entry.stage == Stage::kPostDeploy});
  }
  return texts;
}

// Each value is "[FILE=]run" or "[FILE=]skip".
migration::TextRequest text_request(const Config& config) {
  constexpr std::string_view kExtension = ".sql";
  migration::TextRequest request{config.release, config.party};
  for (const std::string& answer : config.repeatable) {
    std::string file = answer.contains('=') ? answer.substr(0, answer.rfind('=')) : "";
    if (file.ends_with(kExtension)) file.resize(file.size() - kExtension.size());
    request.answers[file] = answer.ends_with("run");
  }
  return request;
}

Result<void> check_answered_files(const std::vector<migration::Migration>& directory,
                                  const migration::TextRequest& request) {
  for (const auto& answer : request.answers) {
    const auto is_named = [&](const migration::Migration& one) { return repeatable_file(one.id) == answer.first; };
    if (answer.first.empty() || std::ranges::any_of(directory, is_named)) continue;
    return failure(ErrorCode::kInvalidArgument, "STEP_UNKNOWN",
                   "--repeatable names " + escape_controls(answer.first) +
                       ", which is not a repeatable migration of this release; pass a file name without its "
                       "directory, as in --repeatable R__views=run");
  }
  return {};
}

}  // namespace

Result<migration::TextHistory> accept_superseded_texts(const std::vector<migration::Migration>& directory,
                                                       const history::Snapshot& snapshot, applier::Target& target,
                                                       std::vector<migration::AppliedStep>& applied) {
  const auto texts = unapplied_texts(directory, snapshot);
  if (texts.empty()) return migration::TextHistory{};
  auto past = SYZYGY_TRY(read_text_history(target, texts_replaced_by_flyway(texts, snapshot)));
  const std::vector<StepId> superseded = migration::superseded_texts(past);
  for (const migration::Migration* one : texts) {
    if (std::ranges::count(superseded, one->id) > 0) applied.push_back({one->id, one->up.content, Stage::kPreDeploy});
  }
  return past;
}

Repeatables::Repeatables(const Context& context, applier::Target& target)
    : reporter_(&context.reporter),
      target_(&target),
      request_(text_request(context.config)),
      is_deployment_((context.config.pre_deploy || !context.config.release.empty()) && !context.config.post_deploy &&
                     context.config.to.empty() && context.config.revert_to.empty()) {}

Result<void> Repeatables::leave_out(const std::vector<migration::Migration>& directory,
                                    const history::Snapshot& snapshot, const migration::PlanRequest& request,
                                    std::vector<migration::AppliedStep>& applied) {
  if (request.stage == PlanStage::kAll || request.revert_to) return {};
  SYZYGY_TRY(check_answered_files(directory, request_));
  auto texts = unapplied_texts(directory, snapshot);
  if (request.to) {
    const migration::DirectoryOrder order(directory);
    std::erase_if(texts, [&](const migration::Migration* one) { return order.precedes(*request.to, one->id); });
  }
  if (texts.empty()) return {};
  const auto past = SYZYGY_TRY(read_text_history(*target_, texts_replaced_by_flyway(texts, snapshot)));
  const migration::TextDecisions decisions = migration::decide_texts(directory, past, request_);
  std::vector<DecidedText> questions;
  for (const migration::Migration* one : texts) {
    const auto found = decisions.find(one->id);
    if (found == decisions.end()) continue;
    const TextDecision& decision = decisions_[one->id] = found->second;
    if (decision.kind == TextDecision::Kind::kRun) continue;
    applied.push_back({one->id, one->up.content, Stage::kPreDeploy});
    // A scheduled --post-deploy of an older release must neither fail nor run the text.
    if (decision.kind == TextDecision::Kind::kAsk && request.stage == PlanStage::kPreDeploy) {
      questions.push_back({one, decision});
    } else if (reported_.insert(one->id).second) {
      reporter_->info(skipped_repeatable_text({one, decision}));
    }
  }
  if (questions.empty()) return {};
  return failure(ErrorCode::kFailedPrecondition, "REPEATABLE_AMBIGUOUS",
                 repeatable_question(questions, request_, request.command_flags));
}

Result<std::vector<StepId>> Repeatables::superseded(const history::Snapshot& snapshot, const Plan& plan) {
  if (!has_applied_text(snapshot)) return std::vector<StepId>{};
  auto past = SYZYGY_TRY(read_text_history(*target_));
  // This run joins before it records its decisions. A text that it runs again stays superseded in case it fails.
  migration::TextDecisions unplanned = decisions_;
  for (const Step& step : plan.steps) unplanned.erase(step.id);
  if (is_deployment_) past.deployments.push_back(migration::text_deployment({}, past, request_, unplanned));
  return migration::superseded_texts(past);
}

void Repeatables::record(const std::vector<migration::Migration>& directory, const std::string& who) {
  if (!is_deployment_ || std::ranges::none_of(directory, &migration::Migration::repeatable)) return;
  const auto recorded = [&]() -> Result<void> {
    const auto past = SYZYGY_TRY(read_text_history(*target_));
    const migration::TextDeployment deployment = migration::text_deployment(directory, past, request_, decisions_);
    if (!past.deployments.empty() && past.deployments.back() == deployment) return {};
    return target_->record_deployment(history::deployment_entry(deployment, who));
  }();
  if (recorded || request_.answers.empty()) return;
  reporter_->warn("could not record --repeatable for later commands; also pass the flag in a region that can write: " +
                  recorded.error().message);
}

}  // namespace syzygy::workflow
