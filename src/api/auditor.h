// auditor.h - where the service writes down what operators do; the daemon keeps it in its store.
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

  // Makes the entry durable (its sequence, time and hash are filled in), then says which it became. Never blocks;
  // `done` is called exactly once, on a thread of its own or at once, and may be empty.
  using Recorded = std::function<void(Result<std::uint64_t>)>;
  virtual void record(access::AuditEntry entry, Recorded done) = 0;

  struct Page {
    std::vector<access::AuditEntry> entries;
    std::uint64_t last = 0;  // the newest of the log
    std::string hash;        // of that one
  };
  // Oldest first. Blocks on the store.
  virtual Result<Page> read(std::uint64_t after, std::size_t limit) = 0;
};

}  // namespace syzygy::api
