// schema_before.h - the schema on which a migration runs, for `split`.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/schema/schema.h"
#include "migration/source/checkpoints.h"
#include "migration/source/source.h"
#include "workflow/context.h"
#include "workflow/database_access.h"

namespace syzygy::workflow {

struct SchemaBefore {
  migration::Schema directory;                // from the earlier migrations; it determines the stages
  std::optional<migration::Schema> database;  // from --database, and the earlier migrations that it lacks
  bool is_settled = true;                     // as for run_split_guards()
  std::vector<migration::Analysis> effects;   // of the migration itself, for SQLite
};

// The repeatable migrations of a branch's base, which sort last but have run before the branch.
struct EarlierRepeatables {
  std::vector<migration::Migration> texts;
  std::size_t position = 0;  // of the branch's first migration
};

// The paths of those `migrations`, as written, of which the database's history has a step. Errors: those of the
// database.
Result<std::set<std::string>> files_in_history(const Context& context, std::vector<migration::Migration> migrations,
                                               DatabaseAccess::Applied where);

// Without `repeatables`, the directory's own show which objects may exist, but not what those depend on.
// REQUIRES: `migration` is an element of `migrations`. Errors: those of the database; SPLIT_REFUSED if that has applied
// the migration.
Result<SchemaBefore> schema_before(const Context& context, const std::vector<migration::Migration>& migrations,
                                   const migration::Migration& migration,
                                   migration::Checkpoints<migration::Schema>& checkpoints,
                                   const std::optional<EarlierRepeatables>& repeatables);

}  // namespace syzygy::workflow
