// postgres_support.h - the oldest major version of PostgreSQL that is supported and tested, as a target and as a store.
#pragma once

namespace syzygy {

// An older server is reported, not refused. A test compares this with the manual and with scripts/checks.sh.
inline constexpr int kOldestSupportedPostgres = 15;

}  // namespace syzygy
