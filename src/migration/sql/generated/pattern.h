// pattern.h - matches PostgreSQL text against a pattern, token by token.
//
// `migrate` and `lint` use this to recognise SQL that `split` wrote, even after a formatter or a reviewer has changed
// its whitespace, comments, keyword case or dollar-quote tag. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

// The text that each placeholder matched, as written.
using Captures = std::map<std::string, std::string, std::less<>>;

// A placeholder such as {table} matches one or more tokens with balanced parentheses and no semicolon. A placeholder
// that occurs twice must match the same tokens both times. A final semicolon is optional. The work is linear in the
// length of `text`: a match that would need more backtracking is reported as no match.
std::optional<Captures> match_sql(std::string_view text, std::string_view pattern);

// Matches the body of a PL/pgSQL DO statement.
std::optional<Captures> match_do_block(std::string_view statement, std::string_view body_pattern);

// The value of a captured string literal; nullopt if the capture is anything else.
std::optional<std::string> literal_value(std::string_view capture);

}  // namespace syzygy::migration
