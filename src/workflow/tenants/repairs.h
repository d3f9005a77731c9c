// repairs.h - what the commands that repair a database must also check if it has tenants.
#pragma once

#include <string>

#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// For `history adopt` in all tenants: a new, empty one must still get its migrations. Error: SCHEMA_EMPTY.
Result<void> check_has_tables(const Migrations& tenant, const std::string& url);

// A copy's own name is unique only in its database. Error COPY_AMBIGUOUS: `name` is that of copies in several.
Result<void> check_copy_name_unique(const Context& lead, const std::string& name);

}  // namespace syzygy::workflow
