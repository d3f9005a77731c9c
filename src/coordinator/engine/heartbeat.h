// heartbeat.h - schedules lease renewals so that those of one record arrive together.
//
// Unaligned, a thousand parties renew at a thousand moments, each costing a turn and a commit. Renewals are therefore
// aligned to a grid in the store's time. Each record has one tick per period, the same on every daemon, and all records
// share a few ticks (512 ms apart for a 15 s lease). Application instances are numerous and their reports need no
// commit, so each instance gets its own tick. They then arrive in a few batches, which costs the daemon a third as much
// as handling them one by one. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.h"

namespace syzygy::engine {

// Selects the tick for a record or instance. The result is the same on every daemon and in every build.
std::uint64_t tick_of(std::string_view record);

// Returns the time from `arrived` (the request's arrival) to the record's next tick. It is at most a third of the
// remaining lease, so that two renewals may be lost, and never so short that there is nothing to renew. For a lease too
// short for a grid, returns a third.
Duration renew_after(std::uint64_t tick, Instant arrived, Duration lease_left);

}  // namespace syzygy::engine
