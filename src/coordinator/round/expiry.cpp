#include "round/expiry.h"

#include <algorithm>

namespace syzygy::round {
namespace {

// A stored record may show that expiry is off only by lacking `expiry_from`, which is set while a default applies.
bool declines_default(const Record& record) {
  const DefaultExpiry& known = record.annex.default_expiry;
  return known.declined || (known.after.count() > 0 && record.gate.expiry_from == Instant{});
}

}  // namespace

Duration expiry_of(const Record& record) {
  const bool has_own = record.gate.expire_after.count() > 0 || declines_default(record);
  return has_own ? record.gate.expire_after : record.annex.default_expiry.after;
}

void adopt_default_expiry(Draft& draft, std::span<const Command> commands) {
  ReleaseGate& gate = draft.record.gate;
  DefaultExpiry& known = draft.record.annex.default_expiry;
  const Duration wanted = gate.reporters.empty() ? Duration{0} : draft.settings.expire_after;
  if (known.after == wanted) return;
  // Daemons with different defaults would otherwise answer each other's writes for ever.
  const auto is_tick = [](const Command& command) { return std::holds_alternative<Tick>(command); };
  if (known.after.count() > 0 && std::ranges::all_of(commands, is_tick)) return;
  known = {.after = wanted, .declined = declines_default(draft.record)};
  // A new default comes with a restart, after which the instances need time to reconnect.
  if (gate.expire_after.count() == 0) gate.expiry_from = draft.now + draft.settings.presence_lease;
}

}  // namespace syzygy::round
