// hidden_columns.h - finds the columns of a live database that the Rails initializer hides from a release, although its
// migrations do not explain them. A plugin's own migration task adds such columns.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "capture/rails.h"
#include "db/driver.h"
#include "migration/plan/plan.h"

namespace syzygy::capture {

struct HiddenColumn {
  std::string table;  // as the list names it
  migration::ObjectName relation;
  std::string name;
};

// The columns that the listed tables have in addition, sorted. Only reads. Errors: those of the connection.
Result<std::vector<HiddenColumn>> read_hidden_columns(db::Driver& db, const ListedColumns& listed);

// Without those that belong to the previous release, or to a change in progress. `remaining` has every pending step.
std::vector<HiddenColumn> unexplained_among(std::vector<HiddenColumn> hidden,
                                            const std::vector<migration::Migration>& directory,
                                            const migration::MigrationPlan& remaining);

}  // namespace syzygy::capture
