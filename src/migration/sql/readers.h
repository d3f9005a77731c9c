// readers.h - how each dialect's statements are read; read_meaning() is the door.
#pragma once

#include <string_view>
#include <vector>

#include "migration/sql/meaning.h"
#include "migration/sql/statements.h"

namespace syzygy {

// Action::note of a function that RETURNS trigger: nothing but a trigger can call it.
inline constexpr std::string_view kTriggerFunction = "TRIGGER FUNCTION";

// Action::note of ENABLE and FORCE ROW LEVEL SECURITY.
inline constexpr std::string_view kSecuresRows = "turns row level security on";

// Action::note of SET EXPRESSION, which changes how a generated column is computed; its kind is kSetDefault.
inline constexpr std::string_view kSetsExpression = "SET EXPRESSION";

// Action::note of statements that have no kind of their own. A comment's table is `other`, its column in `columns`.
inline constexpr std::string_view kResetsAll = "RESET ALL";
inline constexpr std::string_view kDefaultPrivileges = "DEFAULT PRIVILEGES";
inline constexpr std::string_view kCommentsColumn = "COMMENT ON COLUMN";

// Action::note of an INSERT ... SELECT FROM the same table.
inline constexpr std::string_view kReadsItself = "FROM ITSELF";
// Of one that only adds rows, and reads none for it: VALUES.
inline constexpr std::string_view kSpellsRows = "VALUES";
// Of a SELECT that calls nextval() or setval().
inline constexpr std::string_view kMovesSequence = "MOVES SEQUENCE";
// Of what a body reads: one kSelect for each relation, with the words of its query in `columns`.
inline constexpr std::string_view kReadsInBody = "READ IN A BODY";
// Of ALTER FUNCTION ... SECURITY DEFINER.
inline constexpr std::string_view kRunsAsOwner = "SECURITY DEFINER";
// Of a REVOKE that takes the rights themselves, not only their GRANT OPTION.
inline constexpr std::string_view kRevokes = "revokes rights";

// Action::part of a setting that ends with its transaction.
inline constexpr std::string_view kSetLocal = "LOCAL";
// Action::type of a temporary table that does.
inline constexpr std::string_view kEndsAtCommit = "ON COMMIT DROP";

Meaning read_postgres(std::string_view statement);  // from the parse tree
std::vector<Meaning> read_postgres(const std::vector<Statement>& statements);
Meaning read_sqlite(std::string_view statement);  // from the tokens

}  // namespace syzygy
