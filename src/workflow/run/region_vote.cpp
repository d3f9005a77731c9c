#include "workflow/run/region_vote.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "base/release_name.h"
#include "base/step_order.h"
#include "workflow/text/messages.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

const v1::Region* find_region(const v1::Target& target, const std::string& party) {
  const auto found = std::ranges::find(target.regions(), party, &v1::Region::party);
  return found == target.regions().end() ? nullptr : &*found;
}

bool has_reports(const v1::Target& target) { return std::ranges::any_of(target.regions(), &v1::Region::has_reported); }

std::vector<std::string> live_releases(const v1::Target& target, const std::string& party) {
  std::vector<std::string> releases;
  for (const v1::Running& running : target.running()) {
    if (running.party() == party && running.live() > 0) releases.push_back(running.release());
  }
  return releases;
}

bool has_current_vote(const v1::Target& target, const v1::Region& region) {
  return region.has_voted_at() && region.vote_until().seconds() > target.now().seconds();
}

// Every --pre-deploy and every vote names its release to the daemon, which shows the region's latest.
bool is_latest_pipeline(const Config& config, const v1::Region* region) {
  if (region == nullptr || (region->release().empty() && !region->has_voted_at())) return true;
  return region->release() == config.release;
}

std::string superseded_text(const Config& config, const v1::Region& region) {
  const std::string name = escape_controls(config.party);
  return "the latest pipeline in " + name + " was for " +
         (region.release().empty() ? "another release" : escape_controls(region.release())) + ", and no instance of " +
         escape_controls(config.release) + " is running there.\nTo deploy " + escape_controls(config.release) + " in " +
         name + ", run its whole pipeline, which begins with: " +
         migration::suggest(migration::suggested::kMigrate, command_flags(config), {"--pre-deploy"});
}

bool is_barred(const v1::Region& region, const std::string& release) {
  return std::ranges::count(region.barred_releases(), release) > 0;
}

std::string barred_text(const Config& config) {
  const std::string region = escape_controls(config.party);
  const std::string release = escape_controls(config.release);
  return "a later pipeline ended the vote of " + region + " for " + release +
         ", and the release last seen running there lacks its migrations.\nIf " + region + " has deployed " + release +
         " again, rerun this command once an instance of " + release + " has started there.";
}

std::string needs_deployed_text(const Config& config) {
  const std::string region = escape_controls(config.party);
  return region + " votes only with --deployed.\nOnce " + region + " has finished deploying " +
         (config.release.empty() ? "this release" : escape_controls(config.release)) + ", run: " +
         migration::suggest(migration::suggested::kMigrate, command_flags(config), {"--post-deploy", "--deployed"});
}

// Whether the region's current vote is known to contain the steps that the round has votes for.
bool backs_round(const v1::Round& round, const v1::Region& region) {
  const bool gathers = round.state() == v1::ROUND_STATE_GATHERING;
  if (gathers && std::ranges::count(round.quorum().roster(), region.party()) > 0) return true;
  return std::ranges::any_of(round.members(), [&](const v1::Member& member) {
    return member.party() == region.party() && member.release() == region.vote_release() && member.has_vote_until() &&
           member.standing() == v1::Member::STANDING_COUNTED;
  });
}

ReadyMigrations ready_in(const Config& config, const v1::Round& round, const v1::Region& region,
                         const std::vector<migration::Migration>& directory) {
  ReadyMigrations ready{.round = &round, .region = &region};
  const bool gathers = round.state() == v1::ROUND_STATE_GATHERING;
  for (const v1::Step& step : round.plan().steps()) {
    const bool is_held = round.gate().shut() && round.gate().step() == step.id();
    if (gathers && (is_held || ready.contents.size() >= round.voted_steps())) break;
    const migration::Migration* file = migration::find_migration(directory, StepId{step.id()});
    if (file == nullptr || file->up.content != step.content() || step.direction() == v1::DIRECTION_DOWN) break;
    if (!config.to.empty() && compare_ids(step.id(), config.to) > 0) break;
    ready.contents.emplace(file->id, step.content());
    ready.last = file->id;
  }
  return ready;
}

bool is_in_progress(const v1::Round& round) {
  return round.state() == v1::ROUND_STATE_ELECTED || round.state() == v1::ROUND_STATE_APPLYING ||
         round.state() == v1::ROUND_STATE_INDETERMINATE;
}

// The roster of a round that lacks the region's vote; nullptr if there is no such round.
const v1::Quorum* quorum_awaiting(const v1::Target& target, const std::string& party) {
  for (const v1::Round& round : target.rounds()) {
    const bool awaits = round.state() == v1::ROUND_STATE_GATHERING && round.plan().stage() == v1::STAGE_POST_DEPLOY;
    if (awaits && std::ranges::count(round.missing(), party) > 0) return &round.quorum();
  }
  return nullptr;
}

