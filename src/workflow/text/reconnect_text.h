// reconnect_text.h - what to reconnect after a step has changed a result type. Pure.
#pragma once

#include <span>
#include <string>

#include "migration/plan/plan.h"

namespace syzygy::workflow {

// One line; empty if the step changes no declared type. It replays the directory up to a step that may change one.
std::string reconnect_text(std::span<const migration::Migration> directory, const migration::PlannedStep& step);

}  // namespace syzygy::workflow
