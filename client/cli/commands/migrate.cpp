// syzygy migrate: the native applier, and --plan.
#include <algorithm>
#include <set>

#include "applier/compare.h"
#include "base/kill_point.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/plan.h"
#include "client/cli/commands/vote.h"
#include "client/cli/output/backfill_report.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/messages.h"
#include "client/cli/output/progress.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/accepted.h"
#include "client/cli/run/activity_reporter.h"
#include "client/cli/run/backfill_wait.h"
#include "client/cli/run/cancellation.h"
#include "client/cli/run/convert.h"
#include "client/cli/run/direct.h"
#include "client/cli/run/driver.h"
#include "client/cli/run/manifest.h"
#include "client/cli/run/migrations.h"
#include "client/cli/run/process_exit.h"
#include "client/cli/run/regional.h"
#include "client/cli/run/release_verdict.h"
#include "client/cli/run/step_gate.h"
#include "client/cli/run/summaries.h"
#include "client/cli/run/usage_veto.h"

namespace syzygy::cli {
namespace {

bool is_first_deployment(const migration::MigrationPlan& plan) {
  return !plan.first_deployment_reason.empty() && plan.plan.stage == PlanStage::kAll;
}

bool is_prefix_of(const Plan& part, Plan whole) {
  if (whole.steps.size() > part.steps.size()) whole.steps.resize(part.steps.size());
  return part == whole;
}

class NativeRunner : public Runner {
 public:
  NativeRunner(const Context& context, const MigrateArgs& args, Migrations migrations)
      : context_(context),
        args_(args),
        migrations_(std::move(migrations)),
        veto_(context, args.unused_for),
        activity_(context.settings) {}

  Migrations& migrations() { return migrations_; }
  UsageVeto& veto() { return veto_; }

  void attach(Session& session) { session_ = &session; }

  // The first round that succeeds ends a first deployment, after which --pre-deploy would no longer apply both stages.
  // REQUIRES: read_pending() was called.
  [[nodiscard]] bool accepts_prefix() const { return !first_deployment_; }

  // The deferred migration that the plan was refused for, and that the error advises applying first; empty if none.
  [[nodiscard]] const std::string& needed_first() const { return needed_first_; }

  // That error again, with other flags in the command that it suggests. nullopt if it no longer occurs.
  std::optional<std::string> refusal_with(const migration::CommandFlags& flags) {
    const auto snapshot = migrations_.target().snapshot();
    if (!snapshot) return std::nullopt;
    const auto plan = migrations_.plan(*snapshot, flags);
    if (plan || plan.error().reason != "PLAN_AMBIGUOUS") return std::nullopt;
    return plan.error().message;
  }

  Result<Pending> read_pending(ReadCause cause) override {
    auto current = migrations_.read_plan_to_apply();
    const bool ambiguous =
        !current && current.error().reason == "PLAN_AMBIGUOUS" && current.error().metadata.contains("depends_on");
    needed_first_ = ambiguous ? current.error().metadata.at("depends_on") : "";
    if (!current) return std::unexpected(current.error());
    if (!admitted_) {
      auto admitted = admit_release(context_, migrations_.directory(), current->plan);
      if (!admitted) return std::unexpected(admitted.error());
      admitted_ = true;
    }
    if (auto watched = veto_.watch(current->plan.steps, current->snapshot, migrations_.directory()); !watched) {
      return std::unexpected(watched.error());
    }
    first_deployment_ = is_first_deployment(current->plan);
    count_done(cause, *current);
    if (const std::string why = why_all_stages(context_.settings, current->plan);
        cause == ReadCause::kFirst && !why.empty()) {
      context_.reporter.info(why);
    }
    auto identity = migrations_.target().identity(current->snapshot);
    if (!identity) return std::unexpected(identity.error());
    named_ = current->snapshot.target == context_.settings.target;
    deferred_ = deferred_text(current->plan);
    for (const Step& step : current->plan.plan.steps) {
      if (step.stage == Stage::kUnknown) last_unknown_ = step.id;
    }
    Pending pending;
    if (!current->plan.plan.steps.empty()) pending.plan = to_proto(current->plan.plan);
    for (int i = 0; const migration::PlannedStep& step : current->plan.steps)
      pending.plan->mutable_steps(i++)->set_name(whole_name(step));
    pending.binding = binding_of(*identity, context_.settings.application);
    pending.snapshot = snapshot_of(current->snapshot, current->snapshot.recent, current->plan.last_known);
    if (auto applied =
            applied_list_of(applied_steps_for(migrations_.directory(), current->snapshot, migrations_.target()))) {
      *pending.snapshot->mutable_applied() = std::move(*applied);
    }
    if (const Settings& s = context_.settings; s.revert_to.empty() && (s.vote || !s.release.empty())) {
      pending.manifest = manifest_of(migrations_.directory(), stage_hints(current->plan));
    }
    add_summaries(dialect_of(context_.settings), migrations_.directory(), current->plan, pending);
    return pending;
  }

