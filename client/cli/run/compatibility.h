// compatibility.h - decides from a database's history whether a release can run on it, without the daemon. Pure.
#pragma once

#include <string>

#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

// The answer that CheckRelease would give, except that only steps with a stage hint count as pending. `release` names
// the manifest in the text, and may be empty.
v1::Compatibility compatibility_of(const v1::Manifest& manifest, const v1::AppliedSteps& applied,
                                   const std::string& release);

// The answer's text, followed by what to do about it.
std::string compatibility_text(const v1::Compatibility& answer);

}  // namespace syzygy::cli
