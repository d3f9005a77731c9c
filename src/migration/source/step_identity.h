// step_identity.h - the IDs and checksums under which a history records the steps of a steps file. Pure.
//
// The first step has its migration's ID, so a client that knows nothing of steps takes the migration for a changed one,
// and never runs it. The checksum tells that row from one of the original. Both forms are stored: never change them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace syzygy::migration {

inline constexpr std::string_view kStepInfix = "+step";

// "0042" for the first step, then "0042+step2".
StepId step_id(const StepId& migration, std::size_t number);
// Any other ID is returned as it is.
StepId migration_id(const StepId& step);
bool is_later_step(const StepId& id);
// Whether `step` is the migration or step `id`, or a later step of that migration.
bool belongs_to(const StepId& step, const StepId& id);

struct StepChecksum {
  std::string source;  // the first digits of the original's checksum
  std::size_t number = 0;
  std::size_t count = 0;
};

// 64 hexadecimal digits. Only `text` determines the half that same_file() compares, so a step stays the same while the
// steps after it are corrected.
std::string step_checksum(std::string_view text, const StepChecksum& step);
// nullopt for the checksum of an ordinary migration.
std::optional<StepChecksum> read_step_checksum(std::string_view content);
// Whether `content` is the checksum of a step that was generated from the text with the checksum `original`.
bool is_step_of(std::string_view content, std::string_view original);

}  // namespace syzygy::migration
