#include "transport/wire/response.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "api/cause.h"
#include "api/cause_text.h"
#include "api/release_status.h"
#include "api/service.h"
#include "round/history.h"
#include "round/last_outcome.h"
#include "round/support.h"
#include "round/view.h"
#include "transport/wire/gate_response.h"

namespace syzygy::wire {
namespace {

v1::Direction value_of(Direction direction) {
  return direction == Direction::kUp ? v1::DIRECTION_UP : v1::DIRECTION_DOWN;
}

v1::Stage value_of(Stage stage) {
  switch (stage) {
    case Stage::kPreDeploy:
      return v1::STAGE_PRE_DEPLOY;
    case Stage::kPostDeploy:
      return v1::STAGE_POST_DEPLOY;
    case Stage::kUnknown:
      return v1::STAGE_UNKNOWN;
  }
  return v1::STAGE_UNSPECIFIED;
}

v1::Stage value_of(PlanStage stage) {
  switch (stage) {
    case PlanStage::kPreDeploy:
      return v1::STAGE_PRE_DEPLOY;
    case PlanStage::kPostDeploy:
      return v1::STAGE_POST_DEPLOY;
    case PlanStage::kAll:
      return v1::STAGE_ALL;
  }
  return v1::STAGE_UNSPECIFIED;
}

v1::Verdict value_of(round::Verdict verdict) {
  switch (verdict) {
    case round::Verdict::kWait:
      return v1::VERDICT_WAIT;
    case round::Verdict::kNothingPending:
      return v1::VERDICT_NOTHING_PENDING;
    case round::Verdict::kApplied:
      return v1::VERDICT_APPLIED;
    case round::Verdict::kFailed:
      return v1::VERDICT_FAILED;
    case round::Verdict::kIndeterminate:
      return v1::VERDICT_INDETERMINATE;
    case round::Verdict::kSettle:
      return v1::VERDICT_SETTLE;
    case round::Verdict::kProceed:
      return v1::VERDICT_PROCEED;
    case round::Verdict::kStop:
      return v1::VERDICT_STOP;
    case round::Verdict::kDone:
      return v1::VERDICT_DONE;
    case round::Verdict::kEvidence:
      return v1::VERDICT_EVIDENCE;
    case round::Verdict::kRefused:  // an error, never a message
      break;
  }
  return v1::VERDICT_UNSPECIFIED;
}

v1::Member::Standing value_of(round::MemberStanding standing) {
  switch (standing) {
    case round::MemberStanding::kCounted:
      return v1::Member::STANDING_COUNTED;
    case round::MemberStanding::kReplaced:
      return v1::Member::STANDING_REPLACED;
    case round::MemberStanding::kSurplus:
      return v1::Member::STANDING_SURPLUS;
    case round::MemberStanding::kExcused:
      return v1::Member::STANDING_EXCUSED;
    case round::MemberStanding::kLapsed:
      return v1::Member::STANDING_LAPSED;
    case round::MemberStanding::kLeft:
      return v1::Member::STANDING_LEFT;
  }
  return v1::Member::STANDING_UNSPECIFIED;
}

v1::BarrierState value_of(barrier::State state) {
  switch (state) {
    case barrier::State::kWaiting:
      return v1::BARRIER_STATE_WAITING;
    case barrier::State::kOpen:
      return v1::BARRIER_STATE_OPEN;
    case barrier::State::kSevered:
      return v1::BARRIER_STATE_SEVERED;
  }
  return v1::BARRIER_STATE_UNSPECIFIED;
}

Duration left(Instant until, Instant now) { return std::max(until - now, Duration{0}); }

void write(const round::Quorum& quorum, v1::Quorum* message) {
  message->set_parties(quorum.parties);
  for (const PartyName& party : quorum.roster) message->add_roster(party.value);
}

void write(const round::Binding& binding, v1::Binding* message) {
  message->set_minted_id(binding.minted_id);
  message->set_system_id(binding.system_id);
  message->set_database(binding.database);
  message->set_application(binding.application);
}

void write(const round::Record& record, const round::Round& r, const round::Member& member, Instant now,
           v1::Member* message) {
  message->set_party(member.party.value);
  message->set_incarnation(member.incarnation.value);
  message->set_host(member.host);
  message->set_client_version(member.client_version);
  message->set_release(member.release.value);
  const round::MemberStanding standing = round::standing_of(record, r, member);
  const bool lacks_vote = standing == round::MemberStanding::kCounted &&
                          round::steps_of_member(record, r, member.party) < r.plan.steps.size();
  message->set_standing(lacks_vote ? v1::Member::STANDING_SURPLUS : value_of(standing));
  message->set_may_apply(member.may_apply);
  *message->mutable_joined_at() = to_proto(member.joined_at);
  if (round::is_present(member)) *message->mutable_lease_left() = to_proto(left(member.lease_until, now));
  message->set_absent(member.absent);
  if (member.vote_until != Instant{}) *message->mutable_vote_until() = to_proto(member.vote_until);
  message->set_reason(member.reason);
}

void write(const round::Round& r, const round::Grant& grant, Instant now, v1::Applier* message) {
  message->set_party(grant.party.value);
  message->set_incarnation(grant.incarnation.value);
  const auto member = std::ranges::find(r.members, grant.incarnation, &round::Member::incarnation);
  if (member != r.members.end()) message->set_host(member->host);
  message->set_token(grant.token.value);
  message->set_fenced(grant.fenced);
  message->set_settling(grant.settle);
  message->set_claimed(grant.claimed);
  message->set_from_step(static_cast<std::uint32_t>(grant.from_step));
  *message->mutable_lease_left() = to_proto(left(grant.lease_until, now));
}

void write(const round::Round& r, const round::Outcome& outcome, v1::Outcome* message) {
  message->set_state(to_proto(r.state));
  message->set_message(outcome.message);
  message->set_failed_step(outcome.failed_step.value);
  message->set_exit_code(outcome.exit_code);
  message->set_steps_done(outcome.steps_done);
  // Name the party that ran the plan, not one that later determined the outcome.
  message->set_applier_party(api::ran_by(r).value);
  message->set_token(outcome.token.value);
  message->set_in_target(outcome.in_target);
  *message->mutable_at() = to_proto(outcome.at);
  message->set_revision(outcome.revision.value);
  if (r.elected_at) *message->mutable_took() = to_proto(left(outcome.at, *r.elected_at));
}

void write(const api::Cause& cause, v1::Cause* message) {
  message->set_attention(static_cast<v1::Attention>(cause.attention));  // the same numbers
  message->set_text(cause.text);
  if (!cause.sentences.empty()) {
    message->set_headline(cause.sentences.front());
    message->mutable_reasons()->Add(cause.sentences.begin() + 1, cause.sentences.end());
  }
  for (const std::string& count : cause.counts) message->add_counts(count);
  for (const api::NextCommand& next : cause.next) {
    v1::NextCommand* added = message->add_next();
    added->set_command(next.command);
    added->set_does(next.does);
    added->set_recommended(next.recommended);
    for (const std::string& argument : next.arguments) added->add_arguments(argument);
  }
  message->set_round_id(cause.round.value);
  if (cause.state) message->set_state(to_proto(*cause.state));
  for (const PartyName& party : cause.here) message->add_here(party.value);
  for (const PartyName& party : cause.missing) message->add_missing(party.value);
  for (const PartyName& party : cause.departed) message->add_departed(party.value);
  message->set_missing_unnamed(static_cast<std::uint32_t>(cause.missing_unnamed));
  message->set_step(cause.step);
  message->set_label(cause.label);
  if (cause.since) *message->mutable_since() = to_proto(*cause.since);
  if (cause.gives_up_at) *message->mutable_gives_up_at() = to_proto(*cause.gives_up_at);
  if (cause.next_attempt_at) *message->mutable_next_attempt_at() = to_proto(*cause.next_attempt_at);
  if (cause.lock) {
    message->mutable_lock()->set_pid(cause.lock->pid);
    message->mutable_lock()->set_holder(cause.lock->holder);
  }
}

v1::StepProgress::Kind kind_of(round::Activity::Kind kind) {
  switch (kind) {
    case round::Activity::Kind::kRunning:
      break;
    case round::Activity::Kind::kLockWait:
      return v1::StepProgress::KIND_LOCK_WAIT;
    case round::Activity::Kind::kNotice:
      return v1::StepProgress::KIND_NOTICE;
    case round::Activity::Kind::kReconnecting:
      return v1::StepProgress::KIND_RECONNECTING;
  }
  return v1::StepProgress::KIND_RUNNING;
}

void fill_activity(const round::Activity& activity, v1::StepProgress* message) {
  message->set_kind(kind_of(activity.kind));
  if (activity.blocker_pid != 0 || !activity.blocker.empty()) {
    message->mutable_blocker()->set_pid(activity.blocker_pid);
    message->mutable_blocker()->set_holder(activity.blocker);
  }
  message->set_attempt(activity.attempt);
  if (activity.retry_in.count() > 0) *message->mutable_retry_in() = to_proto(activity.retry_in);
  if (activity.waited.count() > 0) *message->mutable_waited() = to_proto(activity.waited);
}

static_assert(v1::ATTENTION_NEEDS_SOMEBODY == static_cast<int>(api::Attention::kNeedsSomebody));
static_assert(v1::ATTENTION_QUIET == static_cast<int>(api::Attention::kQuiet));

// Clients count a round's parties from its members.
void write_lent_votes(const round::Record& record, const round::Round& r, Instant now, v1::Round* message) {
  if (!round::may_borrow(record, r)) return;
  for (const round::Support::Backer& backer : round::Support(record, r).of(r.plan.steps.size() - 1)) {
    if (backer.lent == nullptr) continue;
    round::Member voter = *backer.member;
    voter.incarnation = {};
    voter.absent = true;
    voter.may_apply = false;
    v1::Member* added = message->add_members();
    write(record, r, voter, now, added);
    added->set_standing(v1::Member::STANDING_COUNTED);
    added->set_lent(true);
  }
}

void write(const round::Record& record, const round::Round& r, Instant now, v1::Round* message) {
  message->set_id(r.id.value);
  message->set_generation(r.generation.value);
  message->set_plan_hash(r.hash.value);
  *message->mutable_plan() = to_proto(r.plan);
  for (int i = 0; const Step& step : r.plan.steps) {
    message->mutable_plan()->mutable_steps(i++)->set_name(round::name_of(record, step));
  }
  message->set_state(to_proto(r.state));
  write(r.effective, message->mutable_quorum());
  for (const round::Member& member : r.members) write(record, r, member, now, message->add_members());
  write_lent_votes(record, r, now, message);
  message->set_prefix(static_cast<std::uint32_t>(r.prefix));
  message->set_present(static_cast<std::uint32_t>(round::counted(record, r).size()));
  for (const PartyName& party : round::missing(record, r)) message->add_missing(party.value);
  if (r.grant) write(r, *r.grant, now, message->mutable_applier());
  if (r.progress) {
    v1::StepProgress* progress = message->mutable_progress();
    progress->set_step_index(r.progress->step_index);
    progress->set_step_count(static_cast<std::uint32_t>(r.plan.steps.size()));
    progress->set_step_id(r.progress->step.value);
    progress->set_note(r.progress->note);
    *progress->mutable_at() = to_proto(r.progress->at);
    if (r.progress->activity) fill_activity(*r.progress->activity, progress);
  }
  if (r.outcome) write(r, *r.outcome, message->mutable_outcome());
  if (r.sever) message->set_sever_reason(r.sever->reason);
  for (const RoundId& id : r.diverged) {
    v1::Divergence* divergence = message->add_diverged();
    divergence->set_other_round_id(id.value);
    const auto other = std::ranges::find(record.rounds, id, &round::Round::id);
    if (other == record.rounds.end()) continue;
    for (const PartyName& party : round::counted(record, *other)) divergence->add_other_parties(party.value);
    divergence->set_first_difference(
        api::classification_difference(record, r, *other).value_or(round::first_difference(r.plan, other->plan)));
  }
  *message->mutable_opened_at() = to_proto(r.opened_at);
  if (r.elected_at) *message->mutable_elected_at() = to_proto(*r.elected_at);
  if (round::is_final(r.state)) *message->mutable_ended_at() = to_proto(r.ended_at);
  message->set_waits_for(round::waits_for(record, r, now));
  message->set_recovery(r.last_run.has_value());
  write(api::cause_of(record, r), message->mutable_cause());
  if (r.state == round::State::kGathering) {
    message->set_voted_steps(static_cast<std::uint32_t>(round::voted_steps(record, r)));
  }
  write_gate(record, r, now, message);
}

void write(const api::ReleaseStatus& status, v1::ReleaseStatus* message) {
  for (const api::PendingMigration& pending : status.pending) {
    v1::PendingMigration* added = message->add_pending();
    added->set_id(pending.step.id.value);
    added->set_name(pending.name);
    added->set_summary(pending.summary);
    added->set_stage(value_of(pending.step.stage));
    added->set_running(pending.running);
  }
  message->set_pending_omitted(static_cast<std::uint32_t>(status.pending_omitted));
  for (const ReleaseName& release : status.rollback_to) message->add_rollback_to(release.value);
  message->set_rollback_until(status.rollback_until.value);
  message->set_rollback(status.rollback);
  message->set_pending_release(status.pending_release.value);
  for (const api::UnfinishedMigration& migration : status.unfinished) {
    v1::UnfinishedMigration* added = message->add_unfinished();
    added->set_id(migration.id.value);
    added->set_steps_done(static_cast<std::uint32_t>(migration.steps_done));
    added->set_step_count(static_cast<std::uint32_t>(migration.step_count));
  }
  message->set_may_have_dropped(status.may_have_dropped);
}

void write(const api::TargetSummary& summary, v1::TargetSummary* message) {
  message->set_name(summary.name);
  message->set_revision(summary.revision.value);
  if (summary.state) message->set_state(to_proto(*summary.state));
  message->set_present(static_cast<std::uint32_t>(summary.present));
  message->set_needed(static_cast<std::uint32_t>(summary.needed));
  message->set_text(summary.text);
  write(summary.cause, message->mutable_cause());
  message->set_archived(summary.archived);
  message->set_paused(summary.paused);
  message->set_store_lost(summary.store_lost);
  *message->mutable_changed_at() = to_proto(summary.changed_at);
}

Result<void> accepted(const engine::TargetAnswer& answer) {
  if (answer.reply.error) return std::unexpected(*answer.reply.error);
  if (answer.reply.verdict == round::Verdict::kRefused) {
    return failure(
        ErrorCode::kInternal, "REFUSED_WITHOUT_REASON",
        "Internal error: the request was refused without a reason. Please report this with the daemon's log.");
  }
  return {};
}

void write_target(const engine::TargetAnswer& answer, v1::Target* target) {
  if (answer.state) *target = to_proto(*answer.state);
}

}  // namespace

google::protobuf::Duration to_proto(Duration duration) {
  google::protobuf::Duration message;
  message.set_seconds(duration.count() / 1'000);
  message.set_nanos(static_cast<std::int32_t>(duration.count() % 1'000 * 1'000'000));
  return message;
}

google::protobuf::Timestamp to_proto(Instant instant) {
  google::protobuf::Timestamp message;
  message.set_seconds(instant.ms / 1'000);
  message.set_nanos(static_cast<std::int32_t>(instant.ms % 1'000 * 1'000'000));
  return message;
}

v1::RoundState to_proto(round::State state) {
  switch (state) {
    case round::State::kGathering:
      return v1::ROUND_STATE_GATHERING;
    case round::State::kElected:
      return v1::ROUND_STATE_ELECTED;
    case round::State::kApplying:
      return v1::ROUND_STATE_APPLYING;
    case round::State::kRecovering:
      return v1::ROUND_STATE_RECOVERING;
    case round::State::kSucceeded:
      return v1::ROUND_STATE_SUCCEEDED;
    case round::State::kFailed:
      return v1::ROUND_STATE_FAILED;
    case round::State::kIndeterminate:
      return v1::ROUND_STATE_INDETERMINATE;
    case round::State::kExpired:
      return v1::ROUND_STATE_EXPIRED;
    case round::State::kDissolved:
      return v1::ROUND_STATE_DISSOLVED;
    case round::State::kSuperseded:
      return v1::ROUND_STATE_SUPERSEDED;
  }
  return v1::ROUND_STATE_UNSPECIFIED;
}

v1::Cause to_proto(const api::Cause& cause) {
  v1::Cause message;
  write(cause, &message);
  return message;
}

v1::Plan to_proto(const Plan& plan) {
  v1::Plan message;
  message.set_stage(value_of(plan.stage));
  message.set_opaque(plan.opaque);
  message.set_retry_when_applier_lost(plan.on_applier_lost == OnApplierLost::kRetry);
  for (const Step& step : plan.steps) {
    v1::Step* added = message.add_steps();
    added->set_id(step.id.value);
    added->set_direction(value_of(step.direction));
    added->set_stage(value_of(step.stage));
    added->set_content(step.content);
    added->set_atomic(step.atomic);
  }
  return message;
}

v1::Target to_proto(const engine::TargetState& state) {
  const round::Record& record = state.record;
  v1::Target message;
  message.set_name(record.target.value);
  message.set_epoch(state.epoch);
  message.set_revision(record.revision.value);
  message.set_token(record.token.value);
  if (record.binding) write(*record.binding, message.mutable_binding());
  if (record.pin) {
    write(record.pin->quorum, message.mutable_pin());
    message.set_pin_reason(record.pin->reason);
  }
  for (const auto& [party, excuse] : record.excuses) {
    v1::Excuse* added = message.add_excuses();
    added->set_party(party.value);
    *added->mutable_until() = to_proto(excuse.until);
    added->set_reason(excuse.reason);
  }
  for (const auto& [party, visit] : record.visits) {
    v1::Visit* added = message.add_visits();
    added->set_party(party.value);
    *added->mutable_at() = to_proto(visit.at);
    added->set_last_step(visit.last_step);
    added->set_release(visit.release.value);
    added->set_host(visit.host);
  }
  for (const round::Round& r : record.rounds | std::views::reverse) write(record, r, state.at, message.add_rounds());
  *message.mutable_now() = to_proto(state.at);
  message.set_frozen(state.frozen);
  if (record.resync) {
    v1::Resync& resync = *message.mutable_resync();
    *resync.mutable_since() = to_proto(record.resync->since);
    *resync.mutable_until() = to_proto(record.resync->until);
    *resync.mutable_left() = to_proto(std::max(Duration{0}, record.resync->until - state.at));
    resync.set_why(record.resync->why);
  }
  write(api::cause_of(record, state.frozen), message.mutable_cause());
  if (record.past && record.past->outcome) write(record, *record.past, state.at, message.mutable_last_round());
  write_gate(record, state.at, &message);
  write(api::release_status(record), message.mutable_release_status());
  message.set_archived(record.archived);
  for (const StepId& step : record.history.steps) message.add_standing(step.value);
  message.set_standing_all(record.history.all);
  for (const auto& [stage, hash] : record.opaque_applied) {
    v1::OpaqueApplied* added = message.add_opaque_applied();
    added->set_stage(value_of(stage));
    added->set_plan_hash(hash.value);
  }
  return message;
}

v1::TargetSummary to_summary(const engine::TargetState& state) {
  v1::TargetSummary message;
  if (state.gone) {
    message.set_name(state.record.target.value);
    message.set_gone(true);
    message.set_text("The daemon's store no longer has this target.");
  } else {
    write(api::summarize(state), &message);
  }
  return message;
}

v1::ListTargetsResponse to_proto(const api::TargetPage& page, const engine::Health& health) {
  v1::ListTargetsResponse response;
  for (const api::TargetSummaryPtr& summary : page.targets) write(*summary, response.add_targets());
  if (page.more) response.set_next_page_token(page.targets.back()->name);
  *response.mutable_now() = to_proto(page.now);
  if (!health.ready) response.set_not_ready(health.why);
  response.set_store_format(round::kRecordVersion);
  response.set_newest_format(round::kRecordVersion);
  response.set_frozen_targets(static_cast<std::uint32_t>(health.frozen_targets));
  response.set_store_warning(health.store_warning);
  return response;
}

v1::Heartbeat to_proto(const api::Heartbeat& heartbeat) {
  constexpr std::size_t kStoreAddressBytesMax = 500;
  const engine::Health& health = heartbeat.health;
  v1::Heartbeat message;
  message.set_reload(heartbeat.reload);
  if (!health.ready) message.set_not_ready(health.why);
  message.set_store(api::clean_text(health.store, kStoreAddressBytesMax));
  message.set_store_epoch(health.epoch);
  message.set_store_warning(health.store_warning);
  message.set_frozen_targets(static_cast<std::uint32_t>(health.frozen_targets));
  message.set_resynchronising_targets(static_cast<std::uint32_t>(health.resynchronising_targets));
  return message;
}

v1::Event to_proto(const round::Event& event) {
  v1::Event message;
  message.set_revision(event.revision.value);
  *message.mutable_at() = to_proto(event.at);
  message.set_kind(static_cast<v1::EventKind>(event.kind));  // the same numbers: the static_asserts below
  message.set_round_id(event.round.value);
  message.set_party(event.party.value);
  message.set_incarnation(event.incarnation.value);
  if (event.kind == round::EventKind::kRoundMoved) {
    message.set_state_from(to_proto(event.from));
    message.set_state_to(to_proto(event.to));
  }
  message.set_token(event.token.value);
  message.set_text(event.text);
  message.set_actor(event.actor);
  if (event.kind == round::EventKind::kRoundOpened) message.set_plan_hash(round::opened_hash(event).value);
  return message;
}

static_assert(v1::EVENT_KIND_ROUND_OPENED == static_cast<int>(round::EventKind::kRoundOpened));
static_assert(v1::EVENT_KIND_STEP_PROGRESS == static_cast<int>(round::EventKind::kStepProgress));
static_assert(v1::EVENT_KIND_RESYNC_ENDED == static_cast<int>(round::EventKind::kResyncEnded));
static_assert(v1::EVENT_KIND_GATE_SET == static_cast<int>(round::EventKind::kGateSet));
static_assert(v1::EVENT_KIND_RELEASE_SILENT == static_cast<int>(round::EventKind::kReleaseSilent));
static_assert(v1::EVENT_KIND_RELEASE_HEARD == static_cast<int>(round::EventKind::kReleaseHeard));

v1::WatchTargetResponse to_proto(const engine::Update& update) {
  v1::WatchTargetResponse message;
  if (update.state) *message.mutable_target() = to_proto(*update.state);
  if (update.events) {
    for (const round::Event& event : *update.events) *message.add_events() = to_proto(event);
  }
  message.set_gap(update.gap);
  return message;
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::JoinResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_verdict(value_of(answer.reply.verdict));
  if (answer.reply.round) response->set_round_id(answer.reply.round->value);
  write_target(answer, response->mutable_target());
  *response->mutable_lease_left() = to_proto(answer.lease_left);
  *response->mutable_renew_after() = to_proto(answer.renew_after);
  response->set_notice(answer.reply.notice);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::RenewResponse* response) {
  SYZYGY_TRY(accepted(answer));
  *response->mutable_lease_left() = to_proto(answer.lease_left);
  *response->mutable_renew_after() = to_proto(answer.renew_after);
  response->set_applier(answer.reply.token != Token{});
  if (answer.state) response->set_revision(answer.state->record.revision.value);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::ConfirmResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_verdict(value_of(answer.reply.verdict));
  response->set_from_step(static_cast<std::uint32_t>(answer.reply.from_step));
  write_target(answer, response->mutable_target());
  *response->mutable_lease_left() = to_proto(answer.lease_left);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::BeginStepResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_verdict(value_of(answer.reply.verdict));
  response->set_notice(answer.reply.notice);
  // Most answers are PROCEED, and a plan can have thousands of steps.
  if (answer.reply.verdict == round::Verdict::kStop) write_target(answer, response->mutable_target());
  if (answer.state) response->set_revision(answer.state->record.revision.value);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::ProgressResponse* response) {
  SYZYGY_TRY(accepted(answer));
  bool severed = answer.reply.verdict == round::Verdict::kStop;
  if (answer.state && answer.reply.round) {
    const auto& rounds = answer.state->record.rounds;
    const auto r = std::ranges::find(rounds, *answer.reply.round, &round::Round::id);
    severed = severed || (r != rounds.end() && r->sever.has_value());
  }
  response->set_severed(severed);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::ReportResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_verdict(value_of(answer.reply.verdict));
  write_target(answer, response->mutable_target());
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::LeaveResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_verdict(value_of(answer.reply.verdict));
  write_target(answer, response->mutable_target());
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::SeverResponse* response) {
  SYZYGY_TRY(accepted(answer));
  write_target(answer, response->mutable_target());
  for (const RoundId& id : answer.reply.rounds) response->add_round_ids(id.value);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::ResolveResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_token(answer.reply.token.value);
  write_target(answer, response->mutable_target());
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::SetTargetResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_notice(answer.reply.notice);
  write_target(answer, response->mutable_target());
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::VoteResponse* response) {
  SYZYGY_TRY(accepted(answer));
  write_target(answer, response->mutable_target());
  if (answer.reply.round) response->set_round_id(answer.reply.round->value);
  response->set_notice(answer.reply.notice);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::AttendResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_hold_back(answer.reply.verdict == round::Verdict::kStop);
  response->set_notice(answer.reply.notice);
  *response->mutable_renew_after() = to_proto(answer.renew_after);
  return {};
}

Result<void> to_response(const engine::TargetAnswer& answer, v1::SetGateResponse* response) {
  SYZYGY_TRY(accepted(answer));
  response->set_notice(answer.reply.notice);
  write_target(answer, response->mutable_target());
  return {};
}

v1::ListPresencesResponse to_presences(const engine::TargetState& state, const std::string& after, std::size_t limit) {
  v1::ListPresencesResponse out;
  const auto& all = state.record.gate.presences.all();
  auto next = after.empty() ? all.begin() : all.upper_bound(after);
  for (; next != all.end() && std::cmp_less(out.instances_size(), limit); ++next) {
    const round::Presence& presence = next->second;
    v1::Instance& added = *out.add_instances();
    added.set_instance(next->first);
    added.set_party(presence.party.value);
    added.set_release(presence.release.value);
    added.set_host(presence.host);
    *added.mutable_since() = to_proto(presence.since);
    const Instant reported = presence.lease_until - state.presence_lease;
    *added.mutable_seen() = to_proto(std::min(state.at, std::max(presence.since, reported)));
    added.set_silent(presence.silent);
    added.set_held_back(presence.held_back);
  }
  if (next != all.end() && out.instances_size() > 0) out.set_next_after(out.instances().rbegin()->instance());
  return out;
}

Result<void> to_response(const std::string& name, const engine::BarrierAnswer& answer, v1::BarrierResponse* response) {
  const barrier::Reply& reply = answer.reply;
  if (reply.error) return std::unexpected(*reply.error);
  response->set_namespace_(name);
  response->set_generation(reply.generation.value);
  response->set_state(value_of(reply.state));
  response->set_present(reply.present);
  response->set_quorum(reply.quorum);
  response->set_completed_by_you(reply.completed_by_you);
  response->set_reason(reply.reason);
  return {};
}

v1::ListBarriersResponse to_proto(const engine::Engine::Barriers& barriers) {
  constexpr std::size_t kPartiesShown = 100;
  v1::ListBarriersResponse out;
  for (const barrier::Record& record : barriers.live) {
    v1::BarrierSummary& summary = *out.add_barriers();
    const std::vector<PartyName> here = barrier::parties(record);
    summary.set_namespace_(record.name);
    summary.set_generation(record.generation.value);
    summary.set_state(value_of(record.state));
    summary.set_present(static_cast<std::uint32_t>(here.size()));
    summary.set_quorum(record.quorum);
    for (const PartyName& party : here | std::views::take(kPartiesShown)) summary.add_parties(party.value);
    summary.set_text(api::summary(record));
    if (record.state != barrier::State::kWaiting) *summary.mutable_ended_at() = to_proto(record.ended_at);
  }
  out.set_next_page_token(barriers.last);
  return out;
}

}  // namespace syzygy::wire
