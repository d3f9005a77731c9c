// barrier.h - the plain barrier: N parties enter, all are released, and nothing is applied. For callers that have only
// a namespace and a number.
//
// Pure, like step.h. A generation is WAITING until N distinct parties have entered (OPEN) or one severs it (SEVERED).
// The severing party counts as an arrival, and later arrivals receive SEVERED until N have arrived or the linger time
// ends. After that, or after OPEN, the next enter starts a new generation. An incarnation enters once: repeating the
// call changes nothing and returns the state of its generation, even a finished one. A party counts once, however many
// incarnations it has, and stops counting if it leaves or its lease expires while the generation waits. A party that is
// alone in a generation may change N, and an empty generation takes its N from the next arrival.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"

namespace syzygy::barrier {

enum class State : std::uint8_t { kWaiting, kOpen, kSevered };
std::string_view to_string(State state);  // "waiting", "open", "severed"

// One incarnation in the current generation. Its lease matters only while the generation is WAITING.
struct Arrival {
  PartyName party;
  IncarnationId incarnation;
  Duration lease_ttl{0};
  Instant lease_until;
  bool graced = false;  // the current lease was already extended after a restart

  friend bool operator==(const Arrival&, const Arrival&) = default;
};

// A finished generation, kept for waiters that return after the next one has started.
struct Past {
  Generation generation;
  State state = State::kOpen;
  std::uint32_t quorum = 0;
  std::uint32_t present = 0;
  IncarnationId completed_by;
  std::string reason;
  Instant ended_at;
  std::vector<std::uint64_t> members;  // fingerprints of the incarnations, ascending

  friend bool operator==(const Past&, const Past&) = default;
};
inline constexpr std::size_t kPastGenerationsMax = 16;
inline constexpr std::size_t kPastMembersMax = 4'096;  // in total; the oldest generations lose theirs first

struct Record {
  std::string name;
  Revision revision;      // increases with every change that a waiter can see
  Generation generation;  // 0: never entered
  State state = State::kWaiting;
  std::uint32_t quorum = 0;  // fixed by the first arrival of the generation
  std::vector<Arrival> arrivals;
  IncarnationId completed_by;  // if OPEN
  std::string reason;          // if SEVERED
  Instant now;
  Instant ended_at;
  std::vector<Past> past;  // newest first
  std::string graced_boot;

  friend bool operator==(const Record&, const Record&) = default;
};

struct Settings {
  Duration lease{60'000};
  Duration lease_max{3'600'000};
  Duration linger{600'000};
  std::size_t parties_max = 1'000;
  std::size_t arrivals_max = 4'000;  // incarnations of one generation
};

struct Enter {
  std::uint32_t quorum = 0;
  PartyName party;
  IncarnationId incarnation;
  Duration lease{0};  // 0: Settings::lease. Capped at Settings::lease_max
};
struct Await {
  Generation generation;
  IncarnationId incarnation;
};
// Accepted even if its N differs from the generation's.
struct Sever {
  std::uint32_t quorum = 0;
  PartyName party;
  IncarnationId incarnation;
  std::string reason;
};
// The process exits and no longer counts, unless its generation has finished.
struct Leave {
  IncarnationId incarnation;
};
// Expires leases. Every other command does this first.
struct Tick {};
// The daemon started, or the clock jumped: each live lease gets one full term, once per boot ID and lease. It must be
// first in its batch, because leases expire after it.
struct Grace {
  std::string boot;
};

using Command = std::variant<Enter, Await, Sever, Tick, Grace, Leave>;

struct Reply {
  // QUORUM_INVALID, QUORUM_MISMATCH, GENERATION_UNKNOWN, LEASE_LOST, PARTIES_LIMIT, INCARNATION_REUSED
  std::optional<Error> error;
  Generation generation;
  State state = State::kWaiting;
  std::uint32_t present = 0;  // distinct parties
  std::uint32_t quorum = 0;
  bool completed_by_you = false;  // for one incarnation of an OPEN generation
  std::string reason;

  friend bool operator==(const Reply&, const Reply&) = default;
};

struct Decision {
  Record record;
  std::vector<Reply> replies;      // one per command, with the generation's state at the end of the batch
  std::vector<Past> ended;         // every generation that ended in this batch, without its members
  std::optional<Instant> wake_at;  // the next instant at which a Tick changes something
  bool changed = false;            // the record differs from the one given: it must be committed before any reply
  std::string broken;              // the invariant that failed; if not empty, commit nothing
};

Decision step(Record record, std::span<const Command> commands, Instant now, const Settings& settings);

// Whether a party is waiting, or the generation finished less than Settings::linger ago.
bool is_live(const Record& record, Instant now, const Settings& settings);

// The distinct parties of the current generation, sorted by name.
std::vector<PartyName> parties(const Record& record);

// The reply for a waiter of `generation`, from the record's current state.
Reply view(const Record& record, Generation generation, const IncarnationId& incarnation);

// The same for a finished generation.
Reply view(const Past& past, const IncarnationId& incarnation);

inline constexpr std::uint64_t kRecordVersion = 2;

std::string encode(const Record& record);
// Errors: kDataLoss, reasons RECORD_NEWER, RECORD_OLDER (written before 0.1.0) and RECORD_CORRUPT.
Result<Record> decode(std::string_view bytes);

// The encoding used in replay files.
std::string encode(const Command& command);
Result<Command> decode_command(std::string_view bytes);

}  // namespace syzygy::barrier
