// sqlite.h - parses an SQLite URL, including the spellings of other tools, into a path and open options. Pure: it does
// not access the file.
#pragma once

#include <string>
#include <string_view>

#include "address/address.h"
#include "base/result.h"

namespace syzygy::address {

struct Sqlite {
  std::string path;
  // "sqlite:///app.db" is /app.db here, as in SQLite's own URIs and in most tools; in SQLAlchemy it is app.db.
  bool three_slashes = false;
  enum class Open { kCreate, kExisting, kReadOnly } open = Open::kCreate;  // ?mode=rwc, rw, ro
  Pairs pragmas;  // for the session, such as {"foreign_keys", "on"}; validated, so safe to put into SQL
};

// sqlite:PATH, sqlite://PATH, file:PATH (percent-encoded), each with ?mode=, SQLite's own options and the pragmas that
// drivers take. Errors: kInvalidArgument, reason DATABASE_URL_INVALID.
Result<Sqlite> read_sqlite(std::string_view url);

}  // namespace syzygy::address
