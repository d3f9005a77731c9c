#include "client/cli/run/driver.h"

#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "base/escaping.h"
#include "base/join.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "base/process.h"
#include "base/reasons.h"
#include "base/version.h"
#include "client/cli/commands/vote.h"
#include "client/cli/output/daemon_text.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/messages.h"
#include "client/cli/output/region_terms.h"
#include "client/cli/output/result.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/convert.h"
#include "client/cli/run/regional.h"
#include "db/pacing.h"

namespace syzygy::cli {
namespace {

constexpr std::chrono::seconds kTick{1};
constexpr std::chrono::seconds kStalledAfter{10};
constexpr std::chrono::minutes kReportBound{10};  // how long a report is retried while the daemon is down
constexpr std::chrono::seconds kReportQuiet{3};   // a shorter outage is not mentioned
constexpr std::chrono::seconds kReportWarnEvery{60};

// Delivers a report. The call blocks and CI systems kill silent jobs, so a second thread prints warnings meanwhile. The
// calling thread does not use the reporter during that time.
Result<v1::ReportResponse> deliver(Session& session, const RunResult& result, ProgressReporter& reporter) {
  const std::jthread warner([&reporter](const std::stop_token& done) {
    for (Duration quiet = kReportQuiet; db::pause(quiet, done); quiet = kReportWarnEvery) {
      reporter.warn("the run has ended, but the daemon is not responding; retrying the report for up to " +
                    duration_text(kReportBound));
    }
  });
  return session.report(result, BootClock::now() + kReportBound);
}

const char* name_of(happening::Ending ending) {
  switch (ending) {
    case happening::Ending::kApplied:
      return "applied";
    case happening::Ending::kNothingPending:
      return "nothing_pending";
    case happening::Ending::kAlreadyApplied:
      return "already_applied";
    case happening::Ending::kFailed:
      return "failed";
    case happening::Ending::kIndeterminate:
      return "indeterminate";
    case happening::Ending::kDissolved:
      return "severed";
    case happening::Ending::kVoted:
      return "voted";
  }
  return "unknown";
}

Ended of_error(const Error& error, const char* outcome) {
  Ended ended;
  ended.exit_code = exit_code(error);
  ended.outcome = outcome;
  ended.message = error.message;
  ended.reason = error.reason;
  return ended;
}

const std::string& own_message(const RunReported& run) {
  return run.local_message.empty() ? run.result.message : run.local_message;
}

v1::Cause without_deadline(v1::Cause cause) {
  cause.clear_gives_up_at();
  return cause;
}

// Handles the session's events, and holds the state that carries over between them.
struct RoundLoop {
  Session& session;
  Runner& runner;
  ProgressReporter& reporter;
  const Settings& settings;
  const StopSource& stop;
  std::optional<RunReported> reported;  // this process's own report
  std::optional<Ended> ended;
  int left_on = 0;              // the signal that interrupted this process's run
  bool bound = false;           // the target's name is recorded in the database
  std::string dissolve_reason;  // available only from the event
  bool resynchronises = false;

  v1::Cause cause;  // the last one seen for this round
  std::optional<BootTime> cause_since = {};
  Token reported_under = {};
  bool gathering = false;
  std::optional<Ended> deferred = {};  // set when this voter should leave its migrations to a later run

  [[nodiscard]] std::string in_user_terms(const std::string& text) const { return in_region_terms(settings, text); }
  [[nodiscard]] std::string explained(v1::Cause why) const {
    if (why.state() == v1::ROUND_STATE_GATHERING) why.set_text(in_user_terms(why.text()));
    return cause_text(why, command_completer(settings));
  }

