#include "workflow/run/native_runner.h"

#include <algorithm>
#include <utility>

#include "applier/compare.h"
#include "applier/new_relations.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "migration/plan/applied_steps.h"
#include "workflow/daemon/coded_messages.h"
#include "workflow/daemon/convert.h"
#include "workflow/daemon/summaries.h"
#include "workflow/pending/accepted.h"
#include "workflow/pending/release_verdict.h"
#include "workflow/release/compatibility.h"
#include "workflow/release/manifest.h"
#include "workflow/run/cancellation.h"
#include "workflow/run/dropped_data.h"
#include "workflow/run/filtered_rows.h"
#include "workflow/run/region_vote.h"
#include "workflow/run/row_counts.h"
#include "workflow/run/run_end.h"
#include "workflow/run/step_gate.h"
#include "workflow/run/tool_history.h"
#include "workflow/tenants/fleet.h"
#include "workflow/tenants/fleet_target.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {

NativeRunner::NativeRunner(const Context& context, const MigrateOptions& args, InstanceRelay& relay,
                           Migrations migrations)
    : context_(context),
      args_(args),
      relay_(relay),
      migrations_(std::move(migrations)),
      veto_(context, args.unused_for),
      activity_(context.config) {}

Plan NativeRunner::plan_of(const v1::Plan& plan) const { return from_proto(TargetName{context_.config.target}, plan); }

// ---- what is pending

Result<Pending> NativeRunner::read_pending(ReadCause cause) {
  const auto current = migrations_.read_plan_to_apply();
  const bool ambiguous =
      !current && current.error().reason == "PLAN_AMBIGUOUS" && current.error().metadata.contains("depends_on");
  needed_first_ = ambiguous ? current.error().metadata.at("depends_on") : "";
  if (!current) return std::unexpected(current.error());
  SYZYGY_TRY(admit(*current));

  const Plan& plan = current->plan.plan;
  first_deployment_ = applier::is_first_deployment(current->plan);
  if (cause == ReadCause::kFirst) {
    applied_.begin(plan.steps);
    const std::string why = why_all_stages(context_.config, current->plan);
    if (!why.empty()) context_.reporter.info(why);
  } else {
    applied_.recount(plan.steps, current->snapshot);
  }
  const auto identity = SYZYGY_TRY(migrations_.target().identity(current->snapshot));
  named_ = current->snapshot.target == context_.config.target;
  deferred_ = deferred_text(current->plan);
  const auto superseded = SYZYGY_TRY(migrations_.repeatables().superseded(current->snapshot, plan));
  Pending pending = to_pending(*current, identity);
  may_be_rollback_ = may_predate(migrations_.directory(), history::applied_steps(current->snapshot));
  if (pending.snapshot) list_repeatable_texts(superseded, *pending.snapshot);
  return pending;
}

// Checks the release once, and lets the veto watch what the plan removes.
Result<void> NativeRunner::admit(const CurrentPlan& current) {
  if (!admitted_) {
    SYZYGY_TRY(admit_release(context_, migrations_.directory(), current.plan,
                             std::bind_front(&Migrations::holds_data, &migrations_)));
    admitted_ = true;
  }
  return veto_.watch(current.plan.steps, current.snapshot, migrations_.directory());
}

Pending NativeRunner::to_pending(const CurrentPlan& current, const db::Identity& identity) {
  Pending pending;
  if (!current.plan.plan.steps.empty()) pending.plan = to_proto(current.plan.plan);
  for (int i = 0; const migration::PlannedStep& step : current.plan.steps)
    pending.plan->mutable_steps(i++)->set_name(whole_name(step));
  pending.binding = binding_of(identity, context_.config.application);
  pending.snapshot = snapshot_of(current.snapshot, current.snapshot.recent, current.plan.last_known);
  std::vector<migration::AppliedStep> history =
      applied_steps_for(migrations_.directory(), current.snapshot, migrations_.target());
  const std::size_t recorded = history.size();
  history = migration::with_implied_steps(migrations_.directory(), std::move(history));
  for (std::size_t i = recorded; i < history.size(); ++i) pending.snapshot->add_standing(history[i].id.value);
  if (auto applied = applied_list_of(history)) *pending.snapshot->mutable_applied() = std::move(*applied);
  if (const Config& config = context_.config;
      !relied_on_ && config.revert_to.empty() && (config.vote || !config.release.empty())) {
    pending.manifest = manifest_of(migrations_.directory(), stage_hints(current.plan));
  }
  add_summaries(dialect_of(context_.config), migrations_.directory(), current.plan, pending);
  return pending;
}

