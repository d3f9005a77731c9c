#include "workflow/run/driver.h"

#include <algorithm>
#include <cstdlib>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "base/join.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "base/process.h"
#include "base/reasons.h"
#include "base/version.h"
#include "db/pacing.h"
#include "workflow/daemon/calls.h"
#include "workflow/daemon/convert.h"
#include "workflow/run/instance_relay.h"
#include "workflow/run/regional.h"
#include "workflow/text/daemon_text.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/region_terms.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr std::chrono::seconds kTick{1};
constexpr std::chrono::seconds kStalledAfter{10};
constexpr std::chrono::minutes kReportBound{10};  // how long a report is retried while the daemon is down
constexpr std::chrono::seconds kReportQuiet{3};   // a shorter outage is not mentioned
constexpr std::chrono::seconds kReportWarnEvery{60};

// Delivers a report. The call blocks and CI systems kill silent jobs, so a second thread reports warnings meanwhile.
// The calling thread does not use the reporter during that time.
Result<v1::ReportResponse> deliver(Session& session, const RunResult& result, Reporter& reporter) {
  const std::jthread warner([&reporter](const std::stop_token& done) {
    for (Duration quiet = kReportQuiet; db::pause(quiet, done); quiet = kReportWarnEvery) {
      reporter.warn("the run has ended, but the daemon is not responding; retrying the report for up to " +
                    duration_text(kReportBound));
    }
  });
  return session.report(result, BootClock::now() + kReportBound);
}

Ended of_error(const Error& error, Outcome outcome) { return {exit_code(error), outcome, error.message, error.reason}; }

const std::string& own_message(const RunReported& run) {
  return run.local_message.empty() ? run.result.message : run.local_message;
}

v1::Cause without_deadline(v1::Cause cause) {
  cause.clear_gives_up_at();
  return cause;
}

// The daemon keeps only a redacted copy of an error, so the applier shows its own.
std::string outcome_with_own_error(v1::Round round, const OwnPart& own, const Config& config) {
  const bool failed = own.reported && (own.reported->result.result == v1::ReportRequest::RESULT_FAILED ||
                                       own.reported->result.result == v1::ReportRequest::RESULT_INDETERMINATE);
  if (!failed || !round.has_outcome()) return complete_daemon_text(config, outcome_text(round));
  const std::string& error = own_message(*own.reported);
  const std::string& stored = round.outcome().message();
  if (round.outcome().token() == own.reported_under.value && round.sever_reason().empty()) {
    round.mutable_outcome()->set_message(error);
  } else {
    std::string message = complete_daemon_text(config, stored);
    if (!stored.contains(own.reported->result.message)) message += "\nThis process's run ended with: " + error;
    round.mutable_outcome()->set_message(message);
  }
  return outcome_text(round);
}

// What the round, if the daemon has sent it, says about its end.
Ended from_round(const happening::Finished& finished, Outcome outcome, std::string message) {
  Ended ended{.outcome = outcome, .message = std::move(message), .by_this_process = finished.by_this_process};
  if (!finished.round) return ended;
  const v1::Round& round = ended.round.emplace(*finished.round);
  ended.round_id = round.id();
  ended.plan_hash = round.plan_hash();
  ended.applier_party = round.outcome().applier_party();
  ended.token = round.outcome().token();
  ended.steps_done = round.state() == v1::ROUND_STATE_SUCCEEDED ? static_cast<std::size_t>(round.plan().steps_size())
                                                                : std::size_t{round.outcome().steps_done()};
  return ended;
}

// Adds the commands with which an operator resolves the round.
Ended with_resolve_advice(Ended ended, const Config& config) {
  if (ended.round) ended.cause = cause_text(ended.round->cause(), command_completer(config));
  return ended;
}

