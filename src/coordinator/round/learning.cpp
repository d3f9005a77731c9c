// Keeps the catalog (releases.h) current: what releases ship, and what is applied in the target.
#include <algorithm>
#include <utility>

#include "base/step_order.h"
#include "round/declarations.h"
#include "round/failures.h"
#include "round/gate.h"
#include "round/pause.h"
#include "round/reused_names.h"
#include "round/rules.h"

namespace syzygy::round {
namespace {

std::set<ReleaseName> releases_in_use(const Record& record) {
  std::set<ReleaseName> names;
  for (const auto& [instance, presence] : record.gate.presences.all()) names.insert(presence.release);
  for (const auto& [release, when] : record.gate.gone) names.insert(release);
  for (const auto& [party, ballot] : record.ballots) names.insert(ballot.voter.release);
  for (const Round& round : record.rounds) {
    if (is_final(round.state)) continue;
    for (const Member& member : round.members) names.insert(member.release);
  }
  return names;
}

// Whether the joiner read the history before a round that has since succeeded.
bool is_outdated(const Record& record, const Join& join) {
  return !join.checked && std::ranges::any_of(record.rounds, [&](const Round& round) {
    return round.state == State::kSucceeded && precedes(*join.snapshot, *round.outcome);
  });
}

void update_marks(Annex& annex, const Step& done) {
  for (auto& [tag, backfill] : annex.backfills) backfill.holds.erase(tag_of(done));
  if (done.direction == Direction::kUp) return;
  const auto is_reverted = [&](const auto& entry) { return same_id(step_of_tag(entry.first), done.id); };
  std::erase_if(annex.backfills, is_reverted);
  std::erase_if(annex.index_steps, is_reverted);
}

}  // namespace

bool precedes(const Snapshot& snapshot, const Outcome& outcome) {
  if (!outcome.in_target) return snapshot.token < outcome.token;
  return !snapshot.last_outcome || snapshot.last_outcome->token < outcome.token;
}

StepSet learn_release(Draft& draft, const ReleaseName& name, const Manifest& manifest, bool exact) {
  Record& record = draft.record;
  ReleaseCatalog catalog = *record.catalog;
  StepSet set = catalog.add(manifest, draft.now);
  if (!name.empty()) catalog.define(name, set, exact, draft.now);
  if (catalog == *record.catalog) return set;

  std::set<ReleaseName> in_use = releases_in_use(record);
  in_use.insert(name);
  std::vector<const StepSet*> votes{&set};
  for (const auto& [party, ballot] : record.ballots) votes.push_back(&ballot.steps);
  if (const Release* known = record.catalog->find(name)) votes.push_back(&known->steps);  // the name may return to it
  for (const auto& [other, sets] : record.annex.reused_names) {
    for (const ReusedName::Former& former : sets.former) votes.push_back(&former.steps);
    if (sets.original) votes.push_back(&*sets.original);
  }
  // A step that is forgotten returns under another number, and the stop that suspended its vote would not list it.
  for (const auto& [party, runs] : record.annex.past_runs) {
    for (const PastRun& run : runs) votes.push_back(&run.voted);
  }
  catalog.prune(in_use, votes);
  if (catalog.bytes() > kCatalogBytesMax) {  // an unknown release closes the gate, and an empty vote opens nothing
    catalog = *record.catalog;
    catalog.releases.erase(name);
    set = {};
  }
  const Release* before = record.catalog->find(name);
  const Release* after = catalog.find(name);
  if (before != nullptr && after != nullptr && before->redefined_at != after->redefined_at) {
    note_redefinition(draft, name, *before);
    draft.note(EventKind::kGateSet).text =
        "release " + name.value + " now has different migrations; its older instances close the gate until they stop";
  }
  record.catalog.assign(std::move(catalog));
  return set;
}

void learn_applied(Draft& draft, const Join& join) {
  Record& record = draft.record;
  if (!join.snapshot || (!join.snapshot->applied && !record.catalog->has_history) || is_outdated(record, join)) return;
  ReleaseCatalog catalog = *record.catalog;
  if (join.snapshot->applied) {
    catalog.set_history(*join.snapshot->applied, record.order, draft.now);
    // Django's --pre-deploy and a break-glass run revert without a round.
    std::vector<Step> undone = join.snapshot->recent;
    std::erase_if(
        undone, [&](const Step& step) { return catalog.is_applied(step.id) || !record.catalog->is_applied(step.id); });
    pause_after_revert(draft, undone);
  } else {
    for (const Step& step : join.snapshot->recent) catalog.record(step, record.order, draft.now);
  }
  if (catalog.bytes() > kCatalogBytesMax) {
    catalog = *record.catalog;
    catalog.has_history = false;
  }
  record.catalog.assign(std::move(catalog));
}

void learn_outcome(Draft& draft, const Round& round, std::size_t done) {
  Record& record = draft.record;
  const std::span<const Step> steps = std::span(round.plan.steps).first(done);
  end_waivers(record.gate, steps);
  update_declarations(record, round.plan, steps);
  for (const Step& step : steps) record.annex.decided.erase(tag_of(step));
  update_failures(record, round, steps);
  if (round.plan.opaque) return;
  for (const Step& step : steps) update_marks(record.annex, step);
  if (!steps.empty() && !is_forward(round.plan)) {
    for (auto& [party, ballot] : record.ballots) {
      if (!ballot.steps.ranges.empty()) revoke_ballot(draft, ballot, "a migration was reverted; vote again");
    }
    end_ballots(draft);
    pause_after_revert(draft, steps);
  }
  if (record.catalog->steps.empty() && !record.catalog->has_history) return;
  ReleaseCatalog catalog = *record.catalog;
  for (const Step& step : steps) catalog.record(step, record.order, draft.now);
  record.catalog.assign(std::move(catalog));
}

void forget_history(Draft& draft) {
  ReleaseCatalog catalog = *draft.record.catalog;
  catalog.set_history({}, draft.record.order, draft.now);
  catalog.has_history = false;
  draft.record.catalog.assign(std::move(catalog));
  draft.record.annex.backfills.clear();
  draft.record.annex.index_steps.clear();
  draft.record.annex.failures.clear();
  draft.record.annex.deployers.clear();
  draft.record.annex.deferrals.clear();
}

Reply on_register(Draft& draft, const RegisterRelease& command) {
  if (auto refusal = unknown_target(draft.record)) return *refusal;
  const SharedCatalog earlier = draft.record.catalog;
  learn_release(draft, command.release, command.manifest, true);
  const Release* before = earlier->find(command.release);
  const Release* after = draft.record.catalog->find(command.release);
  if (after == nullptr) return done();
  if (before == nullptr) {
    draft.note(EventKind::kGateSet).text = "release " + command.release.value + " was registered";
  } else if (before->exact && before->redefined_at != after->redefined_at) {
    std::optional<StepSet>& original = draft.record.annex.reused_names[command.release].original;
    if (!original) original = before->steps;
    if (original == after->steps) original.reset();
  }
  return done();
}

}  // namespace syzygy::round