std::optional<std::string> NativeRunner::refusal_with(const migration::CommandFlags& flags) {
  const auto snapshot = migrations_.target().snapshot();
  if (!snapshot) return std::nullopt;
  const auto plan = migrations_.plan(*snapshot, flags);
  if (plan || plan.error().reason != "PLAN_AMBIGUOUS") return std::nullopt;
  return plan.error().message;
}

Result<Arrival> NativeRunner::check_arrival(const v1::Plan& plan) {
  const auto snapshot = SYZYGY_TRY(migrations_.target().snapshot());
  if (auto refusal = migrations_.refuses_other_schema(snapshot)) return std::unexpected(*refusal);
  const auto missing = applier::first_missing(plan_of(plan), snapshot);
  if (!missing) return Arrival{};
  const auto identity = migrations_.target().identity(snapshot);
  return Arrival{missing->value, identity && identity->standby};
}

// A rollout cannot begin before --pre-deploy ends, so a first deployment must not wait for an old release to stop.
bool NativeRunner::defers_for_running_release() {
  const auto view = session_->view();
  if (!first_deployment_ || !context_.config.pre_deploy || view == nullptr) return false;
  const auto is_own = [&](const v1::Member& member) { return member.incarnation() == session_->incarnation().value; };
  for (const v1::Round& round : view->rounds()) {
    const v1::Gate& gate = round.gate();
    if (!gate.shut() || gate.holds().empty() || std::ranges::none_of(round.members(), is_own)) continue;
    if (std::exchange(lacked_, gate.step()) == gate.step() || !migrations_.defer_from(StepId{lacked_})) return false;
    context_.reporter.info("deferring migration " + escape_controls(lacked_) + ", which the running release " +
                           escape_controls(gate.holds(0).release()) + " lacks");
    shortened_ = true;
    return true;
  }
  return false;
}

std::optional<Error> NativeRunner::joined() { return named_ ? std::nullopt : bind(migrations_.target()); }

// ---- the claim

Claimed NativeRunner::claim(const happening::Elected& elected) {
  if (relied_on_ && !has_same_vote(*elected.view, *relied_on_)) {
    disqualification_ = Error{ErrorCode::kAborted, kVoteChanged, "the region's vote has changed", {}, std::nullopt};
    return declined_claim(*disqualification_);
  }
  // The tables may have an older layout, which is enough for reading.
  if (auto prepared = migrations_.target().prepare(); !prepared) {
    if (applier::prepare_error_disqualifies(prepared.error())) disqualification_ = prepared.error();
    return declined_claim(prepared.error());
  }
  const auto fencing = migrations_.target().fencing();
  if (!fencing) return declined_claim(fencing.error());
  const Plan plan = plan_of(elected.round.plan());
  fenced_ = applier::can_fence(plan, migrations_.directory(), *fencing);
  if (!fenced_) {
    context_.reporter.warn("non-transactional steps will run without the fence: " + fencing->why_not +
                           ". To fence them, set --database to the server's own address");
  }

  const applier::ClaimResult result = claim_fence(elected);
  if (const Error* error = std::get_if<Error>(&result)) {
    if (applier::claim_error_disqualifies(*error)) disqualification_ = *error;
    return declined_claim(*error);
  }
  if (const auto* refused = std::get_if<applier::ClaimRefused>(&result)) {
    Claimed claimed;
    claimed.claim = v1::ConfirmRequest::CLAIM_REFUSED;
    claimed.row_token = refused->row.token;
    return claimed;
  }
  if (const auto* blocked = std::get_if<applier::ClaimBlocked>(&result)) {
    const std::string& session = blocked->blocker.session;
    return declined_claim("blocked by " + session, CodedMessage{"BLOCKED", {{"session", session}}});
  }
  if (std::holds_alternative<applier::ClaimCancelled>(result))
    return declined_claim("stopped while claiming the fence", CodedMessage{"CLAIM_STOPPED"});
  SYZYGY_KILL_POINT("applier.claimed");
  return confirm(elected, plan, std::get<applier::Claimed>(result));
}

applier::ClaimResult NativeRunner::claim_fence(const happening::Elected& elected) {
  applier::ClaimRequest request;
  request.token = elected.token;
  request.incarnation = session_->incarnation();
  request.round = RoundId{elected.round.id()};
  request.fenced = fenced_;
  request.policy = args_.terminates_blocker ? applier::BlockedPolicy::kTerminate : applier::BlockedPolicy::kWait;
  request.wait_max = std::min(database_wait_limit(context_.config), time_left(*session_));
  const Cancellation stop(*session_, Duration{0}, stops_unfenced_run);
  const auto on_progress = [this](const applier::Progress& progress) { report({}, 0, progress); };
  return migrations_.target().claim(request, on_progress, stop.token());
}

