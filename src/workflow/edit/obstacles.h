// obstacles.h - whether earlier statements may remove what the guard of a split objects to. Pure.
#pragma once

#include <span>

#include "migration/sql/analysis.h"

namespace syzygy::workflow {

// Whether these statements leave alone everything that a guard objects to.
bool leaves_obstacles(std::span<const migration::Analysis> statements);

}  // namespace syzygy::workflow
