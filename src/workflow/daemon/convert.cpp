#include "workflow/daemon/convert.h"

#include <utility>

#include "base/version.h"

namespace syzygy::workflow {

Stage stage_from_proto(v1::Stage stage) {
  if (stage == v1::STAGE_PRE_DEPLOY) return Stage::kPreDeploy;
  return stage == v1::STAGE_POST_DEPLOY ? Stage::kPostDeploy : Stage::kUnknown;
}

v1::Stage stage_to_proto(Stage stage) {
  switch (stage) {
    case Stage::kPreDeploy:
      return v1::STAGE_PRE_DEPLOY;
    case Stage::kPostDeploy:
      return v1::STAGE_POST_DEPLOY;
    case Stage::kUnknown:
      return v1::STAGE_UNKNOWN;
  }
  return v1::STAGE_UNKNOWN;
}

google::protobuf::Duration duration_to_proto(Duration duration) {
  google::protobuf::Duration out;
  out.set_seconds(duration.count() / 1'000);
  out.set_nanos(static_cast<std::int32_t>(duration.count() % 1'000 * 1'000'000));
  return out;
}

v1::TargetOutcome to_proto(const history::OutcomeRow& row) {
  v1::TargetOutcome out;
  out.set_round_id(row.round.value);
  out.set_token(row.token.value);
  out.set_state(row.outcome == history::Outcome::kSucceeded ? v1::ROUND_STATE_SUCCEEDED : v1::ROUND_STATE_FAILED);
  return out;
}

v1::Plan to_proto(const Plan& plan) {
  v1::Plan out;
  out.set_stage(plan.stage == PlanStage::kPreDeploy    ? v1::STAGE_PRE_DEPLOY
                : plan.stage == PlanStage::kPostDeploy ? v1::STAGE_POST_DEPLOY
                                                       : v1::STAGE_ALL);
  out.set_opaque(plan.opaque);
  out.set_retry_when_applier_lost(plan.on_applier_lost == OnApplierLost::kRetry);
  for (const Step& step : plan.steps) {
    auto& to = *out.add_steps();
    to.set_id(step.id.value);
    to.set_direction(step.direction == Direction::kUp ? v1::DIRECTION_UP : v1::DIRECTION_DOWN);
    to.set_stage(stage_to_proto(step.stage));
    to.set_content(step.content);
    to.set_atomic(step.atomic);
  }
  return out;
}

Plan from_proto(const TargetName& target, const v1::Plan& plan) {
  Plan out;
  out.target = target;
  out.stage = plan.stage() == v1::STAGE_PRE_DEPLOY    ? PlanStage::kPreDeploy
              : plan.stage() == v1::STAGE_POST_DEPLOY ? PlanStage::kPostDeploy
                                                      : PlanStage::kAll;
  out.opaque = plan.opaque();
  out.on_applier_lost = plan.retry_when_applier_lost() ? OnApplierLost::kRetry : OnApplierLost::kStop;
  for (const auto& step : plan.steps()) {
    Step to;
    to.id = StepId{step.id()};
    to.direction = step.direction() == v1::DIRECTION_DOWN ? Direction::kDown : Direction::kUp;
    to.stage = stage_from_proto(step.stage());
    to.content = step.content();
    to.atomic = step.atomic();
    out.steps.push_back(std::move(to));
  }
  return out;
}

Result<ClientOptions> client_options(const Config& config) {
  auto endpoints = SYZYGY_TRY(parse_endpoints(config.daemon));
  ClientOptions options;
  options.endpoints = std::move(endpoints);
  options.tls = config.tls;
  options.ca_file = config.ca_file;
  options.cert_file = config.cert_file;
  options.key_file = config.key_file;
  options.server_name = config.server_name;
  options.token_file = config.token_file;
  options.insecure_token = config.insecure_token;
  options.connect_timeout = config.connect_timeout;
  options.connect_at_once = true;
  options.user_agent = "syzygy/" + std::string(kVersion);
  return options;
}

std::optional<v1::Quorum> quorum_of(const Config& config) {
  v1::Quorum quorum;
  if (config.quorum || !config.expect.empty()) {
    quorum.set_parties(config.quorum.value_or(0));
    for (const auto& party : config.expect) quorum.add_roster(party);
  } else if (config.regions.empty()) {
    return std::nullopt;
  } else if (config.pre_deploy) {
    quorum.set_parties(1);
  } else {
    for (const auto& region : config.regions) quorum.add_roster(region);
  }
  return quorum;
}

v1::Binding binding_of(const db::Identity& identity, const std::string& application) {
  v1::Binding binding;
  binding.set_minted_id(identity.id);
  binding.set_system_id(identity.system);
  binding.set_database(identity.database);
  binding.set_application(application);
  return binding;
}

bool same_database(const v1::Binding& one, const v1::Binding& other) {
  return one.minted_id() == other.minted_id() && one.system_id() == other.system_id() &&
         one.database() == other.database();
}

v1::Snapshot snapshot_of(const history::Snapshot& snapshot, const std::vector<Step>& recent,
                         const std::optional<StepId>& last_known) {
  v1::Snapshot out;
  out.set_token(snapshot.claim.token.value);
  if (snapshot.last_outcome) *out.mutable_last_outcome() = to_proto(*snapshot.last_outcome);
  for (const Step& was : recent) {
    auto& step = *out.add_recent();
    step.set_id(was.id.value);
    step.set_direction(was.direction == Direction::kUp ? v1::DIRECTION_UP : v1::DIRECTION_DOWN);
    // The daemon does not use the stage of a recent step.
    step.set_stage(was.stage == Stage::kPreDeploy ? v1::STAGE_PRE_DEPLOY : v1::STAGE_POST_DEPLOY);
    step.set_content(was.content);
    step.set_atomic(true);
  }
  if (last_known) out.set_last_step(last_known->value);
  constexpr std::size_t kStandingMax = 256;
  const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  const std::size_t all = applied.size();
  out.set_standing_all(all <= kStandingMax);
  for (std::size_t i = all > kStandingMax ? all - kStandingMax : 0; i < all; ++i) out.add_standing(applied[i].id.value);
  return out;
}

v1::Finding finding_of(const applier::Comparison& comparison, const RoundId& round, const history::Snapshot& snapshot) {
  v1::Finding finding;
  for (const auto& row : snapshot.applied) {
    if (row.round == round) finding.add_committed(row.step.id.value);
  }
  struct Visitor {
    v1::Finding& finding;
    const history::Snapshot& snapshot;
    void operator()(const applier::OutcomeInTarget&) const {
      finding.set_kind(v1::Finding::KIND_OUTCOME);
      if (snapshot.outcome) *finding.mutable_outcome() = to_proto(*snapshot.outcome);
    }
    void operator()(const applier::NothingPending&) const { finding.set_kind(v1::Finding::KIND_NOTHING); }
    void operator()(const applier::SuffixPending& left) const {
      finding.set_kind(left.from == 0 ? v1::Finding::KIND_WHOLE : v1::Finding::KIND_SUFFIX);
      finding.set_from_step(static_cast<std::uint32_t>(left.from));
    }
    void operator()(const applier::BegunUnfinished& begun) const {
      finding.set_kind(v1::Finding::KIND_BEGUN);
      finding.set_step_id(begun.step.value);
      finding.set_begun_by(begun.by.value);
    }
    void operator()(const applier::OutcomeUnknown&) const { finding.set_kind(v1::Finding::KIND_UNKNOWN); }
    void operator()(const applier::CannotResume&) const { finding.set_kind(v1::Finding::KIND_OTHER); }
  };
  std::visit(Visitor{finding, snapshot}, comparison);
  return finding;
}

}  // namespace syzygy::workflow
