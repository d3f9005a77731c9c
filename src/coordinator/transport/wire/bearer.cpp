#include "transport/wire/bearer.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <mutex>
#include <vector>

#include "access/credentials.h"
#include "base/text.h"

namespace syzygy::wire {
namespace {

struct Lines {
  std::vector<std::string> tokens;
  std::vector<access::Entry> entries;
  bool any = false;
};

Lines read_lines(std::string_view text) {
  Lines lines;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.empty()) continue;
    lines.any = true;
    if (!access::is_entry(line)) {
      lines.tokens.emplace_back(line);
    } else if (auto entry = access::read_entry(line)) {
      lines.entries.push_back(*std::move(entry));
    }
  }
  return lines;
}

bool same(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace

struct Bearer::Known {
  mutable std::mutex mutex;
  Lines lines;
};

Bearer::Bearer(const std::string& lines) : known_(std::make_shared<Known>()) { known_->lines = read_lines(lines); }

void Bearer::replace(const std::string& lines) {
  Lines fresh = read_lines(lines);
  const std::lock_guard lock(known_->mutex);
  known_->lines = std::move(fresh);
}

bool Bearer::configured() const {
  const std::lock_guard lock(known_->mutex);
  return known_->lines.any;
}

bool Bearer::knows_certificates() const {
  const std::lock_guard lock(known_->mutex);
  return std::ranges::any_of(known_->lines.entries, &access::Entry::by_certificate);
}

std::optional<access::IdentityPtr> Bearer::who(std::string_view authorization,
                                               std::span<const std::string> certificate) const {
  const std::lock_guard lock(known_->mutex);
  const Lines& known = known_->lines;
  if (!known.any) return access::IdentityPtr();
  if (authorization.empty()) {
    for (const access::Entry& entry : known.entries) {
      if (!entry.by_certificate()) continue;
      const auto name = std::string_view(entry.proof).substr(std::string_view("cert:").size());
      if (std::ranges::find(certificate, name) != certificate.end()) return entry.identity;
    }
    return std::nullopt;
  }
  constexpr std::string_view kScheme = "bearer ";
  if (authorization.size() <= kScheme.size() || !starts_with_ignoring_case(authorization, kScheme)) return std::nullopt;
  std::string_view given = authorization.substr(kScheme.size());
  while (given.starts_with(' ')) given.remove_prefix(1);
  std::optional<access::IdentityPtr> found;
  if (!known.entries.empty()) {
    const std::string proof = access::proof_of(given);
    for (const access::Entry& entry : known.entries) {
      if (same(proof, entry.proof)) found = entry.identity;
    }
  }
  for (const std::string& token : known.tokens) {  // no early exit, so that timing does not reveal the match
    if (same(given, token)) found = access::IdentityPtr();
  }
  return found;
}

Result<void> Bearer::recheck(const Credential& credential) const {
  if (!credential.identity) return {};  // such a call is refused anyway
  const std::optional<access::IdentityPtr> current = who(credential.authorization, credential.certificate);
  if (!current) {
    return failure(ErrorCode::kUnauthenticated, "TOKEN_REVOKED",
                   "The token or certificate of this call has been revoked. Use a valid one.");
  }
  const access::IdentityPtr& before = *credential.identity;
  const bool is_unchanged = before && *current ? *before == **current : before == *current;
  if (is_unchanged) return {};
  return std::unexpected(Error{ErrorCode::kUnavailable,
                               "ACCESS_CHANGED",
                               "The caller's role or targets have changed. Send the request again.",
                               {},
                               Duration{100}});
}

}  // namespace syzygy::wire
