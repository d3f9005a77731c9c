// rerun_safety.h - whether an UPDATE or DELETE is known to change nothing if it runs again at once. Pure.
//
// sql/uses/second_run.h judges the statement's shape. This adds what the schema knows: views, routines, triggers,
// generated columns and cascades, through which a statement may read its own result.
#pragma once

#include <optional>
#include <string>

#include "migration/schema/schema.h"
#include "migration/sql/editing/update_text.h"

namespace syzygy::migration::recipes {

// Why a second run may build on the first, as n = n + 1 would. Empty if it cannot. `change` is the statement's only
// action, and `update` its text if it is a plain UPDATE.
std::string why_not_rerunnable(const std::string& statement, const Action& change,
                               const std::optional<UpdateText>& update, const Schema& schema);

}  // namespace syzygy::migration::recipes
