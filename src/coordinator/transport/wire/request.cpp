#include "transport/wire/request.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/message_codes.h"
#include "api/service.h"
#include "base/name.h"
#include "base/version.h"

namespace syzygy::wire {
namespace {

using std::unexpected;

std::unexpected<Error> missing(const std::string& field, std::string_view what) {
  return failure(ErrorCode::kInvalidArgument, "FIELD_MISSING", fmt::format("{} is missing: {}.", field, what),
                 {{"field", field}});
}

std::unexpected<Error> invalid(const std::string& field, std::string_view why) {
  return failure(ErrorCode::kInvalidArgument, "FIELD_INVALID", fmt::format("{} is not valid: {}.", field, why),
                 {{"field", field}});
}

std::unexpected<Error> unknown_enum(const std::string& field, int value, std::string_view known) {
  return failure(ErrorCode::kInvalidArgument, "ENUM_UNKNOWN",
                 fmt::format("{} has the value {}, which this daemon ({}) does not support. Valid values: {}.", field,
                             value, kVersion, known),
                 {{"field", field}, {"value", std::to_string(value)}});
}

Result<round::RequestId> request_id(bool present, const v1::RequestId& id) {
  if (!present) {
    return missing("request", "set {incarnation, sequence}, so that the request can be retried safely");
  }
  return round::RequestId{IncarnationId(id.incarnation()), id.sequence()};
}

Result<Step> step_of(const v1::Step& message, const std::string& field) {
  Step step;
  step.id = StepId(message.id());
  switch (message.direction()) {
    case v1::DIRECTION_UNSPECIFIED:
    case v1::DIRECTION_UP:
      step.direction = Direction::kUp;
      break;
    case v1::DIRECTION_DOWN:
      step.direction = Direction::kDown;
      break;
    default:
      return unknown_enum(field + ".direction", message.direction(), "DIRECTION_UP, DIRECTION_DOWN");
  }
  switch (message.stage()) {
    case v1::STAGE_PRE_DEPLOY:
      step.stage = Stage::kPreDeploy;
      break;
    case v1::STAGE_POST_DEPLOY:
      step.stage = Stage::kPostDeploy;
      break;
    case v1::STAGE_UNKNOWN:
      step.stage = Stage::kUnknown;
      break;
    default:
      return unknown_enum(field + ".stage", message.stage(), "STAGE_PRE_DEPLOY, STAGE_POST_DEPLOY, STAGE_UNKNOWN");
  }
  step.content = message.content();
  step.atomic = message.atomic();
  return step;
}

Result<std::vector<Step>> steps_of(const google::protobuf::RepeatedPtrField<v1::Step>& messages,
                                   const std::string& field) {
  // Check before copying: a request of 8 MiB can hold millions of empty steps.
  if (std::cmp_greater(messages.size(), kPlanStepsMax)) {
    return invalid(field,
                   fmt::format("{} steps; at most {} are allowed, so send fewer", messages.size(), kPlanStepsMax));
  }
  std::vector<Step> steps;
  steps.reserve(static_cast<std::size_t>(messages.size()));
  for (const v1::Step& message : messages) {
    auto step = step_of(message, fmt::format("{}[{}]", field, steps.size()));
    if (!step) return unexpected(std::move(step.error()));
    steps.push_back(*std::move(step));
  }
  return steps;
}

Result<Plan> plan_of(const std::string& target, const v1::Plan& message) {
  Plan plan;
  plan.target = TargetName(target);
  switch (message.stage()) {
    case v1::STAGE_UNSPECIFIED:
    case v1::STAGE_ALL:
      plan.stage = PlanStage::kAll;
      break;
    case v1::STAGE_PRE_DEPLOY:
      plan.stage = PlanStage::kPreDeploy;
      break;
    case v1::STAGE_POST_DEPLOY:
      plan.stage = PlanStage::kPostDeploy;
      break;
    default:
      return unknown_enum("plan.stage", message.stage(), "STAGE_PRE_DEPLOY, STAGE_POST_DEPLOY, STAGE_ALL");
  }
  plan.opaque = message.opaque();
  plan.on_applier_lost = message.retry_when_applier_lost() ? OnApplierLost::kRetry : OnApplierLost::kStop;
  auto steps = steps_of(message.steps(), "plan.steps");
  if (!steps) return unexpected(std::move(steps.error()));
  plan.steps = *std::move(steps);
  return plan;
}

Result<round::Quorum> quorum_of(const v1::Quorum& message, const std::string& field) {
  round::Quorum quorum;
  for (const std::string& party : message.roster()) {
    if (!quorum.roster.insert(PartyName(party)).second) {
      return invalid(field + ".roster",
                     fmt::format("it names a party twice (\"{}\"); list each party once", ascii_excerpt(party)));
    }
  }
  quorum.parties = message.parties();
  if (quorum.roster.empty()) {
    if (quorum.parties == 0) return invalid(field, "set parties (at least 1) or roster");
    return quorum;
  }
  const auto named = static_cast<std::uint32_t>(quorum.roster.size());
  if (quorum.parties != 0 && quorum.parties != named) {
    return invalid(field,
                   fmt::format("parties is {} but roster has {} names; set only one of them", quorum.parties, named));
  }
  quorum.parties = named;
  return quorum;
}

// All empty: the caller has no database.
std::optional<round::Binding> binding_of(const v1::Binding& message) {
  if (message.minted_id().empty() && message.system_id().empty() && message.database().empty()) return std::nullopt;
  round::Binding binding{
      .minted_id = message.minted_id(), .system_id = message.system_id(), .database = message.database()};
  if (!message.application().empty()) binding.application = message.application();
  return binding;
}

Result<round::TargetOutcome> target_outcome_of(const v1::TargetOutcome& message, const std::string& field) {
  round::TargetOutcome outcome;
  outcome.round = RoundId(message.round_id());
  outcome.token = Token(message.token());
  switch (message.state()) {
    case v1::ROUND_STATE_SUCCEEDED:
      outcome.state = round::State::kSucceeded;
      break;
    case v1::ROUND_STATE_FAILED:
      outcome.state = round::State::kFailed;
      break;
    default:
      return unknown_enum(field + ".state", message.state(), "ROUND_STATE_SUCCEEDED, ROUND_STATE_FAILED");
  }
  return outcome;
}

Result<std::vector<round::ListedStep>> listed_steps_of(
    const google::protobuf::RepeatedPtrField<v1::ListedStep>& messages, const std::string& field) {
  if (std::cmp_greater(messages.size(), kPlanStepsMax)) {
    return invalid(field,
                   fmt::format("it has {} steps, and the limit is {}; send fewer", messages.size(), kPlanStepsMax));
  }
  std::vector<round::ListedStep> steps;
  steps.reserve(static_cast<std::size_t>(messages.size()));
  for (const v1::ListedStep& message : messages) {
    const Stage stage = message.stage() == v1::STAGE_PRE_DEPLOY    ? Stage::kPreDeploy
                        : message.stage() == v1::STAGE_POST_DEPLOY ? Stage::kPostDeploy
                                                                   : Stage::kUnknown;
    steps.push_back({StepId(message.id()), message.checksum().substr(0, round::kChecksumDigits), stage});
  }
  return steps;
}

Result<round::Manifest> manifest_of(const v1::Manifest& message) {
  auto steps = listed_steps_of(message.steps(), "manifest.steps");
  if (!steps) return unexpected(std::move(steps.error()));
  return round::Manifest{*std::move(steps), StepId(message.floor())};
}

// An invalid summary must not prevent a migration from running.
round::StepSummaries summaries_of(const v1::JoinRequest& request) {
  round::StepSummaries summaries;
  const auto add = [&](const std::string& id, const std::string& checksum, const std::string& summary) {
    if (summary.empty() || !check_name("summary", summary)) return;
    summaries[{StepId(id), checksum.substr(0, round::kChecksumDigits)}] = summary;
  };
  for (const v1::Step& step : request.plan().steps()) add(step.id(), step.content(), step.summary());
  for (const v1::ListedStep& step : request.manifest().steps()) add(step.id(), step.checksum(), step.summary());
  return summaries;
}

Result<round::Snapshot> snapshot_of(const v1::Snapshot& message) {
  round::Snapshot snapshot;
  snapshot.token = Token(message.token());
  snapshot.last_step = message.last_step();
  if (message.has_last_outcome()) {
    auto outcome = target_outcome_of(message.last_outcome(), "snapshot.last_outcome");
    if (!outcome) return unexpected(std::move(outcome.error()));
    snapshot.last_outcome = *std::move(outcome);
  }
  auto recent = steps_of(message.recent(), "snapshot.recent");
  if (!recent) return unexpected(std::move(recent.error()));
  snapshot.recent = *std::move(recent);
  if (message.standing_size() > 2 * static_cast<int>(round::kKnownStepsMax)) {
    return invalid("snapshot.standing",
                   fmt::format("{} ids; send the newest {}", message.standing_size(), round::kKnownStepsMax));
  }
  for (const std::string& step : message.standing()) snapshot.standing.emplace_back(step);
  snapshot.standing_all = message.standing_all();
  if (message.has_applied()) {
    auto applied = listed_steps_of(message.applied().steps(), "snapshot.applied.steps");
    if (!applied) return unexpected(std::move(applied.error()));
    snapshot.applied = *std::move(applied);
  }
  return snapshot;
}

Result<round::Memory> memory_of(const std::string& target, const v1::Memory& message) {
  round::Memory memory;
  memory.epoch = message.epoch();
  memory.revision = Revision(message.revision());
  memory.token = Token(message.token());
  if (!message.has_round()) return memory;
  const v1::RememberedRound& was = message.round();
  round::RememberedRound& round = memory.round.emplace();
  round.id = RoundId(was.id());
  auto plan = plan_of(target, was.plan());
  if (!plan) return unexpected(std::move(plan.error()));
  round.plan = *std::move(plan);
  auto quorum = quorum_of(was.quorum(), "memory.round.quorum");
  if (!quorum) return unexpected(std::move(quorum.error()));
  round.quorum = *std::move(quorum);
  if (was.state() <= v1::ROUND_STATE_UNSPECIFIED || was.state() > v1::ROUND_STATE_SUPERSEDED) {
    return unknown_enum("memory.round.state", was.state(), "ROUND_STATE_GATHERING to ROUND_STATE_SUPERSEDED");
  }
  round.state = static_cast<round::State>(was.state() - v1::ROUND_STATE_GATHERING);
  round.applier = IncarnationId(was.applier());
  round.applier_party = PartyName(was.applier_party());
  round.token = Token(was.token());
  round.fenced = was.fenced();
  return memory;
}
static_assert(v1::ROUND_STATE_SUPERSEDED - v1::ROUND_STATE_GATHERING == static_cast<int>(round::State::kSuperseded));
static_assert(v1::ROUND_STATE_APPLYING - v1::ROUND_STATE_GATHERING == static_cast<int>(round::State::kApplying));

Result<round::Finding> finding_of(const v1::Finding& message) {
  using Kind = round::Finding::Kind;
  round::Finding finding;
  switch (message.kind()) {
    case v1::Finding::KIND_WHOLE:
      finding.kind = Kind::kWhole;
      break;
    case v1::Finding::KIND_NOTHING:
      finding.kind = Kind::kNothing;
      break;
    case v1::Finding::KIND_SUFFIX:
      finding.kind = Kind::kSuffix;
      break;
    case v1::Finding::KIND_OUTCOME:
      finding.kind = Kind::kOutcome;
      if (!message.has_outcome())
        return missing("finding.outcome",
                       "KIND_OUTCOME requires the outcome recorded in the target; send that outcome");
      break;
    case v1::Finding::KIND_BEGUN:
      finding.kind = Kind::kBegun;
      break;
    case v1::Finding::KIND_OTHER:
      finding.kind = Kind::kOther;
      break;
    case v1::Finding::KIND_UNKNOWN:
      finding.kind = Kind::kUnknown;
      break;
    default:
      return unknown_enum("finding.kind", message.kind(),
                          "KIND_WHOLE, KIND_NOTHING, KIND_SUFFIX, KIND_OUTCOME, KIND_BEGUN, KIND_OTHER, KIND_UNKNOWN");
  }
  finding.from_step = message.from_step();
  finding.step = StepId(message.step_id());
  if (message.has_outcome()) {
    auto outcome = target_outcome_of(message.outcome(), "finding.outcome");
    if (!outcome) return unexpected(std::move(outcome.error()));
    finding.outcome = *std::move(outcome);
  }
  if (std::cmp_greater(message.committed_size(), kPlanStepsMax)) {
    return invalid("finding.committed",
                   fmt::format("{} steps; at most {} are allowed, so send only steps of the round's plan",
                               message.committed_size(), kPlanStepsMax));
  }
  for (const std::string& step : message.committed()) finding.committed.emplace_back(step);
  finding.sessions_gone = message.sessions_gone();
  finding.begun_by = RoundId(message.begun_by());
  return finding;
}

round::Description description_of(const v1::CodedMessage& message) {
  if (message.code().empty()) return std::nullopt;
  CodedMessage coded{message.code()};
  for (const auto& [name, value] : message.arguments()) coded.arguments.emplace(name, value);
  return api::describe(coded);
}

}  // namespace

Result<Duration> to_duration(const google::protobuf::Duration& duration, const std::string& field) {
  constexpr std::int64_t kSecondsMax = 315'576'000'000;  // 10,000 years: Protobuf's own limit
  if (duration.seconds() < 0 || duration.nanos() < 0) {
    return failure(ErrorCode::kInvalidArgument, "DURATION_INVALID",
                   fmt::format("{} is negative; specify a duration of 0 or more.", field), {{"field", field}});
  }
  if (duration.seconds() > kSecondsMax || duration.nanos() > 999'999'999) {
    return failure(ErrorCode::kInvalidArgument, "DURATION_INVALID",
                   fmt::format("{} is out of range: the maximum is {} s and 999999999 ns.", field, kSecondsMax),
                   {{"field", field}});
  }
  return Duration{duration.seconds() * 1'000 + (duration.nanos() + 999'999) / 1'000'000};
}

