// tls.h - the server's certificate and key, checked before any port opens.
//
// Otherwise a bad certificate would be detected only in the first handshake, after the daemon had started.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace syzygy::transport {

struct Tls {
  std::string certificate_chain;  // PEM, the server's own first
  std::string private_key;        // PEM, not encrypted
  // PEM: the CA for client certificates. They are optional, but must be valid if presented. Empty: none is requested.
  std::string client_ca = {};
};

// Errors: kInvalidArgument TLS_INVALID for a missing certificate, key or CA, or a key that does not match. Errors never
// contain the key.
Result<void> check(const Tls& tls);

// The earliest expiry in the chain, in Unix time; 0 if it has no certificate.
std::int64_t ends_at(const Tls& tls);

}  // namespace syzygy::transport
