#include <algorithm>

#include "migration/source/source.h"

namespace syzygy {

bool same_file(std::string_view content, std::string_view other) {
  constexpr std::size_t kSha256 = 64;  // in hexadecimal digits
  if (content.size() != kSha256 || other.size() != kSha256) return content == other;
  return content.substr(0, kSha256 / 2) == other.substr(0, kSha256 / 2);
}

const Migration* find_migration(const std::vector<Migration>& migrations, const StepId& id) {
  const auto found = std::ranges::lower_bound(
      migrations, id, [](const StepId& a, const StepId& b) { return compare_ids(a.value, b.value) < 0; },
      &Migration::id);
  return found != migrations.end() && same_id(found->id, id) ? &*found : nullptr;
}

}  // namespace syzygy
