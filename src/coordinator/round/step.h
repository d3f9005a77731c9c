// step.h - the state machine: from a record, commands and the time, computes the next record and its effects.
//
// Pure. Within one batch, step() expires leases, applies the commands (reports first), then elects once. Effects may be
// released only after the returned record is durable. Invariants are checked before returning, in every build. A
// violation is reported in `broken`, and then nothing of the decision may be committed.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "round/command.h"
#include "round/effect.h"
#include "round/round.h"

namespace syzygy::round {

struct Decision {
  Record record;
  std::vector<Reply> replies;      // one for each command, in the commands' order
  std::vector<Event> events;       // their revisions follow the old record's without a gap
  std::optional<Instant> wake_at;  // the next instant at which a Tick changes something
  bool changed = false;            // the record differs from the one given: it must be committed before any reply
  std::string broken;              // the invariant that failed; empty if all hold
};

Decision step(Record record, std::span<const Command> commands, Instant now, const Settings& settings);

}  // namespace syzygy::round