Ended end_of_vote(const happening::Finished& finished, const Config& config) {
  if (!finished.round) {  // only a replaced vote enters no round
    return from_round(finished, Outcome::kVoteReplaced,
                      "this vote no longer counts: it was replaced, withdrawn or aborted");
  }
  const v1::Target& target = finished.view != nullptr ? *finished.view : v1::Target::default_instance();
  if (config.exits_when_pending) return pending_end(config, target, *finished.round);
  const std::string uncounted = uncounted_vote_text(config, target, *finished.round);
  Ended ended =
      from_round(finished, Outcome::kVoted,
                 uncounted.empty() ? "voted, " + votes_text(*finished.round) : "not voting, because " + uncounted);
  ended.applier_party.clear();  // the round has not ended
  return ended;
}

// Everything but the exit code.
Ended describe_end(const happening::Finished& finished, const OwnPart& own, const Config& config) {
  const std::string told = finished.round ? outcome_with_own_error(*finished.round, own, config) : "";
  switch (finished.ending) {
    case happening::Ending::kApplied:
      return from_round(finished, Outcome::kApplied, told);
    case happening::Ending::kFailed:
      return from_round(finished, Outcome::kFailed, told);
    case happening::Ending::kNothingPending:
      return from_round(finished, Outcome::kNothingPending, "nothing to do: no migration is pending");
    case happening::Ending::kAlreadyApplied:  // the daemon may remember the plan without its round
      return from_round(finished, Outcome::kAlreadyApplied,
                        !told.empty()
                            ? told
                            : "already applied: the last successful run had the same plan (use --again to repeat it)");
    case happening::Ending::kVoted:
      return end_of_vote(finished, config);
    case happening::Ending::kDissolved:  // such a round has no outcome, and only its event says why
      if (!finished.round) return from_round(finished, Outcome::kSevered, "");
      return from_round(finished, Outcome::kSevered,
                        own.dissolve_reason.empty() ? "aborted before the run started"
                                                    : own.dissolve_reason + "; the run had not started");
    case happening::Ending::kIndeterminate:
      break;
  }
  return with_resolve_advice(from_round(finished, Outcome::kIndeterminate, told), config);
}

// Handles the session's events, and holds the state that carries over between them.
struct RoundLoop {
  Session& session;
  Runner& runner;
  Reporter& reporter;
  const Config& config;
  const StopSource& stop;
  OwnPart own = {};
  std::optional<Ended> ended = {};
  bool bound = false;  // the target's name is recorded in the database
  bool resynchronises = false;

  v1::Cause cause = {};  // the last one seen for this round
  std::optional<BootTime> cause_since = {};
  bool gathering = false;
  bool held_by_instances = false;
  std::optional<Ended> deferred = {};  // set when this voter should leave its migrations to a later run

  [[nodiscard]] std::string in_user_terms(const std::string& text) const { return in_region_terms(config, text); }
  [[nodiscard]] std::string explained(v1::Cause why) const {
    if (why.state() == v1::ROUND_STATE_GATHERING) why.set_text(in_user_terms(why.text()));
    return cause_text(why, command_completer(config));
  }

  void show(const happening::View& view, const RoundId& round_id) {
    if (view == nullptr) return;
    const v1::Round* round = find_round(*view, round_id);
    gathering = round != nullptr && round->state() == v1::ROUND_STATE_GATHERING;
    held_by_instances = gathering && !round->gate().holds().empty();
    if (round == nullptr || round->has_outcome() || round->state() == v1::ROUND_STATE_DISSOLVED ||
        round->state() == v1::ROUND_STATE_EXPIRED)
      return;  // the final line reports the outcome
    if (config.exits_when_pending && is_left_to_later_run(*view, *round)) {
      deferred = pending_end(config, *view, *round);
      return;
    }
    // The applier announces its own election.
    const bool elected =
        round->state() == v1::ROUND_STATE_ELECTED && round->applier().incarnation() == session.incarnation().value;
    reporter.set_status(elected ? std::string() : round_line(*view, *round));
    if (round->cause().text() == cause.text() && round->state() == cause.state()) return;
    if (cause.lock().pid() != 0 && cause.lock().pid() == round->cause().lock().pid()) return;  // same blocker
    cause = round->cause();
    cause_since = BootClock::now();
  }

