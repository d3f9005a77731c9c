// shared_commit.h - the advice for a slow change of rows that must not leave its transaction. Pure.
#pragma once

#include <string>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// Set if a trigger, routine or view of the same transaction relies on the current statement, so that batches or a
// migration of its own would let the application in between. Otherwise empty.
std::string advice_for_shared_commit(const Subject& subject);

}  // namespace syzygy::migration
