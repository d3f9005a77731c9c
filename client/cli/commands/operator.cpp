// syzygy sever, leave, resolve: operator actions on a round.
#include <fmt/format.h>

#include <algorithm>

#include "base/escaping.h"
#include "base/reasons.h"
#include "base/shell.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/json.h"
#include "client/cli/output/target_report.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/run/driver.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

void show(const Context& context, const v1::Target& target) {
  fmt::print("{}", context.settings.output == "json" ? to_json(target) + "\n"
                                                     : target_report(target, command_completer(context.settings)));
}

const v1::Round* indeterminate(const v1::Target& target, const std::string& id) {
  for (const auto& round : target.rounds()) {
    if (round.state() == v1::ROUND_STATE_INDETERMINATE && (id.empty() || round.id() == id)) return &round;
  }
  return nullptr;
}

// Checks that this is the database bound to the target. No other database can show the round's outcome.
Result<void> check_binding(const Context& context, applier::Target& target, const v1::Target& seen) {
  const auto identity = SYZYGY_TRY(target.identity());
  const v1::Binding own = workflow::binding_of(identity, context.settings.application);
  if (own.minted_id().empty()) {
    return failure(ErrorCode::kFailedPrecondition, "TARGET_NOT_BOUND",
                   target.describe() +
                       " has no Syzygy tables, so it cannot show the round's outcome. Pass the database of " +
                       context.settings.target + ", or --attest-stopped without --database if the target has none");
  }
  const v1::Binding& bound = seen.binding();
  if (!seen.has_binding() || (own.minted_id() == bound.minted_id() && own.system_id() == bound.system_id() &&
                              own.database() == bound.database())) {
    return {};
  }
  return failure(ErrorCode::kFailedPrecondition, "TARGET_BOUND_ELSEWHERE",
                 context.settings.target + " is bound to the database " + bound.database() + " (system " +
                     bound.system_id() + "), and " + target.describe() +
                     " is a different database; pass the bound one with --database");
}

