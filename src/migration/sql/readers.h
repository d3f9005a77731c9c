// readers.h - the statement readers of each dialect. Other code calls read_meaning().
#pragma once

#include <string_view>
#include <vector>

#include "migration/sql/meaning.h"
#include "migration/sql/statements.h"

namespace syzygy {

// Action::part of a setting that ends with its transaction.
inline constexpr std::string_view kSetLocal = "LOCAL";
// Action::type of a temporary table that is dropped at commit.
inline constexpr std::string_view kEndsAtCommit = "ON COMMIT DROP";

Meaning read_postgres(std::string_view statement);  // from the parse tree
std::vector<Meaning> read_postgres(const std::vector<Statement>& statements);
Meaning read_sqlite(std::string_view statement);  // from the tokens

}  // namespace syzygy
