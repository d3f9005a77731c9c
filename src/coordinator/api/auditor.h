// auditor.h - the service's interface to the audit log, which the daemon keeps in its store.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "access/audit_entry.h"
#include "base/result.h"

namespace syzygy::api {

class Auditor {
 public:
  virtual ~Auditor() = default;

  // Fills in the entry's sequence number, time and hash, makes it durable, and passes the number to `done`. Never
  // blocks. `done` may be empty; otherwise it is called exactly once, immediately or on another thread.
  using Recorded = std::function<void(Result<std::uint64_t>)>;
  virtual void record(access::AuditEntry entry, Recorded done) = 0;

  struct Page {
    std::vector<access::AuditEntry> entries;
    std::uint64_t last = 0;  // the sequence number of the log's newest entry
    std::string hash;        // of that entry
  };
  // Oldest first. Blocks on the store.
  virtual Result<Page> read(std::uint64_t after, std::size_t limit) = 0;
};

}  // namespace syzygy::api
