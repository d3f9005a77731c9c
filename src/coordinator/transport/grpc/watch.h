// watch.h - the two streams: the updates of one target, and summaries of all targets that change.
//
// Updates that arrive during a write are merged into the next message (backlog.h); a reader that falls too far behind
// gets the newest state with `gap`. A stream ends its subscription as soon as the caller disconnects or the server
// stops. Thread-safe.
#pragma once

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include "syzygy/v1/syzygy.pb.h"
#include "transport/grpc/context.h"

namespace syzygy::transport {

// The response is a v1::WatchTargetResponse in bytes that all watchers share.
grpc::ServerWriteReactor<grpc::ByteBuffer>* watch_target(Context& context, grpc::CallbackServerContext* call,
                                                         const grpc::ByteBuffer& request);
grpc::ServerWriteReactor<v1::WatchTargetsResponse>* watch_targets(Context& context, grpc::CallbackServerContext* call,
                                                                  const v1::WatchTargetsRequest& request);

}  // namespace syzygy::transport