std::string shown_release(const std::string& release) { return escape_controls(abbreviated(release)); }

struct MissingVote {
  std::string release;
  std::string condition;  // follows the region's name, and ends with "run"
};

MissingVote suspended_vote(const v1::Region& region) {
  const std::string old = shown_release(region.suspended_by());
  const bool ran_last = region.idle_release() == region.suspended_by() || !region.needs_deployed();
  // The pipeline of an idle region votes only for its latest release.
  const std::string& release =
      region.release().empty() || region.release() == region.suspended_by() ? region.vote_release() : region.release();
  return {release, (ran_last ? "last ran " + old : "has run " + old + " alone") + ". Once it has deployed " +
                       shown_release(release) + (release == region.vote_release() ? " again, run" : ", run")};
}

std::optional<MissingVote> vote_of_idle_region(const v1::Target& target, const v1::Region& region, bool is_awaited) {
  if (!region.suspended_by().empty()) return suspended_vote(region);
  const std::string& release = region.release();
  const bool is_unvoted = !release.empty() && release != region.vote_release();
  if (!is_awaited && !is_unvoted) return std::nullopt;
  if (is_barred(region, release)) {
    return MissingVote{release, "was last seen running a release that lacks the migrations of " +
                                    shown_release(release) + ". Once an instance of " + shown_release(release) +
                                    " has started there, run"};
  }
  const bool is_known = is_unvoted || (!release.empty() && !has_current_vote(target, region));
  return MissingVote{is_known ? release : "RELEASE",
                     "has no running instance, so only its pipeline votes. Once it has deployed " +
                         (is_known ? shown_release(release) : "the pending migrations") + ", run"};
}

// Whether an instance in `party` lacks the first migration that is pending.
bool runs_old_code(const v1::Target& target, const std::string& party) {
  return std::ranges::any_of(target.rounds(), [&](const v1::Round& round) {
    return round.gate().step() == target.release_status().pending(0).id() &&
           std::ranges::count(round.gate().holds(), party, &v1::Running::party) > 0;
  });
}

// A schedule casts this vote only if it runs on the same commit, and the region does not need --deployed.
std::optional<MissingVote> vote_of_live_region(const v1::Target& target, const v1::Region& region, bool is_awaited) {
  const std::vector<std::string> live = live_releases(target, region.party());
  if (live.size() != 1 || target.release_status().pending().empty() || runs_old_code(target, region.party())) {
    return std::nullopt;
  }
  const std::string runs = "is running " + shown_release(live.front());
  const std::string when =
      region.needs_deployed() ? "If that deployment has finished, run" : "If its pipeline has ended, run";
  if (region.needs_deployed() && !region.suspended_by().empty()) {
    return MissingVote{live.front(), runs + ", but its vote is suspended. " + when};
  }
  const bool has_voted = live.front() == region.vote_release() && has_current_vote(target, region);
  if (has_voted && !(is_awaited && region.needs_deployed())) return std::nullopt;
  return MissingVote{live.front(), runs + ", but has no vote for it. " + when};
}

}  // namespace

Rollout rollout_of(const Config& config, bool deployed, const v1::Target& target) {
  if (!has_reports(target)) return {};
  const v1::Region* known = find_region(target, config.party);
  const bool barred = known != nullptr && is_barred(*known, config.release);
  const std::vector<std::string> live = live_releases(target, config.party);
  // Without --deployed, this may only remove migrations from the region's vote. The daemon sees to that.
  if (!barred && std::ranges::count(live, config.release) > 0) return {true, ""};
  if (!deployed && known != nullptr && known->needs_deployed()) {
    const bool has_voted = !barred && has_current_vote(target, *known) && known->vote_release() == config.release &&
                           is_latest_pipeline(config, known);
    return {true, has_voted ? escape_controls(config.party + " has already voted for " + config.release)
                            : needs_deployed_text(config)};
  }
  if (barred) return {true, barred_text(config)};
  if (deployed && !config.release.empty()) {
    return {true, is_latest_pipeline(config, known) ? "" : superseded_text(config, *known)};
  }
  const std::string region = escape_controls(config.party);
  const std::string release = escape_controls(config.release);
  const std::string later = ".\nA later run votes once " + region + " is running " + release;
  if (!live.empty()) return {true, region + " is running " + joined(live) + ", not " + release + later + "."};
  return {true, "no instance in " + region + " is reporting" + later + " under syzygy run or a sidecar. If " + region +
                    " can scale to zero, pass --deployed in the pipeline that deploys it, but not on a schedule."};
}

