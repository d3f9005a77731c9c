// database_errors.h - the messages of PostgreSQL and SQLite that may be shown outside the applier's own output.
//
// Each is a template (phrase.h) that must match a whole primary message. In a new one, put {*} at the first part that
// can be a value: a row can contain any text, including the rest of the template.
#pragma once

#include <span>
#include <string_view>

namespace syzygy::api {

struct DatabaseError {
  std::string_view sql_state;  // empty: SQLite, or a message that has several
  std::string_view phrase;
};

std::span<const DatabaseError> known_database_errors();

}  // namespace syzygy::api
