// replay.h - analyses a migration's statements and applies them to a schema. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

// One analysis per statement, with names qualified. `before` is the schema before the migration; `own` is
// Migration::schema.
std::vector<Analysis> analyses_of(Dialect dialect, const std::vector<Statement>& statements, const Schema& before,
                                  std::string_view own = {});

// Applies a migration to the schema and returns its analyses, with names qualified. An unreadable migration may have
// done anything and returns nothing; its error is reported when it is applied.
std::vector<Analysis> replay(Dialect dialect, const Result<std::vector<Statement>>& statements, Schema& schema,
                             std::string_view own = {});
// The same for PostgreSQL, with Schema::attachments().
std::vector<Analysis> replay_with_attachments(const Result<std::vector<Statement>>& statements, Schema& schema,
                                              std::string_view own = {});

}  // namespace syzygy::migration