  void show(const happening::View& view, const RoundId& round_id) {
    if (view == nullptr) return;
    const v1::Round* round = find_round(*view, round_id);
    gathering = round != nullptr && round->state() == v1::ROUND_STATE_GATHERING;
    if (round == nullptr || round->has_outcome() || round->state() == v1::ROUND_STATE_DISSOLVED ||
        round->state() == v1::ROUND_STATE_EXPIRED)
      return;  // the final line reports the outcome
    if (settings.exits_when_pending && is_left_to_later_run(*view, *round)) {
      deferred = pending_end(settings, *round);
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

  // Once the round has made no progress for a while, prints the cause and the suggested commands.
  void print_cause() {
    if (!cause_since || BootClock::now() - *cause_since < kStalledAfter) return;
    cause_since.reset();
    const bool waits = cause.attention() == v1::ATTENTION_NEEDS_SOMEBODY || cause.attention() == v1::ATTENTION_WAITS;
    if (waits && !cause.text().empty()) reporter.info(explained(cause));
  }

  void leave_because(const Error& error) {
    static_cast<void>(session.leave(error.reason, false, std::nullopt));
    ended = of_error(error, "refused");
    ended->exit_code = plan_exit_code(error);
  }

  void on(const happening::Changed& changed) {
    if (!changed.round.empty() && !std::exchange(bound, true)) {
      if (const auto error = runner.joined()) return leave_because(*error);
    }
    for (const auto& event : changed.events) {
      if (!event.round_id().empty() && event.round_id() != changed.round.value) continue;
      if (event.kind() == v1::EVENT_KIND_ROUND_MOVED && event.state_to() == v1::ROUND_STATE_DISSOLVED)
        dissolve_reason = legible(event.text());
      // A successor is usually elected in the same revision, so no view shows this state.
      if (event.kind() == v1::EVENT_KIND_ROUND_MOVED && event.state_from() == v1::ROUND_STATE_APPLYING &&
          event.state_to() == v1::ROUND_STATE_RECOVERING) {
        reporter.info("the applier was lost: " + legible(event.text()));
      }
      if (event.kind() == v1::EVENT_KIND_PARTY_REPLACED || event.kind() == v1::EVENT_KIND_SEVERED ||
          event.kind() == v1::EVENT_KIND_APPLIER_DECLINED || event.kind() == v1::EVENT_KIND_PARTY_VISITED) {
        const std::string line = event_line(event, *changed.view);
        reporter.info(event.kind() == v1::EVENT_KIND_PARTY_REPLACED ? in_user_terms(line) : line);
      }
    }
    print_resync(*changed.view);
    show(changed.view, changed.round);
  }
  // Uses the view rather than the event, which a disconnected client would miss.
  void print_resync(const v1::Target& target) {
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
                  (others.empty() ? in_user_terms("a party that has since left had a different plan")
                                  : others + (d.other_parties_size() == 1 ? " has" : " have") + " a different plan") +
                      ": " + d.first_difference());
    }
    reporter.warn(text);
    if (settings.on_divergence != "fail") return;
    static_cast<void>(session.leave("the parties have different plans", false, std::nullopt));
    ended = Ended{kExitDisagree, "diverged", text, {}, {}, {}, 0, false};
  }
  void on(const happening::ContactLost& lost) const {
    if (lost.why.reason == reasons::kStoreUnavailable) {
      // The full message explains how to retry, which this client does itself. Older daemons send no summary.
      const auto summary = lost.why.metadata.find("summary");
      const std::string problem = summary != lost.why.metadata.end()
                                      ? legible(summary->second)
                                      : lost.why.message.substr(0, lost.why.message.rfind(", so it is not known"));
      return reporter.warn("the daemon is up, but " + problem + "; this command resumes when the store recovers");
    }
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
    reporter.warn("the round was aborted: " + legible(severed.reason) + "; any running step is being stopped");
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
      reporter.warn(
          "this process cannot apply the plan and declined the election: " + claimed.reason +
          in_user_terms(" (another party may be elected; if none can apply, fix this and rerun the command)"));
    }
    const auto answer = session.confirm(claimed, session.lease_until() + kReportBound);
    if (!answer && answer.error().reason == reasons::kStopped) {
      // The daemon may have received the claim anyway. Nothing was run under it.
      left_on = stop.signal();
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
    reported = how;
    reported_under = elected.token;
    const auto delivered = deliver(session, how.result, reporter);
    SYZYGY_KILL_POINT("applier.after_report");
    if (delivered) return;
    // The daemon may never receive this report, but an outcome committed in the database is still valid.
    Ended undelivered;
    undelivered.round_id = elected.round.id();
    undelivered.token = elected.token.value;
    undelivered.by_this_process = true;
    if (how.result.result == v1::ReportRequest::RESULT_SUCCEEDED && how.outcome_committed) {
      undelivered.exit_code = kExitOk;
      undelivered.outcome = "applied";
      undelivered.message =
          "applied and recorded in the database; could not report that to the daemon: " + delivered.error().message +
          " (the next run reports it)";
    } else {
      undelivered.exit_code = kExitIndeterminate;
      undelivered.outcome = "indeterminate";
      undelivered.message = own_message(how) + "; could not report that to the daemon: " + delivered.error().message +
                            " (once it responds, check the round with: " +
                            migration::suggest(migration::suggested::kStatus, command_flags(settings)) + ")";
    }
    ended = undelivered;
  }
  void ran(const RunLeft& how, const happening::Elected&) {
    left_on = how.signal;
    static_cast<void>(session.leave(how.reason, true, how.finding));
  }
  void ran(const RunLost& how, const happening::Elected& elected) {
    ended = Ended{how.exit_code.value_or(kExitIndeterminate),
                  "indeterminate",
                  how.message,
                  elected.round.id(),
                  {},
                  {},
                  elected.token.value,
                  true};
  }

