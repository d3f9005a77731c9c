// grpc_log.h - sends gRPC's messages to the daemon's debug log.
//
// gRPC logs peer misbehaviour as errors, to stderr and in its own format. Only its abort messages are still printed
// directly, because our logging thread dies with the process.
#pragma once

namespace syzygy::daemon {

// Call it once, before gRPC starts.
void take_over_grpc_log();

}  // namespace syzygy::daemon
