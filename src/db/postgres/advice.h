// advice.h - what stands behind a refusal of PostgreSQL's, and the command that helps, whole: it can be typed
// as it is printed.
//
// It asks the database's own catalogue, through a driver that is connected and in no transaction. Where nothing better
// is known than the server's words, the advice is empty.
#pragma once

#include <string>
#include <vector>

#include "db/driver.h"

namespace syzygy::migration {

// What this role lacks on the schema in which Syzygy keeps its tables, for all that a run does there, as statements
// that give it. Empty: nothing.
Sql<std::vector<std::string>> missing_on_ours(Driver& db, const std::string& schema);

// About a call of ours that was refused. `limit_asked_for`: a statement_timeout is the wish of the address.
std::string advice_on_ours(Driver& db, const SqlError& error, const std::string& schema, bool limit_asked_for);

// About a statement of a migration. `atomic`: it ran in the step's transaction.
std::string advice_on_statement(Driver& db, const SqlError& error, const Meaning& meaning, bool atomic,
                                bool limit_asked_for);

// "a; b", for one line.
std::string joined(const std::vector<std::string>& statements);

}  // namespace syzygy::migration
