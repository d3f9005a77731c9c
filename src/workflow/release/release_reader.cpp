#include "workflow/release/release_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/step_order.h"
#include "history/index_record.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/missed_texts.h"
#include "workflow/pending/accepted.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {
namespace {

migration::PlanRequest whole_pre_deploy_request(const Config& config) {
  migration::PlanRequest request = plan_request(config);
  request.stage = PlanStage::kPreDeploy;
  request.to.reset();
  return request;
}

// The ID of a text already has its checksum. The row takes that place, so that a record excuses no later run.
void list_missed_text(const StepId& text, std::size_t row, v1::AppliedSteps& applied) {
  auto& steps = *applied.mutable_steps();
  const auto is_text = [&](const v1::ListedStep& step) { return step.id() == text.value; };
  const auto listed = std::find_if(steps.begin(), steps.end(), is_text);
  v1::ListedStep& step = listed != steps.end() ? *listed : *applied.add_steps();
  step.set_id(text.value);
  step.set_checksum(fmt::format("{:016x}", row));
  step.set_stage(v1::STAGE_POST_DEPLOY);
}

void allow_lacking(const StepId& index_step, ComparedHistory& compared) {
  for (v1::ListedStep& step : *compared.applied.mutable_steps()) {
    if (step.id() == index_step.value) step.set_stage(v1::STAGE_PRE_DEPLOY);
  }
  if (compared.index_step.empty()) compared.index_step = index_step;
}

}  // namespace

HistoryReader::HistoryReader(const Context& context, std::vector<migration::Migration>& directory,
                             migration::PlanRequest request)
    : context_(context),
      directory_(directory),
      request_(std::move(request)),
      options_(target_options(context, Reach::kToRead)) {
  request_.allow_out_of_order = true;
}

Result<Outstanding> HistoryReader::outstanding() {
  history_.reset();
  const auto opened = SYZYGY_TRY(applier::open_target(context_.config.database, options_));
  return outstanding(*opened);
}

Result<Outstanding> HistoryReader::outstanding(applier::Target& target) {
  history_.reset();
  const auto snapshot = SYZYGY_TRY(target.snapshot());
  if (auto refusal = applier::refuses_other_name(target.describe(), options_, snapshot.target))
    return std::unexpected(*refusal);
  // An application may read the schema without having it first on its path.
  if (const auto& other = snapshot.other_schema; other && (other->excluded || !other->surviving_history.empty())) {
    if (auto refusal = applier::refuses_other_schema(target.describe(), options_, snapshot))
      return std::unexpected(*refusal);
  }
  migration::match_history(directory_, history::applied_steps(snapshot));
  if (auto refusal = applier::refuses_unadopted(snapshot, history::known_steps(directory_), options_.command_flags))
    return std::unexpected(*refusal);
  std::vector<migration::AppliedStep> applied = applied_steps_for(directory_, snapshot, target);
  texts_ = SYZYGY_TRY(accept_superseded_texts(directory_, snapshot, target, applied));
  history_ = std::move(applied);
  to_compare_ = read_to_compare(target);
  migration::PlanRequest request = request_;
  request.first_deployment = snapshot.first_deployment;
  request.server_version = snapshot.server_version;
  const auto plan = SYZYGY_TRY(migration::make_plan(directory_, *history_, request));
  return outstanding_in(plan);
}

std::optional<ComparedHistory> HistoryReader::read_to_compare(applier::Target& target) const {
  auto applied = applied_list_of(migration::with_implied_steps(directory_, with_backfills_as_pre_deploy(target)));
  if (!applied) return std::nullopt;
  ComparedHistory compared{std::move(*applied)};
  for (const std::size_t row : migration::missed_texts(directory_, texts_))
    list_missed_text(texts_.rows[row].id, row, compared.applied);
  const std::string& release = context_.config.release;
  const auto manifest = manifest_of(directory_);
  const history::ExcusedSteps lacked = manifest ? lacked_steps(*manifest, compared.applied) : history::ExcusedSteps{};
  if (lacked.empty()) return compared;
  const auto audit = target.audit();
  if (!audit) return compared;  // a role that cannot read that table still gets the daemon's answer
  if (!release.empty()) compared.excused = history::excused_in(*audit, release);
  for (const migration::AppliedStep& step : *history_) {
    if (lacked.contains(step.id.value) && history::is_index_step(*audit, step.id, step.content))
      allow_lacking(step.id, compared);
  }
  return compared;
}

std::vector<migration::AppliedStep> HistoryReader::with_backfills_as_pre_deploy(applier::Target& target) const {
  std::vector<migration::AppliedStep> history = history_.value_or(std::vector<migration::AppliedStep>{});
  const auto is_missing = [&](const migration::AppliedStep& step) {
    return step.stage.value_or(Stage::kPreDeploy) != Stage::kPreDeploy &&
           migration::find_migration(directory_, step.id) == nullptr;
  };
  if (std::ranges::none_of(history, is_missing)) return history;
  for (const history::BackfillRecord& backfill : target.backfills().value_or(std::vector<history::BackfillRecord>{})) {
    for (migration::AppliedStep& step : history) {
      if (same_id(step.id, backfill.step.id) && !backfill.key.empty()) step.stage = Stage::kPreDeploy;
    }
  }
  return history;
}

ReleaseReader::ReleaseReader(const Context& context, std::vector<migration::Migration> directory)
    : directory_(std::move(directory)),
      request_(whole_pre_deploy_request(context.config)),
      database_(context, directory_, request_) {}

Result<ReleaseState> ReleaseReader::read_database() { return state_of(database_.outstanding()); }

Result<ReleaseState> ReleaseReader::read_database(applier::Target& target) {
  return state_of(database_.outstanding(target));
}

Result<ReleaseState> ReleaseReader::state_of(const Result<Outstanding>& outstanding) const {
  if (!database_.history()) return std::unexpected(outstanding.error());
  ReleaseState state;
  if (outstanding) {
    state.pending = outstanding->steps;
  } else {
    state.plan_error = outstanding.error();
  }
  state.manifest = manifest_of(directory_, outstanding ? outstanding->stages : StageHints{});
  state.compared = database_.history_to_compare();
  return state;
}

Result<ReleaseState> ReleaseReader::compare_with(const v1::Target& target) {
  if (awaited_ == nullptr) awaited_ = awaited_of(directory_, request_);
  const auto outstanding = SYZYGY_TRY(awaited_->outstanding(target));
  ReleaseState state;
  state.pending = outstanding.steps;
  state.history_known = !outstanding.unknown;
  state.manifest = manifest_of(*awaited_->directory(), outstanding.stages);
  return state;
}

}  // namespace syzygy::workflow
