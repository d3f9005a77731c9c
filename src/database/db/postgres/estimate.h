// estimate.h - estimates the progress of a validation or table rewrite, which pg_stat_progress_* does not report.
//
// Another session derives the estimate from two side effects:
//  - A scan of a large table starts where a running scan is (synchronize_seqscans), so its first row shows which page
//    the statement is reading.
//  - During a rewrite neither the table nor its copy can be read, but the database grows by the size of the copy.
// Other scans and writes distort both, so the estimate is only displayed. No check waits for a lock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "db/pacing.h"
#include "db/postgres/session.h"

namespace syzygy::db {

class PostgresEstimate {
 public:
  struct Guess {
    std::string phase;  // "reading orders, estimated"
    double done = 0;    // of that table; below 1
  };

  explicit PostgresEstimate(int pid) : pid_(std::to_string(pid)) {}

  // The latest estimate. nullopt: no progress was seen, or this role lacks the privileges.
  std::optional<Guess> sample(PostgresSession& session);

 private:
  struct Trace {
    std::int64_t first = 0;  // in pages
    std::int64_t last = 0;
  };

  void follow_scan(PostgresSession& session, const std::string& table, std::int64_t pages);
  void follow_copy(PostgresSession& session, const std::string& table, std::int64_t pages);
  void guess(const std::string& phase, std::int64_t done, std::int64_t pages);

  std::string pid_;
  Deadline next_sample_{Duration{0}};
  std::map<std::string, Trace> scans_;  // by table
  std::optional<Trace> size_;           // of the database
  std::optional<Guess> guess_;
};

}  // namespace syzygy::db
