// recipes.h - the list of recipes. An action gets the first one that applies to it.
#pragma once

#include <array>

#include "migration/rewrite/recipes/recipe.h"

namespace syzygy::migration::recipes {

extern const Recipe kAddColumn, kDropColumn, kSetDefault, kDropDefault, kSetNotNull, kAddKey, kAddConstraint,
    kCreateIndex, kDropIndex, kChangeTypeInPlace, kChangeType, kRenameTable, kRenameColumn, kCleanRows, kFillColumns,
    kMoveToTable;

inline constexpr std::array kPostgresRecipes = {
    &kAddColumn,          // with a default, NOT NULL or constraints
    &kDropColumn,         // first lets new code omit it
    &kSetDefault,         // of a column that the migration adds
    &kDropDefault,        // likewise
    &kSetNotNull,         // through a validated CHECK
    &kAddKey,             // UNIQUE and PRIMARY KEY
    &kAddConstraint,      // CHECK and FOREIGN KEY
    &kCreateIndex,        // CONCURRENTLY
    &kDropIndex,          // likewise
    &kChangeTypeInPlace,  // where PostgreSQL keeps the table and its indexes
    &kChangeType,         // otherwise, through a converted copy
    &kRenameTable,        // through a view
    &kRenameColumn,       // through a copy
    &kCleanRows,          // an UPDATE or DELETE of what old code has written
    &kFillColumns,        // any other UPDATE
    &kMoveToTable,        // an INSERT that copies columns which are dropped
};

extern const Recipe kSqliteAddColumn, kSqliteDropColumn, kSqliteRename, kSqliteUniqueIndex;

// A change that needs a table rebuild is refused. A rebuild that the author wrote is kept unchanged (split.cpp).
inline constexpr std::array kSqliteRecipes = {&kSqliteAddColumn, &kSqliteDropColumn, &kSqliteRename,
                                              &kSqliteUniqueIndex};

}  // namespace syzygy::migration::recipes
