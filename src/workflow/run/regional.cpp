#include "workflow/run/regional.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "db/pacing.h"
#include "workflow/daemon/store_wait.h"
#include "workflow/release/compatibility.h"
#include "workflow/release/manifest.h"
#include "workflow/release/release_reader.h"
#include "workflow/run/driver.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/region_terms.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kRolloutPollEvery{1'000};
constexpr Duration kRecordPipelineWithin{2'000};
constexpr std::size_t kPendingNamedMax = 8;

// "2 migrations are pending (0003, 0004)"
std::string pending_count_text(std::vector<std::string> steps) {
  const std::size_t count = steps.size();
  if (count > kPendingNamedMax) {
    steps.resize(kPendingNamedMax);
    steps.emplace_back("...");
  }
  return std::to_string(count) + (count == 1 ? " migration is" : " migrations are") + " pending (" + joined(steps) +
         ")";
}

// Keeps the daemon's answer for instances that cannot reach it. Best effort, because a region may be unable to write.
// REQUIRES: the state has both lists.
void record_excused(const Context& context, applier::Target& target, const ReleaseState& state,
                    const std::optional<v1::Compatibility>& answer) {
  const std::string& release = context.config.release;
  const history::ExcusedSteps& recorded = state.compared->excused;
  const history::ExcusedSteps lacked = lacked_steps(*state.manifest, state.compared->applied);
  const bool has_ended =
      answer && answer->kind() == v1::Compatibility::KIND_LACKS_APPLIED && recorded.contains(answer->step());
  const bool is_refused = answer && exit_code(*answer) != kExitOk;
  if (release.empty() || (!has_ended && (is_refused || lacked == recorded))) return;
  const auto warn = [&](const std::string& why) {
    context.reporter.warn("could not record whether release " + escape_controls(release) +
                          " is declared compatible, which its instances need while the daemon is down; rerun this "
                          "command in a region that can write: " +
                          why);
  };
  if (!answer) return warn("the daemon did not answer");
  const auto written = target.record_deployment(
      history::excused_entry(release, has_ended ? history::ExcusedSteps{} : lacked, actor_of(context.config)));
  if (!written) warn(written.error().message);
}

// nullopt if the release can be deployed.
std::optional<Ended> deployment_obstacle(const Context& context, const MigrateOptions& args, Client& client,
                                         Migrations& migrations) {
  const Config& config = context.config;
  const auto found = ReleaseReader(context, migrations.directory()).read_database(migrations.target());
  if (!found || found->plan_error) {
    if (!args.checks_pending && !args.checks_compatibility) return std::nullopt;
    return plan_failure(found ? *found->plan_error : found.error());
  }
  if (args.checks_pending && !found->pending.empty()) {
    return Ended{kExitPlan, Outcome::kNotDeployable,
                 pending_count_text(found->pending) + ", because syzygy.toml sets to = \"" +
                     escape_controls(config.to) + "\". Remove that key, or pass --to to stop there on purpose"};
  }
  if (!found->manifest || !found->compared) return std::nullopt;
  const v1::AppliedSteps& applied = found->compared->applied;
  const auto at_daemon = compatibility_at_daemon(context, client, *found->manifest, applied, config.release);
  record_excused(context, migrations.target(), *found, at_daemon);
  if (!args.refuses_rollback) return std::nullopt;
  const v1::Compatibility answer = with_index_step(
      at_daemon ? *at_daemon : compatibility_as_recorded(*found->manifest, *found->compared, config.release),
      *found->compared, config.release);
  const std::string text = compatibility_text(config, answer);
  const bool lacks = answer.kind() == v1::Compatibility::KIND_LACKS_APPLIED;
  if (lacks && !args.allow_incompatible)
    return Ended{kExitPlan, Outcome::kNotDeployable, text + kAllowIncompatibleAdvice};
  if (lacks || may_be_slow(answer)) context.reporter.warn(text);
  if (lacks || exit_code(answer) == kExitOk || !args.checks_compatibility) return std::nullopt;
  return Ended{exit_code(answer), Outcome::kNotDeployable, text};
}

Ended ended_by_daemon(const Context& context, const Error& error) {
  if (const int signal = context.stop.signal()) {
    return Ended{kExitSignalBase + signal, Outcome::kLeft, "interrupted before voting"};
  }
  return Ended{exit_code(error), may_heal(error) ? Outcome::kUnreachable : Outcome::kRefused,
               error_text(context.config, error), error.reason};
}

// A join with no pre-deploy migration pending.
v1::JoinRequest pre_deploy_visit(const Config& config) {
  v1::JoinRequest request;
  *request.mutable_request() = fresh_request();
  request.set_target(config.target);
  request.set_party(config.party);
  request.set_host(session_options(config).host);
  request.set_voter_only(true);
  request.set_pre_deploy(true);
  return request;
}

// Ends the region's vote for the migrations that the directory lacks or withdraws.
Result<void> narrow_vote(const Context& context, Client& client, const Migrations& migrations) {
  auto manifest = manifest_of(migrations.directory(), {});
  if (!manifest) return {};
  // It names no release, or a second attempt would pass for the region's latest pipeline.
  v1::JoinRequest request = pre_deploy_visit(context.config);
  *request.mutable_manifest() = std::move(*manifest);
  const auto answer = waiting_for_store(context, [&](const Bound& bound) { return client.join(request, bound); });
  return answer ? Result<void>{} : std::unexpected(answer.error());
}

// The result of a run that does not vote, if it does not wait.
Ended without_vote(Migrations& migrations, const std::string& obstacle) {
  const auto current = migrations.read_plan();
  if (!current) {
    const Error& error = current.error();
    // Expected of a commit that is not deployed yet.
    if (const auto needed = error.metadata.find("depends_on"); needed != error.metadata.end()) {
      return Ended{kExitOk, Outcome::kPending,
                   "migration " + needed->second + " and later ones are pending; not voting, because " + obstacle};
    }
    return plan_failure(error);
  }
  Ended ended{kExitOk, Outcome::kPending};
  for (const migration::PlannedStep& step : current->plan.steps) ended.pending.push_back(step.step.id.value);
  for (const migration::WaitingStep& step : current->plan.waiting) ended.pending.push_back(step.id.value);
  if (ended.pending.empty()) ended.outcome = Outcome::kNothingPending;
  ended.message = (ended.pending.empty() ? "no migration is pending" : pending_count_text(ended.pending)) +
                  "; not voting, because " + obstacle;
  return ended;
}

std::string waiting_reason(const Config& config, const v1::Round& round) {
  if (round.state() != v1::ROUND_STATE_GATHERING) return round_line({}, round) + ".";
  // The daemon's advice for missing votes is to skip a region, which is not for a routine wait.
  const v1::Cause& known = round.cause();
  if (known.step().empty() && known.attention() != v1::ATTENTION_NEEDS_SOMEBODY && !known.missing().empty() &&
      !round.gate().paused()) {
    return std::string("Waiting for region") + (known.missing_size() == 1 ? " " : "s ") +
           joined({known.missing().begin(), known.missing().end()}) + " to deploy and vote.";
  }
  // The daemon's text assumes that this process will wait.
  if (const v1::Gate& gate = round.gate(); gate.on_hold()) {
    return "The hold ends at " + time_text(gate.opens_at()) +
           (gate.has_hold_restarted_by() ? ", because " + stopped_text(gate.hold_restarted_by()) : "") + ".";
  }
  if (known.text().empty()) return "Votes: " + votes_text(round) + ".";
  v1::Cause cause = known;
  cause.clear_gives_up_at();
  cause.set_text(in_region_terms(config, cause.text()));
  if (cause.attention() != v1::ATTENTION_NEEDS_SOMEBODY && !round.gate().paused()) cause.clear_next();
  return cause_text(cause, command_completer(config));
}

}  // namespace

