// newer_syntax.h - explains why PostgreSQL's grammar stops in a statement that may be valid elsewhere.
//
// Such a statement is never analysed. Naming the feature tells its author that it is no typing error. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace syzygy::migration {

struct NewerSyntax {
  int since = 0;          // PostgreSQL's major version
  std::string_view what;  // "REPACK"
};

// `stopped_at` comes from the parser's error. Nullopt if no syntax of a later version is recognised.
std::optional<NewerSyntax> newer_syntax(std::string_view statement, std::size_t stopped_at);

// Evidence that the statement is for MySQL or MariaDB, such as "ENGINE="; empty if there is none.
std::string_view sign_of_mysql(std::string_view statement);

}  // namespace syzygy::migration
