// unnoticed_steps.h - finds the steps that change no statement's result: they only validate a constraint that an
// earlier step has added, or build, rename or drop indexes that are not unique. A release that lacks such a step still
// works, so the step does not rule out a rollback. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/plan/plan.h"

namespace syzygy::migration {

struct TakenIndex {
  ObjectName name;
  bool may_be_missing = false;  // an earlier statement of the step creates it
};

struct TouchedIndexes {
  std::vector<TakenIndex> taken;  // that the step drops or renames
  std::set<std::string> created;  // the names that it gives to indexes
};

// The step is unnoticed if none of the taken indexes is unique. nullopt if it is not in any case.
std::optional<TouchedIndexes> indexes_if_unnoticed(const PlannedStep& step);

// Judges the taken indexes by the earlier migrations, for want of a catalog. PostgreSQL only.
bool is_unnoticed(const PlannedStep& step, const std::vector<Migration>& directory);

}  // namespace syzygy::migration
