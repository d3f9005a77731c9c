#include "access/audit_entry.h"

#include "base/encoding.h"
#include "base/sha256.h"

namespace syzygy::access {
namespace {

constexpr std::uint64_t kAuditEntryVersion = 1;

}  // namespace

std::string encode(const AuditEntry& entry) {
  Writer out;
  out.number(kAuditEntryVersion);
  out.number(entry.sequence);
  out.string(entry.before);
  out.signed_number(entry.at.ms);
  for (const std::string* text :
       {&entry.what, &entry.identity, &entry.address, &entry.actor, &entry.target, &entry.reason, &entry.detail}) {
    out.string(*text);
  }
  out.number(entry.revision);
  out.number(entry.answers);
  return std::move(out).bytes();
}

Result<AuditEntry> decode_audit_entry(std::string_view bytes) {
  Reader in(bytes);
  AuditEntry entry;
  const bool known = in.number() == kAuditEntryVersion;
  entry.sequence = in.number();
  entry.before = in.string();
  entry.at = Instant{in.signed_number()};
  for (std::string* text :
       {&entry.what, &entry.identity, &entry.address, &entry.actor, &entry.target, &entry.reason, &entry.detail}) {
    *text = in.string();
  }
  entry.revision = in.number();
  entry.answers = in.number();
  if (known && in.ok() && in.at_end()) return entry;
  return failure(ErrorCode::kDataLoss, "AUDIT_DAMAGED",
                 "Cannot read an audit log entry: it is damaged, or was written by a newer syzygyd. If a newer syzygyd "
                 "has used this store, upgrade this one.");
}

std::string hash_of(const AuditEntry& entry) { return sha256_hex(encode(entry)); }

std::string ChainCheck::next(const AuditEntry& entry) {
  const std::string name = "entry " + std::to_string(entry.sequence);
  std::string wrong;
  if (count_ > 0 && entry.sequence != last_ + 1) {
    wrong = name + " follows entry " + std::to_string(last_) + ": the entries between them are missing";
  } else if (count_ > 0 && entry.before != hash_) {
    wrong = name + " does not match the hash of entry " + std::to_string(last_) + ": one of the two was changed";
  }
  if (count_++ == 0) first_ = entry.sequence;
  last_ = entry.sequence;
  hash_ = hash_of(entry);
  return wrong;
}

std::string ChainCheck::end(std::uint64_t last, const std::string& hash) const {
  if (last_ != last) {
    return "the log records entry " + std::to_string(last) + " as its newest but ends with entry " +
           std::to_string(last_) + ": the newest entries are missing";
  }
  if (count_ > 0 && hash_ != hash) return "entry " + std::to_string(last_) + ", the newest, was changed";
  if (first_ > 1 && count_ < kAuditEntriesKept) {
    return "the log starts at entry " + std::to_string(first_) + " but has fewer than the " +
           std::to_string(kAuditEntriesKept) + " entries that are retained: the oldest entries are missing";
  }
  return {};
}

}  // namespace syzygy::access