// Recomputes the plan from the claim's snapshot, so that only steps that are still pending are applied.
Claimed NativeRunner::confirm(const happening::Elected& elected, const Plan& plan, const applier::Claimed& claim) {
  auto current = migrations_.plan(claim.snapshot, migration::CommandFlags{});  // an error goes to the daemon
  if (!current) {
    return declined_claim("could not recompute the plan: " + current.error().message,
                          CodedMessage{"PLAN_FAILED", {{"reason", current.error().reason}}});
  }
  if (const auto refusal = refuses_tool_run(migrations_, *current, claim.snapshot)) {
    disqualification_ = refusal;
    return declined_claim(*refusal);
  }
  if (auto watched = veto_.watch(current->steps, claim.snapshot, migrations_.directory()); !watched)
    return declined_claim(watched.error());

  const RoundId round{elected.round.id()};
  const applier::Comparison comparison = applier::check_against_pending(
      applier::compare(plan, round, claim.snapshot, claim.previous), plan, *current, elected.round.recovery());
  first_deployment_ = applier::is_first_deployment(*current);
  allow_filtered_rows_ = steps_allowing_filtered_rows(context_.config, migrations_.directory(), *current);
  keep_ = keep_modes(context_.config, migrations_.directory(), *current, claim.snapshot);
  has_clients_ = may_have_prepared_statements(context_.config, migrations_.directory(), *current);
  steps_ = std::move(current->steps);
  empty_database_ = claim.snapshot.is_of_empty_database();
  new_relations_ = applier::new_relations(claim.snapshot, steps_);
  Claimed claimed;
  claimed.claim = v1::ConfirmRequest::CLAIM_COMPLETE;
  claimed.fenced = fenced_;
  claimed.finding = finding_of(comparison, round, claim.snapshot);
  return claimed;
}

// ---- the run

RunEnd NativeRunner::run(const v1::Round& round, Token token, std::size_t from_step) {
  const Plan plan = plan_of(round.plan());
  const applier::RunRequest request = run_request(round, plan, token, from_step);
  ran_prefix_ = from_step + steps_.size() > plan.steps.size();

  applier::RunObserver observer = reporting_observer(context_.reporter, plan, migrations_.directory(), has_clients_);
  std::size_t current = from_step;
  const auto tell_round = [&](const applier::Progress& progress) {
    session_->progress(to_proto(plan.steps[current].id.value, current, progress));
  };
  observer.on_step = [&](std::size_t index) {
    current = index;
    tell_round({});
  };
  observer.on_progress = [&](std::size_t index, const applier::Progress& progress) {
    report(plan.steps[index].id.value, index, progress);
  };
  const Cancellation stop(*session_, args_.apply_timeout, fenced_ ? stops_fenced_run : stops_unfenced_run);
  GatedTarget gated(migrations_.target(), context_, *session_, relay_, plan.steps, migrations_.directory());
  VetoedTarget target(gated, veto_);  // the veto may wait for a long time, so the gate is asked after it
  const auto passes_gate = [&](const migration::PlannedStep& step) {
    return gated.allows(request.run.round, step, stop.token());
  };
  FleetTarget fleet(target, migrations_, request, passes_gate, tell_round);
  RowCountReporter row_counts(context_, migrations_.target());
  const auto summary = fleet.apply_steps(row_counts.added_to(observer), stop.token());
  const std::size_t steps_done = summary ? summary->index : summary.error().index;

  const bool between_steps = gated.end() || target.refusal() || !summary;
  if (!fenced_ && (between_steps || applier::statements_have_ended(summary->ending)))
    static_cast<void>(migrations_.target().mark_ended(token, request.run.incarnation));
  if (gated.end()) {
    applied_.add(std::span(plan.steps).first(steps_done));
    return *gated.end();
  }
  const RunPosition at{.plan = plan,
                       .round = request.run.round,
                       .index = steps_done,
                       .apply_timeout = args_.apply_timeout,
                       .timed_out = stop.timed_out(),
                       .severed = session_->must_stop() == Session::MustStop::kSevered};
  if (target.refusal()) return run_end_of_hold(at, *target.refusal());
  if (!summary) {
    migrations_.fleet()->set_run_failure(summary.error().failure);
    return run_end_of_tenants(at, summary.error().coded);
  }
  if (std::holds_alternative<applier::Completed>(summary->ending)) {
    const Attempt<void> finished = fleet.finish(stop.token());
    // The lead has the round's outcome now, so another party may end the round, which stops this pass. The command then
    // migrates the remaining tenants after the round.
    const bool is_resumed =
        stop.token().stop_requested() && !stop.timed_out() && session_->must_stop() == Session::MustStop::kTokenLost;
    if (!finished && !is_resumed) migrations_.fleet()->set_run_failure(finished.error());
    completed_under_ = token;
    applied_.add(plan.steps);
  }
  return run_end_of(summary->ending, at, context_, migrations_);
}

