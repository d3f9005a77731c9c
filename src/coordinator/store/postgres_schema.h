// postgres_schema.h - the PostgreSQL store's schema, its migrations and its statements.
//
// The table meta holds the schema version. Each migration is one transaction that first tries a lock, without waiting,
// and checks the version, so any number of daemons may start at once. Every response includes the version, and a daemon
// stops using a schema that is newer than it supports.
#pragma once

#include <string>

#include "base/result.h"
#include "store/postgres_session.h"

namespace syzygy::store::pg {

inline constexpr int kSchemaVersion = 1;

// Custom SQLSTATEs.
inline constexpr const char* kStateHistory = "SZ001";  // message "CHANGE LAST": that change's revisions do not increase
inline constexpr const char* kStateVersion = "SZ002";  // message "VERSION": the schema has another version
inline constexpr const char* kStateBusy = "SZ003";     // another daemon is migrating the schema
inline constexpr const char* kStateMoved = "SZ004";    // another daemon has migrated the schema

// Selects the store's schema if the URL names none. `syzygy migrate` keeps its fence in the same default schema, so
// whichever of the two comes second uses another one.
Result<void> choose_schema(Address& address);

// Brings the schema to kSchemaVersion.
Result<void> migrate(Session& session, const Address& address);

// Converts a failure to the Error that the store returns.
Error error_of(const Failure& failure, const Address& address);
Error store_newer(const Address& address, const std::string& version);

// The NOTIFY channel.
std::string channel_of(const std::string& schema);
// The advisory lock of a record, or of the migrations (an empty key).
std::int64_t lock_of(const std::string& schema, std::string_view key);

// Every result row starts with the schema version, the epoch, the server's time in milliseconds, and "on" if the server
// is read-only. A query that finds nothing still returns one row, with its other columns empty.
struct Statements {
  explicit Statements(const std::string& schema);
  Statement now;       // ()
  Statement load;      // (key in hex) -> epoch, counter, commit, bytes in hex
  Statement load_all;  // (array of keys in hex) -> as load, one row per key
  Statement scan;      // (from, to, limit; keys in hex) -> key in hex, epoch, counter, commit
  Statement since;     // (counter, limit) -> as scan, for records with a higher counter
  Statement history;   // (key in hex, after, limit) -> revision, bytes in hex
  // Parameters: see postgres.cpp. Returns one outcome letter per change (c, x or b), the comma-separated counters, and
  // a comma-separated item per x: EPOCH:COUNTER:COMMIT:BYTES with the bytes in hex, or empty.
  Statement commit;
};

}  // namespace syzygy::store::pg
