// rpc_error.h - converts a failed gRPC call to an Error, and decides whether to retry. Internal: exposes gRPC's types.
#pragma once

#include <grpcpp/support/status.h>

#include "base/result.h"

namespace syzygy {

struct Failed {
  Error error;
  bool from_daemon = false;  // it has an ErrorInfo of the domain "syzygy"
  bool passing = false;      // transient: retry with the same request id
};

// REQUIRES: !status.ok(). Transport errors name `endpoint`.
Failed failed(const grpc::Status& status, const std::string& endpoint);

}  // namespace syzygy
