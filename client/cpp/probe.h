// probe.h - identifies what is listening at an address, for error messages and `syzygy doctor`.
//
// Opens a plain socket, sends the HTTP/2 preface (inside TLS if configured) and classifies the reply. Sends no bearer
// token and no request. Blocks for at most `timeout`, including name resolution. Thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "client/cpp/client.h"
#include "client/cpp/endpoints.h"

namespace syzygy {

enum class Answer {
  kHttp2,        // speaks HTTP/2 as a gRPC server does (TLS verified where asked for)
  kUnresolved,   // the name does not resolve
  kRefused,      // connection refused
  kUnreachable,  // no route, or another network error
  kTimedOut,     // nothing came back in time
  kClosed,       // accepted, then closed without a reply
  kHttp1,        // a web server: perhaps the daemon's HTTP port
  kOther,        // something answered that is neither
  kWantsTls,     // we spoke plaintext, it speaks TLS
  kNoTls,        // we spoke TLS, it does not
  kUntrusted,    // TLS: the certificate is not signed by the CA given
  kExpired,      // TLS: a certificate in the chain has expired
  kWrongName,    // TLS: the certificate is for another name
  kTlsFailed,    // TLS failed otherwise
};

struct Probe {
  Answer answer = Answer::kTimedOut;
  std::string said;                   // for display: the finding at this address, and what to try
  std::int64_t certificate_ends = 0;  // seconds since 1970; 0: there is none, or it was not seen
};

Probe probe(const Endpoint& endpoint, const ClientOptions& options, Duration timeout);

// True for problems that waiting cannot fix: TLS on one side only, or an unacceptable certificate.
bool is_mismatch(Answer answer);

std::string_view to_string(Answer answer);  // "http2", "wants_tls", ...

}  // namespace syzygy
