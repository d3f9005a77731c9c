// audit_entry.h - an entry of the audit log. Each entry holds the hash of the previous one, so gaps and changes are
// detectable.
//
// An operator command writes two entries: the request, which is durable before the command runs, and the result, whose
// `answers` refers to the request. A request without a result was interrupted; the target's history shows whether it
// took effect. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace syzygy::access {

struct AuditEntry {
  std::uint64_t sequence = 0;  // starts at 1, without gaps
  std::string before;          // hash_of() the previous entry; empty in the first
  Instant at;                  // the store's time
  std::string what;            // "sever", "resolve", "set-target", "gate", "leave", "break-glass"; "done", "refused"
  std::string identity;        // authenticated name; empty for an unnamed token or no token
  std::string address;         // the caller's network address
  std::string actor;           // --actor; not verified
  std::string target;
  std::string reason;          // the caller's reason; for "refused", the error message
  std::string detail;          // the object: a round, party or process
  std::uint64_t revision = 0;  // the target's revision after the command
  std::uint64_t answers = 0;   // for "done" and "refused": the sequence of the request

  friend bool operator==(const AuditEntry&, const AuditEntry&) = default;
};

inline constexpr std::uint64_t kAuditEntriesKept = 50'000;  // the newest; older ones are dropped

std::string encode(const AuditEntry& entry);
Result<AuditEntry> decode_audit_entry(std::string_view bytes);
std::string hash_of(const AuditEntry& entry);  // SHA-256 of encode(), hexadecimal

// Verifies the hash chain. Pass the entries in order, oldest first.
class ChainCheck {
 public:
  // Returns a description of the problem, which names the entry; empty if the entry is valid.
  std::string next(const AuditEntry& entry);
  // Checks both ends of the chain, given the sequence and hash that the log records for its newest entry.
  [[nodiscard]] std::string end(std::uint64_t last, const std::string& hash) const;

  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] std::uint64_t last() const { return last_; }
  [[nodiscard]] const std::string& hash() const { return hash_; }

 private:
  std::uint64_t count_ = 0;
  std::uint64_t first_ = 0;
  std::uint64_t last_ = 0;
  std::string hash_;
};

}  // namespace syzygy::access