Result<TargetCommand> to_command(const v1::JoinRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  auto timeout = SYZYGY_TRY(to_duration(request.timeout(), "timeout"));
  auto lease = SYZYGY_TRY(to_duration(request.lease(), "lease"));
  round::Join join;
  join.request = std::move(id);
  join.party = PartyName(request.party());
  if (request.has_plan()) {
    join.plan = SYZYGY_TRY(plan_of(request.target(), request.plan()));
    for (const v1::Step& step : request.plan().steps()) {
      // An invalid display name must not prevent a migration from running.
      if (step.name().empty() || !check_name("step", step.name())) continue;
      join.step_names[{StepId(step.id()), step.content()}] = step.name();
    }
  }
  if (request.has_quorum()) join.quorum = SYZYGY_TRY(quorum_of(request.quorum(), "quorum"));
  join.timeout = timeout;
  join.lease = lease;
  join.may_apply = !request.voter_only();
  join.fail_on_divergence = request.fail_on_divergence();
  join.again = request.again();
  join.checked = request.checked();
  join.binding = binding_of(request.binding());
  if (request.has_snapshot()) join.snapshot = SYZYGY_TRY(snapshot_of(request.snapshot()));
  join.host = request.host();
  join.client_version = request.client_version();
  join.release = ReleaseName(request.release());
  if (request.has_memory()) join.memory = SYZYGY_TRY(memory_of(request.target(), request.memory()));
  auto vote_for = SYZYGY_TRY(to_duration(request.vote_for(), "vote_for"));
  auto hold = SYZYGY_TRY(to_duration(request.hold(), "hold"));
  join.vote_for = vote_for;
  join.hold = hold;
  join.unattended = request.unattended();
  join.accepts_prefix = request.accepts_prefix();
  join.pre_deploy = request.pre_deploy();
  join.deployed = request.deployed();
  join.fixed_expiry = request.fixed_expiry();
  if (request.has_manifest()) join.manifest = SYZYGY_TRY(manifest_of(request.manifest()));
  join.summaries = summaries_of(request);
  return TargetCommand{request.target(), std::move(join)};
}