  // Once the round has made no progress for a while, reports the cause and the suggested commands.
  void report_cause() {
    if (!cause_since || BootClock::now() - *cause_since < kStalledAfter) return;
    cause_since.reset();
    const bool waits = cause.attention() == v1::ATTENTION_NEEDS_SOMEBODY || cause.attention() == v1::ATTENTION_WAITS;
    if (waits && !cause.text().empty()) reporter.info(explained(cause));
  }

  void leave_because(const Error& error) {
    static_cast<void>(session.leave(error.reason, false, std::nullopt));
    ended = Ended{plan_exit_code(error), Outcome::kRefused, error.message, error.reason};
  }

  void on(const happening::Changed& changed) {
    if (!changed.round.empty() && !std::exchange(bound, true)) {
      if (const auto error = runner.joined()) return leave_because(*error);
    }
    for (const auto& event : changed.events) {
      if (!event.round_id().empty() && event.round_id() != changed.round.value) continue;
      if (event.kind() == v1::EVENT_KIND_ROUND_MOVED && event.state_to() == v1::ROUND_STATE_DISSOLVED)
        own.dissolve_reason = escape_controls(event.text());
      // A successor is usually elected in the same revision, so no view shows this state.
      if (event.kind() == v1::EVENT_KIND_ROUND_MOVED && event.state_from() == v1::ROUND_STATE_APPLYING &&
          event.state_to() == v1::ROUND_STATE_RECOVERING) {
        reporter.info("the applier was lost: " + escape_controls(event.text()));
      }
      if (event.kind() == v1::EVENT_KIND_PARTY_REPLACED || event.kind() == v1::EVENT_KIND_SEVERED ||
          event.kind() == v1::EVENT_KIND_APPLIER_DECLINED || event.kind() == v1::EVENT_KIND_PARTY_VISITED) {
        const std::string line = event_line(event, *changed.view);
        reporter.info(event.kind() == v1::EVENT_KIND_PARTY_REPLACED ? in_user_terms(line) : line);
      }
    }
    report_resync(*changed.view);
    show(changed.view, changed.round);
  }
  // Uses the view rather than the event, which a disconnected client would miss.
  void report_resync(const v1::Target& target) {
    if (target.has_resync() == resynchronises) return;
    resynchronises = target.has_resync();
    reporter.info(resynchronises ? resync_line(target.resync()) : "the target has resynchronised; resuming");
  }
  void on(const happening::Notice& notice) const { reporter.info(in_user_terms(notice.text)); }
  void on(const happening::Diverged& diverged) {
    std::string text;
    for (const auto& d : diverged.with) {
      const auto others = joined({d.other_parties().begin(), d.other_parties().end()});
      append_item(text, "; ",
                  (others.empty() ? std::string("a region that has since left had a different plan")
                                  : others + (d.other_parties_size() == 1 ? " has" : " have") + " a different plan") +
                      ": " + d.first_difference());
    }
    reporter.warn(text);
    if (!config.fails_on_divergence) return;
    static_cast<void>(session.leave("the parties have different plans", false, std::nullopt));
    ended = Ended{kExitDisagree, Outcome::kDiverged, text};
  }
  void on(const happening::ContactLost& lost) const {
    if (is_store_trouble(lost.why)) return warn_of_store_trouble(reporter, lost.why);
    reporter.warn(lost.member ? "lost the connection to the daemon (" + lost.why.message +
                                    "); retrying. This process stays in the round until its lease expires"
                              : "could not join the round yet (" + lost.why.message + "); retrying");
  }
  void on(const happening::ContactRegained&) const { reporter.info("connected to the daemon"); }
  void on(const happening::LeaseOver&) const {
    reporter.warn(
        "the lease has expired; no further work will start under this fencing token. Waiting for the round's outcome");
  }
  void on(const happening::TokenLost&) const {
    reporter.warn("another process was elected to replace this one; waiting for its outcome");
  }
  void on(const happening::Severed& severed) const {
    reporter.warn("the round was aborted: " + escape_controls(severed.reason) + "; any running step is being stopped");
  }
  void on(const happening::StopWanted&) const { reporter.info("stopping"); }
  void on(const happening::RereadFailed& failed) const {
    reporter.warn("could not refresh the list of pending migrations: " + failed.why.message +
                  " (keeping the current plan, and retrying)");
  }