  Result<Arrival> look(const v1::Plan& plan) {
    const auto snapshot = migrations_.target().snapshot();
    if (!snapshot) return std::unexpected(snapshot.error());
    if (auto refusal = migrations_.refuses_other_schema(*snapshot)) return std::unexpected(*refusal);
    const auto missing = applier::first_missing(from_proto(TargetName{context_.settings.target}, plan), *snapshot);
    if (!missing) return Arrival{};
    const auto identity = migrations_.target().identity(*snapshot);
    return Arrival{missing->value, identity && identity->standby};
  }

  void explain(Ended& ended) const {
    const std::size_t earlier = done_before(ended);
    ended.steps_done += earlier;
    const bool applied = ended.outcome == "applied" || ended.outcome == "already_applied";
    if (ended.outcome == "nothing_pending") {
      explain_visit(ended, earlier);
    } else if (applied && ended.round && ended.round->state() == v1::ROUND_STATE_SUCCEEDED) {
      ended.message = summary_text(*ended.round, context_.settings.party, deferred_, earlier);
    } else if (applied && !ended.round && ran_prefix_) {  // its report was not delivered
      ended.exit_code = kExitDaemon;
      ended.outcome = "unreachable";
      ended.message =
          "the first migrations were " + ended.message + "\nThe later ones are pending; rerun this command.";
    } else if (!applied && earlier > 0) {
      ended.message = count_text(earlier, !context_.settings.revert_to.empty()) + "; " + ended.message;
    }
    if (earlier > 0 && completed_under_ != Token{} && ended.applier_party.empty()) {
      ended.applier_party = context_.settings.party;
      ended.token = completed_under_.value;
      ended.by_this_process = true;
    }
    // A 0.1.0 daemon rejects an unknown stage with an API-level error. Replace it with advice.
    if (last_unknown_.empty() || !ended.message.contains(".stage has the value 4, which this daemon does not know"))
      return;
    ended.message = "the daemon is version 0.1.0, which does not accept migrations of unknown stage, such as " +
                    last_unknown_.value + ". Upgrade syzygyd, or pass --stages-after " + last_unknown_.value +
                    " in every cluster, so that migrations up to that one need no stage";
  }

  void await_replicas(Ended& ended) {
    if (ended.exit_code != kExitOk) return;
    const auto replayed = migrations_.await_replicas(context_);
    if (replayed) return;
    context_.reporter.info(ended.message);
    ended.exit_code = context_.stop.signal() != 0 ? kExitSignalBase + context_.stop.signal() : kExitDatabase;
    ended.outcome = "replica_behind";
    ended.message = replayed.error().message;
  }

  std::optional<Error> joined() override { return named_ ? std::nullopt : bind(migrations_.target()); }
  [[nodiscard]] std::optional<Error> disqualification() const override { return disqualification_; }
  bool withdraws() override { return veto_.withdraws(); }