Result<TargetCommand> to_command(const v1::RenewRequest& request) {
  round::Renew renew{IncarnationId(request.incarnation()), Token(request.token())};
  if (request.has_memory()) renew.memory = SYZYGY_TRY(memory_of(request.target(), request.memory()));
  return TargetCommand{request.target(), std::move(renew)};
}

Result<TargetCommand> to_command(const v1::ConfirmRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  round::Confirm confirm;
  confirm.request = std::move(id);
  confirm.round = RoundId(request.round_id());
  confirm.token = Token(request.token());
  switch (request.claim()) {
    case v1::ConfirmRequest::CLAIM_COMPLETE:
      confirm.claim = round::Claim::kComplete;
      if (!request.has_finding())
        return missing("finding", "CLAIM_COMPLETE requires it; send what the applier found in the target");
      break;
    case v1::ConfirmRequest::CLAIM_REFUSED:
      confirm.claim = round::Claim::kRefused;
      break;
    case v1::ConfirmRequest::CLAIM_DECLINED:
      confirm.claim = round::Claim::kDeclined;
      break;
    default:
      return unknown_enum("claim", request.claim(), "CLAIM_COMPLETE, CLAIM_REFUSED, CLAIM_DECLINED");
  }
  confirm.fenced = request.fenced();
  if (request.has_finding()) confirm.finding = SYZYGY_TRY(finding_of(request.finding()));
  confirm.row_token = Token(request.row_token());
  confirm.reason = request.reason();
  confirm.description = description_of(request.coded_reason());
  return TargetCommand{request.target(), std::move(confirm)};
}

