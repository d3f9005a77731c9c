#include "notify/claims.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/encoding.h"

namespace syzygy::notify {
namespace {

constexpr std::uint64_t kClaimsVersion = 1;
constexpr int kClaimTries = 20;

struct Claimed {
  std::string id;
  std::string by;
  Instant until;
  bool settled = false;
};

std::string encoded(const std::vector<Claimed>& all) {
  Writer out;
  out.number(kClaimsVersion);
  out.number(all.size());
  for (const Claimed& one : all) {
    out.string(one.id);
    out.string(one.by);
    out.signed_number(one.until.ms);
    out.boolean(one.settled);
  }
  return std::move(out).bytes();
}

// An unreadable record is treated as empty, so a notification may be sent twice.
std::vector<Claimed> decoded(const std::string& bytes) {
  Reader in(bytes);
  std::vector<Claimed> all;
  if (in.number() != kClaimsVersion) return all;
  const std::uint64_t count = in.count(kClaimsKept);
  for (std::uint64_t i = 0; i < count && in.ok(); ++i) {
    Claimed one;
    one.id = in.string();
    one.by = in.string();
    one.until = Instant{in.signed_number()};
    one.settled = in.boolean();
    all.push_back(std::move(one));
  }
  if (!in.ok()) all.clear();
  return all;
}

}  // namespace

Result<Claims::Claim> Claims::claim(const std::string& id, Duration time) { return put(id, time, false); }

Result<void> Claims::settle(const std::string& id) {
  SYZYGY_TRY(put(id, Duration{0}, true));
  return {};
}

Result<Claims::Claim> Claims::put(const std::string& id, Duration time, bool settled) {
  for (int i = 0; i < kClaimTries; ++i) {
    const auto loaded = SYZYGY_TRY(store_.load(key_));
    const auto now = SYZYGY_TRY(store_.now());
    std::vector<Claimed> all = loaded ? decoded(loaded->bytes) : std::vector<Claimed>();
    const auto found = std::ranges::find(all, id, &Claimed::id);
    if (found != all.end()) {
      if (found->settled) return Claim::kSent;
      if (found->by != mine_ && found->until > now && !settled) return Claim::kTheirs;
      *found = Claimed{id, mine_, now + time, settled};
    } else {
      if (all.size() >= kClaimsKept) all.erase(all.begin());
      all.push_back(Claimed{id, mine_, now + time, settled});
    }
    store::Change change;
    change.key = key_;
    if (loaded) change.expected = loaded->version;
    change.bytes = encoded(all);
    change.hint = false;
    const auto done = SYZYGY_TRY(store_.commit({&change, 1}));
    // After an unknown commit, the next iteration reloads the record and finds the claim or not.
    if (done.front().outcome == store::CommitOutcome::kCommitted) return Claim::kMine;
  }
  return failure(ErrorCode::kUnavailable, "STORE_BUSY",
                 "too many concurrent writes to the notification claims; retrying");
}

}  // namespace syzygy::notify