void check_deployable(const Context& context, const MigrateOptions& args, Client& client, NativeRunner& runner,
                      Ended& ended) {
  if (ended.exit_code != kExitOk || ended.outcome == Outcome::kVoted) return;
  const Config& config = context.config;
  const bool checks = args.checks_pending || args.checks_compatibility;
  const bool deploys_release = !config.release.empty() && !config.post_deploy && config.revert_to.empty();
  if (!checks && !((deploys_release || args.refuses_rollback) && runner.may_be_rollback())) return;
  const auto obstacle = deployment_obstacle(context, args, client, runner.migrations());
  if (!obstacle) return;
  if (ended.steps_done > 0) context.reporter.info(ended.message);
  ended.exit_code = context.stop.signal() != 0 ? kExitSignalBase + context.stop.signal() : obstacle->exit_code;
  ended.outcome = obstacle->outcome;
  ended.message = "do not deploy: " + obstacle->message;
  ended.reason = obstacle->reason;
}

void record_pipeline(const Context& context, Client& client, const Ended& ended) {
  const Config& config = context.config;
  const bool applied = ended.exit_code == kExitOk && ended.is_applied();
  if (!applied || !config.pre_deploy || config.regions.empty() || config.release.empty() || !config.revert_to.empty())
    return;
  v1::JoinRequest request = pre_deploy_visit(config);
  request.set_release(config.release);
  const auto answer = client.join(request, context.within(kRecordPipelineWithin));
  if (answer) return;
  context.reporter.warn(
      "could not tell the daemon that " + escape_controls(config.party) + " is deploying " +
      escape_controls(config.release) +
      ", so --post-deploy may vote only once an instance is running: " + error_text(config, answer.error()));
}

std::expected<v1::Target, Ended> read_target(const Context& context, Client& client,
                                             const std::function<bool()>& is_worth_waiting) {
  const Config& config = context.config;
  const auto seen = waiting_for_store(
      context, [&](const Bound& bound) { return get_target(client, config.target, bound); }, is_worth_waiting);
  if (seen) return seen->target();
  if (seen.error().reason == "TARGET_UNKNOWN") return v1::Target{};
  return std::unexpected(ended_by_daemon(context, seen.error()));
}

