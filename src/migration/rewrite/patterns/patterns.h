// patterns.h - the list of patterns. Each sees the statements as the earlier ones have left them.
#pragma once

#include <array>

#include "migration/rewrite/patterns/pattern.h"

namespace syzygy::migration {

extern const Pattern kNoOps, kGuardedBlocks, kConditionalColumns, kConditionalTables, kAbsentDrops, kLateDefinitions,
    kRenamedIndexes, kPostponedRenames, kKeptKeys, kEnumReplacement, kRecreatedIndexes, kDisabledTriggers,
    kReplacedIndexes;

inline constexpr std::array kPatterns = {
    &kNoOps,               // a column's type, default or nullability, restated
    &kGuardedBlocks,       // DO blocks that only test for existence
    &kConditionalColumns,  // ADD COLUMN IF NOT EXISTS
    &kConditionalTables,   // CREATE TABLE IF NOT EXISTS
    &kAbsentDrops,         // DROP IF EXISTS of what no migration has made
    &kLateDefinitions,     // of a table into which columns move
    &kRenamedIndexes,      // recreated around a column's rename, which must not have moved yet
    &kPostponedRenames,    // behind the statements that use the new name
    &kKeptKeys,            // recreated around a type change
    &kEnumReplacement,     // as ORMs remove a value
    &kRecreatedIndexes,    // under the same name
    &kDisabledTriggers,    // around a fill
    &kReplacedIndexes,     // recreated around a type change, which kEnumReplacement may have written
};

}  // namespace syzygy::migration