namespace {

Result<std::optional<round::Activity>> activity_of(const v1::StepProgress& progress) {
  using Kind = round::Activity::Kind;
  switch (progress.kind()) {
    case v1::StepProgress::KIND_UNSPECIFIED:
      return std::nullopt;
    case v1::StepProgress::KIND_NOTICE:
      return round::Activity{.kind = Kind::kNotice};
    case v1::StepProgress::KIND_RECONNECTING:
      return round::Activity{.kind = Kind::kReconnecting};
    case v1::StepProgress::KIND_LOCK_WAIT:
      break;
    default:  // including the kinds of newer clients: progress is only displayed, so it is not worth a refusal
      return round::Activity{.kind = Kind::kRunning};
  }
  auto retry_in = SYZYGY_TRY(to_duration(progress.retry_in(), "progress.retry_in"));
  auto waited = SYZYGY_TRY(to_duration(progress.waited(), "progress.waited"));
  // The advice for a negative pid would name no session.
  return round::Activity{.kind = Kind::kLockWait,
                         .blocker_pid = std::max(progress.blocker().pid(), 0),
                         .blocker = progress.blocker().holder(),
                         .attempt = progress.attempt(),
                         .retry_in = retry_in,
                         .waited = waited};
}

}  // namespace

Result<TargetCommand> to_command(const v1::BeginStepRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  round::BeginStep begin{.request = std::move(id),
                         .round = RoundId(request.round_id()),
                         .token = Token(request.token()),
                         .step_index = request.step_index(),
                         .backfill = request.backfill(),
                         .only_indexes = request.only_indexes()};
  for (const std::string& backfill : request.after_backfills()) begin.after_backfills.emplace_back(backfill);
  return TargetCommand{request.target(), std::move(begin)};
}

