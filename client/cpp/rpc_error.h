// rpc_error.h - converts a failed gRPC call to an Error, and decides whether to retry. Internal: exposes gRPC's types.
#pragma once

#include <grpcpp/support/status.h>

#include <string>
#include <string_view>

#include "base/result.h"

namespace syzygy {

struct Failed {
  Error error;
  bool from_daemon = false;  // it has an ErrorInfo of the domain "syzygy"
  bool passing = false;      // transient: retry with the same request id
};

// REQUIRES: !status.ok(). Transport errors name `endpoint`.
Failed failed(const grpc::Status& status, const std::string& endpoint);

// Whether a daemon that reports this version precedes the oldest one that this client works with. Such a daemon ignores
// the fields that it does not know, so its answer may not be to the question that was asked. False for no version.
bool is_unsupported(std::string_view version);
Failed unsupported_daemon(std::string_view version, const std::string& endpoint);

}  // namespace syzygy
