// no_ops.h - removes the statements that change nothing about a column.
//
// Knex and Sequelize restate a column's default, nullability and type whenever one of them changes. Pure.
#pragma once

#include <vector>

#include "migration/rewrite/restate.h"

namespace syzygy::migration {

// Removes those that change nothing according to the earlier migrations and, if it is known, the database. Keeps the
// comments, and at least one statement. Returns whether it removed any.
bool remove_no_ops(const SplitDraft& draft, std::vector<Restated>& statements);

}  // namespace syzygy::migration
