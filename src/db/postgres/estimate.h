// estimate.h - how far a statement is of which pg_stat_progress_* tells nothing: a validation, a copy.
//
// Guessed from another session, by two traces that such work leaves:
//  - A scan of a large table begins where another one stands (synchronize_seqscans), so the first row that we are given
//    says which page the statement reads.
//  - A table that is written anew cannot be read, and its copy cannot be seen; but the database grows by it.
// Others who scan or write blur both. The answer is for people: nothing is decided by it. No look waits for a lock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "db/pacing.h"
#include "db/postgres/session.h"

namespace syzygy::migration {

class PostgresEstimate {
 public:
  struct Guess {
    std::string phase;  // "reading orders, estimated"
    double done = 0;    // of that table; below 1
  };

  explicit PostgresEstimate(int pid) : pid_(std::to_string(pid)) {}

  // The newest guess. nullopt: nothing was seen to move, or this role may not look.
  std::optional<Guess> look(PostgresSession& session);

 private:
  struct Trace {
    std::int64_t first = 0;  // in pages
    std::int64_t last = 0;
  };

  void follow_scan(PostgresSession& session, const std::string& table, std::int64_t pages);
  void follow_copy(PostgresSession& session, const std::string& table, std::int64_t pages);
  void guess(const std::string& phase, std::int64_t done, std::int64_t pages);

  std::string pid_;
  Deadline next_look_{Duration{0}};
  std::map<std::string, Trace> scans_;  // by table
  std::optional<Trace> size_;           // of the database
  std::optional<Guess> guess_;
};

}  // namespace syzygy::migration
