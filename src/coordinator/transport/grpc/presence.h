// presence.h - syzygy.v1.Presence over gRPC. Create one per server and keep it until after shutdown. Thread-safe.
#pragma once

#include <grpcpp/impl/codegen/service_type.h>

#include <memory>

#include "transport/grpc/context.h"

namespace syzygy::transport {

std::unique_ptr<grpc::Service> make_presence(Context& context);

}  // namespace syzygy::transport
