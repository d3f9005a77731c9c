// database_errors.h - the messages of PostgreSQL and SQLite that may be shown outside the applier's own output.
//
// Each is a template (phrase.h) that must match a whole primary message. In a new one, put {*} at the first part that
// can be a value: a row can contain any text, including the rest of the template. Add it at the end of the list. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace syzygy {

inline constexpr std::string_view kErrorOmitted =
    "the error text is omitted because it may contain row data; see the applier's output or the database's log";
inline constexpr std::string_view kSeeFullError = "For the full error, see the applier's output or the database's log.";

struct DatabaseError {
  std::string_view sql_state;  // empty: SQLite, or a message that has several
  std::string_view phrase;
};

std::span<const DatabaseError> known_database_errors();

struct FilteredError {
  std::string kept;            // the primary message without its values
  std::string_view sql_state;  // of its template
};

// nullopt: nothing of the message may be shown. `sql_state` may be empty.
std::optional<FilteredError> filter_database_error(std::string_view message, std::string_view sql_state);
// For redaction.h, whose results must not change: one line, and only the templates of 0.8.0's request digest.
std::optional<FilteredError> filter_released_database_error(std::string_view line);

bool is_sql_state(std::string_view text);

}  // namespace syzygy
