#include "migration/rules/linter/ignore.h"
#include "base/text.h"

#include <algorithm>

namespace syzygy::migration {

std::optional<std::size_t> Ignore::covering(const Rule& rule) const {
  auto found = std::ranges::find(rules, &rule);
  if (found == rules.end()) found = std::ranges::find_first_of(rules, rule.also_ignored_as);
  if (found == rules.end()) return std::nullopt;
  return static_cast<std::size_t>(found - rules.begin());
}

std::optional<Ignore> read_ignore(const Comment& comment) {
  if (!comment.text.starts_with("--")) return std::nullopt;
  std::string_view text = trim(std::string_view(comment.text).substr(2));
  if (!text.starts_with("syzygy:ignore")) return std::nullopt;
  text.remove_prefix(std::string_view("syzygy:ignore").size());
  Ignore ignore;
  ignore.place = comment.place;
  ignore.length = comment.text.size();
  if (text.starts_with("-file")) {
    ignore.file = true;
    text.remove_prefix(std::string_view("-file").size());
  }
  const auto because = std::min(text.find(" because"), text.size());
  if (because < text.size()) ignore.because = trim(text.substr(because + std::string_view(" because").size()));
  std::string_view names = text.substr(0, because);
  while (!(names = trim(names)).empty()) {
    const auto end = std::min(names.find_first_of(" \t,"), names.size());
    if (const std::string_view name = names.substr(0, end); !name.empty()) {
      const Rule* rule = find_rule(name);
      if (rule != nullptr) {
        ignore.rules.push_back(rule);
      } else {
        ignore.unknown.emplace_back(name);
      }
    }
    names.remove_prefix(std::min(end + 1, names.size()));
  }
  ignore.used.resize(ignore.rules.size());
  return ignore;
}

}  // namespace syzygy::migration
