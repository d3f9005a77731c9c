// format.h - serving a store whose other daemons may be older (PROTOCOL.md, "Record formats"). Pure.
//
// No record exceeds Settings::format. What a lower format cannot hold is left out if the daemons of that format did
// without it, and refused if the caller asked for it.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "round/command.h"

namespace syzygy::round {

inline constexpr std::size_t kOldestFormat = 2;
inline constexpr std::size_t kFormatOfUnknownStages = 3;
inline constexpr std::size_t kFormatOfGate = 4;
inline constexpr std::size_t kFormatOfActivity = 5;
inline constexpr std::size_t kFormatOfReleaseSets = 6;

// kFailedPrecondition FORMAT_TOO_OLD. `feature` is the subject of its message.
Error format_too_old(std::string_view feature, std::size_t needed, std::size_t format);

// The refusal of a command that asks for more than the format holds.
std::optional<Error> exceeds_format(const Command& command, std::size_t format);

// Removes what a step has derived and the format cannot hold.
void fit_to_format(Record& record, std::size_t format);

}  // namespace syzygy::round