Result<TargetCommand> to_command(const v1::ProgressRequest& request) {
  if (!request.has_progress()) return missing("progress", "set it to the applier's current step");
  auto activity = SYZYGY_TRY(activity_of(request.progress()));
  return TargetCommand{request.target(),
                       round::Progressed{.round = RoundId(request.round_id()),
                                         .incarnation = IncarnationId(request.incarnation()),
                                         .token = Token(request.token()),
                                         .step_index = request.progress().step_index(),
                                         .step = StepId(request.progress().step_id()),
                                         .note = request.progress().note(),
                                         .activity = std::move(activity),
                                         .description = description_of(request.progress().coded_note())}};
}

Result<TargetCommand> to_command(const v1::ReportRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  round::Report report;
  report.request = std::move(id);
  report.round = RoundId(request.round_id());
  report.token = Token(request.token());
  switch (request.result()) {
    case v1::ReportRequest::RESULT_SUCCEEDED:
      report.result = round::RunResult::kSucceeded;
      break;
    case v1::ReportRequest::RESULT_FAILED:
      report.result = round::RunResult::kFailed;
      break;
    case v1::ReportRequest::RESULT_INDETERMINATE:
      report.result = round::RunResult::kIndeterminate;
      break;
    case v1::ReportRequest::RESULT_CHANGED:
      report.result = round::RunResult::kChanged;
      break;
    case v1::ReportRequest::RESULT_FENCED_OUT:
      report.result = round::RunResult::kFencedOut;
      break;
    default:
      return unknown_enum("result", request.result(),
                          "RESULT_SUCCEEDED, RESULT_FAILED, RESULT_INDETERMINATE, RESULT_CHANGED, RESULT_FENCED_OUT");
  }
  report.message = request.message();
  report.description = description_of(request.coded_message());
  report.failed_step = StepId(request.failed_step());
  report.exit_code = request.exit_code();
  report.steps_done = request.steps_done();
  report.in_target = request.in_target();
  report.session_ended = request.session_ended();
  report.row_token = Token(request.row_token());
  if (request.has_memory()) report.memory = SYZYGY_TRY(memory_of(request.target(), request.memory()));
  return TargetCommand{request.target(), std::move(report)};
}

