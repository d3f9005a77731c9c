// identity.h - an authenticated caller and its permissions. Pure; immutable after construction, so any thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "access/role.h"
#include "base/result.h"

namespace syzygy::access {

struct Identity {
  std::string name;
  Role role = Role::kViewer;
  std::vector<std::string> targets;  // name patterns for targets and barriers; see matches()

  // Whether the identity has access to the target or barrier with this name.
  [[nodiscard]] bool sees(std::string_view target) const;
  // "orders-*,billing", as in a token file.
  [[nodiscard]] std::string listed_targets() const;

  friend bool operator==(const Identity&, const Identity&) = default;
};

// Null means an anonymous caller with full access: it has an unnamed token, or the daemon requires no authentication.
using IdentityPtr = std::shared_ptr<const Identity>;

// "*" matches any text, including the empty string.
bool matches(std::string_view pattern, std::string_view text);

// Authorises a call. `target` is empty if the call has none. Errors: kPermissionDenied ROLE_MISSING, TARGET_FOREIGN;
// the message gives the identity, its role and targets, and the required role.
Result<void> allow(const Identity& identity, Call call, std::string_view target);

}  // namespace syzygy::access
