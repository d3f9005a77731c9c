// proxy.h - listens on the loopback, and relays a tool's connections to the scratch database (conversation.h).
//
// It works only while serve() runs, on the calling thread. Each client gets a session of its own, for which libpq logs
// in; the proxy then takes over the socket, so that connection cannot be encrypted. Never used for a target database.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <stop_token>

#include "base/result.h"
#include "base/time.h"
#include "capture/conversation.h"
#include "capture/loopback.h"
#include "db/postgres/connect.h"

namespace syzygy::capture {

inline constexpr std::size_t kProxyConnectionsMax = 64;                    // further ones wait in the backlog
inline constexpr std::size_t kProxyUnsentBytesMax = std::size_t{1} << 20;  // beyond it, the sender is not read

class Proxy {
 public:
  // `transcript` must outlive it, and is complete once it is destroyed. Errors: SCRATCH_UNSUITABLE, TOOL_NOT_STARTED.
  static Result<std::unique_ptr<Proxy>> open(db::PostgresAddress server, Login login, Transcript& transcript,
                                             RowCountFilter filter);
  ~Proxy();
  Proxy(const Proxy&) = delete;
  Proxy& operator=(const Proxy&) = delete;

  [[nodiscard]] const LoopbackPort& port() const { return port_; }
  // Relays what has arrived, or waits at most `wait` for something to arrive.
  void serve(Duration wait, const std::stop_token& quit);

 private:
  struct Client;

  Proxy(LoopbackPort port, db::PostgresAddress server, Login login, Transcript& transcript, RowCountFilter filter);
  void connect_server(Client& client, const std::stop_token& quit);

  LoopbackPort port_;
  db::PostgresAddress server_;
  Login login_;
  Transcript& transcript_;
  RowCountFilter filter_;
  std::list<Client> clients_;
};

}  // namespace syzygy::capture