  Claimed claim(const happening::Elected& elected) override {
    Claimed claimed;
    const auto decline = [&](std::string why) {
      claimed.claim = v1::ConfirmRequest::CLAIM_DECLINED;
      claimed.reason = std::move(why);
      return claimed;
    };
    // The tables may have an older layout, which is enough for reading.
    if (auto prepared = migrations_.target().prepare(); !prepared) {
      if (prepared.error().code != ErrorCode::kUnavailable) disqualification_ = prepared.error();
      return decline(prepared.error().message);
    }
    const auto fencing = migrations_.target().fencing();
    if (!fencing) return decline(fencing.error().message);
    fenced_ = true;
    for (const auto& step : elected.round.plan().steps())
      fenced_ = fenced_ && (step.atomic() || fencing->outside_transaction || is_backfill(step));
    if (!fenced_)
      context_.reporter.warn("non-transactional steps will run without the fence: " + fencing->why_not +
                             ". To fence them, set --database to the server's own address");

    applier::ClaimRequest request;
    request.token = elected.token;
    request.incarnation = session_->incarnation();
    request.round = RoundId{elected.round.id()};
    request.fenced = fenced_;
    request.policy =
        args_.on_blocked == "terminate" ? applier::BlockedPolicy::kTerminate : applier::BlockedPolicy::kWait;
    request.wait_max = std::min(database_wait_limit(context_.settings), time_left(*session_));
    const Cancellation stop(*session_, Duration{0}, stops_unfenced_run);
    const auto on_progress = [this](const applier::Progress& progress) { report({}, 0, progress); };
    auto result = migrations_.target().claim(request, on_progress, stop.token());
    if (const Error* error = std::get_if<Error>(&result)) {
      if (error->reason == "TARGET_NAME_DIFFERS" || error->metadata.contains("read_only")) disqualification_ = *error;
      return decline(error->message);
    }
    if (const auto* refused = std::get_if<applier::ClaimRefused>(&result)) {
      claimed.claim = v1::ConfirmRequest::CLAIM_REFUSED;
      claimed.row_token = refused->row.token;
      return claimed;
    }
    if (const auto* blocked = std::get_if<applier::ClaimBlocked>(&result))
      return decline("blocked by " + blocked->blocker.session);
    if (std::holds_alternative<applier::ClaimCancelled>(result)) return decline("stopped while claiming the fence");

    SYZYGY_KILL_POINT("applier.claimed");
    const auto& complete = std::get<applier::Claimed>(result);
    claimed.claim = v1::ConfirmRequest::CLAIM_COMPLETE;
    claimed.fenced = fenced_;
    const Plan plan = from_proto(TargetName{context_.settings.target}, elected.round.plan());
    claimed.finding = finding_of(applier::compare(plan, request.round, complete.snapshot, complete.previous),
                                 request.round, complete.snapshot);
    // Recompute the plan from the claim's snapshot, so that only steps that are still pending are applied.
    auto again = migrations_.plan(complete.snapshot, migration::CommandFlags{});  // an error goes to the daemon
    if (!again) return decline("could not recompute the plan: " + again.error().message);
    if (auto watched = veto_.watch(again->steps, complete.snapshot, migrations_.directory()); !watched)
      return decline(watched.error().message);
    first_deployment_ = is_first_deployment(*again);
    const bool pending = first_deployment_ ? plan == again->plan : is_prefix_of(plan, again->plan);
    steps_ = std::move(again->steps);
    if (!elected.round.recovery() && claimed.finding->kind() == v1::Finding::KIND_WHOLE && !pending) {
      claimed.finding->set_kind(v1::Finding::KIND_OTHER);
    }
    return claimed;
  }

