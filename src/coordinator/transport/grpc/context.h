// context.h - the state shared by all gRPC calls: the service, credentials, writer threads and waiting calls.
//
// One for the server; outlives every call. Threads: any.
#pragma once

#include <grpcpp/server_context.h>

#include <atomic>
#include <cstdint>

#include "api/service.h"
#include "transport/grpc/fanout.h"
#include "transport/grpc/open_calls.h"
#include "transport/grpc/parking.h"
#include "transport/wire/bearer.h"
#include "transport/wire/update_cache.h"

namespace syzygy::transport {

struct Context {
  Context(api::Service& served, const std::string& token, std::size_t threads)
      : service(served), bearer(token), fanout(threads) {}

  api::Service& service;
  wire::Bearer bearer;
  wire::UpdateCache updates{wire::UpdateCache::Form::kBinary};
  OpenCalls open_calls;
  Parking parking{bearer};
  std::atomic<std::uint64_t> calls{0};
  std::atomic<std::uint64_t> streams{0};
  std::atomic<std::uint64_t> gaps{0};  // updates dropped for slow readers
  // Last: their threads end before what they use.
  Fanout reading{1};  // for calls that read the store
  Fanout fanout;
};

// The error returned once the server is stopping.
Error shutting_down();

// The call's bearer token or client certificate, and whom it identifies.
wire::Credential credential_of(const Context& context, const grpc::CallbackServerContext& call);
// The caller's address, and its identity from the bearer token or client certificate.
api::Caller caller_of(const Context& context, const grpc::CallbackServerContext& call);

// Adds the daemon's version to the initial metadata, so that clients can report a mismatch. Call it before sending
// anything.
void say_version(grpc::CallbackServerContext& call);

// Caps `wait` at the call's deadline.
Duration within_deadline(Duration wait, const grpc::CallbackServerContext& call);

}  // namespace syzygy::transport
