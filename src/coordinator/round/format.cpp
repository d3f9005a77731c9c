#include "round/format.h"

#include <algorithm>
#include <string>

namespace syzygy::round {
namespace {

struct Feature {
  std::string_view name;
  std::size_t format = kOldestFormat;
};

// The newest feature that a command asks for.
struct FeatureOf {
  Feature operator()(const Join& join) const {
    if (join.unattended) return {"--unattended", kFormatOfReleaseSets};
    if (join.vote_for.count() > 0) return {"--vote", kFormatOfGate};
    if (join.hold.count() > 0) return {"--hold", kFormatOfGate};
    if (join.plan && std::ranges::count(join.plan->steps, Stage::kUnknown, &Step::stage) > 0) {
      return {"a migration of unknown stage", kFormatOfUnknownStages};
    }
    return {};
  }
  Feature operator()(const SetGate& set) const {
    if (set.pause.value_or(false)) return {"presence gate --pause", kFormatOfReleaseSets};
    if (set.expire_after.value_or(Duration{0}).count() > 0)
      return {"presence gate --expire-after", kFormatOfReleaseSets};
    if (set.confirm_unreported) return {"presence confirm-gone --unreported", kFormatOfReleaseSets};
    if (!set.compatible.empty()) return {"presence compatible", kFormatOfReleaseSets};
    return {"the release gate", kFormatOfGate};
  }
  Feature operator()(const SetTarget& set) const {
    return set.archive.value_or(false) ? Feature{"target archive", kFormatOfReleaseSets} : Feature{};
  }
  Feature operator()(const Vote& /*vote*/) const { return {"a vote", kFormatOfGate}; }
  Feature operator()(const Attend& /*attend*/) const { return {"a sidecar's report", kFormatOfGate}; }
  Feature operator()(const auto& /*command*/) const { return {}; }
};

void fit_round(Round& round, std::size_t format) {
  round.hold_until = Instant{};
  if (format < kFormatOfActivity && round.progress) round.progress->activity.reset();
  if (format < kFormatOfGate) round.tolerates.clear();
}

}  // namespace

Error format_too_old(std::string_view feature, std::size_t needed, std::size_t format) {
  return {ErrorCode::kFailedPrecondition,
          "FORMAT_TOO_OLD",
          std::string(feature) + " needs store format " + std::to_string(needed) +
              ", but the daemon's store stays at " + std::to_string(format) +
              " so that older daemons can read it; once every syzygyd of that store is upgraded, run: syzygyd store "
              "upgrade --store URL",
          {{"format", std::to_string(format)}, {"needed", std::to_string(needed)}},
          std::nullopt};
}

std::optional<Error> exceeds_format(const Command& command, std::size_t format) {
  const Feature feature = std::visit(FeatureOf{}, command);
  if (feature.format <= format) return std::nullopt;
  return format_too_old(feature.name, feature.format, format);
}

void fit_to_format(Record& record, std::size_t format) {
  if (format >= kFormatOfReleaseSets) return;
  if (record.gate.opened) record.gate.opened->annexed = true;
  if (format < kFormatOfGate) record.gate = {};
  for (Round& round : record.rounds) fit_round(round, format);
  if (record.past) fit_round(*record.past, format);
}

}  // namespace syzygy::round
