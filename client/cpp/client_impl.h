// client_impl.h - the implementation of Client, which Session also uses. Internal: exposes gRPC's types.
#pragma once

#include <memory>

#include "base/backoff.h"
#include "client/cpp/client.h"
#include "client/cpp/link.h"

namespace syzygy {

// Converts a protobuf duration, clamped to between 0 and one day.
Duration duration_of(const google::protobuf::Duration& d);

class Client::Impl {
 public:
  Impl(ClientOptions options, grpc::SslCredentialsOptions tls, std::string token)
      : link(std::move(options), std::move(tls), std::move(token)) {}

  // Retries the call until it is answered. `extra` is how long the request lets the daemon wait.
  template <class Response, class Request>
  Result<Response> call(const Request& request, const Bound& bound, Duration extra = Duration{0});

  template <class Response>
  using OnResponse = std::function<bool(const Response&)>;
  // Runs one stream to its end. Succeeds if `on_response` ended it.
  template <class Response, class Start>
  std::expected<void, Failed> stream(Start start, const OnResponse<Response>& on_response, BootTime first_by,
                                     const Bound& bound, const std::function<void()>& on_first,
                                     const std::function<void()>& on_open);
  // Reopens the stream whenever it is lost. `opens`: an accepted stream counts as contact, even before its first
  // message.
  template <class Response, class Start>
  Result<void> watch(Start start, const OnResponse<Response>& on_response, const Bound& bound,
                     const OnContact& on_contact, bool opens = false);

  Link link;
};

}  // namespace syzygy
