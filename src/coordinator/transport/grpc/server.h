// server.h - gRPC on one port: Coordinator, Barrier, the standard health service, and reflection.
//
// All requests are forwarded to api::Service. Health follows Engine::health() within half a second. Health and
// reflection need no token. Call start() and stop() from one thread that is not gRPC's; the rest is thread-safe. Only
// start() can fail; afterwards, no peer can stop the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "api/service.h"
#include "base/result.h"
#include "transport/connections.h"
#include "transport/listen/tls.h"

namespace syzygy::transport {

struct GrpcOptions {
  std::string address = "127.0.0.1:7411";  // host:port; [::1]:7411; port 0: any free one, see GrpcServer::port()
  std::optional<Tls> tls;
  std::string token;                         // accepted bearer tokens, one per line; empty: no authentication
  std::shared_ptr<Connections> connections;  // shared with the other port; null: a limit of its own
  std::size_t fanout_threads = 2;

  // Time allowed for the TLS handshake or the first frame.
  Duration handshake_timeout{10'000};
  // A peer that is idle for this long is pinged, and must reply within `keepalive_timeout`.
  Duration keepalive{60'000};
  Duration keepalive_timeout{20'000};
  Duration idle_max{1'800'000};  // a connection without a call
};

struct GrpcStats {
  std::uint64_t calls = 0;    // unary, since the start
  std::uint64_t streams = 0;  // open now
  std::uint64_t gaps = 0;     // updates dropped for slow readers
  std::size_t parked = 0;     // calls and streams that wait now
};

class GrpcServer {
 public:
  virtual ~GrpcServer() = default;  // stop(0) if it still runs

  // Serves before it returns. `service` must outlive the server. Errors: kInvalidArgument ADDRESS_INVALID, TLS_INVALID;
  // kUnavailable ADDRESS_IN_USE, LISTEN_FAILED.
  static Result<std::unique_ptr<GrpcServer>> start(api::Service& service, GrpcOptions options);

  [[nodiscard]] virtual std::uint16_t port() const = 0;
  [[nodiscard]] virtual GrpcStats stats() const = 0;

  // Replaces the certificate for new connections (within two seconds) and the tokens. Ends the streams and waiting
  // calls of callers whose access has changed. It cannot enable or disable TLS or authentication. Error: TLS_INVALID,
  // and nothing changes.
  virtual Result<void> renew(const std::optional<Tls>& tls, const std::string& token) = 0;

  // Stops accepting, reports unhealthy, ends every stream and waiting call with UNAVAILABLE SHUTTING_DOWN, gives other
  // calls up to `drain` to finish, cancels the rest and joins the threads. The engine must be running or fully stopped;
  // its later callbacks are ignored.
  virtual void stop(Duration drain) = 0;
};

}  // namespace syzygy::transport