Result<TargetCommand> to_command(const v1::LeaveRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  round::Leave leave;
  leave.request = std::move(id);
  leave.reason = request.reason();
  leave.token = Token(request.token());
  leave.session_ended = request.session_ended();
  if (request.has_finding()) leave.finding = SYZYGY_TRY(finding_of(request.finding()));
  leave.acknowledge = Revision(request.acknowledge());
  leave.party = PartyName(request.party());
  return TargetCommand{request.target(), std::move(leave)};
}

Result<TargetCommand> to_command(const v1::SeverRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  return TargetCommand{request.target(), round::SeverRound{.request = std::move(id),
                                                           .round = RoundId(request.round_id()),
                                                           .actor = request.actor(),
                                                           .reason = request.reason()}};
}

Result<TargetCommand> to_command(const v1::ResolveRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  switch (request.phase()) {
    case v1::ResolveRequest::PHASE_BEGIN:
      return TargetCommand{request.target(), round::ResolveBegin{.request = std::move(id),
                                                                 .round = RoundId(request.round_id()),
                                                                 .seen = Revision(request.revision()),
                                                                 .actor = request.actor(),
                                                                 .reason = request.reason()}};
    case v1::ResolveRequest::PHASE_FINISH:
      break;
    default:
      return unknown_enum("phase", request.phase(), "PHASE_BEGIN, PHASE_FINISH");
  }
  round::ResolveFinish finish;
  finish.request = std::move(id);
  finish.round = RoundId(request.round_id());
  finish.token = Token(request.token());
  finish.attest_stopped = request.attest_stopped();
  finish.attest_database_gone = request.attest_database_gone();
  finish.claimed = request.claimed();
  finish.actor = request.actor();
  finish.reason = request.reason();
  if (request.has_found()) finish.found = SYZYGY_TRY(target_outcome_of(request.found(), "found"));
  switch (request.verdict()) {
    case v1::ROUND_STATE_SUCCEEDED:
      finish.verdict = round::State::kSucceeded;
      break;
    case v1::ROUND_STATE_FAILED:
      finish.verdict = round::State::kFailed;
      break;
    case v1::ROUND_STATE_UNSPECIFIED:
      // An outcome recorded in the target takes precedence over the operator's verdict.
      if (!finish.found) {
        return missing("verdict",
                       "the target database records no outcome, so specify "
                       "ROUND_STATE_SUCCEEDED or ROUND_STATE_FAILED");
      }
      finish.verdict = finish.found->state;
      break;
    default:
      return unknown_enum("verdict", request.verdict(), "ROUND_STATE_SUCCEEDED, ROUND_STATE_FAILED");
  }
  return TargetCommand{request.target(), std::move(finish)};
}

