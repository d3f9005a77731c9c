// tls.h - server-side TLS on memory buffers, using OpenSSL.
//
// TlsContext holds the certificate and key, and is shared by all connections. renew() is thread-safe and affects only
// new sessions. A TlsSession belongs to one connection and one thread, and releases its buffers while idle.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace syzygy::http {

struct Tls;

class TlsContext {
 public:
  // PEM texts. Errors: kInvalidArgument TLS_INVALID, saying which of the two is wrong and how; never the key itself.
  static Result<std::shared_ptr<TlsContext>> make(const Tls& tls);
  ~TlsContext();

  void renew(TlsContext& from);  // takes what `from` holds

 private:
  friend class TlsSession;
  TlsContext();
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

class TlsSession {
 public:
  explicit TlsSession(const TlsContext& context);
  ~TlsSession();

  enum class State { kOpen, kClosed, kFailed, kPlainHttp };  // kPlainHttp: the peer does not speak TLS but HTTP

  // Decrypts `cipher` and appends the result to `plain`. Bytes to send are then in output().
  State receive(std::string_view cipher, std::string& plain);
  // Encrypts the front of `plain` (at most one record, 16 kB) into output(); returns how much. 0: not now.
  std::size_t send(std::string_view plain);
  void close();  // writes the close alert to output()

  [[nodiscard]] bool ready() const;  // the handshake is over
  // The names in the verified client certificate, if any: the CN, and the DNS, URI and e-mail alternative names.
  [[nodiscard]] std::vector<std::string> peer_names() const;
  [[nodiscard]] std::string& output();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace syzygy::http
