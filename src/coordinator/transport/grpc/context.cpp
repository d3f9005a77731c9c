#include "transport/grpc/context.h"

#include <grpc/grpc_security_constants.h>
#include <grpcpp/security/auth_context.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "base/version.h"

namespace syzygy::transport {

Error shutting_down() {
  return {ErrorCode::kUnavailable,
          "SHUTTING_DOWN",
          "This daemon is shutting down. Try again later, or use another daemon.",
          {},
          Duration{1'000}};
}

namespace {

// The names in the verified client certificate.
std::vector<std::string> names_of_peer(const grpc::CallbackServerContext& call) {
  std::vector<std::string> names;
  const auto peer = call.auth_context();
  for (const char* property : {GRPC_X509_CN_PROPERTY_NAME, GRPC_PEER_DNS_PROPERTY_NAME, GRPC_PEER_URI_PROPERTY_NAME,
                               GRPC_PEER_EMAIL_PROPERTY_NAME}) {
    for (const grpc::string_ref& value : peer->FindPropertyValues(property))
      names.emplace_back(value.data(), value.size());
  }
  return names;
}

}  // namespace

api::Caller caller_of(const Context& context, const grpc::CallbackServerContext& call) {
  api::Caller caller{.address = call.peer(), .authorised = !context.bearer.configured()};
  if (caller.authorised) return caller;
  const auto& metadata = call.client_metadata();
  const auto [first, last] = metadata.equal_range("authorization");
  std::optional<access::IdentityPtr> known;
  if (first == last) {
    if (context.bearer.knows_certificates()) known = context.bearer.who({}, names_of_peer(call));
  } else if (std::next(first) == last) {  // two authorization headers would be ambiguous
    known = context.bearer.who(std::string_view(first->second.data(), first->second.size()));
  }
  caller.authorised = known.has_value();
  if (known) caller.identity = *std::move(known);
  return caller;
}

void say_version(grpc::CallbackServerContext& call) {
  call.AddInitialMetadata("syzygy-version", std::string(kVersion));
}

Duration within_deadline(Duration wait, const grpc::CallbackServerContext& call) {
  const auto left =
      std::chrono::duration_cast<Duration>(call.deadline() - std::chrono::system_clock::now()) + Duration{1};
  return std::clamp(wait, Duration{0}, std::max(left, Duration{0}));
}

}  // namespace syzygy::transport
