// parking.h - the registry of waiting calls, so that shutdown can tell each to retry elsewhere.
//
// Thread-safe. After close(), a new call is ended immediately.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>

#include "base/result.h"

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
  void add(const std::shared_ptr<Parked>& call);
  void remove(Parked* call);
  void close(const Error& error);
  [[nodiscard]] std::size_t size() const;

 private:
  mutable std::mutex mutex_;
  std::unordered_map<Parked*, std::weak_ptr<Parked>> calls_;
  std::optional<Error> closed_;
};

}  // namespace syzygy::transport