  void on(const happening::Elected& elected) {
    reporter.info(elected.settle ? "elected to determine the outcome of the lost run"
                                 : "elected: this process applies");
    SYZYGY_KILL_POINT("applier.before_claim");
    const Claimed claimed = runner.claim(elected);
    SYZYGY_KILL_POINT("applier.after_claim");
    if (claimed.claim == v1::ConfirmRequest::CLAIM_DECLINED && stop.signal() == 0) {
      reporter.warn("this process cannot apply the plan and declined the election: " + claimed.reason +
                    " (another region may be elected; if none can apply, fix this and rerun the command)");
    }
    const auto answer = session.confirm(claimed, session.lease_until() + kReportBound);
    if (!answer && answer.error().reason == reasons::kStopped) {
      // The daemon may have received the claim anyway. Nothing was run under it.
      own.left_on = stop.signal();
      reporter.info("stopping: nothing was applied under this claim");
      static_cast<void>(session.leave("stopped while confirming its claim", true, claimed.finding));
      return;
    }
    if (!answer) {
      reporter.warn("could not confirm the claim: " + answer.error().message +
                    " (nothing was applied under it; waiting for the next election)");
      return;
    }
    if (const auto error = runner.disqualification()) return leave_because(*error);
    SYZYGY_KILL_POINT("applier.after_confirm");
    if (answer->verdict() != v1::VERDICT_PROCEED) return;
    const RunEnd end = runner.run(elected.round, elected.token, answer->from_step());
    SYZYGY_KILL_POINT("applier.after_run");
    std::visit([&](const auto& how) { ran(how, elected); }, end);
  }

  void ran(const RunReported& how, const happening::Elected& elected) {
    own.reported = how;
    own.reported_under = elected.token;
    const auto delivered = deliver(session, how.result, reporter);
    SYZYGY_KILL_POINT("applier.after_report");
    if (delivered) return;
    // The daemon may never receive this report, but an outcome committed in the database is still valid.
    Ended undelivered{.round_id = elected.round.id(), .token = elected.token.value, .by_this_process = true};
    if (how.result.result == v1::ReportRequest::RESULT_SUCCEEDED && how.outcome_committed) {
      undelivered.exit_code = kExitOk;
      undelivered.outcome = Outcome::kApplied;
      undelivered.message =
          "applied and recorded in the database; could not report that to the daemon: " + delivered.error().message +
          " (the next run reports it)";
    } else {
      undelivered.exit_code = kExitIndeterminate;
      undelivered.outcome = Outcome::kIndeterminate;
      undelivered.message = own_message(how) + "; could not report that to the daemon: " + delivered.error().message +
                            " (once it responds, check the round with: " +
                            migration::suggest(migration::suggested::kStatus, command_flags(config)) + ")";
    }
    ended = undelivered;
  }
  void ran(const RunLeft& how, const happening::Elected&) {
    own.left_on = how.signal;
    static_cast<void>(session.leave(how.reason, true, how.finding));
  }
  void ran(const RunLost& how, const happening::Elected& elected) {
    ended = Ended{how.exit_code.value_or(kExitIndeterminate), Outcome::kIndeterminate, how.message};
    ended->round_id = elected.round.id();
    ended->token = elected.token.value;
    ended->by_this_process = true;
  }

  void ran(const RunStopped& how, const happening::Elected&) const {
    reporter.info(how.why + "; the remaining migrations stay pending");
  }
  void ran(const RunUnasked& how, const happening::Elected& elected) {
    ended = of_error(how.why, may_heal(how.why) ? Outcome::kUnreachable : Outcome::kRefused);
    ended->round_id = elected.round.id();
    ended->message =
        "could not ask the release gate, so the remaining migrations stay pending: " + error_text(config, how.why) +
        "\nRerun this command when the daemon responds.";
  }

