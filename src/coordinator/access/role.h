// role.h - the role that each call requires, for both gRPC and HTTP.
//
// Each role includes the permissions of the roles before it. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace syzygy::access {

enum class Role : std::uint8_t { kViewer, kReporter, kParty, kOperator, kAdmin };

enum class Call : std::uint8_t {
  kRead,
  kReportInstance,
  kTakePart,
  kSever,
  kResolve,
  kSetTarget,
  kSetGate,
  kTakeOut,
  kReadAudit,
  kOther,  // any call that is not listed
};

struct Rule {
  Call call;
  Role role;
  std::string_view does;  // completes "may not ..."
};

inline constexpr std::array kRules = {
    Rule{Call::kRead, Role::kViewer, "view targets"},
    Rule{Call::kReportInstance, Role::kReporter, "report instances"},
    Rule{Call::kTakePart, Role::kParty, "take part in rounds and barriers"},
    Rule{Call::kSever, Role::kOperator, "sever a round"},
    Rule{Call::kResolve, Role::kOperator, "resolve a round"},
    Rule{Call::kSetTarget, Role::kOperator, "pin, excuse or rebind"},
    Rule{Call::kSetGate, Role::kOperator, "control the release gate"},
    Rule{Call::kTakeOut, Role::kOperator, "remove a process from its round"},
    Rule{Call::kReadAudit, Role::kAdmin, "read the audit log"},
    Rule{Call::kOther, Role::kAdmin, "do this"},
};

constexpr const Rule& rule_of(Call call) { return kRules[static_cast<std::size_t>(call)]; }
static_assert([] {
  for (std::size_t i = 0; i < kRules.size(); ++i) {
    if (kRules[i].call != static_cast<Call>(i)) return false;
  }
  return kRules.back().call == Call::kOther;
}());

inline constexpr std::array<std::string_view, 5> kRoles = {"viewer", "reporter", "party", "operator", "admin"};
constexpr std::string_view to_string(Role role) { return kRoles[static_cast<std::size_t>(role)]; }

}  // namespace syzygy::access
