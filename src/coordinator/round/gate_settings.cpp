// What an operator sets at the release gate. Each change is an event with the actor and the reason.
#include <algorithm>
#include <utility>

#include "base/repeatable.h"
#include "base/step_order.h"
#include "round/compatibility.h"
#include "round/declarations.h"
#include "round/deployers.h"
#include "round/gate.h"
#include "round/rules.h"
#include "round/support.h"

namespace syzygy::round {
namespace {

constexpr Duration kOverrideLasts = std::chrono::hours{24};
constexpr std::size_t kCompatibleMax = 64;

// The gated steps of the gathering rounds.
std::set<std::string> waiting_steps(const Record& record) {
  std::set<std::string> tags;
  for (const Round& round : record.rounds) {
    if (round.state != State::kGathering) continue;
    for (const Step& step : round.plan.steps) {
      if (is_gated(round.plan, step)) tags.insert(tag_of(step));
    }
  }
  return tags;
}

std::vector<std::string> instances_of(const ReleaseGate& gate, const auto& chosen) {
  std::vector<std::string> instances;
  for (const auto& [instance, presence] : gate.presences.all()) {
    if (chosen(instance, presence)) instances.push_back(instance);
  }
  return instances;
}

class GateChange {
 public:
  GateChange(Draft& draft, const SetGate& set) : draft_(draft), record_(draft.record), gate_(record_.gate), set_(set) {}

  [[nodiscard]] std::optional<Reply> refusal() const {
    if (auto refusal = unknown_name()) return refusal;
    if (!set_.confirm_gone.empty() && confirmed(true).empty()) return nothing_to_confirm();
    if ((set_.open || set_.confirm_unreported) && waiting_steps(record_).empty()) {
      return refused(ErrorCode::kNotFound, "NOTHING_GATED",
                     "no migration of target " + record_.target.value + " is waiting for the release gate");
    }
    if (!set_.confirm_backfill.empty() && confirmed_backfills().empty()) {
      return refused(ErrorCode::kNotFound, "BACKFILL_UNKNOWN",
                     "the release gate of target " + record_.target.value + " knows no post-deploy backfill " +
                         set_.confirm_backfill.value + "; see syzygy status --target " + record_.target.value);
    }
    if (!set_.compatible.empty() && set_.compatible_scope != CompatibleScope::kNone &&
        !gate_.compatible.contains(set_.compatible) && gate_.compatible.size() >= kCompatibleMax &&
        !spent_declaration(record_)) {
      return refused(ErrorCode::kResourceExhausted, "COMPATIBLE_LIMIT",
                     "target " + record_.target.value + " already has " + std::to_string(kCompatibleMax) +
                         " compatible releases, which is the limit; remove one with --end, or use a pattern such as "
                         "'report-*'");
    }
    return std::nullopt;
  }

  void apply() {
    if (set_.mode) set_mode();
    if (set_.pause) set_pause();
    if (set_.expire_after) set_expiry();
    if (set_.close && std::exchange(gate_.opened, std::nullopt)) note("the override of the release gate was closed");
    if (set_.open) open();
    if (set_.confirm_unreported) {
      gate_.unreported = waiver(waiting_steps(record_));
      note("old code without a sidecar is confirmed to have stopped");
    }
    if (!set_.confirm_gone.empty()) confirm_gone();
    if (!set_.forget.empty()) forget();
    if (!set_.exempt.empty()) set_exemption();
    if (!set_.compatible.empty()) set_compatible();
    if (!set_.confirm_backfill.empty()) confirm_backfill();
  }

 private:
  void note(const std::string& what, const PartyName& party = {}) {
    Event& event = draft_.note(EventKind::kGateSet);
    event.party = party;
    event.actor = set_.actor;
    event.text = what + ": " + set_.reason;
  }

  [[nodiscard]] Waiver waiver(std::set<std::string> steps) const {
    return {set_.actor, set_.reason, draft_.now, std::move(steps), false};
  }

  [[nodiscard]] std::optional<Reply> unknown_name() const {
    const bool creates = set_.mode || set_.pause.value_or(false) || set_.expire_after;
    if (!set_.known_only || creates) return std::nullopt;
    if (auto refusal = unknown_target(record_)) return refusal;
    if (!set_.forget.empty()) return unknown_party(record_, set_.forget, false);
    if (!set_.exempt.empty() && !gate_.exempt.contains(set_.exempt)) return unknown_party(record_, set_.exempt, true);
    return std::nullopt;
  }

  [[nodiscard]] std::vector<std::string> confirmed(bool silent) const {
    return instances_of(gate_, [&](const std::string& instance, const Presence& presence) {
      const bool named = instance == set_.confirm_gone || presence.party.value == set_.confirm_gone;
      return named && presence.silent == silent;
    });
  }

