// expiry.h - after how long a silent instance counts as ended: the target's own setting, or else the daemon's default.
//
// The default is copied into Annex::default_expiry, so that every reader of the record agrees on it. Pure.
#pragma once

#include <span>

#include "round/command.h"
#include "round/draft.h"

namespace syzygy::round {

// 0: never.
Duration expiry_of(const Record& record);

// Updates the record's copy of the default, after these commands.
void adopt_default_expiry(Draft& draft, std::span<const Command> commands);

}  // namespace syzygy::round
