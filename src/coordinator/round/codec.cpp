#include "round/codec.h"

#include <algorithm>

#include "base/reasons.h"
#include "round/annex.h"
#include "round/fields.h"

namespace syzygy::round {
namespace {

constexpr std::uint64_t kEventVersion = 3;  // 2: of resynchronisation; 3: of votes and the release gate
// 2: memories; 3: who began a step; 4: excuses of known names; 5: votes; 6: the applier's activity;
// 7: release sets; 8: the gate before each step; 9: the terms of a vote; 10: a step of only indexes
constexpr std::uint64_t kCommandVersion = 10;

std::unexpected<Error> corrupt(std::string_view what) {
  return failure(ErrorCode::kDataLoss, "RECORD_CORRUPT",
                 "a stored " + std::string(what) +
                     " is malformed; restore the store from a backup, or delete the store if no migration is running");
}

// The bytes of one versioned value.
template <class T>
std::string encode_versioned(std::uint64_t version, const T& value) {
  Writer out;
  out.number(version);
  write_fields(out, value, version);
  return std::move(out).bytes();
}

template <class T>
Result<T> decode_versioned(std::string_view what, std::uint64_t version, std::string_view bytes) {
  Decoder decoder{.in = Reader(bytes)};
  const std::uint64_t found = decoder.in.number();
  if (decoder.in.ok() && found > version) {
    return failure(ErrorCode::kDataLoss, reasons::kRecordNewer,
                   "a stored " + std::string(what) + " has version " + std::to_string(found) +
                       ", but this daemon reads up to " + std::to_string(version) +
                       "; upgrade this daemon to the version that wrote it");
  }
  T value;
  decoder.version = found;
  decoder.get(value);
  if (!decoder.in.ok() || !decoder.in.at_end() || found == 0) return corrupt(what);
  return value;
}

template <std::size_t I = 0>
Result<Command> decode_alternative(std::uint64_t index, Decoder& decoder) {
  if constexpr (I < std::variant_size_v<Command>) {
    if (index != I) return decode_alternative<I + 1>(index, decoder);
    std::variant_alternative_t<I, Command> value;
    decoder.get(value);
    if (!decoder.in.ok() || !decoder.in.at_end()) return corrupt("command");
    return Command{std::move(value)};
  } else {
    return corrupt("command");
  }
}

bool needs_version_6(const Record& record) {
  const auto of_member = [](const Member& member) { return member.unattended || member.accepts_prefix; };
  const auto of_round = [&](const Round& round) {
    return round.hold_until != Instant{} || round.prefix > 0 || std::ranges::any_of(round.members, of_member);
  };
  const auto of_presence = [](const auto& entry) { return entry.second.silent_since != Instant{}; };
  const ReleaseGate& gate = record.gate;
  return *record.catalog != ReleaseCatalog{} || !record.ballots.empty() || record.archived || gate.opened ||
         gate.unreported || gate.paused || !gate.compatible.empty() || !gate.rejected.empty() ||
         gate.rejections_ended != Instant{} || gate.expire_after.count() != 0 || gate.expiry_from != Instant{} ||
         std::ranges::any_of(record.rounds, of_round) || (record.past && of_round(*record.past)) ||
         std::ranges::any_of(record.guests, of_member) || std::ranges::any_of(gate.presences.all(), of_presence);
}

// The lowest version that can represent the record.
std::uint64_t version_of(const Record& record) {
  if (needs_version_6(record)) return 6;
  const auto active = [](const Round& round) { return round.progress && round.progress->activity; };
  if (std::ranges::any_of(record.rounds, active) || (record.past && active(*record.past))) return 5;
  const auto of_unknown_stage = [](const Step& step) { return step.stage == Stage::kUnknown; };
  const auto has_one = [&](const Round& round) { return std::ranges::any_of(round.plan.steps, of_unknown_stage); };
  const auto voted = [](const Member& member) {
    return member.vote_until != Instant{} || member.voted_since != Instant{} || member.absent ||
           !member.reason.empty() || member.hold.count() != 0;
  };
  const auto gated = [&](const Round& round) {
    return !round.tolerates.empty() || !round.gate_opened.empty() || std::ranges::any_of(round.members, voted);
  };
  if (record.gate != ReleaseGate{} || std::ranges::any_of(record.rounds, gated) ||
      (record.past && gated(*record.past)) || std::ranges::any_of(record.guests, voted)) {
    return 4;
  }
  return std::ranges::any_of(record.rounds, has_one) || (record.past && has_one(*record.past)) ? 3 : 2;
}

std::uint64_t version_of(const Event& event) { return event.kind > EventKind::kResyncEnded ? 3 : 2; }

// Each command is also written in its lowest version, because daemons of different versions identify a repeated request
// by these bytes.
std::uint64_t command_version(const auto&) { return 3; }
std::uint64_t command_version(const Vote&) { return 5; }
std::uint64_t command_version(const Attend&) { return 5; }
std::uint64_t command_version(const RegisterRelease&) { return 7; }
std::uint64_t command_version(const BeginStep& begin) { return begin.only_indexes ? 10 : 8; }
std::uint64_t command_version(const Progressed& progressed) { return progressed.activity ? 6 : 3; }
std::uint64_t command_version(const RejectedReport& rejected) { return rejected.address.empty() ? 7 : 8; }

std::uint64_t command_version(const SetTarget& set) {
  if (set.archive) return 7;
  return set.known_only ? 4 : 3;
}

std::uint64_t command_version(const Join& join) {
  if (join.deployed || join.fixed_expiry) return 9;
  const bool lists = join.manifest || (join.snapshot && join.snapshot->applied);
  if (lists || join.unattended || join.accepts_prefix || join.pre_deploy) return 7;
  const bool has_history = join.snapshot && (!join.snapshot->standing.empty() || join.snapshot->standing_all);
  return join.vote_for.count() != 0 || join.hold.count() != 0 || has_history ? 5 : 3;
}

std::uint64_t command_version(const SetGate& set) {
  if (!set.confirm_backfill.empty() || set.compatible_scope == CompatibleScope::kAppliedSteps) return 8;
  const bool declares = !set.compatible.empty() || set.compatible_scope != CompatibleScope::kKnownSteps;
  return set.confirm_unreported || set.close || set.pause || set.expire_after || declares ? 7 : 5;
}

std::uint64_t version_of(const Command& command) {
  return std::visit([](const auto& c) { return command_version(c); }, command);
}

}  // namespace

std::string encode(const Record& record) {
  const Record packed = pack_annex(record);
  return encode_versioned(version_of(packed), packed);
}

Result<Record> decode(std::string_view bytes) {
  auto record = decode_versioned<Record>("record", kRecordVersion, bytes);
  const std::uint64_t version = Reader(bytes).number();
  if (record && version > 1 && version != version_of(*record)) return corrupt("record");
  if (record && !unpack_annex(*record)) return corrupt("record");
  return record;
}

std::string encode(const Event& event) { return encode_versioned(version_of(event), event); }
Result<Event> decode_event(std::string_view bytes) {
  auto event = decode_versioned<Event>("event", kEventVersion, bytes);
  if (event && (Reader(bytes).number() > 2) != (version_of(*event) > 2)) return corrupt("event");
  return event;
}

std::string encode(const Command& command) {
  const std::uint64_t version = version_of(command);
  Writer out;
  out.number(version);
  out.number(command.index());
  std::visit([&](const auto& c) { write_fields(out, c, version); }, command);
  return std::move(out).bytes();
}

Result<Command> decode_command(std::string_view bytes) {
  Decoder decoder{.in = Reader(bytes)};
  decoder.version = decoder.in.number();
  if (decoder.version < 3 || decoder.version > kCommandVersion) return corrupt("command");
  auto command = decode_alternative(decoder.in.number(), decoder);
  if (command && decoder.version != version_of(*command)) return corrupt("command");
  return command;
}

}  // namespace syzygy::round