  void on(const happening::Finished& finished) {
    if (!finished.warning.empty()) reporter.warn(finished.warning);
    ended = end_of(finished, own, config);
  }
  void on(const happening::Refused& refused) {
    ended = of_error(refused.error, Outcome::kRefused);
    ended->message = error_text(config, refused.error);
    const auto& metadata = refused.error.metadata;
    if (refused.error.reason == "TARGET_MISMATCH" && metadata.contains("bound") && metadata.contains("presented")) {
      ended->message = "the target " + config.target + " is bound to the database " +
                       escape_controls(metadata.at("bound")) + ", and this is " +
                       escape_controls(metadata.at("presented")) +
                       ". Use a different --target for this database. If it replaces the other one (after a restore, "
                       "clone or move), run: " +
                       rebind_command(config, "the database was replaced");
    }
    if (refused.error.reason != "REQUEST_OLD") return;
    const auto executed = refused.error.metadata.find("executed");
    if (executed == refused.error.metadata.end() ||
        std::strtoull(executed->second.c_str(), nullptr, 10) < kOperatorSequence) {
      ended->exit_code = kExitLimit;
      ended->message += "; run the command again";
      return;
    }
    ended->exit_code = kExitSevered;
    ended->message = "an operator removed this process from its round; " +
                     migration::suggest(migration::suggested::kHistoryOfRounds, command_flags(config)) +
                     " shows who and why. Rerun this command to rejoin";
  }
  void on(const happening::Unreachable& unreachable) { ended = of_error(unreachable.error, Outcome::kUnreachable); }
  void on(const happening::PendingFailed& failed) {
    ended = plan_failure(failed.error);
    if (stop.signal() != 0) ended->exit_code = kExitSignalBase + stop.signal();
  }
  void on(const happening::DeadlineReached& reached) {
    Ended out;
    // The join may have been refused because of a limit.
    const bool kept_out = reached.waits_for == WaitsFor::kDaemon && reached.contact.has_value();
    out.exit_code = kept_out ? exit_code(*reached.contact) : exit_code(reached.waits_for);
    out.round_id = reached.round.value;
    out.outcome = out.exit_code == kExitElsewhere       ? Outcome::kStillApplying
                  : out.exit_code == kExitDisagree      ? Outcome::kDiverged
                  : out.exit_code == kExitIndeterminate ? Outcome::kIndeterminate
                  : out.exit_code == kExitDaemon        ? Outcome::kUnreachable
                                                        : Outcome::kTimeout;
    if (kept_out && is_store_trouble(*reached.contact)) {
      out.reason = reached.contact->reason;
      if (out.exit_code == kExitLimit) out.outcome = Outcome::kRefused;
    }
    out.message = "timed out after " + duration_text(config.timeout);
    if (reached.view != nullptr) {
      const v1::Round* round = find_round(*reached.view, reached.round);
      if (round != nullptr) out.message += ": " + complete_daemon_text(config, round_line(*reached.view, *round));
      if (out.exit_code == kExitGate && round != nullptr) {
        out.cause = explained(without_deadline(round->cause()));
      }
      // Uses the last cause seen while waiting, because the round may have ended since.
      if (out.exit_code == kExitNoQuorum || out.exit_code == kExitDisagree) {
        out.cause = explained(without_deadline(cause));
      }
    }
    if (reached.waits_for == WaitsFor::kDaemon && !reached.contact) {
      out.message += " (--timeout) before this process could join; the state of the other regions is unknown";
    }
    if (reached.waits_for == WaitsFor::kOperator) {
      out.message += ": an INDETERMINATE round blocks this target. Inspect the database (see " +
                     migration::suggest(migration::suggested::kStatus, command_flags(config)) +
                     "), then run: " + migration::suggest(migration::suggested::kResolve, command_flags(config));
    }
    if (config.vote && (out.exit_code == kExitGate || out.exit_code == kExitNoQuorum)) {
      out.message += "\nThe vote is kept. The next run for this target applies the plan once nothing blocks it.";
    }
    if (reached.contact && is_store_trouble(*reached.contact)) {
      out.message += "; " + store_trouble_text(*reached.contact) + ". Rerun this command when the store has recovered";
    } else if (reached.contact) {
      const bool away = reached.contact->code == ErrorCode::kUnavailable;
      out.message += (away ? "; the daemon is unreachable: " : "; the daemon refused the join: ") +
                     complete_daemon_text(config, reached.contact->message);
    }
    ended = out;
  }
  void on(const happening::Stopped& stopped) {
    if (deferred && stopped.signal == 0) {
      ended = deferred;
      return;
    }
    Ended out;
    out.exit_code = stopped.signal > 0 ? kExitSignalBase + stopped.signal : kExitSevered;
    out.outcome = Outcome::kLeft;
    out.message =
        !stopped.told
            ? "stopped; could not notify the daemon, so this process counts as present until its lease expires"
        : config.vote ? "left the round; the vote is kept for the next syzygy migrate of this target"
                      : "left the round; the other regions continue without this process";
    ended = out;
  }
};

}  // namespace

