#include "access/identity.h"

#include <algorithm>

#include "base/join.h"
#include "base/name.h"

namespace syzygy::access {
namespace {

// "eu-west (role party, targets orders-*)"
std::string introduced(const Identity& identity) {
  return escape_controls(identity.name) + " (role " + std::string(to_string(identity.role)) + ", targets " +
         escape_controls(identity.listed_targets()) + ")";
}

}  // namespace

bool matches(std::string_view pattern, std::string_view text) {
  // On a mismatch, backtrack: the last "*" consumes one more byte.
  std::size_t p = 0, t = 0, star = std::string_view::npos, taken = 0;
  while (t < text.size()) {
    if (p < pattern.size() && pattern[p] == '*') {
      star = p++;
      taken = t;
    } else if (p < pattern.size() && pattern[p] == text[t]) {
      ++p;
      ++t;
    } else if (star != std::string_view::npos) {
      p = star + 1;
      t = ++taken;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', p) == std::string_view::npos;
}

bool Identity::sees(std::string_view target) const {
  return std::ranges::any_of(targets, [&](const std::string& pattern) { return matches(pattern, target); });
}

std::string Identity::listed_targets() const { return join_text(targets, ","); }

Result<void> allow(const Identity& identity, Call call, std::string_view target) {
  const Rule& rule = rule_of(call);
  const std::string needed(to_string(rule.role));
  const std::map<std::string, std::string> about = {
      {"identity", identity.name}, {"role", std::string(to_string(identity.role))}, {"needs", needed}};
  if (identity.role < rule.role) {
    return failure(ErrorCode::kPermissionDenied, "ROLE_MISSING",
                   introduced(identity) + " may not " + std::string(rule.does) + ": this requires the role " + needed +
                       ". Use a token with that role, or change the role in the daemon's token file.",
                   about);
  }
  if (!target.empty() && !identity.sees(target)) {
    return failure(ErrorCode::kPermissionDenied, "TARGET_FOREIGN",
                   introduced(identity) + " may not " + std::string(rule.does) + ": it has no access to " +
                       escape_controls(target.substr(0, kNameBytesMax)) + ". Use a token with the role " + needed +
                       " for that name, or add the name to this identity's targets in the daemon's token file.",
                   about);
  }
  return {};
}

}  // namespace syzygy::access