Result<TargetCommand> to_command(const v1::SetTargetRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  auto excuse_for = SYZYGY_TRY(to_duration(request.excuse_for(), "excuse_for"));
  round::SetTarget set;
  set.request = std::move(id);
  set.actor = request.actor();
  set.reason = request.reason();
  if (request.has_pin()) {
    set.change_pin = true;
    if (request.pin().has_quorum()) set.pin = SYZYGY_TRY(quorum_of(request.pin().quorum(), "pin.quorum"));
  }
  if (request.has_excuse()) {
    set.excuse = PartyName(request.excuse().party());
    set.excuse_for = excuse_for;
    set.known_only = !request.new_name();
    if (set.reason.empty()) set.reason = request.excuse().reason();
  } else if (request.has_excuse_for()) {
    return missing("excuse.party", "excuse_for requires the party to excuse; set its name");
  }
  if (request.has_rebind()) {
    set.rebind = binding_of(request.rebind());
    if (!set.rebind) return missing("rebind", "set the identity of the target's new database");
  }
  if (request.archive() && request.unarchive())
    return invalid("unarchive", "it cannot be combined with archive; set only one of them");
  if (request.archive() || request.unarchive()) set.archive = request.archive();
  if (!set.change_pin && !set.excuse && !set.rebind && !set.archive) {
    return missing("pin", "set at least one of pin, excuse, rebind, archive and unarchive");
  }
  return TargetCommand{request.target(), std::move(set)};
}

Result<TargetCommand> to_command(const v1::VoteRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  auto vote_for = SYZYGY_TRY(to_duration(request.vote_for(), "vote_for"));
  return TargetCommand{request.target(), round::Vote{.request = std::move(id),
                                                     .party = PartyName(request.party()),
                                                     .plan = PlanHash(request.plan_hash()),
                                                     .vote_for = vote_for,
                                                     .reason = request.reason(),
                                                     .host = request.host(),
                                                     .withdraw = request.withdraw()}};
}

Result<TargetCommand> to_command(const v1::AttendRequest& request) {
  return TargetCommand{request.target(), round::Attend{.instance = request.instance(),
                                                       .party = PartyName(request.party()),
                                                       .release = ReleaseName(request.release()),
                                                       .host = request.host(),
                                                       .replaces = request.replaces(),
                                                       .ended = request.ended()}};
}

