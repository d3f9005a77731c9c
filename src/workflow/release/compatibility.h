// compatibility.h - whether a release can run on the history in --database, by the daemon's rules (round/).
#pragma once

#include <string>

#include "workflow/daemon/calls.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// The answer of a daemon that knows nothing else, except that only steps with a stage hint count as pending. `release`
// names the manifest in the text, and may be empty. Pure.
v1::Compatibility compatibility_of(const v1::Manifest& manifest, const v1::AppliedSteps& applied,
                                   const std::string& release);

// The daemon's answer for that history, which also covers running migrations and the operators' declarations. If it
// gives none within two seconds or by `until`, that of compatibility_of().
v1::Compatibility compatibility_at_daemon(const Context& context, Client& client, const v1::Manifest& manifest,
                                          const v1::AppliedSteps& applied, const std::string& release,
                                          BootTime until = BootTime::max());

// The same as compatibility_of(). Before it reports a missing migration, it asks the target's daemon, which holds the
// operators' declarations, for at most two seconds. Only then does it call `connect`.
v1::Compatibility compatibility_with_history(const Context& context, const v1::Manifest& manifest,
                                             const v1::AppliedSteps& applied, const std::string& release,
                                             const Connect& connect);

// The answer's text, followed by what to do about it.
std::string compatibility_text(const Config& config, const v1::Compatibility& answer);

}  // namespace syzygy::workflow