std::string uncounted_vote_text(const Config& config, const v1::Target& target, const v1::Round& round) {
  const v1::Region* region = find_region(target, config.party);
  if (region == nullptr || !region->needs_deployed() || round.has_elected_at()) return "";
  const auto counts = [&](const v1::Member& member) {
    return member.party() == config.party &&
           (member.standing() == v1::Member::STANDING_COUNTED || member.standing() == v1::Member::STANDING_EXCUSED);
  };
  const auto& roster = round.quorum().roster();
  const bool is_expected = roster.empty() || std::ranges::count(roster, config.party) > 0;
  const bool is_suspended = std::ranges::count(round.gate().suspended(), config.party) > 0;
  return is_suspended || (is_expected && std::ranges::none_of(round.members(), counts)) ? needs_deployed_text(config)
                                                                                        : "";
}

bool may_be_unseen_rollback(const Config& config, const v1::Target& target) {
  const v1::Region* region = find_region(target, config.party);
  return !is_latest_pipeline(config, region) &&
         std::ranges::count(live_releases(target, config.party), region->release()) == 0;
}

std::optional<ReadyMigrations> ready_migrations(const Config& config, const v1::Target& target,
                                                const std::vector<migration::Migration>& directory) {
  const v1::Region* region = find_region(target, config.party);
  if (region == nullptr || region->excused() || region->vote_release().empty() || !has_current_vote(target, *region) ||
      std::ranges::any_of(target.rounds(), is_in_progress)) {
    return std::nullopt;
  }
  std::optional<ReadyMigrations> longest;
  for (const v1::Round& round : target.rounds()) {
    const bool waits = round.state() == v1::ROUND_STATE_GATHERING || round.state() == v1::ROUND_STATE_RECOVERING;
    if (!waits || round.plan().stage() != v1::STAGE_POST_DEPLOY || !backs_round(round, *region)) continue;
    ReadyMigrations ready = ready_in(config, round, *region, directory);
    if (ready.contents.size() > (longest ? longest->contents.size() : 0)) longest = std::move(ready);
  }
  return longest;
}

Config config_without_vote(Config config, const v1::Target& target, const ReadyMigrations& ready, const StepId& last) {
  config.vote = false;
  config.exits_when_pending = true;
  config.release = ready.region->vote_release();
  config.to = last.value;
  // This commit may list other regions than the votes did. A round shows its quorum without the excused ones.
  const v1::Quorum& quorum = ready.round->quorum();
  if (quorum.roster().empty() && !target.excuses().empty()) return config;
  std::vector<std::string> roster(quorum.roster().begin(), quorum.roster().end());
  const std::vector<std::string>& listed = config.expect.empty() ? config.regions : config.expect;
  for (const v1::Excuse& excuse : target.excuses()) {
    if (std::ranges::count(listed, excuse.party()) > 0) roster.push_back(excuse.party());
  }
  config.quorum = roster.empty() ? std::optional(quorum.parties()) : std::nullopt;
  config.expect = std::move(roster);
  return config;
}

bool has_same_vote(const v1::Target& target, const v1::Region& before) {
  const v1::Region* region = find_region(target, before.party());
  return region != nullptr && has_current_vote(target, *region) && region->vote_release() == before.vote_release() &&
         region->voted_at().SerializeAsString() == before.voted_at().SerializeAsString();
}

std::string missing_votes_advice(const Config& config, const v1::Target& target) {
  if (!has_reports(target) || target.has_paused()) return "";
  std::string text;
  for (const v1::Region& region : target.regions()) {
    const v1::Quorum* awaited = quorum_awaiting(target, region.party());
    const bool is_idle = live_releases(target, region.party()).empty();
    const auto missing = is_idle ? vote_of_idle_region(target, region, awaited != nullptr)
                                 : vote_of_live_region(target, region, awaited != nullptr);
    Config there = config;
    if (there.regions.empty() && awaited != nullptr) {
      there.regions.assign(awaited->roster().begin(), awaited->roster().end());
    }
    if (!missing || std::ranges::count(there.regions, region.party()) == 0) continue;
    there.party = region.party();
    there.release = missing->release;
    std::vector<std::string> arguments{"--post-deploy"};
    if (is_idle || region.needs_deployed()) arguments.emplace_back("--deployed");
    text += "  " + escape_controls(region.party()) + " " + missing->condition + " in that release's checkout:\n    " +
            migration::suggest(migration::suggested::kMigrate, command_flags(there), arguments) + "\n";
  }
  return text;
}

}  // namespace syzygy::workflow
