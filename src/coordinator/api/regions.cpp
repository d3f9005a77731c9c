#include "api/regions.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/join.h"
#include "base/release_name.h"
#include "round/deployers.h"
#include "round/deployments.h"
#include "round/support.h"
#include "round/vote_terms.h"

namespace syzygy::api {
namespace {

using Regions = std::map<PartyName, Region>;

void block(Regions& regions, const PartyName& party, const Step& step, std::string why) {
  const auto found = regions.find(party);
  if (found == regions.end() || !found->second.blocks_step.empty()) return;
  found->second.blocks_step = step.id;
  found->second.blocks = std::move(why);
}

void add_gate(const round::Record& record, const round::Round& r, Instant now, Regions& regions) {
  if (record.gate.mode != round::GateMode::kEnforce) return;
  const round::GateView gate = round::look_at_gate(record, r, now);
  const Step& step = r.plan.steps[gate.step];
  for (const round::Running& old : gate.holds) {
    block(regions, old.party, step,
          abbreviated(old.release) + (old.live > 0 ? " is running" : " may still be running"));
  }
  for (const round::Stopped& last : gate.suspended) {
    block(regions, last.party, step,
          "its vote is suspended; " + round::release_text(last) + (last.is_last ? " ran last" : " ran alone"));
  }
  const std::set<ReleaseName> named = round::named_releases(record, r);
  for (const round::Support::Backer& backer : round::Support(record, r).of(gate.step)) {
    const auto region = regions.find(backer.member->party);
    // Instances that an override covers do not close the gate, and suspend nothing.
    if (region == regions.end() || region->second.blocks_step.empty() || !region->second.suspended_by.empty()) continue;
    region->second.suspended_by = round::suspending_release(record, *backer.member, {r.plan, step, named});
  }
  for (const PartyName& party : gate.rejected) block(regions, party, step, "its sidecar reports are being rejected");
  for (const PartyName& party : gate.blind) block(regions, party, step, "no instance has ever reported");
}

void add_missing_votes(const round::Record& record, const round::Round& r, Instant now, Regions& regions) {
  const round::Support support(record, r);
  const std::size_t first = support.steps_with_quorum();
  if (first == r.plan.steps.size()) return;
  std::set<PartyName> counted;
  for (const round::Support::Backer& backer : support.of(first)) counted.insert(backer.member->party);
  for (const auto& [party, region] : regions) {
    const bool expected = r.effective.roster.empty() || r.effective.roster.contains(party);
    if (counted.contains(party) || region.excused || !expected) continue;
    const bool voted = region.ballot != nullptr && region.ballot->is_current(now);
    block(regions, party, r.plan.steps[first], voted ? "its vote does not include it" : "it has not voted");
  }
}

// A call names the release that a pipeline has, which the region may never run.
std::string runs_text(const round::Record& record, const Region& region) {
  if (!record.gate.reporters.contains(region.party)) return region.release.value;
  std::string text;
  for (const round::Running& running : region.running) append_item(text, ", ", running.release.value);
  return text.empty() ? "none" : text;
}

// An approval asks for no quorum and an opaque plan lists no step. Neither can have --deployed.
bool has_never_deployed(const round::Record& record, const Region& region) {
  if (region.ballot == nullptr || region.ballot->asked.parties == 0 || region.ballot->steps.ranges.empty())
    return false;
  const round::VoteTerms* terms = round::terms_of(record, region.party);
  return !region.needs_deployed && (terms == nullptr || !terms->deployed_at);
}

}  // namespace

std::vector<Region> regions_of(const round::Record& record, Instant now) {
  Regions regions;
  for (const auto& [party, ballot] : record.ballots) {
    regions[party].ballot = &ballot;
    regions[party].release = ballot.voter.release;
  }
  for (const auto& [party, deployer] : record.annex.deployers) regions.try_emplace(party);
  for (const PartyName& party : record.gate.reporters) regions.try_emplace(party);
  for (const auto& [party, rejection] : record.gate.rejected) regions[party].rejected = true;
  if (regions.empty()) return {};
  for (round::Running& running : round::running(record.gate)) regions[running.party].running.push_back(running);
  for (const auto& [party, visit] : record.visits) {
    if (visit.release.empty()) continue;
    Region& region = regions[party];
    if (region.ballot == nullptr || visit.at > region.ballot->voter.joined_at) region.release = visit.release;
  }

  std::vector<const round::Round*> waiting;
  for (const round::Round& r : record.rounds) {
    if (r.state != round::State::kGathering || !round::is_gated(r.plan)) continue;
    if (is_known_as_applied(record, r.plan.steps.front())) continue;  // no vote counts for that step any more
    waiting.push_back(&r);
    for (const PartyName& party : r.effective.roster) regions.try_emplace(party);
  }
  for (auto& [party, region] : regions) {
    region.party = party;
    region.excused = record.excuses.contains(party);
    region.has_reported = record.gate.reporters.contains(party);
    region.runs = runs_text(record, region);
    region.barred = round::barred_releases(record, party);
    region.idle_release = idle_release(record, party);
    region.excuse_warning = excuse_warning(record, party);
    region.needs_deployed = round::needs_deployed(record, party);
    region.never_deployed = has_never_deployed(record, region);
  }
  for (const RegionRollback& rollback : rollbacks_of(record)) regions[rollback.party].rollback = rollback;
  // The shortest plan has the oldest pending step.
  std::ranges::sort(waiting, {}, [](const round::Round* r) { return std::pair{r->plan.steps.size(), r->generation}; });
  for (const round::Round* r : waiting) {
    add_gate(record, *r, now, regions);
    add_missing_votes(record, *r, now, regions);
  }
  std::vector<Region> rows;
  rows.reserve(regions.size());
  for (auto& [party, region] : regions) rows.push_back(std::move(region));
  return rows;
}

}  // namespace syzygy::api
