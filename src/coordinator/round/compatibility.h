// compatibility.h - whether a release can run on the target's current schema, as far as the daemon knows it. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "round/round.h"
#include "round/step_state.h"

namespace syzygy::round {

struct Compatibility {
  // In the order in which they are checked.
  enum class Kind : std::uint8_t {
    kUnknownHistory,   // no client has listed the target's history, or the applier of `step` was lost
    kUnknownRelease,   // no client has listed the release's migrations
    kChecksumDiffers,  // a different migration is applied under the ID of one that the release ships
    kLacksApplied,     // it lacks an applied step that is not pre-deploy, or one that is being applied
    kNeedsPending,     // it ships a step that is not applied and not known to be post-deploy
    kCompatible,
  };
  Kind kind = Kind::kCompatible;
  StepId step;  // with kCompatible: one that the release lacks, and that only changed indexes; empty if there is none
  StepState state = StepState::kApplied;  // of a step that the release lacks
  ReleaseName name = {};                  // of a release that lacks a step, if the daemon knows one

  [[nodiscard]] bool is_broken() const { return kind == Kind::kChecksumDiffers || kind == Kind::kLacksApplied; }
};

Compatibility compatibility(const Record& record, const ReleaseName& release);
// If `release` is known to have this manifest, its declarations count. Otherwise, every release that has it needs one.
Compatibility compatibility(const Record& record, const Manifest& manifest, const ReleaseName& release = {});
// Against a history that was just read from the database. Without a daemon, pass an empty record.
Compatibility compatibility(const Record& record, const Manifest& manifest, std::span<const ListedStep> history,
                            const ReleaseName& release = {});

// How a declaration names a text of a repeatable migration that has run. The key of a pending step has a checksum, so
// this does not let the text pass the gate a second time.
inline StepKey key_of_applied_text(const StepId& text) { return {text, ""}; }

// One sentence without a full stop. `subject` is "release v41", for example.
std::string describe(const Compatibility& compatibility, const std::string& subject);

}  // namespace syzygy::round
