// working_catalog.h - a database's catalog, under the names that the pending migrations use for its objects.
//
// A migration::Schema takes an unqualified name for one in `public`, whereas the server follows its search path.
#pragma once

#include <string>
#include <vector>

#include "workflow/database_access.h"

namespace syzygy::workflow {

// `pending` selects among the first of `migrations`. Errors: those of DatabaseAccess::catalog().
Result<LiveSchema> working_catalog(const Context& context, const std::string& url,
                                   const std::vector<migration::Migration>& migrations,
                                   const std::vector<bool>& pending);

}  // namespace syzygy::workflow