Ended end_of(const happening::Finished& finished, const OwnPart& own, const Config& config) {
  Ended ended = describe_end(finished, own, config);
  // The applier knows a more exact code than the round does, such as that of the command of `exec`.
  const std::optional<int> exact = finished.by_this_process && own.reported ? own.reported->exit_code : std::nullopt;
  const int code = exact.value_or(exit_code(finished));
  // The round failed because this process was signalled and no other party could take over.
  ended.exit_code = own.left_on > 0 && code == kExitFailed ? kExitSignalBase + own.left_on : code;
  return ended;
}

SessionOptions session_options(const Config& config) {
  SessionOptions options;
  options.target = TargetName{config.target};
  options.party = PartyName{config.party};
  options.quorum = quorum_of(config);
  options.timeout = config.timeout;
  options.lease = config.lease;
  options.voter_only = config.voter_only;
  options.fail_on_divergence = config.fails_on_divergence;
  if (config.vote) options.vote_for = config.vote_for;
  options.fixed_expiry = config.vote && config.vote_for_given;
  options.hold = config.hold;
  options.unattended = config.unattended;
  options.host = host_name();
  options.client_version = kVersion;
  options.release = config.release;
  return options;
}

Duration time_left(const Session& session) {
  return std::max(std::chrono::duration_cast<Duration>(session.deadline() - BootClock::now()), Duration{0});
}

Ended drive(Session& session, Runner& runner, const Context& context) {
  Reporter& reporter = context.reporter;
  const Config& config = context.config;
  const bool expects_later_run = config.exits_when_pending || config.unattended;
  if (config.hold.count() > 0 && config.hold >= config.timeout && !expects_later_run && !config.pre_deploy) {
    reporter.info("--hold " + duration_text(config.hold) + " is longer than --timeout " +
                  duration_text(config.timeout) +
                  ": this process may time out before the hold ends, and a later run must then apply the plan");
  }
  RoundLoop loop{session, runner, reporter, context.config, context.stop};
  while (!loop.ended) {
    const auto happened = session.next(BootClock::now() + kTick);
    reporter.tick();
    loop.report_cause();
    if (happened) std::visit([&](const auto& h) { loop.on(h); }, *happened);
    if (!loop.ended && loop.gathering && loop.deferred) {
      loop.gathering = false;
      static_cast<void>(session.leave("a later run applies the migrations", false, std::nullopt));
    }
    if (!loop.ended && loop.gathering && loop.held_by_instances) runner.relay().follow();
    if (!loop.ended && loop.gathering && runner.withdraws()) {
      loop.gathering = false;
      static_cast<void>(session.leave("a migration of its plan must wait", false, std::nullopt));
    }
  }
  reporter.set_status("");
  session.close();
  return *loop.ended;
}

}  // namespace syzygy::workflow
