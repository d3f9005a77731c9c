// bodies.h - what a migration does through the views that it reads and the routines that it calls. Pure.
#pragma once

#include <span>
#include <vector>

#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"
#include "migration/sql/statements.h"

namespace syzygy {

// The analyses, with the actions of those views and routines appended, as far as migrations define them. The appended
// actions on rows have the detail kReadInBody. Their object is the view or routine itself where it is not known what
// that reads: for a SQLite view, and for a routine that writes more than literal rows. `before` is the schema before
// the migration.
std::vector<Analysis> with_bodies(Dialect dialect, std::span<const Statement> statements,
                                  std::vector<Analysis> analyses, const Schema& before);

}  // namespace syzygy