// Claims the fence with the operator's token, and reads the round's outcome if the database has recorded it.
Result<void> claim_and_read(const Context& context, applier::Target& target, const std::string& round,
                            v1::ResolveRequest& finish) {
  applier::ClaimRequest request;
  request.token = Token{finish.token()};
  request.incarnation = IncarnationId{finish.request().incarnation()};
  request.round = RoundId{round};
  request.wait_max = Duration{60'000};
  const auto result = target.claim(
      request, [&](const applier::Progress& p) { workflow::report_progress(context.reporter, "", p); }, context.quit);
  if (const Error* error = std::get_if<Error>(&result)) return std::unexpected(*error);
  if (const auto* refused = std::get_if<applier::ClaimRefused>(&result)) {
    return failure(ErrorCode::kAborted, "CLAIM_REFUSED",
                   "the fence row has token " + std::to_string(refused->row.token.value) +
                       ", which is newer than this command's token " + std::to_string(finish.token()) +
                       "; run syzygy resolve again");
  }
  if (const auto* blocked = std::get_if<applier::ClaimBlocked>(&result)) {
    return failure(ErrorCode::kUnavailable, "CLAIM_BLOCKED",
                   "a session is still running in the database (" + blocked->blocker.session +
                       "); end it, then run syzygy resolve again");
  }
  const auto* claimed = std::get_if<applier::Claimed>(&result);
  if (claimed == nullptr)
    return failure(ErrorCode::kCancelled, reasons::kStopped, "stopped while claiming the fence; rerun this command");
  finish.set_claimed(true);
  if (claimed->snapshot.outcome) {
    auto& found = *finish.mutable_found();
    found.set_round_id(round);
    found.set_token(claimed->snapshot.outcome->token.value);
    found.set_state(claimed->snapshot.outcome->outcome == history::Outcome::kSucceeded ? v1::ROUND_STATE_SUCCEEDED
                                                                                       : v1::ROUND_STATE_FAILED);
  }
  return {};
}

history::RunInfo run_of(const v1::ResolveRequest& finish) {
  history::RunInfo run;
  run.round = RoundId{finish.round_id()};
  run.token = Token{finish.token()};
  run.incarnation = IncarnationId{finish.request().incarnation()};
  run.who = finish.actor();
  return run;
}

// Allows this round's interrupted steps to run again, and those of any round that the store has lost. REQUIRES: claimed
// and attested.
Result<void> settle_begun(const Context& context, applier::Target& target, const Plan& plan,
                          const v1::ResolveRequest& finish) {
  std::vector<StepId> steps;
  steps.reserve(plan.steps.size());
  for (const Step& step : plan.steps) steps.push_back(step.id);
  const auto settled = SYZYGY_TRY(target.settle_begun(run_of(finish), steps, finish.reason()));
  for (const history::BegunStep& mark : settled) {
    context.reporter.info("step " + mark.id.value + " is not in the history, and will run again");
  }
  return {};
}

// Another tool's history table, if Syzygy keeps one in step, needs the names and checksums of the files.
Result<std::vector<history::KnownStep>> directory_for(const Settings& settings, const history::Snapshot& snapshot,
                                                      const Step& step) {
  const auto kept = std::ranges::find_if(snapshot.foreign, &history::ForeignHistory::kept);
  if (kept == snapshot.foreign.end()) return {};
  const auto needs_directory = [&] {
    return failure(ErrorCode::kInvalidArgument, "DIRECTORY_REQUIRED",
                   "step " + step.id.value + " must also be recorded in " + kept->tool + "'s " + kept->table +
                       "; rerun this command with --dir and the directory that contains that migration");
  };
  if (settings.dir.empty()) return needs_directory();
  auto directory = SYZYGY_TRY(migration::read_directory(settings.dir, source_options(settings)));
  migration::match_history(directory, history::applied_steps(snapshot));
  if (migration::find_migration(directory, step.id) == nullptr) return needs_directory();
  return history::known_steps(directory);
}

// Django reads only its own table, so it would run a step again that is recorded here. Its IDs are APP.NAME.
Result<void> check_not_of_django(const history::Snapshot& snapshot, const Step& step) {
  const std::string& id = step.id.value;
  const bool names_app = id.contains('.') && id.find_first_of("0123456789") != 0;
  if (!names_app || std::ranges::count(snapshot.foreign, "Django", &history::ForeignHistory::tool) == 0) return {};
  return failure(ErrorCode::kInvalidArgument, "DJANGO_STEP",
                 shown(id) + " must also be recorded in Django's history; instead, run: python manage.py " +
                     "syzygyresolve " + for_shell(shown(id)) + " --as succeeded");
}

// The operator has verified that the interrupted step is complete. If later steps never began, the round becomes
// FAILED instead, because a success would tell `wait` that they are applied. REQUIRES: claimed and attested.
Result<void> record_interrupted(const Context& context, applier::Target& target, const Plan& plan,
                                v1::ResolveRequest& finish) {
  if (plan.opaque) return {};
  history::RunInfo run = run_of(finish);
  auto snapshot = target.snapshot();
  for (const Step& step : plan.steps) {
    if (!snapshot) break;
    const history::BegunStep* mark = applier::unfinished(*snapshot, step.id);
    if (mark == nullptr || mark->direction != step.direction) continue;
    SYZYGY_TRY(check_not_of_django(*snapshot, step));
    run.directory = SYZYGY_TRY(directory_for(context.settings, *snapshot, step));
    const bool last = &step == &plan.steps.back();
    SYZYGY_TRY(target.record_begun(run, step, last, finish.reason()));
    context.reporter.info("recorded step " + step.id.value +
                          (step.direction == Direction::kUp ? " as applied" : " as reverted"));
    snapshot = target.snapshot();
  }
  if (!snapshot) return std::unexpected(snapshot.error());
  if (const auto missing = applier::first_missing(plan, *snapshot)) {
    context.reporter.info("step " + missing->value + " of this round is still pending, so the round ends as failed");
    finish.set_verdict(v1::ROUND_STATE_FAILED);
  }
  return {};
}

std::string resolve_as_failed(const Settings& settings) {
  return migration::suggest(migration::suggested::kResolve, command_flags(settings),
                            {"--attest-stopped", "--as", "failed"});
}

int check_resolve_flags(const Context& context, const ResolveArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.target, "--target", "orders-prod")) return code;
  if (const int code = require(context, s.reason, "--reason", "verified that the index is built")) return code;
  if (s.database.empty() && !args.attest_database_gone && !args.attest_stopped) {
    return fail(context, kExitUsage,
                "pass --database to read the round's outcome from it, or --attest-database-gone if it no longer "
                "exists. For a command without a database, check how it ended, then run: " +
                    resolve_as_failed(s) + " (or --as succeeded)");
  }
  return kExitOk;
}

int fail_in_database(const Context& context, const Error& error) {
  return fail(context, error.reason.starts_with("DATABASE_") ? kExitDatabase : workflow::exit_code(error),
              error.message);
}

v1::ResolveRequest begin_request(const Settings& settings, const v1::Round& round, std::uint64_t revision) {
  v1::ResolveRequest begin;
  *begin.mutable_request() = fresh_request();
  begin.set_target(settings.target);
  begin.set_round_id(round.id());
  begin.set_revision(revision);
  begin.set_actor(actor_of(settings));
  begin.set_reason(settings.reason);
  begin.set_phase(v1::ResolveRequest::PHASE_BEGIN);
  return begin;
}

v1::ResolveRequest finish_request(const v1::ResolveRequest& begin, std::uint64_t token, const ResolveArgs& args) {
  v1::ResolveRequest finish = begin;
  finish.mutable_request()->set_sequence(begin.request().sequence() + 1);
  finish.set_phase(v1::ResolveRequest::PHASE_FINISH);
  finish.set_token(token);
  finish.set_attest_stopped(args.attest_stopped);
  finish.set_attest_database_gone(args.attest_database_gone);
  if (args.verdict == "succeeded") finish.set_verdict(v1::ROUND_STATE_SUCCEEDED);
  if (args.verdict == "failed") finish.set_verdict(v1::ROUND_STATE_FAILED);
  return finish;
}

