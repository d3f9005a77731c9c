// statistics.h - reads pg_stat_statements and pg_stat_activity of one PostgreSQL server, for one database.
//
// It only reads, and locks no table of the application. An object belongs to one thread. The texts that it returns are
// not scrubbed. Errors: those of connecting, and DATABASE_STATISTICS_UNAVAILABLE, whose message has the commands that
// fix it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "db/driver.h"
#include "workload/workload.h"

namespace syzygy::workload {

struct StatementEntry {
  std::string role;  // empty if it was dropped
  std::uint64_t calls = 0;
  std::string stamp;      // as in Use
  bool top_level = true;  // false: run by a function, and counted because of track = all
  EntryId id;
  Instant since = {};  // it was not created earlier; exact from PostgreSQL 17
};

// A statement that is running, is the last one of an open transaction, or has started since the previous reading.
struct SessionStatement {
  std::string role;
  std::string text;
  // Set if the text is cut short or refers to an earlier statement (EXECUTE, FETCH): the relations that it has locked.
  std::vector<std::string> locked;
};

struct StatisticsReading {
  int server_version = 0;
  std::string role;      // of this connection
  std::string instance;  // differs between servers, and after a restart
  std::string schema;    // of the extension, quoted
  Instant at = {};       // by the server's clock, before the entries were read
  std::string last_reset;
  Instant reset_at = {};  // the same, in milliseconds
  std::uint64_t evictions = 0;
  std::map<std::string, StatementEntry> entries;  // by a key that is unique on this server
  std::vector<SessionStatement> sessions;         // except Syzygy's
  bool follows = false;                           // it is a standby that streams from another server
  std::vector<std::string> standbys;              // those that stream from this one: "db-2 at 10.0.0.2"
};

class ServerStatistics {
 public:
  // The primary, then options.replicas. Reads the URLs, without connecting.
  static Result<std::vector<ServerStatistics>> open(const std::string& url, const db::TargetOptions& options);

  [[nodiscard]] std::string describe() const { return db_->describe(); }
  [[nodiscard]] db::Driver& driver() { return *db_; }

  // Connects if necessary. Reads no texts of entries, which is much cheaper for the server.
  Result<StatisticsReading> read();
  // The texts of those entries. One that the server has lost is absent. REQUIRES: read() has succeeded.
  Result<std::map<std::string, std::string>> texts(const std::vector<std::string>& keys);

 private:
  explicit ServerStatistics(std::unique_ptr<db::Driver> db) : db_(std::move(db)) {}

  Result<void> check_setup(StatisticsReading& reading);

  std::unique_ptr<db::Driver> db_;
  std::string schema_;                  // of the extension, quoted
  std::string last_read_ = "infinity";  // by the server's clock
};

// A description of the standbys that stream from the servers, if they are more than the replicas among the servers.
// Otherwise "". The first reading is the primary's.
std::string unnamed_replicas(const std::vector<const StatisticsReading*>& readings);

}  // namespace syzygy::workload
