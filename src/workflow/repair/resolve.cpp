#include "workflow/repair/resolve.h"

#include <algorithm>

#include "base/escaping.h"
#include "base/reasons.h"
#include "base/shell.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/repair/django_step.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

const v1::Round* indeterminate(const v1::Target& target, const std::string& id) {
  for (const auto& round : target.rounds()) {
    if (round.state() == v1::ROUND_STATE_INDETERMINATE && (id.empty() || round.id() == id)) return &round;
  }
  return nullptr;
}

// Checks that this is the database bound to the target. No other database can show the round's outcome.
Result<void> check_binding(const Context& context, applier::Target& target, const v1::Target& seen) {
  const auto identity = SYZYGY_TRY(target.identity());
  const v1::Binding own = binding_of(identity, context.config.application);
  if (own.minted_id().empty()) {
    return failure(ErrorCode::kFailedPrecondition, "TARGET_NOT_BOUND",
                   target.describe() +
                       " has no Syzygy tables, so it cannot show the round's outcome. Pass the database of " +
                       context.config.target + ", or --attest-stopped without --database if the target has none");
  }
  const v1::Binding& bound = seen.binding();
  if (!seen.has_binding() || same_database(own, bound)) return {};
  return failure(ErrorCode::kFailedPrecondition, "TARGET_BOUND_ELSEWHERE",
                 context.config.target + " is bound to the database " + bound.database() + " (system " +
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
      request, [&](const applier::Progress& p) { report_progress(context.reporter, "", p); }, context.quit);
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
    *finish.mutable_found() = to_proto(*claimed->snapshot.outcome);
    finish.mutable_found()->set_round_id(round);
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
Result<std::vector<history::KnownStep>> directory_for(const Config& config, const history::Snapshot& snapshot,
                                                      const Step& step) {
  const auto kept = std::ranges::find_if(snapshot.foreign, &history::ForeignHistory::kept);
  if (kept == snapshot.foreign.end()) return {};
  const auto needs_directory = [&] {
    return failure(ErrorCode::kInvalidArgument, "DIRECTORY_REQUIRED",
                   "step " + step.id.value + " must also be recorded in " + kept->tool + "'s " + kept->table +
                       "; rerun this command with --dir and the directory that contains that migration");
  };
  if (config.dir.empty()) return needs_directory();
  auto directory = SYZYGY_TRY(migration::read_directory(config.dir, source_options(config)));
  migration::match_history(directory, history::applied_steps(snapshot));
  if (migration::find_migration(directory, step.id) == nullptr) return needs_directory();
  return history::known_steps(directory);
}

// Django reads only its own table, so it would run a step again that is recorded here.
Result<void> check_not_of_django(const history::Snapshot& snapshot, const Step& step) {
  const std::string& id = step.id.value;
  if (!is_django_step(snapshot, step.id)) return {};
  return failure(ErrorCode::kInvalidArgument, "DJANGO_STEP",
                 sanitize_line(id) + " must also be recorded in Django's history; instead, run: python manage.py " +
                     "syzygyresolve " + for_shell(sanitize_line(id)) + " --as succeeded");
}

// The operator has verified that the interrupted step is complete. If later steps never began, the round becomes
// FAILED instead, because a success would tell `wait` that they are applied. REQUIRES: claimed and attested.
Result<void> record_interrupted(const Context& context, applier::Target& target, const Plan& plan,
                                v1::ResolveRequest& finish) {
  if (plan.opaque) return {};
  history::RunInfo run = run_of(finish);
  auto snapshot = SYZYGY_TRY(target.snapshot());
  for (const Step& step : plan.steps) {
    const history::BegunStep* mark = applier::unfinished(snapshot, step.id);
    if (mark == nullptr || mark->direction != step.direction) continue;
    SYZYGY_TRY(check_not_of_django(snapshot, step));
    run.directory = SYZYGY_TRY(directory_for(context.config, snapshot, step));
    const bool last = &step == &plan.steps.back();
    SYZYGY_TRY(target.record_begun(run, step, last, finish.reason()));
    context.reporter.info("recorded step " + step.id.value +
                          (step.direction == Direction::kUp ? " as applied" : " as reverted"));
    snapshot = SYZYGY_TRY(target.snapshot());
  }
  if (const auto missing = applier::first_missing(plan, snapshot)) {
    context.reporter.info("step " + missing->value + " of this round is still pending, so the round ends as failed");
    finish.set_verdict(v1::ROUND_STATE_FAILED);
  }
  return {};
}

std::string resolve_as_failed(const Config& config) {
  return migration::suggest(migration::suggested::kResolve, command_flags(config),
                            {"--attest-stopped", "--as", "failed"});
}

std::unexpected<Failure> database_failure(const Error& error) {
  return exit_with(error.reason.starts_with("DATABASE_") ? kExitDatabase : exit_code(error), error.message);
}

v1::ResolveRequest begin_request(const Config& config, const v1::Round& round, std::uint64_t revision) {
  v1::ResolveRequest begin;
  *begin.mutable_request() = fresh_request();
  begin.set_target(config.target);
  begin.set_round_id(round.id());
  begin.set_revision(revision);
  begin.set_actor(actor_of(config));
  begin.set_reason(config.reason);
  begin.set_phase(v1::ResolveRequest::PHASE_BEGIN);
  return begin;
}

v1::ResolveRequest finish_request(const v1::ResolveRequest& begin, std::uint64_t token, const ResolveOptions& args) {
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
// database. `target` is null without --database.
Attempt<void> determine_outcome(const Context& context, const ResolveOptions& args, applier::Target* target,
                                const v1::Round& round, v1::ResolveRequest& finish) {
  if (target != nullptr) {
    const auto claimed = claim_and_read(context, *target, round.id(), finish);
    if (!claimed) return database_failure(claimed.error());
  }
  if (finish.has_found()) return {};
  if (args.verdict.empty() || !(args.attest_stopped || args.attest_database_gone)) {
    return exit_with(
        kExitUsage,
        "the round's outcome is not recorded in the database. Inspect the database and make sure that the lost "
        "run's processes and sessions have stopped, then run: " +
            resolve_as_failed(context.config) + " (or --as succeeded, if the run completed)");
  }
  if (target == nullptr) return {};
  // Before the daemon unblocks the target, so that the next applier already sees the decision.
  const Plan plan = from_proto(TargetName{context.config.target}, round.plan());
  const auto written = finish.verdict() == v1::ROUND_STATE_SUCCEEDED
                           ? record_interrupted(context, *target, plan, finish)
                           : settle_begun(context, *target, plan, finish);
  return written ? Attempt<void>{} : database_failure(written.error());
}

}  // namespace

Attempt<v1::Target> resolve_round(const Context& context, const ResolveOptions& args, const Connect& connect) {
  const Config& config = context.config;
  if (config.database.empty() && !args.attest_database_gone && !args.attest_stopped) {
    return exit_with(kExitUsage,
                     "pass --database to read the round's outcome from it, or --attest-database-gone if it no longer "
                     "exists. For a command without a database, check how it ended, then run: " +
                         resolve_as_failed(config) + " (or --as succeeded)");
  }
  const auto client = SYZYGY_TRY(connect());
  const auto seen = SYZYGY_TRY(from_daemon(context, get_target(*client, config.target, context.call_bound())));
  const v1::Round* round = indeterminate(seen.target(), args.round);
  if (round == nullptr)
    return exit_with(kExitUsage, "no round of " + config.target + " is INDETERMINATE; see " +
                                     migration::suggest(migration::suggested::kStatus, command_flags(config)));

  std::unique_ptr<applier::Target> target;
  if (!config.database.empty()) {
    auto opened = applier::open_target(config.database, target_options(context));
    if (!opened) return database_failure(opened.error());
    target = std::move(*opened);
    if (auto own = check_binding(context, *target, seen.target()); !own) return database_failure(own.error());
  }

  const v1::ResolveRequest begin =
      begin_request(config, *round, args.revision != 0 ? args.revision : seen.target().revision());
  const auto begun = SYZYGY_TRY(from_daemon(context, client->resolve(begin, context.call_bound())));
  v1::ResolveRequest finish = finish_request(begin, begun.token(), args);
  SYZYGY_TRY(determine_outcome(context, args, target.get(), *round, finish));
  const auto answer = SYZYGY_TRY(from_daemon(context, client->resolve(finish, context.call_bound())));
  if (finish.verdict() == v1::ROUND_STATE_FAILED && !finish.has_found()) {
    context.reporter.info(
        "each party of the round receives this failure once; its next run after that applies the pending migrations");
  }
  return answer.target();
}

}  // namespace syzygy::workflow
