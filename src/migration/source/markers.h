// markers.h - reads Syzygy's markers: line comments that begin with "-- syzygy:".
//
// A marker counts only as an SQL comment, not inside a string or function body. An unknown marker is an error, and so
// is another tool's directive (goose, dbmate, Atlas), which would otherwise be silently ignored.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/plan.h"
#include "base/result.h"
#include "migration/source/source.h"
#include "migration/sql/dialect.h"

namespace syzygy::migration {

struct Marked {
  Script up;  // the whole file if it has no down section
  std::optional<Script> down;
  std::size_t down_line = 0;
  std::optional<std::vector<StepId>> depends;  // as written
  std::size_t depends_line = 0;
};

struct MarkerOptions {
  std::string_view tool;       // the tool whose directives are allowed, such as "goose"
  std::size_t first_line = 1;  // of the text in its file
  bool sqlx = false;           // honour sqlx's leading "-- no-transaction"
};

// `text` as read_text() gives it. Errors: MIGRATIONS_BAD_MARKER, MIGRATIONS_FORMAT, with file and line.
Result<Marked> read_markers(Dialect dialect, std::string_view text, std::string_view path,
                            const MarkerOptions& options = {});

// Whether a PostgreSQL script has -- syzygy:allow-filtered-rows.
bool allows_filtered_rows(const Script& script);
// The same for -- syzygy:no-copy.
bool forbids_copies(const Script& script);

// The result, or on error a script that carries the error in `cannot_run`.
Marked or_cannot_run(Result<Marked> read, std::string_view path);

}  // namespace syzygy::migration
