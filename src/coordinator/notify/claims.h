// claims.h - decides which of the daemons on a shared store sends a notification: one claims it for a limited time.
//
// The store has one record per receiver, with the newest kClaimsKept IDs. Not thread-safe.
#pragma once

#include <string>

#include "base/result.h"
#include "store/store.h"

namespace syzygy::notify {

inline constexpr std::size_t kClaimsKept = 1'000;

class Claims {
 public:
  // `mine` is this process's random ID.
  Claims(store::Store& store, std::string key, std::string mine)
      : store_(store), key_(std::move(key)), mine_(std::move(mine)) {}

  enum class Claim { kMine, kTheirs, kSent };
  // kMine: no other daemon sends it for `time`. Claiming again extends the claim.
  Result<Claim> claim(const std::string& id, Duration time);
  // Marks it as sent or abandoned.
  Result<void> settle(const std::string& id);

 private:
  Result<Claim> put(const std::string& id, Duration time, bool settled);

  store::Store& store_;
  std::string key_;
  std::string mine_;
};

}  // namespace syzygy::notify
