// patterns.h - the list of patterns. Each sees the statements as the earlier ones have left them.
#pragma once

#include <array>

#include "migration/rewrite/patterns/pattern.h"

namespace syzygy::migration {

extern const Pattern kSubcommands, kNullDefaults, kNoOps, kTemporaryDefaults, kKeyIndexDrops, kGuardedBlocks,
    kConditionalColumns, kConditionalTables, kAbsentDrops, kLateDefinitions, kRenamedIndexes, kPostponedRenames,
    kKeptKeys, kEnumReplacement, kViewIndexDrops, kRecreatedIndexes, kDisabledTriggers, kReplacedIndexes;

// These run first, and write what frameworks spell in different ways in one way. See choose/spelling.h.
inline constexpr std::array kSpellings = {
    &kSubcommands,        // of one ALTER TABLE
    &kNullDefaults,       // ADD COLUMN ... DEFAULT NULL
    &kNoOps,              // a column's type, default or nullability, restated
    &kTemporaryDefaults,  // changed above the UPDATE that fills the column
    &kKeyIndexDrops,      // DROP INDEX IF EXISTS after the drop of its key
};

inline constexpr std::array kPatterns = {
    &kGuardedBlocks,       // DO blocks that only test for existence
    &kConditionalColumns,  // ADD COLUMN IF NOT EXISTS
    &kConditionalTables,   // CREATE TABLE IF NOT EXISTS
    &kAbsentDrops,         // DROP IF EXISTS of what no migration has made
    &kLateDefinitions,     // of a table into which columns move
    &kRenamedIndexes,      // recreated around a column's rename, which must not have moved yet
    &kPostponedRenames,    // behind the statements that use the new name
    &kKeptKeys,            // recreated around a type change
    &kEnumReplacement,     // as ORMs remove a value
    &kViewIndexDrops,      // before the drop of their materialized view
    &kRecreatedIndexes,    // under the same name
    &kDisabledTriggers,    // around a fill
    &kReplacedIndexes,     // recreated around a type change, which kEnumReplacement may have written
};

}  // namespace syzygy::migration
