#include "client/cli/run/regional.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "client/cli/commands/vote.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/messages.h"
#include "client/cli/output/region_terms.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/compatibility.h"
#include "client/cli/run/manifest.h"
#include "client/cli/run/release_reader.h"
#include "db/pacing.h"

namespace syzygy::cli {
namespace {

constexpr Duration kRolloutPollEvery{1'000};
constexpr Duration kRecordPipelineWithin{2'000};
constexpr std::size_t kPendingNamedMax = 8;

Ended regional_end(int code, std::string outcome, std::string message, std::string reason = {}) {
  Ended ended;
  ended.exit_code = code;
  ended.outcome = std::move(outcome);
  ended.message = std::move(message);
  ended.reason = std::move(reason);
  return ended;
}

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

// nullopt if the release can be deployed.
std::optional<Ended> deployment_obstacle(const Context& context, const MigrateArgs& args, Client& client,
                                         const std::vector<migration::Migration>& directory) {
  const Settings& s = context.settings;
  const auto found = ReleaseReader(context, directory).read_database();
  if (!found || found->plan_error) {
    const Error& error = found ? *found->plan_error : found.error();
    return regional_end(plan_exit_code(error), "plan_failed", error.message, error.reason);
  }
  if (args.checks_pending && !found->pending.empty()) {
    return regional_end(kExitPlan, "not_deployable",
                        pending_count_text(found->pending) + ", because syzygy.toml sets to = \"" + legible(s.to) +
                            "\". Remove that key, or pass --to to stop there on purpose");
  }
  if (!args.checks_compatibility || !found->manifest || !found->applied) return std::nullopt;
  const v1::Compatibility answer =
      compatibility_at_daemon(context, client, *found->manifest, *found->applied, s.release);
  if (exit_code(answer) == kExitOk) return std::nullopt;
  return regional_end(exit_code(answer), "not_deployable", compatibility_text(s, answer));
}

Ended daemon_failure(const Context& context, const Error& error) {
  if (const int signal = context.stop.signal()) {
    return regional_end(kExitSignalBase + signal, "left", "interrupted before voting");
  }
  return regional_end(exit_code(error), may_heal(error) ? "unreachable" : "refused",
                      error_text(context.settings, error), error.reason);
}

// A join with no pre-deploy migration pending.
v1::JoinRequest pre_deploy_visit(const Settings& settings) {
  v1::JoinRequest request;
  *request.mutable_request() = fresh_request();
  request.set_target(settings.target);
  request.set_party(settings.party);
  request.set_host(session_options(settings).host);
  request.set_voter_only(true);
  request.set_pre_deploy(true);
  return request;
}

// The result of a run that does not vote, if it does not wait.
Ended without_vote(Migrations& migrations, const std::string& obstacle) {
  const auto current = migrations.read_plan();
  if (!current) {
    const Error& error = current.error();
    // Expected of a commit that is not deployed yet.
    if (const auto needed = error.metadata.find("depends_on"); needed != error.metadata.end()) {
      return regional_end(
          kExitOk, "pending",
          "migration " + needed->second + " and later ones are pending; not voting, because " + obstacle);
    }
    return regional_end(plan_exit_code(error), "plan_failed", error.message, error.reason);
  }
  Ended ended = regional_end(kExitOk, "pending", "");
  for (const migration::PlannedStep& step : current->plan.steps) ended.pending.push_back(step.step.id.value);
  for (const migration::WaitingStep& step : current->plan.waiting) ended.pending.push_back(step.id.value);
  if (ended.pending.empty()) ended.outcome = "nothing_pending";
  ended.message = (ended.pending.empty() ? "no migration is pending" : pending_count_text(ended.pending)) +
                  "; not voting, because " + obstacle;
  return ended;
}

std::string waiting_reason(const Settings& settings, const v1::Round& round) {
  if (round.state() != v1::ROUND_STATE_GATHERING) return round_line({}, round) + ".";
  // The daemon's advice for missing votes is to skip a region, which is not for a routine wait.
  const v1::Cause& known = round.cause();
  if (known.step().empty() && known.attention() != v1::ATTENTION_NEEDS_SOMEBODY && !known.missing().empty()) {
    return std::string("Waiting for region") + (known.missing_size() == 1 ? " " : "s ") +
           joined({known.missing().begin(), known.missing().end()}) + " to deploy and vote.";
  }
  // The daemon's text assumes that this process will wait.
  if (round.gate().on_hold()) return "The hold ends at " + time_text(round.gate().opens_at()) + ".";
  if (known.text().empty()) return "Votes: " + votes_text(round) + ".";
  v1::Cause cause = known;
  cause.clear_gives_up_at();
  cause.set_text(in_region_terms(settings, cause.text()));
  if (cause.attention() != v1::ATTENTION_NEEDS_SOMEBODY && !round.gate().paused()) cause.clear_next();
  return cause_text(cause, command_completer(settings));
}

}  // namespace

void check_deployable(const Context& context, const MigrateArgs& args, Client& client,
                      const std::vector<migration::Migration>& directory, Ended& ended) {
  if ((!args.checks_pending && !args.checks_compatibility) || ended.exit_code != kExitOk || ended.outcome == "voted") {
    return;
  }
  const auto obstacle = deployment_obstacle(context, args, client, directory);
  if (!obstacle) return;
  if (ended.steps_done > 0) context.reporter.info(ended.message);
  ended.exit_code = context.stop.signal() != 0 ? kExitSignalBase + context.stop.signal() : obstacle->exit_code;
  ended.outcome = obstacle->outcome;
  ended.message = "do not deploy: " + obstacle->message;
  ended.reason = obstacle->reason;
}

void record_pipeline(const Context& context, Client& client, const Ended& ended) {
  const Settings& s = context.settings;
  const bool applied = ended.exit_code == kExitOk && (ended.outcome == "applied" || ended.outcome == "already_applied");
  if (!applied || !s.pre_deploy || s.regions.empty() || s.release.empty() || !s.revert_to.empty()) return;
  v1::JoinRequest request = pre_deploy_visit(s);
  request.set_release(s.release);
  const auto answer = client.join(request, Bound{plus(BootClock::now(), kRecordPipelineWithin), &context.stop});
  if (answer) return;
  context.reporter.warn(
      "could not tell the daemon that " + legible(s.party) + " is deploying " + legible(s.release) +
      ", so --post-deploy may vote only once an instance is running: " + error_text(s, answer.error()));
}

std::expected<v1::Target, Ended> read_target(const Context& context, Client& client) {
  const Settings& s = context.settings;
  v1::GetTargetRequest request;
  request.set_target(s.target);
  const auto seen = client.get_target(request, Bound{plus(BootClock::now(), s.connect_timeout), &context.stop});
  if (seen) return seen->target();
  if (seen.error().reason == "TARGET_UNKNOWN") return v1::Target{};
  return std::unexpected(daemon_failure(context, seen.error()));
}

std::optional<Ended> end_vote_for_others(const Context& context, Client& client, const v1::Target& target,
                                         const Migrations& migrations) {
  const Settings& s = context.settings;
  auto manifest = manifest_of(migrations.directory(), {});
  if (!manifest || s.release.empty() || !may_be_unseen_rollback(s, target)) return std::nullopt;
  // It names no release, or a second attempt would pass for the region's latest pipeline.
  v1::JoinRequest request = pre_deploy_visit(s);
  *request.mutable_manifest() = std::move(*manifest);
  const auto answer = client.join(request, Bound{plus(BootClock::now(), s.connect_timeout), &context.stop});
  return answer ? std::nullopt : std::optional(daemon_failure(context, answer.error()));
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
  applied.outcome = unvoted.outcome == "nothing_pending" ? "applied" : unvoted.outcome;
  applied.message = count_text(applied.steps_done, false) + "; " + unvoted.message;
  applied.reason = unvoted.reason;
  applied.pending = unvoted.pending;
  return applied;
}

std::expected<Rollout, Ended> await_rollout(const Context& context, const MigrateArgs& args, Client& client,
                                            Migrations& migrations) {
  const Settings& s = context.settings;
  const BootTime until = plus(BootClock::now(), s.timeout);
  for (std::optional<Ended> unvoted;;) {
    const auto target = read_target(context, client);
    if (!target) return std::unexpected(target.error());
    if (const int signal = context.stop.signal()) {
      return std::unexpected(regional_end(kExitSignalBase + signal, "left", "interrupted before voting"));
    }
    Rollout rollout = rollout_of(s, args.deployed, *target);
    if (rollout.obstacle.empty()) return rollout;
    if (s.release.empty()) {
      return std::unexpected(regional_end(kExitUsage, "refused",
                                          "--release is required, because the instances of this target report theirs: "
                                          "set SYZYGY_RELEASE or pass --release NAME",
                                          "RELEASE_MISSING"));
    }
    const bool timed_out = BootClock::now() >= until;
    if (!unvoted || timed_out) unvoted = without_vote(migrations, rollout.obstacle);
    if (s.exits_when_pending || unvoted->outcome != "pending") return std::unexpected(*unvoted);
    if (timed_out) {
      return std::unexpected(
          regional_end(kExitGate, "timeout", "timed out after " + duration_text(s.timeout) + ": " + unvoted->message));
    }
    context.reporter.set_status("waiting until " + s.party + " is running " + s.release);
    context.reporter.tick();
    static_cast<void>(db::pause(kRolloutPollEvery, context.quit));
  }
}

bool is_left_to_later_run(const v1::Target& target, const v1::Round& round) {
  if (round.state() != v1::ROUND_STATE_GATHERING) return false;
  const WaitsFor awaited = waits_for(&target, RoundId{round.id()});
  return round.gate().shut() || awaited == WaitsFor::kParties || awaited == WaitsFor::kAgreement;
}

Ended pending_end(const Settings& settings, const v1::Round& round) {
  Ended ended = regional_end(kExitOk, "pending", "");
  ended.round_id = round.id();
  ended.plan_hash = round.plan_hash();
  for (const v1::Step& step : round.plan().steps()) ended.pending.push_back(step.id());
  ended.message = "voted" + (settings.release.empty() ? "" : " for " + legible(settings.release)) + "; " +
                  pending_count_text(ended.pending) + "\n" + waiting_reason(settings, round);
  if (round.state() == v1::ROUND_STATE_GATHERING) {
    ended.message += std::string("\nA later run of this command, in any region, applies ") +
                     (ended.pending.size() == 1 ? "it." : "them.");
  }
  return ended;
}

}  // namespace syzygy::cli
