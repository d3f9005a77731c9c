#include "migration/rewrite/write/lineage.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kLineageDigits = 12;
constexpr std::string_view kLineageStart = "-- Split from ";
constexpr std::string_view kLineageParts = " into ";

}  // namespace

std::string lineage_comment(std::string_view checksum, const std::vector<std::string>& parts) {
  return fmt::format("{}{}{}{}.\n", kLineageStart, checksum.substr(0, kLineageDigits), kLineageParts,
                     fmt::join(parts, ", "));
}

std::optional<Lineage> lineage_of(std::string_view text) {
  const std::size_t at = text.find("\n" + std::string(kLineageStart));
  if (at == std::string_view::npos) return std::nullopt;
  std::string_view line = text.substr(at + 1 + kLineageStart.size());
  line = trimmed(line.substr(0, line.find('\n')));
  if (line.find(kLineageParts) != kLineageDigits || !line.ends_with('.')) return std::nullopt;
  Lineage lineage{std::string(line.substr(0, kLineageDigits)), {}};
  line.remove_suffix(1);
  line.remove_prefix(kLineageDigits + kLineageParts.size());
  while (!line.empty()) {
    const std::size_t comma = std::min(line.find(','), line.size());
    lineage.parts.emplace_back(std::string(trimmed(line.substr(0, comma))));
    line.remove_prefix(std::min(comma + 1, line.size()));
  }
  return lineage;
}

}  // namespace syzygy::migration
