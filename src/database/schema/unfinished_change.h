// unfinished_change.h - looks in PostgreSQL's catalog for signs that a migration with steps is half finished.
//
// Another tool's table lists such a migration from its first step on, and a dump shows nothing of its steps. So before
// a migration is recorded on that evidence, the database itself is asked. A sign counts only if no later statement can
// explain it. A pending step that only changes rows leaves none.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "db/driver.h"
#include "migration/source/order.h"

namespace syzygy::schema {

using MigrationIds = std::set<StepId, migration::IdOrder>;

struct UnfinishedChange {
  std::string sign;                                 // "column fax of table users still exists"
  const migration::Migration* migration = nullptr;  // in the directory, if the sign shows which one
};

// A trigger, column or constraint that `split` adds for the duration of a release, on a table of this directory. The
// steps of the migrations that are not in `settled` may still need theirs.
db::Sql<std::optional<UnfinishedChange>> find_helper(db::Driver& db, const std::vector<migration::Migration>& directory,
                                                     const MigrationIds& settled);

// A change of one of the migrations `finished` that the database lacks. `applied` are all that have begun.
db::Sql<std::optional<UnfinishedChange>> find_missing_change(db::Driver& db,
                                                             const std::vector<migration::Migration>& directory,
                                                             const MigrationIds& finished, const MigrationIds& applied);

}  // namespace syzygy::schema
