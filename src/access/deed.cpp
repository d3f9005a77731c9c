#include "access/deed.h"

#include "base/encoding.h"
#include "base/sha256.h"

namespace syzygy::access {
namespace {

constexpr std::uint64_t kDeedVersion = 1;

}  // namespace

std::string encode(const Deed& deed) {
  Writer out;
  out.number(kDeedVersion);
  out.number(deed.sequence);
  out.string(deed.before);
  out.signed_number(deed.at.ms);
  for (const std::string* text :
       {&deed.what, &deed.identity, &deed.address, &deed.actor, &deed.target, &deed.reason, &deed.detail}) {
    out.string(*text);
  }
  out.number(deed.revision);
  out.number(deed.answers);
  return std::move(out).bytes();
}

Result<Deed> decode_deed(std::string_view bytes) {
  Reader in(bytes);
  Deed deed;
  const bool known = in.number() == kDeedVersion;
  deed.sequence = in.number();
  deed.before = in.string();
  deed.at = Instant{in.signed_number()};
  for (std::string* text :
       {&deed.what, &deed.identity, &deed.address, &deed.actor, &deed.target, &deed.reason, &deed.detail}) {
    *text = in.string();
  }
  deed.revision = in.number();
  deed.answers = in.number();
  if (known && in.ok() && in.at_end()) return deed;
  return failure(ErrorCode::kDataLoss, "AUDIT_DAMAGED",
                 "Cannot read an audit log entry: it is damaged, or was written by a newer syzygyd.");
}

std::string hash_of(const Deed& deed) { return sha256_hex(encode(deed)); }

std::string ChainCheck::next(const Deed& deed) {
  const std::string name = "entry " + std::to_string(deed.sequence);
  std::string wrong;
  if (count_ > 0 && deed.sequence != last_ + 1) {
    wrong = name + " follows entry " + std::to_string(last_) + ": the entries between them are missing";
  } else if (count_ > 0 && deed.before != hash_) {
    wrong = name + " does not match the hash of entry " + std::to_string(last_) + ": one of the two was changed";
  }
  if (count_++ == 0) first_ = deed.sequence;
  last_ = deed.sequence;
  hash_ = hash_of(deed);
  return wrong;
}

std::string ChainCheck::end(std::uint64_t last, const std::string& hash) const {
  if (last_ != last) {
    return "the log records entry " + std::to_string(last) + " as its newest but ends with entry " +
           std::to_string(last_) + ": the newest entries are missing";
  }
  if (count_ > 0 && hash_ != hash) return "entry " + std::to_string(last_) + ", the newest, was changed";
  if (first_ > 1 && count_ < kDeedsKept) {
    return "the log starts at entry " + std::to_string(first_) + " but has fewer than the " +
           std::to_string(kDeedsKept) + " entries that are retained: the oldest entries are missing";
  }
  return {};
}

}  // namespace syzygy::access