  RunEnd run(const v1::Round& round, Token token, std::size_t from_step) override {
    const Plan plan = from_proto(TargetName{context_.settings.target}, round.plan());
    applier::RunRequest request;
    history::RunInfo& info = request.run;
    info.round = RoundId{round.id()};
    info.token = token;
    info.incarnation = session_->incarnation();
    info.who = context_.settings.party + " (" + actor_of(context_.settings) + ")";
    info.first_deployment = first_deployment_;
    info.directory = migrations_.known();
    request.plan = plan.steps;
    request.from = from_step;
    request.pending = steps_;
    ran_prefix_ = from_step + steps_.size() > plan.steps.size();
    request.settle_max = database_wait_limit(context_.settings);

    applier::RunObserver observer = printing_observer(context_.reporter, plan);
    observer.on_step = [&](std::size_t index) {
      session_->progress(to_proto(plan.steps[index].id.value, index, applier::Progress{}));
    };
    observer.on_progress = [&](std::size_t index, const applier::Progress& progress) {
      report(plan.steps[index].id.value, index, progress);
    };
    const Cancellation stop(*session_, args_.apply_timeout, fenced_ ? stops_fenced_run : stops_unfenced_run);
    GatedTarget gated(migrations_.target(), context_, *session_, plan.steps, migrations_.directory());
    VetoedTarget target(gated, veto_);  // the veto may wait for a long time, so the gate is asked after it
    const applier::RunSummary summary = applier::apply_steps(target, request, observer, stop.token());
    const Stopping at{info, plan, summary.index, stop};
    if (gated.end()) {
      ended_by_itself(info);
      for (const Step& step : std::span(plan.steps).first(summary.index)) done_.insert(step.id);
      return *gated.end();
    }
    if (target.refusal()) return held(at, *target.refusal());
    return std::visit([&](const auto& ending) { return end_of(ending, at); }, summary.ending);
  }

 private:
  // Where a run has ended.
  struct Stopping {
    const history::RunInfo& info;
    const Plan& plan;
    std::size_t index;
    const Cancellation& stop;

    [[nodiscard]] const std::string& step() const { return plan.steps[index].id.value; }
  };

  // Each of its batches is a fenced transaction, so it needs no session lock.
  [[nodiscard]] bool is_backfill(const v1::Step& step) const {
    const migration::Migration* file = migration::find_migration(migrations_.directory(), StepId{step.id()});
    if (file == nullptr) return false;
    return step.direction() == v1::DIRECTION_DOWN ? file->down && file->down->backfill : file->up.backfill.has_value();
  }

  // Notes which steps of the first plan have been applied since, by any party.
  void count_done(ReadCause cause, const CurrentPlan& current) {
    if (cause == ReadCause::kFirst) first_steps_ = current.plan.plan.steps;
    done_.clear();
    if (current.plan.plan.steps == first_steps_) return;
    for (const Step& step : first_steps_) {
      if (history::is_done(current.snapshot, step)) done_.insert(step.id);
    }
  }

  // The number of steps that were applied before the round that ended this process, usually as a prefix.
  [[nodiscard]] std::size_t done_before(const Ended& ended) const {
    if (ended.outcome == "nothing_pending" && completed_under_ == Token{}) return 0;
    std::set<StepId> steps = done_;
    if (ended.round) {
      for (const v1::Step& step : ended.round->plan().steps()) steps.erase(StepId{step.id()});
    }
    return steps.size();
  }

  void explain_visit(Ended& ended, std::size_t earlier) const {
    const Settings& s = context_.settings;
    if (earlier > 0) ended.outcome = "applied";
    if (earlier > 0 || !deferred_.empty()) ended.message = count_text(earlier, !s.revert_to.empty()) + deferred_;
    const auto view = session_->view();
    if (!s.vote || view == nullptr) return;
    const VoteNote note = empty_vote_note(*view, s.party, s.release);
    if (!note.warning.empty()) context_.reporter.warn(note.warning);
    ended.message += note.summary;
  }

  // Records that every statement of an unfenced run completed, so that the next claim need not check its sessions.
  void ended_by_itself(const history::RunInfo& info) {
    if (!fenced_) static_cast<void>(migrations_.target().mark_ended(info.token, info.incarnation));
  }

  RunEnd end_of(const applier::Completed& completed, const Stopping& at) {
    ended_by_itself(at.info);
    completed_under_ = at.info.token;
    for (const Step& step : at.plan.steps) done_.insert(step.id);
    RunReported done;
    done.result.result = v1::ReportRequest::RESULT_SUCCEEDED;
    done.result.steps_done = static_cast<std::uint32_t>(at.plan.steps.size());
    done.result.in_target = completed.outcome_written;
    done.result.session_ended = true;
    done.outcome_committed = completed.outcome_written;
    return done;
  }

  // The daemon elects again, and the next claim compares the whole plan with the history.
  RunEnd end_of(const applier::Changed& changed, const Stopping&) {
    context_.reporter.warn(changed.detail + "; comparing the plan with the history again");
    RunReported report;
    report.result.result = v1::ReportRequest::RESULT_CHANGED;
    report.result.message = changed.detail;
    report.result.session_ended = true;
    return report;
  }