// The result refers to `plan` and to steps_.
applier::RunRequest NativeRunner::run_request(const v1::Round& round, const Plan& plan, Token token,
                                              std::size_t from_step) const {
  applier::RunRequest request;
  history::RunInfo& info = request.run;
  info.round = RoundId{round.id()};
  info.token = token;
  info.incarnation = session_->incarnation();
  info.who = context_.config.party + " (" + actor_of(context_.config) + ")";
  info.first_deployment = first_deployment_;
  info.empty_database = empty_database_;
  info.new_relations = new_relations_;
  info.directory = migrations_.known();
  request.plan = plan.steps;
  request.from = from_step;
  request.pending = steps_;
  request.allow_filtered_rows = allow_filtered_rows_;
  request.keep = keep_;
  request.settle_max = database_wait_limit(context_.config);
  return request;
}

// To the reporter and to the daemon. `step` is empty during the claim.
void NativeRunner::report(const std::string& step, std::size_t index, const applier::Progress& progress) {
  using Kind = applier::Progress::Kind;
  report_progress(context_.reporter, step, progress);
  if (progress.kind == Kind::kBackfill) return activity_.backfill(to_activity(*progress.backfill));
  if (progress.kind == Kind::kWarning) return;
  // The start of a step's only statement is worth sending only if the step was reported as blocked.
  const bool was_blocked = std::exchange(blocked_, progress.kind == Kind::kBlocked);
  if (progress.kind == Kind::kStatement && progress.total <= 1 && !was_blocked) return;
  session_->progress(to_proto(step, index, progress));
  if (progress.blocker) explain_blocker(progress.blocker->pid);
}

// Reports the daemon's explanation, which the other pipelines also see, once per blocking session.
void NativeRunner::explain_blocker(int holder) {
  const auto view = session_->view();
  if (view == nullptr || view->cause().lock().pid() != holder || holder == 0) return;
  if (std::exchange(holder_reported_, holder) != holder)
    context_.reporter.info(cause_text(view->cause(), command_completer(context_.config)));
}

// ---- the final result

void NativeRunner::explain(Ended& ended) const {
  const std::size_t earlier = applied_before(ended);
  ended.steps_done += earlier;
  const bool applied = ended.is_applied();
  if (ended.outcome == Outcome::kNothingPending) {
    explain_visit(ended, earlier);
  } else if (applied && ended.round && ended.round->state() == v1::ROUND_STATE_SUCCEEDED) {
    ended.message = summary_text(*ended.round, context_.config.party, deferred_, earlier);
  } else if (applied && !ended.round && ran_prefix_) {  // its report was not delivered
    ended.exit_code = kExitDaemon;
    ended.outcome = Outcome::kUnreachable;
    ended.message = "the first migrations were " + ended.message + "\nThe later ones are pending; rerun this command.";
  } else if (!applied && earlier > 0) {
    ended.message = count_text(earlier, !context_.config.revert_to.empty()) + "; " + ended.message;
  }
  if (earlier > 0 && completed_under_ != Token{} && ended.applier_party.empty()) {
    ended.applier_party = context_.config.party;
    ended.token = completed_under_.value;
    ended.by_this_process = true;
  }
}

// The number of steps that were applied before the round that ended this process, usually as a prefix.
std::size_t NativeRunner::applied_before(const Ended& ended) const {
  if (ended.outcome == Outcome::kNothingPending && completed_under_ == Token{}) return 0;
  return applied_.count_except(ended.round ? plan_of(ended.round->plan()).steps : std::vector<Step>{});
}

void NativeRunner::explain_visit(Ended& ended, std::size_t earlier) const {
  const Config& config = context_.config;
  if (earlier > 0) ended.outcome = Outcome::kApplied;
  if (earlier > 0 || !deferred_.empty()) ended.message = count_text(earlier, !config.revert_to.empty()) + deferred_;
  const auto view = session_->view();
  if (!config.vote || view == nullptr) return;
  ended.message += empty_vote_note(*view, config.party, config.release);
}

void NativeRunner::await_replicas(Ended& ended) {
  if (ended.exit_code != kExitOk) return;
  const auto replayed = migrations_.await_replicas(context_);
  if (replayed) return;
  context_.reporter.info(ended.message);
  ended.exit_code = context_.stop.signal() != 0 ? kExitSignalBase + context_.stop.signal() : kExitDatabase;
  ended.outcome = Outcome::kReplicaBehind;
  ended.message = replayed.error().message;
}

}  // namespace syzygy::workflow
