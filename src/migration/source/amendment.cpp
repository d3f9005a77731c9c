#include "migration/source/amendment.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "base/sha256.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kWithdrawnComment = "-- withdrawn sha256:";
constexpr std::string_view kCorrectsComment = "-- corrects sha256:";
constexpr std::string_view kBeforeReason = " because ";
constexpr std::size_t kAmendedDigits = 16;  // they do not depend on the values of placeholders

// A file that cannot run has no checksum.
std::string amended_digits(std::string_view content) {
  return (content.empty() ? sha256_hex("") : std::string(content)).substr(0, kAmendedDigits);
}

std::optional<Amendment> read_amendment(std::string_view line) {
  const bool withdrawn = line.starts_with(kWithdrawnComment);
  if (!withdrawn && !line.starts_with(kCorrectsComment)) return std::nullopt;
  line.remove_prefix((withdrawn ? kWithdrawnComment : kCorrectsComment).size());
  if (line.find(kBeforeReason) != kAmendedDigits) return std::nullopt;
  return Amendment{withdrawn ? Amendment::Kind::kWithdrawn : Amendment::Kind::kCorrected,
                   std::string(line.substr(0, kAmendedDigits)),
                   std::string(line.substr(kAmendedDigits + kBeforeReason.size()))};
}

}  // namespace

Amendment amendment_of(const Script& earlier, Amendment::Kind kind, std::string reason) {
  return {kind, amended_digits(earlier.content), std::move(reason)};
}

std::string amendment_comment(const Amendment& amendment) {
  return std::string(amendment.kind == Amendment::Kind::kWithdrawn ? kWithdrawnComment : kCorrectsComment) +
         amendment.checksum + std::string(kBeforeReason) + amendment.reason;
}

std::vector<Amendment> amendments_in(const Script& up) {
  std::vector<Amendment> found;
  for (const Line& line : lines_of(std::string_view(up.text).substr(0, first_statement_at(up.text)))) {
    if (auto amendment = read_amendment(trimmed(line.text))) found.push_back(std::move(*amendment));
  }
  return found;
}

std::optional<Amendment> find_amendment(const Script& up, std::string_view content) {
  const std::vector<Amendment> all = amendments_in(up);
  const auto found = std::ranges::find(all, amended_digits(content), &Amendment::checksum);
  return found == all.end() ? std::nullopt : std::optional(*found);
}

bool is_amended(const Script& up) { return !amendments_in(up).empty(); }

bool is_withdrawn(const Script& up) {
  const std::vector<Amendment> all = amendments_in(up);
  if (all.empty() || all.front().kind != Amendment::Kind::kWithdrawn) return false;
  const std::string_view sql = std::string_view(up.text).substr(std::min(first_statement_at(up.text), up.text.size()));
  return sql.starts_with(kWithdrawnSql) &&
         first_statement_at(sql.substr(kWithdrawnSql.size())) == std::string_view::npos;
}

std::string amendment_text(const Script& up) {
  return (is_withdrawn(up) ? "withdrawn" : "corrected") + std::string(kBeforeReason) +
         escape_controls(amendments_in(up).front().reason);
}

}  // namespace syzygy::migration
