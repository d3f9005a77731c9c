// parking.h - the registry of waiting calls, so that shutdown or a revoked token can end them.
//
// Thread-safe. After close(), a new call is ended immediately.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "transport/wire/bearer.h"

namespace syzygy::transport {

class Parked {
 public:
  // Ends the call with that error, if nothing ended it before.
  virtual void end(const Error& error) = 0;

 protected:
  ~Parked() = default;
};

class Parking {
 public:
  explicit Parking(const wire::Bearer& bearer) : bearer_(bearer) {}

  void add(const std::shared_ptr<Parked>& call, const wire::Credential& credential);
  void remove(Parked* call);
  // Ends the calls whose credential was revoked or changed. Call it after the bearer's tokens were replaced.
  void recheck_access();
  void close(const Error& error);
  [[nodiscard]] std::size_t size() const;

 private:
  struct Entry {
    std::weak_ptr<Parked> call;
    wire::Credential credential;
  };
  std::vector<Entry> entries() const;

  const wire::Bearer& bearer_;
  mutable std::mutex mutex_;
  std::unordered_map<Parked*, Entry> calls_;
  std::optional<Error> closed_;
};

}  // namespace syzygy::transport
