#include "migration/stage/unmatched.h"

#include <algorithm>
#include <limits>
#include <numeric>
#include <string_view>

#include "base/escaping.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kNearestMax = 20;  // suggestions are slow, and more mismatches are not typos

// The edit distance.
std::size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 0; i < a.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i + 1;
    for (std::size_t j = 0; j < b.size(); ++j) {
      const std::size_t changed = diagonal + (a[i] == b[j] ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({changed, row[j] + 1, diagonal + 1});
    }
  }
  return row.back();
}

std::string name_of(const Migration& migration) {
  return migration.id.value + (migration.name.empty() ? "" : "_" + migration.name);
}

void warn_of_unmatched_keys(std::string_view section, const std::map<std::string, Stage>& keys,
                            const std::vector<Migration>& migrations, std::vector<std::string>& warnings) {
  for (const auto& [key, stage] : keys) {
    const auto is_it = [&name = key](const Migration& migration) { return names_migration(name, migration); };
    if (std::ranges::any_of(migrations, is_it)) continue;
    std::string nearest;
    std::size_t least = std::numeric_limits<std::size_t>::max();
    for (const Migration& migration : migrations) {
      if (warnings.size() >= kNearestMax) break;
      for (const std::string& name : {name_of(migration), migration.id.value}) {
        const std::size_t far = distance(key, name);
        if (far >= least) continue;
        least = far;
        nearest = name_of(migration);
      }
    }
    warnings.push_back("[stages." + std::string(section) + "] \"" + sanitize_line(key) +
                       "\" in syzygy.toml matches no migration in this directory and has no effect" +
                       (nearest.empty() ? "" : "; the closest is \"" + sanitize_line(nearest) + "\"") +
                       "; correct or remove the entry");
  }
}

}  // namespace

std::vector<std::string> unmatched(const StageRules& rules, const std::vector<Migration>& migrations) {
  std::vector<std::string> warnings;
  warn_of_unmatched_keys("override", rules.overrides, migrations, warnings);
  warn_of_unmatched_keys("fallback", rules.fallbacks, migrations, warnings);
  return warnings;
}

}  // namespace syzygy::migration
