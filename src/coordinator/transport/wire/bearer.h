// bearer.h - authenticates callers on both ports, by bearer token or client certificate.
//
// Holds the lines of a token file (access/credentials.h): named entries, and unnamed tokens with full access (one, or
// two during a rotation). Tokens are compared in constant time and never logged. With no lines, every caller is
// accepted. Thread-safe, including replace(); copies share their credentials.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/identity.h"

namespace syzygy::wire {

// What a caller presented, and whom that identified. A call that waits keeps it, because the token file may change.
struct Credential {
  std::string authorization;
  std::vector<std::string> certificate;
  std::optional<access::IdentityPtr> identity;  // Bearer::who() of the other two
};

class Bearer {
 public:
  Bearer() : Bearer(std::string()) {}         // none configured
  explicit Bearer(const std::string& lines);  // REQUIRES: `lines` has been validated

  // `authorization` is the header's value, "Bearer TOKEN"; the scheme is case-insensitive. `certificate` holds the
  // names in the client certificate, which is used only if there is no token. Returns nullopt for an unknown caller.
  [[nodiscard]] std::optional<access::IdentityPtr> who(std::string_view authorization,
                                                       std::span<const std::string> certificate = {}) const;
  // The error with which to end a call whose credential no longer identifies the same caller: kUnauthenticated if it
  // was removed, and kUnavailable if its role or targets have changed, so that the client asks again.
  [[nodiscard]] Result<void> recheck(const Credential& credential) const;
  [[nodiscard]] bool accepts(std::string_view authorization) const { return who(authorization).has_value(); }
  [[nodiscard]] bool configured() const;
  [[nodiscard]] bool knows_certificates() const;

  void replace(const std::string& lines);

 private:
  struct Known;
  std::shared_ptr<Known> known_;
};

}  // namespace syzygy::wire
