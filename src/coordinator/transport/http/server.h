// server.h - HTTP/1.1: JSON, blocking queries, server-sent events, metrics, health, and the dashboard, on one port.
//
// Owns its threads. Each runs one event loop, and a connection stays with one loop. All requests are forwarded to
// api::Service. Call start() and stop() from one thread; port() is thread-safe. Only start() can fail (address,
// certificate); afterwards, no peer can stop the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/service.h"
#include "base/result.h"
#include "transport/connections.h"

namespace prometheus {
class Collectable;
}

namespace syzygy::http {

struct Tls {
  std::string certificate_chain;  // PEM, the server's own first
  std::string private_key;        // PEM, not encrypted
  std::string client_ca = {};     // PEM: the CA for client certificates; empty: none is requested
};

struct Options {
  std::string address = "127.0.0.1:7410";  // host:port; [::1]:7410; port 0: any free one, see Server::port()
  std::optional<Tls> tls;
  std::string token;  // accepted bearer tokens, one per line; empty: no authentication
  // Host names, without ports, that a loopback daemon without a token accepts in addition to localhost, 127.0.0.0/8 and
  // [::1]. See origin.h.
  std::vector<std::string> allowed_hosts;
  std::shared_ptr<transport::Connections> connections;  // shared with the other port; null: a limit of its own
  std::size_t threads = 2;

  Duration header_timeout{10'000};  // from the first byte of a request to the end of its headers; also of a handshake
  Duration body_timeout{30'000};    // from there to the end of its body
  Duration idle_timeout{120'000};   // between two requests
  Duration write_timeout{30'000};   // without any progress of a reader
  Duration silence_max{25'000};     // a waiting GET sends white space before its JSON at this interval
  Duration keep_alive{15'000};      // interval between comments on an idle event stream

  // Shown at /metrics beside the server's own and the engine's, e.g. gRPC's counters.
  std::vector<std::shared_ptr<prometheus::Collectable>> collectables;
  // Logs one line, which never contains a secret. Null: no logging.
  std::function<void(const std::string&)> log;
};

class Server {
 public:
  virtual ~Server() = default;  // stop(0) if it still runs

  // Listens on the address before it returns. `service` must outlive the server. Errors: kInvalidArgument
  // ADDRESS_INVALID, TLS_INVALID; kUnavailable ADDRESS_IN_USE, LISTEN_FAILED.
  static Result<std::unique_ptr<Server>> start(api::Service& service, Options options);

  [[nodiscard]] virtual std::uint16_t port() const = 0;

  // Replaces the certificate for new connections and the tokens. Ends the streams and waiting requests of callers
  // whose access has changed. It cannot enable or disable TLS or authentication. Error: TLS_INVALID, and nothing
  // changes. Thread-safe.
  virtual Result<void> renew(const std::optional<Tls>& tls, const std::string& token) = 0;

  // Closes the listener, answers every parked request "503 SHUTTING_DOWN, try again" and ends every event stream, lets
  // the requests that are being answered finish for at most `drain`, then closes what is left and joins the threads.
  // The engine must still run (its answers are awaited), or have been stopped (then it has given them all).
  virtual void stop(Duration drain) = 0;
};

}  // namespace syzygy::http
