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

wire::Credential credential_of(const Context& context, const grpc::CallbackServerContext& call) {
  wire::Credential credential;
  const auto [first, last] = call.client_metadata().equal_range("authorization");
  if (first == last) {
    if (context.bearer.knows_certificates()) credential.certificate = names_of_peer(call);
  } else if (std::next(first) == last) {  // two authorization headers would be ambiguous
    credential.authorization.assign(first->second.data(), first->second.size());
  }
  credential.identity = context.bearer.who(credential.authorization, credential.certificate);
  return credential;
}

api::Caller caller_of(const Context& context, const grpc::CallbackServerContext& call) {
  const std::optional<access::IdentityPtr> identity = credential_of(context, call).identity;
  return {.address = call.peer(), .authorised = identity.has_value(), .identity = identity.value_or(nullptr)};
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