  void ran(const RunStopped& how, const happening::Elected&) const {
    reporter.info(how.why + "; the remaining migrations stay pending");
  }
  void ran(const RunUnasked& how, const happening::Elected& elected) {
    ended = of_error(how.why, may_heal(how.why) ? "unreachable" : "refused");
    ended->round_id = elected.round.id();
    ended->message =
        "could not ask the release gate, so the remaining migrations stay pending: " + error_text(settings, how.why) +
        "\nRerun this command when the daemon responds.";
  }

  // The daemon keeps only a redacted copy of an error, so the applier shows its own.
  [[nodiscard]] std::string outcome_with_own_error(v1::Round round) const {
    const bool failed = reported && (reported->result.result == v1::ReportRequest::RESULT_FAILED ||
                                     reported->result.result == v1::ReportRequest::RESULT_INDETERMINATE);
    if (!failed || !round.has_outcome()) return complete_daemon_text(settings, outcome_text(round));
    const std::string& own = own_message(*reported);
    const std::string& stored = round.outcome().message();
    if (round.outcome().token() == reported_under.value && round.sever_reason().empty()) {
      round.mutable_outcome()->set_message(own);
    } else {
      std::string message = complete_daemon_text(settings, stored);
      if (!stored.contains(reported->result.message)) message += "\nThis process's run ended with: " + own;
      round.mutable_outcome()->set_message(message);
    }
    return outcome_text(round);
  }

