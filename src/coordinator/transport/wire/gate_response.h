// gate_response.h - the release gate, the regions and the compatibility of releases, as messages. Pure.
#pragma once

#include "base/time.h"
#include "round/compatibility.h"
#include "round/round.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::wire {

// Sets the round's `gate` if the gate applies to it.
void write_gate(const round::Record& record, const round::Round& r, Instant now, v1::Round* message);
// Sets the target's fields about instances, regions and the operators' gate settings.
void write_gate(const round::Record& record, Instant now, v1::Target* message);

// `release` is the name to use in the text; it may be empty.
v1::CheckReleaseResponse to_check_response(const round::Compatibility& compatibility, const std::string& release,
                                           bool used_applied = false);

}  // namespace syzygy::wire