  static RunEnd end_of(const applier::FencedOut& out, const Stopping&) {
    RunReported report;
    report.result.result = v1::ReportRequest::RESULT_FENCED_OUT;
    report.result.message = "fenced out by token " + std::to_string(out.by.value);
    report.result.row_token = out.by;
    report.result.session_ended = true;
    return report;
  }

  RunEnd end_of(const applier::StepFailed& failure, const Stopping& at) {
    ended_by_itself(at.info);
    RunReported report = failed(at, migrations_.in_tool_syntax(failure.unfinished ? failure.report : failure.message));
    report.local_message = migrations_.failure_text(at.plan.steps[at.index].id, failure);
    if (failure.unfinished) {
      report.result.result = v1::ReportRequest::RESULT_INDETERMINATE;
      report.exit_code = kExitIndeterminate;
    }
    return report;
  }

  RunEnd end_of(const applier::Cancelled& cancelled, const Stopping& at) {
    if (at.stop.timed_out()) {
      return failed(at, "stopped after --apply-timeout " + duration_text(args_.apply_timeout) + ", rolled back",
                    "; raise --apply-timeout and rerun this command");
    }
    const bool severed = session_->must_stop() == Session::MustStop::kSevered;
    RunLeft left;
    left.reason = severed ? "aborted" : "interrupted by a signal";
    left.signal = context_.stop.signal();
    // After a signal no new connection is opened. Without a finding, the next claim reads the history instead.
    if (const auto snapshot = migrations_.target().snapshot(at.info.round)) {
      left.finding =
          finding_of(applier::compare(at.plan, at.info.round, *snapshot, snapshot->claim), at.info.round, *snapshot);
    } else if (severed && !cancelled.nothing_left) {
      // A severed round has no next claim, and leaving would record it as failed.
      return RunLost{"aborted during non-transactional step " + at.step() + ", and its state cannot be read: " +
                         snapshot.error().message + " (inspect the database, then see " +
                         migration::suggest(migration::suggested::kStatus, command_flags(context_.settings)) + ")",
                     std::nullopt};
    }
    return left;
  }

  static RunEnd end_of(const applier::NotPending&, const Stopping& at) {
    return failed(at, "step " + at.step() + " is no longer pending in this database, and was not run",
                  "; rerun this command to recompute the plan");
  }

  RunEnd end_of(const applier::ConnectionUnstable& unstable, const Stopping& at) {
    ended_by_itself(at.info);
    return failed(at, unstable_text(at.step(), unstable));
  }

  static RunEnd end_of(const applier::PartlyApplied&, const Stopping& at) {
    RunReported report = failed(at, partly_applied_text(at.step()));
    report.result.result = v1::ReportRequest::RESULT_INDETERMINATE;
    report.result.session_ended = false;
    report.exit_code = kExitIndeterminate;
    return report;
  }

  RunEnd end_of(const applier::Unsettled& unsettled, const Stopping& at) {
    if (context_.stop.signal() != 0) {
      // The fence makes this recoverable: the next claim waits for the old session and then reads the history.
      return RunLost{
          "interrupted while the database was not responding; step " + at.step() +
              " is rolled back unless its COMMIT reached the server. The next syzygy migrate will determine which",
          kExitSignalBase + context_.stop.signal()};
    }
    const std::string why = unsettled.why         ? unsettled.why->message
                            : at.stop.timed_out() ? "the database was not responding when --apply-timeout expired"
                                                  : "the database cannot be reached";
    return RunLost{unsettled_text(at.step(), why), std::nullopt};
  }

  // Fails the round instead of leaving it, because the next applier might not check.
  RunEnd held(const Stopping& at, const std::string& why) {
    ended_by_itself(at.info);
    RunReported report = failed(at, "step " + at.step() + " was held by --unused-for, and was not run");
    report.local_message = why;
    report.exit_code = kExitGate;
    return report;
  }

