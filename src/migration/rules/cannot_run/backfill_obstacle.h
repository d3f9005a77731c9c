// backfill_obstacle.h - what the migrations show about a statement that is to run in batches. Pure.
#pragma once

#include <string>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// Why the applier would refuse to run the subject's statement in batches, and what to do. Empty if it may not refuse.
std::string backfill_obstacle(const Subject& subject);

}  // namespace syzygy::migration
