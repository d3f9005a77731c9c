// newer_syntax.h - recognises syntax from later versions where PostgreSQL 15's grammar stops.
//
// Such a statement is valid, so it is rewritten into PostgreSQL 15 syntax with the same effect on the schema and on
// application code, and analysed in that form. If there is no equivalent, the result names the feature instead. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

struct NewerSyntax {
  int since = 0;          // PostgreSQL's major version
  std::string_view what;  // "MERGE ... RETURNING"
  std::string older;      // the rewritten statement, for analysis only; empty if there is no equivalent
  // The index of the ALTER TABLE subcommand whose SET DEFAULT represents SET EXPRESSION.
  std::optional<std::size_t> sets_expression = {};
};

// `stopped_at` and `message` come from the parser's error. Nullopt if no newer syntax is recognised.
std::optional<NewerSyntax> newer_syntax(std::string_view statement, std::size_t stopped_at, std::string_view message);

// Evidence that the statement is for MySQL or MariaDB, such as "ENGINE="; empty if there is none.
std::string_view sign_of_mysql(std::string_view statement);

}  // namespace syzygy::migration