  // `hint` is only printed here: the daemon redacts a message that it does not know.
  static RunReported failed(const Stopping& at, std::string message, const std::string& hint = {}) {
    RunReported report;
    if (!hint.empty()) report.local_message = message + hint;
    report.result.result = v1::ReportRequest::RESULT_FAILED;
    report.result.message = std::move(message);
    report.result.failed_step = at.step();
    report.result.steps_done = static_cast<std::uint32_t>(at.index);
    report.result.session_ended = true;
    report.exit_code = kExitFailed;
    return report;
  }

  // To the terminal and to the daemon. `step` is empty during the claim.
  void report(const std::string& step, std::size_t index, const applier::Progress& progress) {
    using Kind = applier::Progress::Kind;
    print_progress(context_.reporter, step, progress);
    if (progress.kind == Kind::kBackfill) return activity_.backfill(to_activity(*progress.backfill));
    if (progress.kind == Kind::kWarning) return;
    // The start of a step's only statement is worth sending only if the step was reported as blocked.
    const bool was_blocked = std::exchange(blocked_, progress.kind == Kind::kBlocked);
    if (progress.kind == Kind::kStatement && progress.total <= 1 && !was_blocked) return;
    session_->progress(to_proto(step, index, progress));
    if (progress.blocker) explain_blocker(progress.blocker->pid);
  }

  // Prints the daemon's explanation, which the other pipelines also see, once per blocking session.
  void explain_blocker(int holder) {
    const auto view = session_->view();
    if (view == nullptr || view->cause().lock().pid() != holder || holder == 0) return;
    if (std::exchange(holder_reported_, holder) != holder)
      context_.reporter.info(cause_text(view->cause(), command_completer(context_.settings)));
  }

