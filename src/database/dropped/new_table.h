// new_table.h - the keys and views of a table that a restore creates. The old release needs them from its first query,
// and the newer release does not know them.
//
// Call these inside the CopySession::write() that gives the table its name. What the server refuses is left out, and
// recreate_dependents() then reports it.
#pragma once

#include <string>

#include "dropped/description.h"
#include "dropped/session.h"

namespace syzygy::dropped {

// The primary key, unique constraints and indexes, exclusion constraints, and a replica identity that uses one. A key
// whose name is taken gets another. `table` is SQL; under another name than the original's, it gets only the primary
// key.
db::Sql<void> recreate_keys(CopySession& session, const Copy& copy, const std::string& table);

// The plain views whose names are free, and that read only the table or each other. A view of another table could
// bypass the row security that this has been given since.
db::Sql<void> recreate_own_views(CopySession& session, const Copy& copy);

}  // namespace syzygy::dropped
