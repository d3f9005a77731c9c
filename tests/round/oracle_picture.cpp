// What step() left, drawn as the oracle draws itself.
#include <algorithm>
#include <set>
#include <sstream>

#include "oracle.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

std::string written(const Quorum& quorum) {
  std::string text = std::to_string(quorum.parties);
  for (const PartyName& party : quorum.roster) text += "," + party.value;
  return text;
}

std::string written(const StepKey& key) { return key.id.value + ':' + key.checksum; }

std::string written(const ReleaseCatalog& catalog, const StepSet& set) {
  std::string text = " floor " + set.floor.value + " lists";
  for (const auto& [key, entry] : catalog.steps) {
    if (set.lists(entry.number)) text += ' ' + written(key);
  }
  return text;
}

std::string written(const Waiver& waiver) {
  std::string text = " at " + std::to_string(waiver.at.ms) + (waiver.all_steps ? " all" : "");
  for (const std::string& tag : waiver.steps) text += ' ' + tag;
  std::ranges::replace(text, '\n', ':');
  return text;
}

void draw_releases(std::ostream& out, const Record& record) {
  const ReleaseCatalog& catalog = *record.catalog;
  out << (catalog.has_history ? "\nhistory" : "\nno history");
  for (const auto& [key, entry] : catalog.steps) {
    if (entry.applied) out << ' ' << written(key);
  }
  for (const auto& [name, release] : catalog.releases) {
    out << "\nrelease " << name.value << (release.exact ? " exact" : " partial") << " redefined "
        << release.redefined_at.ms << written(catalog, release.steps);
  }
  for (const auto& [party, ballot] : record.ballots) {
    out << "\nballot " << party.value << ' ' << ballot.voter.release.value << " of " << written(ballot.asked)
        << " until " << ballot.voter.vote_until.ms << written(catalog, ballot.steps);
    for (const auto& [key, entry] : catalog.steps) {
      if (!supports(catalog, ballot, key, record.now)) continue;
      out << " supports " << written(key) << '@' << supported_since(catalog, ballot, key).ms;
    }
    for (const IncarnationId& who : ballot.casters) out << " cast " << who.value;
    for (const IncarnationId& who : ballot.replaced) out << " replaced " << who.value;
  }
}

void draw_gate(std::ostream& out, const Record& record) {
  const ReleaseGate& gate = record.gate;
  out << "\ngate " << static_cast<int>(gate.mode) << (gate.paused ? " paused" : "") << " expiry "
      << gate.expire_after.count() << " rejections ended " << gate.rejections_ended.ms
      << (record.archived ? " archived" : "");
  for (const auto& [party, rejection] : gate.rejected) out << " rejected " << party.value << '@' << rejection.until.ms;
  if (gate.opened) {
    out << "\nopened" << written(gate.opened->waiver);
    for (const std::string& instance : gate.opened->instances) out << " instance " << instance;
    for (const PartyName& party : gate.opened->parties) out << " party " << party.value;
  }
  if (gate.unreported) out << "\nunreported" << written(*gate.unreported);
  for (const auto& [pattern, waiver] : gate.compatible) out << "\ncompatible " << pattern << written(waiver);
  out << "\ninstances";
  for (const auto& [id, one] : gate.presences.all()) {
    out << ' ' << id << '/' << one.party.value << '/' << one.release.value << '@' << one.lease_until.ms
        << (one.held_back ? " held back" : "") << (one.silent ? " silent" : "");
  }
  for (const auto& [party, exemption] : gate.exempt) out << " exempt " << party.value << '@' << exemption.until.ms;
  for (const auto& [release, when] : gate.gone) out << " gone " << release.value << '@' << when.ms;
}

}  // namespace

std::string picture(const Record& record) {
  std::ostringstream out;
  out << "now " << record.now.ms << " token " << record.token.value << " rounds " << record.generation.value
      << " arrivals " << record.order << "\npin " << (record.pin ? written(record.pin->quorum) : "none") << " bound "
      << (record.binding ? record.binding->minted_id + " " + record.binding->database : "no") << " excused";
  for (const auto& [party, excuse] : record.excuses) out << ' ' << party.value << '@' << excuse.until.ms;
  if (record.resync) out << "\nlooking back since " << record.resync->since.ms;
  out << "\nopaque";
  for (const auto& [stage, hash] : record.opaque_applied) out << ' ' << to_string(stage) << '=' << hash.value;
  const auto seat_line = [&](const Member& member) {
    static const char* const kStandings[] = {"live", "lapsed", "left"};
    out << "\n    " << member.incarnation.value << " of " << member.party.value << ' '
        << kStandings[static_cast<std::size_t>(member.standing)] << " until " << member.lease_until.ms << " deadline "
        << member.deadline.ms << " from " << member.has_from << " arrival " << member.order << " declined "
        << member.declined_until.ms;
    if (member.vote_until != Instant{}) {
      out << " votes until " << member.vote_until.ms << " since " << member.voted_since.ms
          << (member.absent ? " alone" : "");
    }
  };
  for (const Round& round : record.rounds) {
    out << "\nround " << round.id.value << " generation " << round.generation.value << ' ' << to_string(round.state)
        << " of " << written(round.effective) << (round.gate_opened.empty() ? "" : " let pass") << " counts";
    const auto counts = counted(record, round);
    for (const PartyName& party : std::set<PartyName>(counts.begin(), counts.end())) out << ' ' << party.value;
    for (const ReleaseName& release : round.tolerates) out << " named " << release.value;
    out << " prefix " << round.prefix << " hold " << round.hold_until.ms;
    if (round.grant) {
      out << "\n  granted " << round.grant->incarnation.value << " token " << round.grant->token.value
          << (round.grant->settle ? " settle" : "") << (round.grant->claimed ? " claimed" : "")
          << (round.grant->fenced ? " fenced" : "") << (round.grant->unsure ? " unsure" : "") << " until "
          << round.grant->lease_until.ms;
    }
    if (round.last_run) {
      out << "\n  ran " << round.last_run->incarnation.value << " token " << round.last_run->token.value
          << (round.last_run->fenced ? " fenced" : "") << (round.last_run->ended ? " ended" : "");
    }
    if (round.remaining_from) out << "\n  left from " << *round.remaining_from;
    if (round.sever && round.state != State::kDissolved) out << "\n  severed until " << round.sever->confirm_by.ms;
    if (round.resolution) out << "\n  resolving " << round.resolution->token.value;
    if (round.outcome) {
      out << "\n  outcome of " << round.outcome->token.value << (round.outcome->in_target ? " in target" : "")
          << " heard";
      for (const PartyName& party : round.acknowledged) out << ' ' << party.value;
    }
    if (is_final(round.state)) out << "\n  lingers until " << round.linger_until.ms;
    for (const RoundId& id : round.diverged) out << "\n  at odds with " << id.value;
    for (const Member& member : round.members) seat_line(member);
  }
  out << "\nguests";
  for (const Member& guest : record.guests) seat_line(guest);
  draw_releases(out, record);
  draw_gate(out, record);
  return out.str();
}

}  // namespace syzygy::round