// Puts the outcome that the database has recorded into `finish`, or else records the operator's verdict in the
// database. `target` is null without --database. Returns an exit code.
int determine_outcome(const Context& context, const ResolveArgs& args, applier::Target* target, const v1::Round& round,
                      v1::ResolveRequest& finish) {
  if (target != nullptr) {
    const auto claimed = claim_and_read(context, *target, round.id(), finish);
    if (!claimed) return fail_in_database(context, claimed.error());
  }
  if (finish.has_found()) return kExitOk;
  if (args.verdict.empty() || !(args.attest_stopped || args.attest_database_gone)) {
    return fail(context, kExitUsage,
                "the round's outcome is not recorded in the database. Inspect the database and make sure that the lost "
                "run's processes and sessions have stopped, then run: " +
                    resolve_as_failed(context.settings) + " (or --as succeeded, if the run completed)");
  }
  if (target == nullptr) return kExitOk;
  // Before the daemon unblocks the target, so that the next applier already sees the decision.
  const Plan plan = workflow::from_proto(TargetName{context.settings.target}, round.plan());
  const auto written = finish.verdict() == v1::ROUND_STATE_SUCCEEDED
                           ? record_interrupted(context, *target, plan, finish)
                           : settle_begun(context, *target, plan, finish);
  return written ? kExitOk : fail_in_database(context, written.error());
}

bool in_a_round(const v1::Target& target, const std::string& incarnation) {
  return std::ranges::any_of(target.rounds(), [&](const v1::Round& round) {
    return std::ranges::any_of(round.members(),
                               [&](const v1::Member& one) { return one.incarnation() == incarnation; });
  });
}

}  // namespace

int run_command(const Context& context, const SeverArgs& args) {
  if (const int code = require(context, context.settings.target, "--target", "orders-prod")) return code;
  if (const int code = require(context, context.settings.reason, "--reason", "wrong plan")) return code;
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  v1::SeverRequest request;
  *request.mutable_request() = fresh_request();
  request.set_target(context.settings.target);
  request.set_round_id(args.round);
  request.set_reason(context.settings.reason);
  request.set_actor(actor_of(context.settings));
  const auto answer = client->sever(request, context.call_bound());
  if (!answer) return fail(context, answer.error());
  show(context, answer->target());
  return kExitOk;
}

int run_command(const Context& context, const LeaveArgs& args) {
  if (const int code = require(context, context.settings.target, "--target", "orders-prod")) return code;
  if (const int code = require(context, args.incarnation, "--incarnation", "ID")) return code;
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  v1::LeaveRequest request;
  request.mutable_request()->set_incarnation(args.incarnation);
  request.mutable_request()->set_sequence(workflow::kOperatorSequence);
  request.set_target(context.settings.target);
  request.set_reason("removed by " + actor_of(context.settings) +
                     (context.settings.reason.empty() ? "" : ": " + context.settings.reason));
  const auto answer = client->leave(request, context.call_bound());
  if (!answer) return fail(context, answer.error());
  if (!in_a_round(answer->target(), args.incarnation)) {
    return fail(context, kExitUsage,
                "no process " + shown(args.incarnation) + " is in a round of " + context.settings.target + "; " +
                    migration::suggest(migration::suggested::kStatus, command_flags(context.settings),
                                       {"--target", context.settings.target, "--output", "json"}) +
                    " lists the incarnation IDs");
  }
  show(context, answer->target());
  return kExitOk;
}

int run_command(const Context& context, const ResolveArgs& args) {
  const Settings& s = context.settings;
  if (const int code = check_resolve_flags(context, args)) return code;
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  const auto seen = workflow::get_target(*client, s.target, context.call_bound());
  if (!seen) return fail(context, seen.error());
  const v1::Round* round = indeterminate(seen->target(), args.round);
  if (round == nullptr)
    return fail(context, kExitUsage,
                "no round of " + s.target + " is INDETERMINATE; see " +
                    migration::suggest(migration::suggested::kStatus, command_flags(s)));

  std::unique_ptr<applier::Target> target;
  if (!s.database.empty()) {
    auto opened = applier::open_target(s.database, target_options(context));
    if (!opened) return fail_in_database(context, opened.error());
    target = std::move(*opened);
    if (auto own = check_binding(context, *target, seen->target()); !own) return fail_in_database(context, own.error());
  }

  const v1::ResolveRequest begin =
      begin_request(s, *round, args.revision != 0 ? args.revision : seen->target().revision());
  const auto begun = client->resolve(begin, context.call_bound());
  if (!begun) return fail(context, begun.error());
  v1::ResolveRequest finish = finish_request(begin, begun->token(), args);
  if (const int failed = determine_outcome(context, args, target.get(), *round, finish)) return failed;
  const auto answer = client->resolve(finish, context.call_bound());
  if (!answer) return fail(context, answer.error());
  if (finish.verdict() == v1::ROUND_STATE_FAILED && !finish.has_found()) {
    context.reporter.info(
        "each party of the round receives this failure once; its next run after that applies the pending migrations");
  }
  show(context, answer->target());
  return kExitOk;
}

}  // namespace syzygy::cli
