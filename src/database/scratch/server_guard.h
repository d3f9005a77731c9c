// server_guard.h - keeps a migration from changing anything on the scratch server outside the temporary database.
//
// Reading the SQL is not enough, because a DO block or a function can build any statement. Each statement therefore
// runs in a subtransaction, which is rolled back if it has changed a row of the shared catalogs that belongs neither to
// the temporary database nor to a role that this run created. What cannot run in a transaction, such as ALTER SYSTEM or
// DROP DATABASE, fails there without effect. Belongs to the session's thread.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>

#include "db/postgres/session.h"

namespace syzygy::scratch {

// Marks the roles that a run has created. They cannot log in.
inline constexpr std::string_view kOwnRoleComment = "temporary role of syzygy verify";

// SQL that creates the guard's functions.
std::string guard_functions();

// A query that creates and marks the role unless it exists or has a reserved name. It returns whether it did.
std::string create_role_call(std::string_view role);

// False: the statement changed something outside, and was rolled back. An error leaves an open transaction usable.
db::Sql<bool> run_confined(db::PostgresSession& session, std::string_view statement, const std::stop_token& stop);

}  // namespace syzygy::scratch
