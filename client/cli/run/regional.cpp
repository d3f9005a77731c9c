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
#include "client/cli/run/release_reader.h"
#include "db/pacing.h"

namespace syzygy::cli {
namespace {

constexpr Duration kRolloutPollEvery{1'000};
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

Result<Rollout> ask_about_rollout(const Context& context, Client& client) {
  const Settings& s = context.settings;
  v1::GetTargetRequest request;
  request.set_target(s.target);
  const auto seen = client.get_target(request, Bound{plus(BootClock::now(), s.connect_timeout), &context.stop});
  if (seen) return rollout_of(s, seen->target());
  return seen.error().reason == "TARGET_UNKNOWN" ? Result<Rollout>{} : std::unexpected(seen.error());
}

// The result of a run that does not vote, if it does not wait.
Ended without_vote(Migrations& migrations, const std::string& obstacle) {
  const auto current = migrations.read_plan();
  if (!current) {
    const Error& error = current.error();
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

Rollout rollout_of(const Settings& settings, const v1::Target& target) {
  // An older daemon shows only the instances that are running now.
  if (target.running().empty() && std::ranges::none_of(target.regions(), &v1::Region::has_reported)) return {};
  std::vector<std::string> others;
  for (const v1::Running& running : target.running()) {
    if (running.party() != settings.party || running.live() == 0) continue;
    if (running.release() == settings.release) return {true, ""};
    others.push_back(running.release());
  }
  const std::string region = legible(settings.party);
  const std::string release = legible(settings.release);
  if (!others.empty()) {
    return {true, region + " is running " + joined(others) + ", not " + release + ".\nA later run votes once " +
                      region + " is running " + release + "."};
  }
  const auto is_own = [&](const v1::Excuse& exemption) { return exemption.party() == settings.party; };
  const bool enforced = target.gate_mode() != v1::GATE_MODE_WARN && target.gate_mode() != v1::GATE_MODE_OFF;
  if (!enforced || std::ranges::any_of(target.exempt(), is_own)) return {true, ""};
  return {true, "no instance in " + region + " is reporting.\nA later run votes once " + region + " is running " +
                    release + " under syzygy run or a sidecar. If it has no instances on purpose, first run: " +
                    migration::suggest(migration::suggested::kPresence, command_flags(settings),
                                       {"exempt", settings.party, "--for", "24h", "--reason", "..."})};
}

std::expected<Rollout, Ended> await_rollout(const Context& context, Client& client, Migrations& migrations) {
  const Settings& s = context.settings;
  const BootTime until = plus(BootClock::now(), s.timeout);
  for (std::optional<Ended> unvoted;;) {
    const auto rollout = ask_about_rollout(context, client);
    if (const int signal = context.stop.signal()) {
      return std::unexpected(regional_end(kExitSignalBase + signal, "left", "interrupted before voting"));
    }
    if (!rollout) {
      const Error& error = rollout.error();
      return std::unexpected(regional_end(exit_code(error), may_heal(error) ? "unreachable" : "refused",
                                          error_text(s, error), error.reason));
    }
    if (rollout->obstacle.empty()) return *rollout;
    if (s.release.empty()) {
      return std::unexpected(regional_end(kExitUsage, "refused",
                                          "--release is required, because the instances of this target report theirs: "
                                          "set SYZYGY_RELEASE or pass --release NAME",
                                          "RELEASE_MISSING"));
    }
    const bool timed_out = BootClock::now() >= until;
    if (!unvoted || timed_out) unvoted = without_vote(migrations, rollout->obstacle);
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