  [[nodiscard]] Reply nothing_to_confirm() const {
    if (const std::vector<std::string> live = confirmed(false); !live.empty()) {
      return refused(ErrorCode::kFailedPrecondition, "PRESENCE_LIVE",
                     "instance " + live.back() + " reported less than " +
                         std::to_string(draft_.settings.presence_lease.count() / 1'000) +
                         " s ago, so it may be running; stop it, or retry once it is listed as silent");
    }
    return refused(ErrorCode::kNotFound, "PRESENCE_UNKNOWN",
                   "target " + record_.target.value + " has no silent instance with the name or party " +
                       set_.confirm_gone + "; see syzygy presence --target " + record_.target.value);
  }

  [[nodiscard]] std::vector<std::string> confirmed_backfills() const {
    std::vector<std::string> tags;
    for (const auto& [tag, backfill] : record_.annex.backfills) {
      if (same_id(step_of_tag(tag), set_.confirm_backfill)) tags.push_back(tag);
    }
    return tags;
  }

  void confirm_backfill() {
    for (const std::string& tag : confirmed_backfills()) record_.annex.backfills[tag] = {draft_.now, {}};
    note("the rows of backfill " + set_.confirm_backfill.value + " are confirmed to be correct");
  }

  void set_mode() {
    gate_.mode = *set_.mode;
    gate_.actor = gate_.mode == GateMode::kEnforce ? "" : set_.actor;
    gate_.reason = gate_.mode == GateMode::kEnforce ? "" : set_.reason;
    note("the release gate's mode is " + std::string(to_string(gate_.mode)));
  }

  void set_pause() {
    gate_.paused.reset();
    record_.annex.store_lost_at = Instant{};
    if (*set_.pause) gate_.paused = waiver({});
    note(*set_.pause ? "post-deploy migrations are paused" : "post-deploy migrations are resumed");
  }

  void set_expiry() {
    gate_.expire_after = *set_.expire_after;
    const bool expires = gate_.expire_after.count() > 0;
    record_.annex.default_expiry.declined = !expires;
    gate_.expiry_from = expires ? draft_.now : Instant{};
    note(expires ? "silent instances expire after " + std::to_string(gate_.expire_after.count() / 1'000) + " s"
                 : "silent instances do not expire");
  }

  // Names what closes the gate at this moment, and nothing else.
  void open() {
    Override opened{waiver(waiting_steps(record_)), draft_.now + kOverrideLasts, {}, {}};
    std::set<ReleaseName> broken;
    std::set<ReleaseName> releases;
    for (const auto& [instance, presence] : gate_.presences.all()) releases.insert(release_of(record_, presence));
    for (const Round& round : record_.rounds) {
      if (round.state != State::kGathering) continue;
      const std::set<ReleaseName> named = named_releases(record_, round);
      for (const Step& step : round.plan.steps) {
        if (!is_gated(round.plan, step)) continue;
        for (const ReleaseName& release : releases) {
          if (breaks(record_, round.plan, step, named, release)) broken.insert(release);
        }
      }
      for (const Support::Backer& backer : Support(record_, round).of(0)) {
        const PartyName& party = backer.member->party;
        if (!gate_.reporters.empty() && !gate_.reporters.contains(party)) opened.parties.insert(party);
      }
    }
    for (const auto& [instance, presence] : gate_.presences.all()) {
      if (broken.contains(release_of(record_, presence))) opened.instances.insert(instance);
    }
    for (const auto& [party, rejection] : gate_.rejected) opened.parties.insert(party);
    const std::size_t count = opened.instances.size();
    gate_.opened = std::move(opened);
    note("the release gate was overridden for the waiting migrations and " + std::to_string(count) +
         (count == 1 ? " instance" : " instances"));
  }

  void confirm_gone() {
    const std::vector<std::string> gone = confirmed(true);
    remove_instances(draft_, gone);
    note(std::to_string(gone.size()) + (gone.size() == 1 ? " silent instance" : " silent instances") + " of " +
         set_.confirm_gone + " confirmed gone");
  }

  void forget() {
    remove_instances(draft_, instances_of(gate_, [&](const std::string&, const Presence& presence) {
                       return presence.party == set_.forget;
                     }));
    gate_.reporters.erase(set_.forget);
    draft_.record.annex.rollouts.erase(set_.forget);
    draft_.record.annex.past_runs.erase(set_.forget);
    gate_.rejected.erase(set_.forget);
    forget_deployer(draft_, set_.forget);
    std::erase_if(record_.annex.deferrals, [&](const Deferral& one) { return one.party == set_.forget; });
    note("the reports of " + set_.forget.value + " were deleted", set_.forget);
  }

  void set_exemption() {
    if (set_.exempt_for.count() > 0) {
      gate_.exempt[set_.exempt] = Excuse{draft_.now + set_.exempt_for, set_.reason, set_.actor};
      note(set_.exempt.value + " is exempt from reporting", set_.exempt);
    } else if (gate_.exempt.erase(set_.exempt) > 0) {
      note(set_.exempt.value + " is no longer exempt from reporting", set_.exempt);
    }
  }

  // Only the database knows which texts of repeatable migrations were post-deploy, so this covers all that have run.
  void cover_applied_texts(Waiver& declared, const Release* release) const {
    const ReleaseCatalog& catalog = *record_.catalog;
    for (const auto& [key, entry] : catalog.steps) {
      const bool has_run = entry.applied || entry.changed != 0;  // a client may have stopped listing it
      if (!has_run || repeatable_file(key.id).empty()) continue;
      if (release == nullptr || !catalog.contains(release->steps, key))
        declared.steps.insert(tag_of(key_of_applied_text(key.id)));
    }
  }

  // A pattern that is declared again for the next migration still needs the previous ones.
  void keep_applied_steps(const Waiver& earlier, Waiver& declared) const {
    for (const auto& [key, entry] : record_.catalog->steps) {
      const bool is_text = !repeatable_file(key.id).empty();
      const std::string tag = tag_of(is_text ? key_of_applied_text(key.id) : key);
      if ((entry.applied || is_text) && earlier.steps.contains(tag)) declared.steps.insert(tag);
    }
  }

  // Adds to an earlier declaration.
  void set_compatible_with_applied() {
    Waiver& declared = gate_.compatible.try_emplace(set_.compatible, waiver({})).first->second;
    const ReleaseCatalog& catalog = *record_.catalog;
    const Release* release = catalog.find(ReleaseName{set_.compatible});
    for (const auto& [key, entry] : catalog.steps) {
      const bool ships = release != nullptr && catalog.contains(release->steps, key);
      if (entry.applied && entry.stage != Stage::kPreDeploy && !ships) declared.steps.insert(tag_of(key));
    }
    cover_applied_texts(declared, release);
    if (declared.steps.empty() && !declared.all_steps) gate_.compatible.erase(set_.compatible);
    note("release " + set_.compatible + " is declared compatible with the applied migrations");
  }

  void make_room_for_declaration() {
    if (gate_.compatible.size() < kCompatibleMax || gate_.compatible.contains(set_.compatible)) return;
    if (const auto spent = spent_declaration(record_)) gate_.compatible.erase(*spent);
  }

  void set_compatible() {
    if (set_.compatible_scope != CompatibleScope::kNone) make_room_for_declaration();
    if (set_.compatible_scope == CompatibleScope::kAppliedSteps) return set_compatible_with_applied();
    const auto earlier = gate_.compatible.extract(set_.compatible);
    if (set_.compatible_scope == CompatibleScope::kNone) {
      return note("release " + set_.compatible + " is no longer declared compatible");
    }
    Waiver declared = waiver({});
    declared.all_steps = set_.compatible_scope == CompatibleScope::kAllSteps;
    if (!declared.all_steps) declared.steps = waiting_steps(record_);
    ReleaseCatalog catalog = *record_.catalog;
    const Release* release = catalog.find(ReleaseName{set_.compatible});
    // A second service may have a directory of its own, which says nothing about this target's files.
    const bool shares_history =
        release != nullptr && release->exact && std::ranges::any_of(catalog.steps, [&](const auto& step) {
          return release->steps.lists(step.second.number) && catalog.is_applied(step.first.id) &&
                 catalog.contains_applied(release->steps, step.first.id);
        });
    for (auto& [key, entry] : catalog.steps) {
      if (entry.stage == Stage::kPreDeploy || declared.all_steps) continue;
      if (!catalog.is_applied(key.id)) {
        declared.steps.insert(tag_of(key));
      } else if (entry.applied && shares_history && !catalog.contains_applied(release->steps, key.id)) {
        declared.steps.insert(tag_of(key));
        entry.removed_at = release->registered_at;
      }
    }
    if (!earlier.empty() && !declared.all_steps) keep_applied_steps(earlier.mapped(), declared);
    if (shares_history && !declared.all_steps) cover_applied_texts(declared, release);
    record_.catalog.assign(std::move(catalog));
    note("release " + set_.compatible + " is declared compatible with " +
         (declared.all_steps ? "all migrations" : "the migrations known now"));
    if (declared.all_steps || !declared.steps.empty()) gate_.compatible[set_.compatible] = std::move(declared);
  }

  Draft& draft_;
  Record& record_;
  ReleaseGate& gate_;
  const SetGate& set_;
};

}  // namespace

Reply on_set_gate(Draft& draft, const SetGate& set) {
  GateChange change(draft, set);
  if (auto refusal = change.refusal()) return *refusal;
  Reply reply = done();
  reply.notice = creation_notice(draft.record);
  change.apply();
  return reply;
}

void end_gate_settings(Draft& draft) {
  ReleaseGate& gate = draft.record.gate;
  std::erase_if(gate.exempt, [&](const auto& entry) {
    if (entry.second.until > draft.now) return false;
    Event& event = draft.note(EventKind::kGateSet);
    event.party = entry.first;
    event.text = entry.first.value + " is no longer exempt from reporting";
    return true;
  });
  if (gate.opened && gate.opened->until <= draft.now) {
    gate.opened.reset();
    draft.note(EventKind::kGateSet).text = "the override of the release gate has expired";
  }
  if (gate.unsure_until <= draft.now) gate.unsure_until = draft.record.annex.outage_ended = Instant{};
}

}  // namespace syzygy::round
