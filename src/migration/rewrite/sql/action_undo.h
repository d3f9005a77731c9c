// action_undo.h - the undo of one action, for the recipes and for the statements that they leave unchanged. Pure.
//
// An undo removes only what the action has added and what cannot hold a write of its own. Anything else is an obstacle.
#pragma once

#include <cstdint>
#include <string>

#include "migration/schema/schema.h"
#include "migration/source/steps_file.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

// Whether the new release may rely on what an undo removes.
enum class Reliance : std::uint8_t { kNone, kNewRelease };

// `statement` has no last semicolon.
Undo removal(const std::string& statement, Reliance reliance);
Undo index_removal(const ObjectName& index, ConstraintKind kind);
Undo constraint_removal(const ObjectName& table, const std::string& name, ConstraintKind kind);

// For an action that cannot be taken back.
Undo obstacle_in(const Action& action);
Undo obstacle_in_block();

// `before` is the schema before the migration.
Undo reversal_of(const Action& action, const Schema& before);

}  // namespace syzygy::migration