std::optional<Ended> end_vote_for_others(const Context& context, Client& client, const v1::Target& target,
                                         const Migrations& migrations) {
  const Config& config = context.config;
  if (config.release.empty() || !may_be_unseen_rollback(config, target)) return std::nullopt;
  const auto narrowed = narrow_vote(context, client, migrations);
  return narrowed ? std::nullopt : std::optional(ended_by_daemon(context, narrowed.error()));
}

void end_vote_after_refusal(const Context& context, Client& client, const Migrations& migrations, const Ended& ended) {
  const Config& config = context.config;
  if (!config.pre_deploy || config.regions.empty() || ended.outcome != Outcome::kPlanFailed) return;
  const auto seen = get_target(client, config.target, context.within(kRecordPipelineWithin));
  const auto has_voted = [&](const v1::Region& region) {
    return region.party() == config.party && region.has_voted_at();
  };
  if (!seen || std::ranges::none_of(seen->target().regions(), has_voted)) return;
  if (const auto narrowed = narrow_vote(context, client, migrations); !narrowed) {
    context.reporter.warn(
        "could not end the vote of " + escape_controls(config.party) +
        " for the migrations that this release lacks, so they may still run: " + error_text(config, narrowed.error()));
  }
}

std::optional<StepId> last_applicable(const ReadyMigrations& ready, Migrations& migrations) {
  migrations.stop_after(ready.last);
  const auto current = migrations.read_plan();
  if (!current) return std::nullopt;
  std::optional<StepId> last;
  for (const migration::PlannedStep& planned : current->plan.steps) {
    const auto found = ready.contents.find(planned.step.id);
    if (planned.overtakes || found == ready.contents.end() || found->second != planned.step.content) break;
    last = planned.step.id;
  }
  return last;
}

Ended after_applying(Ended applied, const Ended& unvoted) {
  applied.exit_code = unvoted.exit_code;
  applied.outcome = unvoted.outcome == Outcome::kNothingPending ? Outcome::kApplied : unvoted.outcome;
  applied.message = count_text(applied.steps_done, false) + "; " + unvoted.message;
  applied.reason = unvoted.reason;
  applied.pending = unvoted.pending;
  return applied;
}

std::expected<Rollout, Ended> await_rollout(const Context& context, const MigrateOptions& args, Client& client,
                                            Migrations& migrations, const ApplyReady& apply_ready) {
  const Config& config = context.config;
  const BootTime until = plus(BootClock::now(), config.timeout);
  for (std::optional<Ended> unvoted;;) {
    const auto target = SYZYGY_TRY(read_target(context, client));
    if (const int signal = context.stop.signal()) {
      return std::unexpected(Ended{kExitSignalBase + signal, Outcome::kLeft, "interrupted before voting"});
    }
    Rollout rollout = rollout_of(config, args.deployed, target);
    if (rollout.obstacle.empty()) return rollout;
    const bool has_applied = SYZYGY_TRY(apply_ready(target));
    if (config.release.empty()) {
      return std::unexpected(Ended{kExitUsage, Outcome::kRefused,
                                   "--release is required, because the instances of this target report theirs: "
                                   "set SYZYGY_RELEASE or pass --release NAME",
                                   "RELEASE_MISSING"});
    }
    const bool timed_out = BootClock::now() >= until;
    if (!unvoted || has_applied || timed_out) unvoted = without_vote(migrations, rollout.obstacle);
    if (config.exits_when_pending || unvoted->outcome != Outcome::kPending) return std::unexpected(*unvoted);
    if (timed_out) {
      return std::unexpected(Ended{kExitGate, Outcome::kTimeout,
                                   "timed out after " + duration_text(config.timeout) + ": " + unvoted->message});
    }
    context.reporter.set_status("waiting until " + config.party + " is running " + config.release);
    context.reporter.tick();
    static_cast<void>(db::pause(kRolloutPollEvery, context.quit));
  }
}

bool is_left_to_later_run(const v1::Target& target, const v1::Round& round) {
  if (round.state() != v1::ROUND_STATE_GATHERING) return false;
  const WaitsFor awaited = waits_for(&target, RoundId{round.id()});
  return round.gate().shut() || awaited == WaitsFor::kParties || awaited == WaitsFor::kAgreement;
}

Ended pending_end(const Config& config, const v1::Target& target, const v1::Round& round) {
  Ended ended{kExitOk, Outcome::kPending};
  ended.round_id = round.id();
  ended.plan_hash = round.plan_hash();
  for (const v1::Step& step : round.plan().steps()) ended.pending.push_back(step.id());
  if (const std::string why = uncounted_vote_text(config, target, round); !why.empty()) {
    ended.message = pending_count_text(ended.pending) + "; not voting, because " + why;
    return ended;
  }
  ended.message = "voted" + (config.release.empty() ? "" : " for " + escape_controls(config.release)) + "; " +
                  pending_count_text(ended.pending) + "\n" + waiting_reason(config, round);
  if (round.state() == v1::ROUND_STATE_GATHERING) {
    ended.message += std::string("\nA later run of this command, in any region, applies ") +
                     (ended.pending.size() == 1 ? "it." : "them.");
  }
  return ended;
}

}  // namespace syzygy::workflow
