// Binds a target to its database (PROTOCOL.md, "Database identity").
#include <algorithm>
#include <set>
#include <string_view>

#include "round/history.h"
#include "round/last_outcome.h"
#include "round/rules.h"

namespace syzygy::round {
namespace {

// The location where the ID was generated. Empty if the client does not send it, or the server does not reveal it.
std::string_view place_of(const Binding& binding) {
  const std::string_view id = binding.minted_id;
  return id.substr(std::min(id.find('@'), id.size()));
}

// A database name on a server, or a file's location, holds one database at a time. "sqlite" is not a server's ID.
bool at_one_place(const Binding& a, const Binding& b) {
  if (a.application != b.application || a.database != b.database || a.system_id != b.system_id) return false;
  const bool on_a_server = !a.system_id.empty() && a.system_id != "sqlite";
  return on_a_server || (!place_of(a).empty() && place_of(a) == place_of(b));
}

// The database's entry in Record::former.
std::string former_id(const Binding& binding) { return "database " + binding.minted_id; }

// Whether the database was replaced earlier. A delayed join must not undo that.
bool is_over(const Record& record, const Binding& binding) {
  return std::ranges::find(record.former, former_id(binding)) != record.former.end();
}

// Whether the joiner's database is a recreation of the bound one: nothing was ever claimed in it, and no other party is
// waiting with the old one. (Two live servers may be copies of each other.)
bool replaces(const Record& record, const Join& join) {
  if (!at_one_place(*record.binding, *join.binding) || is_over(record, *join.binding)) return false;
  if (!join.snapshot || join.snapshot->token.value != 0) return false;
  return std::ranges::none_of(record.rounds, [&](const Round& round) {
    return !is_final(round.state) && std::ranges::any_of(round.members, [&](const Member& member) {
      return is_present(member) && member.party != join.party;
    });
  });
}

// A run in a dropped database has ended, and its effects are gone. A wrapped tool is the exception, because it may
// continue in the new database.
void end_with_the_database(Draft& draft, const Join& join) {
  Round* held = draft.holder();
  if (held == nullptr || held->plan.opaque) return;
  if (held->last_run) held->last_run->ended = true;
  if (held->state != State::kIndeterminate) return;
  Outcome outcome;
  outcome.message =
      "the database in which the round ran was dropped; " + join.party.value + " joined with a recreated one";
  if (held->last_run) outcome.applier = held->last_run->party;
  if (held->last_run) outcome.token = held->last_run->token;
  draft.conclude(*held, State::kFailed, std::move(outcome));
  if (!draft.broken.empty()) return;
  // No party needs to acknowledge this failure.
  std::set<PartyName> parties{join.party};
  for (const Member& member : held->members) parties.insert(member.party);
  for (const PartyName& party : parties) {
    held->acknowledged.insert(party);
    draft.note(EventKind::kAcknowledged, held).party = party;
  }
}

std::string named(const Binding& binding) {
  return binding.database + " (system " + binding.system_id + ", application " + binding.application + ", id " +
         binding.minted_id + ")";
}

}  // namespace

void bind(Draft& draft, const Binding& binding, Event said) {
  Record& record = draft.record;
  const bool another = record.binding && record.binding->minted_id != binding.minted_id;
  if (another) remember_ended(record, former_id(*record.binding));
  std::erase(record.former, former_id(binding));  // an operator may bind a former database again
  record.binding = binding;
  Event& event = draft.note(EventKind::kBound);
  event.party = std::move(said.party);
  event.actor = std::move(said.actor);
  event.text = std::move(said.text);
  event.data = binding_data(binding);
  if (!another) return;
  record.opaque_applied.clear();
  record.history = {};
  forget_history(draft);
  end_ballots(draft);
  record.gate.opened.reset();
  for (Round& round : record.rounds) {
    if (round.state != State::kGathering) continue;
    for (Member& member : round.members) end_vote(draft, round, member, "its vote was for another database");
  }
  for (const Round& round : record.rounds) {
    if (!is_final(round.state)) continue;
    draft.note(EventKind::kRoundRetired, &round).to = round.state;
    keep_last_outcome(record, round);
  }
  if (record.past) {  // keep the party names, but not the other database's outcome
    record.past->state = State::kSuperseded;
    record.past->outcome.reset();
  }
  std::erase_if(record.rounds, [](const Round& round) { return is_final(round.state); });
}

std::optional<Reply> check_binding(Draft& draft, const Join& join) {
  if (!join.binding) return std::nullopt;
  const Record& record = draft.record;
  if (record.binding == join.binding) return std::nullopt;
  Event said;
  said.party = join.party;
  const std::string where = "database " + join.binding->database + ", application " + join.binding->application;
  if (!record.binding) {
    said.text = "to " + where;
    bind(draft, *join.binding, std::move(said));
    return std::nullopt;
  }
  if (replaces(record, join)) {
    said.text = "to " + where + ", which was recreated";
    bind(draft, *join.binding, std::move(said));
    end_with_the_database(draft, join);
    return std::nullopt;
  }
  return refused(ErrorCode::kFailedPrecondition, "TARGET_MISMATCH",
                 "target " + record.target.value + " is bound to database " + named(*record.binding) + ", but " +
                     join.party.value + " joined with " + named(*join.binding) +
                     "; use a separate target name for each database or, if this one replaces the first, run syzygy "
                     "target rebind " +
                     record.target.value + " --database URL --reason \"...\"",
                 {{"bound", named(*record.binding)}, {"presented", named(*join.binding)}});
}

}  // namespace syzygy::round
