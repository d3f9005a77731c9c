#include "base/database_errors.h"

#include "base/phrase.h"

namespace syzygy {
namespace {

constexpr DatabaseError kDatabaseErrors[] = {
    // PostgreSQL: constraints
    {"23502", R"(null value in column "{quoted}" of relation "{quoted}" violates not-null constraint)"},
    {"23502", R"(column "{quoted}" of relation "{quoted}" contains null values)"},
    {"23502", "domain {name} does not allow null values"},
    {"23503", R"(insert or update on table "{quoted}" violates foreign key constraint "{quoted}")"},
    {"23503", R"(update or delete on table "{quoted}" violates foreign key constraint "{quoted}" on table "{quoted}")"},
    {"23505", R"(duplicate key value violates unique constraint "{quoted}")"},
    {"23505", R"(could not create unique index "{quoted}")"},
    {"23514", R"(new row for relation "{quoted}" violates check constraint "{quoted}")"},
    {"23514", R"(new row for relation "{quoted}" violates partition constraint)"},
    {"23514", R"(check constraint "{quoted}" of relation "{quoted}" is violated by some row)"},
    {"23514", R"(partition constraint of relation "{quoted}" is violated by some row)"},
    {"23514", R"(no partition of relation "{quoted}" found for row)"},
    {"23514", R"(value for domain {name} violates check constraint "{quoted}")"},
    {"23P01", R"(conflicting key value violates exclusion constraint "{quoted}")"},
    {"23P01", R"(could not create exclusion constraint "{quoted}")"},
    // PostgreSQL: values
    {"21000", "more than one row returned by a subquery used as an expression"},
    {"22001", "value too long for type {type}"},
    {"22003", "numeric field overflow"},
    {"22003", "smallint out of range"},
    {"22003", "integer out of range"},
    {"22003", "bigint out of range"},
    {"22008", "date/time field value out of range: {*}"},
    {"22012", "division by zero"},
    {"22021", "invalid byte sequence for encoding {*}"},
    {"22P02", "invalid input syntax for type json"},
    {"22P02", "invalid input value for enum {name}: {*}"},
    {"22P02", "malformed array literal: {*}"},
    {"22P02", "invalid input syntax for type integer: {*}"},
    {"22P02", "invalid input syntax for type bigint: {*}"},
    {"22P02", "invalid input syntax for type numeric: {*}"},
    {"22P02", "invalid input syntax for type boolean: {*}"},
    {"22P02", "invalid input syntax for type uuid: {*}"},
    {"22007", "invalid input syntax for type date: {*}"},
    {"22007", "invalid input syntax for type timestamp: {*}"},
    {"22007", "invalid input syntax for type timestamp with time zone: {*}"},
    {"", "invalid input syntax for type {type}: {*}"},
    {"55P04", "unsafe use of new value {*}"},
    // PostgreSQL: the schema and the statement
    {"0A000", "cannot alter type of a column used by a view or rule"},
    {"2BP01", "cannot drop {name} {name} because other objects depend on it"},
    {"2BP01", "cannot drop {name} {name} of table {name} because other objects depend on it"},
    {"2BP01", "cannot drop constraint {name} on table {name} because other objects depend on it"},
    {"3F000", R"(schema "{quoted}" does not exist)"},
    {"3F000", "no schema has been selected to create in"},
    {"42601", "syntax error at end of input"},
    {"42601", "syntax error at or near {*}"},
    {"42701", R"(column "{quoted}" of relation "{quoted}" already exists)"},
    {"42701", R"(column "{quoted}" specified more than once)"},
    {"42702", R"(column reference "{quoted}" is ambiguous)"},
    {"42703", R"(column "{quoted}" does not exist)"},
    {"42703", "column {name} does not exist"},
    {"42703", R"(column "{quoted}" of relation "{quoted}" does not exist)"},
    {"42703", R"(column "{quoted}" referenced in foreign key constraint does not exist)"},
    {"42704", R"(type "{quoted}" does not exist)"},
    {"42704", R"(index "{quoted}" does not exist)"},
    {"42704", R"(role "{quoted}" does not exist)"},
    {"42704", R"(constraint "{quoted}" of relation "{quoted}" does not exist)"},
    {"42704", R"(trigger "{quoted}" for table "{quoted}" does not exist)"},
    {"42710", R"(type "{quoted}" already exists)"},
    {"42710", R"(role "{quoted}" already exists)"},
    {"42710", R"(extension "{quoted}" already exists)"},
    {"42710", R"(constraint "{quoted}" for relation "{quoted}" already exists)"},
    {"42710", R"(trigger "{quoted}" for relation "{quoted}" already exists)"},
    {"42710", "enum label {*}"},
    {"42723", R"(function "{quoted}" already exists with same argument types)"},
    {"42804", R"(column "{quoted}" cannot be cast automatically to type {type})"},
    {"42804", R"(column "{quoted}" is of type {type} but expression is of type {type})"},
    {"42804", R"(default for column "{quoted}" cannot be cast automatically to type {type})"},
    {"42804", R"(foreign key constraint "{quoted}" cannot be implemented)"},
    {"42830", R"(there is no unique constraint matching given keys for referenced table "{quoted}")"},
    {"42846", "cannot cast type {type} to {type}"},
    {"42883", "function {type} does not exist"},
    {"42883", "operator does not exist: {*}"},
    {"42P01", R"(relation "{quoted}" does not exist)"},
    {"42P01", R"(table "{quoted}" does not exist)"},
    {"42P01", R"(view "{quoted}" does not exist)"},
    {"42P01", R"(sequence "{quoted}" does not exist)"},
    {"42P06", R"(schema "{quoted}" already exists)"},
    {"42P07", R"(relation "{quoted}" already exists)"},
    {"42P16", R"(multiple primary keys for table "{quoted}" are not allowed)"},
    {"", R"(extension "{quoted}" is not available)"},
    // PostgreSQL: privileges, transactions and resources
    {"25001", "{type} cannot run inside a transaction block"},
    {"25006", "cannot execute {type} in a read-only transaction"},
    {"2D000", "invalid transaction termination"},
    {"40001", "could not serialize access due to concurrent update"},
    {"40P01", "deadlock detected"},
    {"40P01", "deadlock detected {()}"},
    {"42501", "permission denied for {name} {name}"},
    {"42501", R"(permission denied to create extension "{quoted}")"},
    {"42501", "must be owner of {name} {name}"},
    {"42501", R"(new row violates row-level security policy for table "{quoted}")"},
    {"42501", R"(query would be affected by row-level security policy for table "{quoted}")"},
    {"53100", "could not extend file {*}"},
    {"53200", "out of shared memory"},
    {"54000", "index row size {*}"},
    {"55006", R"(cannot ALTER TABLE "{quoted}" because it has pending trigger events)"},
    {"55P03", "canceling statement due to lock timeout"},
    {"55P03", "canceling statement due to lock timeout {()}"},
    {"55P03", R"(could not obtain lock on relation "{quoted}")"},
    {"57014", "canceling statement due to statement timeout"},
    {"57014", "canceling statement due to user request"},
    {"57P01", "terminating connection due to administrator command"},
    {"", "out of memory"},
    // SQLite
    {"", "no such table: {name}"},
    {"", "no such column: {name}"},
    {"", R"(no such column: "{quoted}")"},
    {"", "no such index: {name}"},
    {"", "no such function: {name}"},
    {"", "table {name} already exists"},
    {"", R"(table "{quoted}" already exists)"},
    {"", "index {name} already exists"},
    {"", "table {name} has no column named {name}"},
    {"", "duplicate column name: {name}"},
    {"", "NOT NULL constraint failed: {name}"},
    {"", "UNIQUE constraint failed: {type}"},
    {"", "CHECK constraint failed: {name}"},
    {"", "CHECK constraint failed: {*}"},
    {"", "FOREIGN KEY constraint failed"},
    {"", "Cannot add a NOT NULL column with default value NULL"},
    {"", "Cannot add a column with non-constant default"},
    {"", "Cannot add a UNIQUE column"},
    {"", "datatype mismatch"},
    {"", "incomplete input"},
    {"", "near {*}"},
    {"", "unrecognized token: {*}"},
    {"", "malformed JSON"},
    {"", "database is locked"},
    {"", "database is locked {()}"},
    {"", "database or disk is full"},
    {"", "attempt to write a readonly database"},
};

constexpr std::size_t kReleasedErrors = 129;  // the first of that list

// The CLI joins the fields of a PostgreSQL error into one line.
std::string_view primary_message(std::string_view line) {
  for (const std::string_view label : {" DETAIL: ", " HINT: ", " CONTEXT: "}) line = line.substr(0, line.find(label));
  return line.substr(0, line.find_last_not_of(". ") + 1);
}

// The author of RAISE EXCEPTION chooses the text, so it can resemble any template.
bool was_raised(std::string_view message) { return message.contains(" at RAISE"); }

std::optional<FilteredError> match_database_error(std::span<const DatabaseError> templates, std::string_view line) {
  const std::string severity = line.starts_with("ERROR: ") ? "ERROR: " : "";
  const std::string_view primary = primary_message(line.substr(severity.size()));
  for (const DatabaseError& error : templates) {
    if (const auto kept = match_whole(error.phrase, primary)) return FilteredError{severity + *kept, error.sql_state};
  }
  return std::nullopt;
}

}  // namespace

std::span<const DatabaseError> known_database_errors() { return kDatabaseErrors; }

std::optional<FilteredError> filter_database_error(std::string_view message, std::string_view sql_state) {
  constexpr std::string_view kRaiseException = "P0001";
  if (was_raised(message) || sql_state == kRaiseException) return std::nullopt;
  return match_database_error(known_database_errors(), message.substr(0, message.find('\n')));
}

std::optional<FilteredError> filter_released_database_error(std::string_view line) {
  if (was_raised(line)) return std::nullopt;
  return match_database_error(known_database_errors().first(kReleasedErrors), line);
}

bool is_sql_state(std::string_view text) {
  return text.size() == 5 && text.find_first_not_of("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == std::string_view::npos;
}

}  // namespace syzygy