  const Context& context_;
  const MigrateArgs& args_;
  Migrations migrations_;
  UsageVeto veto_;
  ActivityReporter activity_;
  Session* session_ = nullptr;
  int holder_reported_ = 0;
  bool blocked_ = false;  // the last progress was kBlocked
  bool named_ = false;    // the fence row already has the target's name
  std::string deferred_;  // see deferred_text()
  bool fenced_ = true;
  bool first_deployment_ = false;
  bool admitted_ = false;  // by admit_release()
  StepId last_unknown_;    // the last step read whose stage is unknown
  std::optional<Error> disqualification_;
  std::vector<migration::PlannedStep> steps_;
  std::string needed_first_;
  std::vector<Step> first_steps_;  // the plan when this process started
  std::set<StepId> done_;          // those of them that are known to be applied now
  Token completed_under_;          // of the last run that this process completed; 0: none
  bool ran_prefix_ = false;        // the last run left steps pending
};

// A command that applies a deferred migration must match the round that is waiting for it, which only the daemon knows.
void suggest_waiting_round(const Context& context, Client& client, NativeRunner& runner, Ended& ended) {
  constexpr Duration kAdviceWithin{2'000};
  if (ended.outcome != "plan_failed" || runner.needed_first().empty()) return;
  v1::GetTargetRequest request;
  request.set_target(context.settings.target);
  const auto seen = client.get_target(request, Bound{BootClock::now() + kAdviceWithin, &context.stop});
  if (!seen) return;
  const migration::CommandFlags flags =
      command_flags(settings_to_apply(context.settings, seen->target(), runner.needed_first()));
  if (flags.round == command_flags(context.settings).round) return;
  if (auto message = runner.refusal_with(flags)) ended.message = std::move(*message);
}

// One session, from the join to its end. `first` is what was pending at the last read.
Ended take_part(const Context& context, const std::shared_ptr<Client>& client, NativeRunner& runner,
                const Result<Pending>& first, BootTime started) {
  const Settings& s = context.settings;
  SessionOptions options = session_options(s);
  if (first && first->plan) options.timeout -= std::min(options.timeout, BootClock::now() - started);
  options.accepts_prefix = runner.accepts_prefix();
  options.pre_deploy = s.pre_deploy;
  options.read_pending = [&](ReadCause cause) -> Result<Pending> {
    if (cause == ReadCause::kFirst) return first;
    return runner.read_pending(cause);
  };
  options.look = [&](const v1::Plan& plan) { return runner.look(plan); };
  // If a signal interrupted the read, its error says more than that the session was stopped.
  Session session(client, std::move(options), first ? &context.stop : nullptr);
  runner.attach(session);
  Ended ended = drive(session, runner, context);
  suggest_waiting_round(context, *client, runner, ended);
  runner.explain(ended);
  return ended;
}

// Takes part until a session ends for another reason than --unused-for.
Ended take_part_when_allowed(const Context& context, const std::shared_ptr<Client>& client, NativeRunner& runner) {
  // Read ahead of the session, whose options depend on the plan.
  const BootTime started = BootClock::now();
  Result<Pending> first = runner.read_pending(ReadCause::kFirst);
  const auto reread = [&] { first = runner.read_pending(ReadCause::kRegular); };
  for (;;) {
    if (auto held = runner.veto().await(started + context.settings.timeout, reread)) return std::move(*held);
    Ended ended = take_part(context, client, runner, first, started);
    if (ended.outcome != "left" || !runner.veto().withdrew()) return ended;
  }
}

int require_settings(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.local) return require_project(context);
  if (s.target.empty() && s.party.empty() && !args.plan_only && !args.break_glass) {
    return fail(context, kExitUsage,
                "--target is required: pass --target orders-prod, set SYZYGY_TARGET, or write target = \"orders-prod\" "
                "in syzygy.toml. For a development database, pass --local instead");
  }
  if (const int code = s.regions.empty() ? 0 : require_project(context)) return code;
  for (const auto& [value, flag, example] : {std::tuple(s.target, "--target", "orders-prod"),
                                             std::tuple(s.database, "--database", "postgresql://orders@db/orders"),
                                             std::tuple(s.dir, "--dir", "migrations")}) {
    if (const int code = require(context, value, flag, example)) return code;
  }
  if (args.break_glass) return require(context, s.reason, "--reason", "the daemon's host is down, INC-1234");
  return args.plan_only ? 0 : require_party(context);
}

Ended coordinate(const Context& context, const MigrateArgs& args, const std::shared_ptr<Client>& client,
                 Migrations migrations) {
  NativeRunner runner(context, args, std::move(migrations));
  BackfillWait backfills(context, runner.migrations(), context.settings.timeout);
  Ended ended;
  do {
    ended = take_part_when_allowed(context, client, runner);
  } while (backfills.runs_again(ended));
  runner.await_replicas(ended);
  check_deployable(context, args, *client, runner.migrations().directory(), ended);
  return ended;
}

// Votes only if the region is running this release.
Ended coordinate_after_rollout(const Context& context, const MigrateArgs& args, const std::shared_ptr<Client>& client,
                               Migrations migrations) {
  const auto rollout = await_rollout(context, *client, migrations);
  if (!rollout) return rollout.error();
  Settings settings = context.settings;
  if (!args.unattended_given) settings.unattended = rollout->has_reports;
  return coordinate({settings, context.reporter, context.stop, context.quit}, args, client, std::move(migrations));
}

}  // namespace

int run_command(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.pre_deploy && s.post_deploy) {
    return fail(context, kExitUsage,
                "--pre-deploy and --post-deploy are mutually exclusive; omit both to apply all pending migrations");
  }
  if (const int code = require_settings(context, args)) return code;
  if (const std::string why = unused_for_refusal(s, args); !why.empty()) return fail(context, kExitUsage, why);
  auto opened = Migrations::open(context, args.plan_only ? Reach::kOnce : Reach::kWithRetries);
  if (!opened) return fail(context, plan_exit_code(opened.error()), opened.error());
  if (!args.plan_only) end_on_signal(false);
  if (args.plan_only) {
    auto current = opened->read_plan();
    if (!current) return fail(context, plan_exit_code(current.error()), current.error());
    preview_release(context, opened->directory(), current->plan);
    return show_plan(context, opened->describe(), current->plan);
  }
  if (args.break_glass || s.local) return run_direct(context, *opened, args);
  // The client connects in the background while the database is read.
  int code = 0;
  const auto client = open_client(context, code);
  if (client == nullptr) return code;
  const auto run = args.checks_rollout ? coordinate_after_rollout : coordinate;
  return finish(run(context, args, client, std::move(*opened)), context.reporter, s);
}

}  // namespace syzygy::cli
