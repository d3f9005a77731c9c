// advice.h - explains an error from PostgreSQL, with a command that fixes it and works as printed.
//
// It queries the catalog, so the driver must be connected and outside a transaction. The advice is empty if it could
// add nothing to the server's message.
#pragma once

#include <string>
#include <vector>

#include "db/driver.h"

namespace syzygy::db {

// The GRANT statements that this role needs in order to use Syzygy's tables. Empty if it has every privilege.
Sql<std::vector<std::string>> missing_grants(Driver& db, const std::string& schema);

// For a role that only needs to read Syzygy's tables, and may not.
std::string advice_for_reader(Driver& db, const std::string& schema);

// For an error in Syzygy's own SQL. `limit_asked_for`: the URL sets statement_timeout.
std::string advice_on_own_query(Driver& db, const SqlError& error, const std::string& schema, bool limit_asked_for);

// For a statement of a migration. `atomic`: it ran in the step's transaction.
std::string advice_on_statement(Driver& db, const SqlError& error, const migration::Analysis& analysis, bool atomic,
                                bool limit_asked_for);

// "a; b", for one line.
std::string joined(const std::vector<std::string>& statements);

}  // namespace syzygy::db