Result<TargetCommand> to_command(const v1::SetGateRequest& request) {
  auto id = SYZYGY_TRY(request_id(request.has_request(), request.request()));
  auto exempt_for = SYZYGY_TRY(to_duration(request.exempt_for(), "exempt_for"));
  round::SetGate set;
  set.request = std::move(id);
  set.actor = request.actor();
  set.reason = request.reason();
  if (request.mode() != v1::GATE_MODE_UNSPECIFIED) {
    if (request.mode() < v1::GATE_MODE_ENFORCE || request.mode() > v1::GATE_MODE_OFF) {
      return unknown_enum("mode", request.mode(), "GATE_MODE_ENFORCE, GATE_MODE_WARN, GATE_MODE_OFF");
    }
    set.mode = static_cast<round::GateMode>(request.mode() - v1::GATE_MODE_ENFORCE);
  }
  set.open = request.open();
  set.confirm_gone = request.confirm_gone();
  set.forget = PartyName(request.forget());
  set.exempt = PartyName(request.exempt());
  set.exempt_for = exempt_for;
  set.confirm_unreported = request.confirm_unreported();
  if (request.open() && request.close())
    return invalid("close", "it cannot be combined with open; set only one of them");
  if (request.pause() && request.resume())
    return invalid("resume", "it cannot be combined with pause; set only one of them");
  set.close = request.close();
  if (request.pause() || request.resume()) set.pause = request.pause();
  if (request.has_expire_after()) set.expire_after = SYZYGY_TRY(to_duration(request.expire_after(), "expire_after"));
  set.compatible = request.compatible();
  if (request.compatible_always()) set.compatible_scope = round::CompatibleScope::kAllSteps;
  if (request.compatible_end()) set.compatible_scope = round::CompatibleScope::kNone;
  if (!request.compatible_with_applied().empty()) {
    if (!request.compatible().empty()) {
      return invalid("compatible_with_applied", "it cannot be combined with compatible; set only one of them");
    }
    set.compatible = request.compatible_with_applied();
    set.compatible_scope = round::CompatibleScope::kAppliedSteps;
  }
  set.confirm_backfill = StepId(request.confirm_backfill());
  set.known_only = !request.new_name();
  return TargetCommand{request.target(), std::move(set)};
}

Result<api::ReleaseQuery> to_query(const v1::CheckReleaseRequest& request) {
  api::ReleaseQuery query{request.target(), ReleaseName(request.release()), std::nullopt, request.record()};
  if (request.has_manifest()) query.manifest = SYZYGY_TRY(manifest_of(request.manifest()));
  if (request.has_applied()) query.applied = SYZYGY_TRY(listed_steps_of(request.applied().steps(), "applied.steps"));
  query.may_lack_indexes = request.may_lack_indexes();
  return query;
}
static_assert(v1::GATE_MODE_OFF - v1::GATE_MODE_ENFORCE == static_cast<int>(round::GateMode::kOff));

Result<BarrierCommand> to_command(const v1::EnterRequest& request) {
  auto lease = SYZYGY_TRY(to_duration(request.lease(), "lease"));
  auto wait = SYZYGY_TRY(to_duration(request.wait(), "wait"));
  return BarrierCommand{request.namespace_(),
                        barrier::Enter{.quorum = request.quorum(),
                                       .party = PartyName(request.party()),
                                       .incarnation = IncarnationId(request.incarnation()),
                                       .lease = lease},
                        wait};
}

Result<BarrierCommand> to_command(const v1::AwaitRequest& request) {
  auto wait = SYZYGY_TRY(to_duration(request.wait(), "wait"));
  return BarrierCommand{request.namespace_(),
                        barrier::Await{.generation = Generation(request.generation()),
                                       .incarnation = IncarnationId(request.incarnation())},
                        wait};
}

Result<BarrierCommand> to_command(const v1::SeverBarrierRequest& request) {
  return BarrierCommand{request.namespace_(),
                        barrier::Sever{.quorum = request.quorum(),
                                       .party = PartyName(request.party()),
                                       .incarnation = IncarnationId(request.incarnation()),
                                       .reason = request.reason()},
                        Duration{0}};
}

Result<BarrierCommand> to_command(const v1::LeaveBarrierRequest& request) {
  return BarrierCommand{request.namespace_(), barrier::Leave{IncarnationId(request.incarnation())}, Duration{0}};
}

std::size_t page_size(std::uint32_t asked) {
  return asked == 0 ? api::kPageSize : std::min<std::size_t>(asked, api::kPageSizeMax);
}

}  // namespace syzygy::wire
