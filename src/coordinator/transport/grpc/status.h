// status.h - converts an Error to a gRPC status: the canonical code, the message and google.rpc details.
//
// ErrorInfo carries the domain "syzygy", the stable reason and the metadata. RetryInfo is added if a retry can succeed.
// Message and metadata are truncated to keep the trailers below the clients' default limit of 8 KiB. Pure.
#pragma once

#include <grpcpp/support/status.h>

#include "base/result.h"

namespace syzygy::transport {

grpc::Status to_status(const Error& error);

}  // namespace syzygy::transport
