// search_path.h - qualifies the names in a migration with the schemas that they resolve to.
//
// Setting search_path or creating a temporary table changes what names mean: CREATE uses the first schema of the path,
// and other names are looked up in order. A name left unqualified is in `public`. Each migration starts with the
// default path. If the tool's settings name a schema, it precedes `public`, and unknown names belong to it. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"

namespace syzygy::migration {

// `before` is the schema before the migration; `own` is Migration::schema.
void qualify(Dialect dialect, std::vector<Analysis>& migration, const Schema& before, std::string_view own = {});

}  // namespace syzygy::migration