  void on(const happening::Finished& finished) {
    Ended out;
    out.exit_code = exit_code(finished);
    out.outcome = name_of(finished.ending);
    out.by_this_process = finished.by_this_process;
    out.round = finished.round;
    if (finished.round) {
      out.round_id = finished.round->id();
      out.plan_hash = finished.round->plan_hash();
      out.applier_party = finished.round->outcome().applier_party();
      out.token = finished.round->outcome().token();
      out.steps_done = finished.round->state() == v1::ROUND_STATE_SUCCEEDED
                           ? static_cast<std::size_t>(finished.round->plan().steps_size())
                           : std::size_t{finished.round->outcome().steps_done()};
      out.message = outcome_with_own_error(*finished.round);
      if (finished.ending == happening::Ending::kIndeterminate) {
        const v1::Cause& known = finished.round->cause();
        if (!known.next().empty()) {
          out.cause = cause_text(known, command_completer(settings));
        } else {
          const bool attest = settings.database.empty();
          std::vector<std::string> arguments = {"--target", settings.target};
          if (attest) arguments.insert(arguments.end(), {"--attest-stopped", "--as", "failed"});
          out.message +=
              "; next: " + migration::suggest(migration::suggested::kResolve, command_flags(settings), arguments);
          if (attest) out.message += " (or --as succeeded, if the command completed)";
        }
      }
    }
    if (finished.ending == happening::Ending::kVoted && finished.round && settings.exits_when_pending) {
      out = pending_end(settings, *finished.round);
    } else if (finished.ending == happening::Ending::kVoted && finished.round) {
      out.message = "voted, " + votes_text(*finished.round);
      out.applier_party.clear();
    } else if (finished.ending == happening::Ending::kVoted) {  // only a replaced vote enters no round
      out.outcome = "vote_replaced";
      out.message = "this vote no longer counts: it was replaced, withdrawn or aborted";
    }
    if (finished.ending == happening::Ending::kNothingPending) out.message = "nothing to do: no migration is pending";
    if (finished.ending == happening::Ending::kAlreadyApplied && out.message.empty()) {
      out.message = "already applied: the last successful run had the same plan (use --again to repeat it)";
    }
    if (finished.ending == happening::Ending::kDissolved && finished.round) {
      out.message =
          dissolve_reason.empty() ? "aborted before the run started" : dissolve_reason + "; the run had not started";
    }
    if (!finished.warning.empty()) reporter.warn(finished.warning);
    if (finished.by_this_process && reported && reported->exit_code) out.exit_code = *reported->exit_code;
    // The round failed because this process was signalled and no other party could take over.
    if (left_on > 0 && out.exit_code == kExitFailed) out.exit_code = kExitSignalBase + left_on;
    ended = out;
  }
  void on(const happening::Refused& refused) {
    ended = of_error(refused.error, "refused");
    ended->message = error_text(settings, refused.error);
    const auto& metadata = refused.error.metadata;
    if (refused.error.reason == "TARGET_MISMATCH" && metadata.contains("bound") && metadata.contains("presented")) {
      ended->message = "the target " + settings.target + " is bound to the database " + legible(metadata.at("bound")) +
                       ", and this is " + legible(metadata.at("presented")) +
                       ". Use a different --target for this database. If it replaces the other one (after a restore, "
                       "clone or move), run: " +
                       rebind_command(settings, "the database was replaced");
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
                     migration::suggest(migration::suggested::kHistoryOfRounds, command_flags(settings)) +
                     " shows who and why. Rerun this command to rejoin";
  }
  void on(const happening::Unreachable& unreachable) { ended = of_error(unreachable.error, "unreachable"); }
  void on(const happening::PendingFailed& failed) {
    ended = of_error(failed.error, "plan_failed");
    ended->exit_code = stop.signal() != 0 ? kExitSignalBase + stop.signal() : plan_exit_code(failed.error);
  }
  void on(const happening::DeadlineReached& reached) {
    Ended out;
    // The join may have been refused because of a limit.
    const bool kept_out = reached.waits_for == WaitsFor::kDaemon && reached.contact.has_value();
    out.exit_code = kept_out ? exit_code(*reached.contact) : exit_code(reached.waits_for);
    out.round_id = reached.round.value;
    out.outcome = out.exit_code == kExitElsewhere       ? "still_applying"
                  : out.exit_code == kExitDisagree      ? "diverged"
                  : out.exit_code == kExitIndeterminate ? "indeterminate"
                  : out.exit_code == kExitDaemon        ? "unreachable"
                                                        : "timeout";
    out.message = "timed out after " + duration_text(settings.timeout);
    if (reached.view != nullptr) {
      const v1::Round* round = find_round(*reached.view, reached.round);
      if (round != nullptr) out.message += ": " + complete_daemon_text(settings, round_line(*reached.view, *round));
      if (out.exit_code == kExitGate && round != nullptr) {
        out.cause = explained(without_deadline(round->cause()));
      }
      // Uses the last cause seen while waiting, because the round may have ended since.
      if (out.exit_code == kExitNoQuorum || out.exit_code == kExitDisagree) {
        out.cause = explained(without_deadline(cause));
      }
    }
    if (reached.waits_for == WaitsFor::kDaemon && !reached.contact) {
      out.message +=
          in_user_terms(" (--timeout) before this process could join; the state of the other parties is unknown");
    }
    if (reached.waits_for == WaitsFor::kOperator) {
      out.message += ": an INDETERMINATE round blocks this target. Inspect the database (see " +
                     migration::suggest(migration::suggested::kStatus, command_flags(settings)) +
                     "), then run: " + migration::suggest(migration::suggested::kResolve, command_flags(settings));
    }
    if (settings.vote && (out.exit_code == kExitGate || out.exit_code == kExitNoQuorum)) {
      out.message += "\nThe vote is kept. The next run for this target applies the plan once nothing blocks it.";
    }
    if (reached.contact) {
      const bool away = reached.contact->code == ErrorCode::kUnavailable;
      out.message += (away ? "; the daemon is unreachable: " : "; the daemon refused the join: ") +
                     complete_daemon_text(settings, reached.contact->message);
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
    out.outcome = "left";
    out.message =
        !stopped.told
            ? "stopped; could not notify the daemon, so this process counts as present until its lease expires"
        : settings.vote ? "left the round; the vote is kept for the next syzygy migrate of this target"
                        : in_user_terms("left the round; the other parties continue without this process");
    ended = out;
  }
};

}  // namespace

SessionOptions session_options(const Settings& settings) {
  SessionOptions options;
  options.target = TargetName{settings.target};
  options.party = PartyName{settings.party};
  options.quorum = quorum_of(settings);
  options.timeout = settings.timeout;
  options.lease = settings.lease;
  options.voter_only = settings.voter_only;
  options.fail_on_divergence = settings.on_divergence == "fail";
  if (settings.vote) options.vote_for = settings.vote_for;
  options.hold = settings.hold;
  options.unattended = settings.unattended;
  options.host = host_name();
  options.client_version = kVersion;
  options.release = settings.release;
  return options;
}

Duration time_left(const Session& session) {
  return std::max(std::chrono::duration_cast<Duration>(session.deadline() - BootClock::now()), Duration{0});
}

Ended drive(Session& session, Runner& runner, const Context& context) {
  ProgressReporter& reporter = context.reporter;
  if (const Settings& s = context.settings;
      s.hold.count() > 0 && s.hold >= s.timeout && !s.exits_when_pending && !s.pre_deploy) {
    reporter.info("--hold " + duration_text(s.hold) + " is longer than --timeout " + duration_text(s.timeout) +
                  ": this process may time out before the hold ends, and a later run must then apply the plan");
  }
  RoundLoop loop{session, runner, reporter, context.settings, context.stop, std::nullopt, std::nullopt, 0, false,
                 {},      false,  {}};
  while (!loop.ended) {
    const auto happened = session.next(BootClock::now() + kTick);
    reporter.tick();
    loop.print_cause();
    if (happened) std::visit([&](const auto& h) { loop.on(h); }, *happened);
    if (!loop.ended && loop.gathering && loop.deferred) {
      loop.gathering = false;
      static_cast<void>(session.leave("a later run applies the migrations", false, std::nullopt));
    }
    if (!loop.ended && loop.gathering && runner.withdraws()) {
      loop.gathering = false;
      static_cast<void>(session.leave("a migration of its plan must wait", false, std::nullopt));
    }
  }
  reporter.set_status("");
  session.close();
  return *loop.ended;
}

int finish(const Ended& ended, ProgressReporter& reporter, const Settings& settings) {
  const std::string message = ended.message + (ended.cause.empty() ? "" : "\n" + ended.cause);
  reporter.info(message);
  boost::json::object result{
      {"outcome", ended.outcome},
      {"exit_code", ended.exit_code},
      {"message", shown_lines(message)},
      {"target", settings.target},
      {"party", settings.party},
      {"round", ended.round_id},
      {"plan_hash", ended.plan_hash},
      {"applier", ended.applier_party},
      {"token", ended.token},
      {"by_this_process", ended.by_this_process},
      {"steps_done", ended.steps_done},
  };
  if (!settings.regions.empty()) result["pending"] = boost::json::array(ended.pending.begin(), ended.pending.end());
  if (ended.exit_code != kExitOk) {
    Error error = plain_error(message);
    error.reason = ended.reason;
    result["error"] = error_json(ended.exit_code, error);
  }
  const std::string line = boost::json::serialize(result) + "\n";
  if (settings.output == "json") std::fputs(line.c_str(), stdout);
  if (settings.result_file.empty()) return ended.exit_code;
  std::ofstream file(settings.result_file, std::ios::trunc);
  file << line;
  file.flush();
  if (!file)
    reporter.warn("could not write the result to " + settings.result_file +
                  "; check that its directory exists and is writable");
  return ended.exit_code;
}

}  // namespace syzygy::cli
