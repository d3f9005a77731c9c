// listener.h - accepts connections with Asio and hands each descriptor to gRPC.
//
// gRPC 1.51 stops accepting permanently after one EMFILE (CVE-2023-4785), and has no connection limit. This listener
// closes connections that exceed the limit or whose peer has already disconnected, and waits out a shortage of
// descriptors. gRPC closes descriptors without notice, so a Slot is released when its descriptor is found to be closed
// or reused. Owns one thread, which also runs `every`. Call start() and stop() from one thread; the getters are
// thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/result.h"
#include "transport/connections.h"
#include "transport/listen/address.h"

namespace syzygy::transport {

class Listener {
 public:
  virtual ~Listener() = default;  // stop() if it still runs

  // Listens before it returns, accepts only after run(). Errors: kInvalidArgument ADDRESS_INVALID; kUnavailable
  // ADDRESS_IN_USE, LISTEN_FAILED.
  static Result<std::unique_ptr<Listener>> open(const Address& address, std::shared_ptr<Connections> connections);

  // `take` owns the descriptor from then on. `every` runs about four times a second.
  virtual void run(std::function<void(int descriptor)> take, std::function<void()> every) = 0;

  // Stops accepting. Neither `take` nor `every` is called after it returns.
  virtual void stop() = 0;

  [[nodiscard]] virtual std::uint16_t port() const = 0;
  // Of the listening socket, until stop().
  [[nodiscard]] virtual int descriptor() = 0;
};

}  // namespace syzygy::transport
