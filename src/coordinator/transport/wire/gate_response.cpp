#include "transport/wire/gate_response.h"

#include <map>
#include <utility>

#include "api/regions.h"
#include "round/expiry.h"
#include "round/gate.h"
#include "round/support.h"
#include "transport/wire/response.h"

namespace syzygy::wire {
namespace {

constexpr int kNamesListedMax = 100;

static_assert(v1::Compatibility::KIND_COMPATIBLE == 1 + static_cast<int>(round::Compatibility::Kind::kCompatible));

v1::GateMode mode_of(round::GateMode mode) {
  return static_cast<v1::GateMode>(v1::GATE_MODE_ENFORCE + static_cast<int>(mode));
}

v1::Compatibility compatibility_of(const round::Compatibility& compatibility, const std::string& release) {
  v1::Compatibility message;
  message.set_kind(static_cast<v1::Compatibility::Kind>(1 + static_cast<int>(compatibility.kind)));
  message.set_step(compatibility.step.value);
  message.set_unfinished(compatibility.state != round::StepState::kApplied);
  message.set_release(compatibility.name.value);
  message.set_text(round::describe(compatibility, release.empty() ? "this release" : "release " + release));
  return message;
}

v1::Running running_of(const round::Running& running) {
  v1::Running message;
  message.set_party(running.party.value);
  message.set_release(running.release.value);
  message.set_live(running.live);
  message.set_silent(running.silent);
  return message;
}

v1::Waiver waiver_of(const round::Waiver& waiver) {
  v1::Waiver message;
  message.set_actor(waiver.actor);
  message.set_reason(waiver.reason);
  *message.mutable_at() = to_proto(waiver.at);
  for (const std::string& tag : waiver.steps) {
    if (message.steps_size() < kNamesListedMax) message.add_steps(round::step_of_tag(tag).value);
  }
  message.set_all_steps(waiver.all_steps);
  return message;
}

void write_settings(const round::ReleaseGate& gate, v1::Target* message) {
  message->set_gate_mode(mode_of(gate.mode));
  message->set_gate_reason(gate.reason);
  for (const auto& [party, exemption] : gate.exempt) {
    v1::Excuse* added = message->add_exempt();
    added->set_party(party.value);
    *added->mutable_until() = to_proto(exemption.until);
    added->set_reason(exemption.reason);
  }
  if (gate.opened) {
    v1::Waiver& opened = *message->mutable_gate_override() = waiver_of(gate.opened->waiver);
    *opened.mutable_until() = to_proto(gate.opened->until);
    opened.set_instance_count(static_cast<std::uint32_t>(gate.opened->instances.size()));
    for (const std::string& instance : gate.opened->instances) {
      if (opened.instances_size() < kNamesListedMax) opened.add_instances(instance);
    }
    for (const PartyName& party : gate.opened->parties) opened.add_parties(party.value);
  }
  if (gate.paused) *message->mutable_paused() = waiver_of(*gate.paused);
  for (const auto& [pattern, waiver] : gate.compatible) {
    (*message->add_compatible() = waiver_of(waiver)).set_release(pattern);
  }
}

}  // namespace

void write_gate(const round::Record& record, const round::Round& r, Instant now, v1::Round* message) {
  if (round::is_final(r.state) || !round::is_gated(r.plan)) return;
  const round::GateView view = round::look_at_gate(record, r, now);
  if (record.gate.mode == round::GateMode::kOff && !view.shut) return;
  const bool gathers = r.state == round::State::kGathering;
  v1::Gate& gate = *message->mutable_gate();
  gate.set_mode(mode_of(record.gate.mode));
  gate.set_shut(gathers && view.shut && view.step < round::voted_steps(record, r));
  gate.set_text(round::why_not_clear(view));
  for (const ReleaseName& release : view.tolerates) gate.add_tolerates(release.value);
  for (const round::Running& running : view.holds) *gate.add_holds() = running_of(running);
  for (const PartyName& party : view.blind) gate.add_blind(party.value);
  for (const PartyName& party : view.rejected) gate.add_rejected(party.value);
  for (const round::Stopped& last : view.suspended) gate.add_suspended(last.party.value);
  if (view.hold_restarted_by) {
    v1::StoppedRelease& stopped = *gate.mutable_hold_restarted_by();
    stopped.set_was_silent(view.hold_restarted_by->was_silent);
    if (!stopped.was_silent()) stopped.set_party(view.hold_restarted_by->party.value);
    stopped.set_release(view.hold_restarted_by->release.value);
    *stopped.mutable_at() = to_proto(view.hold_restarted_by->ended);
  }
  if (view.opens_at) *gate.mutable_opens_at() = to_proto(*view.opens_at);
  if (!gathers) gate.set_opened_by(r.gate_opened);
  if (gathers && view.overridden) {
    gate.set_opened_by(record.gate.opened->waiver.actor + ": " + record.gate.opened->waiver.reason);
  }
  gate.set_unconfirmed(view.unconfirmed);
  gate.set_step(r.plan.steps[view.step].id.value);
  gate.set_paused(view.paused);
  gate.set_yield(round::must_yield(record, r, now));
  gate.set_on_hold(gate.shut() && view.on_hold(record.gate.mode));
}

void write_gate(const round::Record& record, Instant now, v1::Target* message) {
  write_settings(record.gate, message);
  if (const Duration after = round::expiry_of(record); after.count() > 0)
    *message->mutable_expire_after() = to_proto(after);
  message->set_excuse_warning(api::excuse_warning(record));
  std::map<ReleaseName, round::Compatibility> checked;
  const auto pending =
      record.gate.presences.all().empty() ? std::vector<api::PendingMigration>{} : api::pending_migrations(record);
  for (const api::Region& region : api::regions_of(record, now)) {
    v1::Region& row = *message->add_regions();
    row.set_party(region.party.value);
    row.set_release(region.release.value);
    if (region.ballot != nullptr) {
      *row.mutable_voted_at() = to_proto(region.ballot->voter.joined_at);
      *row.mutable_vote_until() = to_proto(region.ballot->voter.vote_until);
      row.set_vote_release(region.ballot->voter.release.value);
    }
    for (const round::Running& running : region.running) {
      const auto [found, is_new] = checked.try_emplace(running.release);
      if (is_new) found->second = round::compatibility(record, running.release);
      v1::Running& added = *row.add_running() = running_of(running);
      if (found->second.is_broken()) *added.mutable_incompatible() = compatibility_of(found->second, added.release());
      added.set_lacks_pending(api::lacks_pending(record, pending, running.release));
      *message->add_running() = added;
    }
    row.set_blocks_step(region.blocks_step.value);
    row.set_blocks(region.blocks);
    row.set_excused(region.excused);
    row.set_rejected(region.rejected);
    row.set_has_reported(region.has_reported);
    row.set_runs(region.runs);
    for (const ReleaseName& release : region.barred) row.add_barred_releases(release.value);
    row.set_suspended_by(region.suspended_by.value);
    row.set_idle_release(region.idle_release.value);
    row.set_excuse_warning(region.excuse_warning);
    row.set_needs_deployed(region.needs_deployed);
    row.set_never_deployed(region.never_deployed);
    if (region.rollback) {
      row.set_rolled_back_from(region.rollback->from.value);
      *row.mutable_rolled_back_at() = to_proto(region.rollback->at);
    }
  }
}

v1::CheckReleaseResponse to_check_response(const round::Compatibility& compatibility, const std::string& release,
                                           bool used_applied) {
  v1::CheckReleaseResponse response;
  response.set_used_applied(used_applied);
  *response.mutable_compatibility() = compatibility_of(compatibility, release);
  return response;
}

}  // namespace syzygy::wire
