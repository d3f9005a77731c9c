#include "round/declarations.h"

#include <algorithm>
#include <string_view>

#include "base/repeatable.h"
#include "round/compatibility.h"
#include "round/gate.h"

namespace syzygy::round {
namespace {

// Only a release whose migrations are known is refused for lacking one.
bool matches_known_release(const std::string& pattern, const ReleaseCatalog& catalog) {
  return std::ranges::any_of(catalog.releases, [&](const auto& release) {
    return release.second.exact && matches_release(pattern, release.first);
  });
}

// A declaration covers the run of a repeatable text that it has let pass, but no later run.
void carry_over_text(Waiver& declared, const Step& text) {
  const std::string tag = tag_of(key_of_applied_text(text.id));
  declared.steps.erase(tag);
  if (declared.steps.erase(tag_of(text)) > 0) declared.steps.insert(tag);
}

}  // namespace

bool matches_release(const std::string& pattern, const ReleaseName& release) {
  if (!pattern.ends_with('*')) return pattern == release.value;
  return !release.empty() && release.value.starts_with(std::string_view(pattern).substr(0, pattern.size() - 1));
}

void update_declarations(Record& record, const Plan& plan, std::span<const Step> applied) {
  for (auto& [pattern, declared] : record.gate.compatible) {
    const bool is_needed_to_restart = !plan.opaque && matches_known_release(pattern, *record.catalog);
    for (const Step& step : applied) {
      if (!repeatable_file(step.id).empty()) {
        carry_over_text(declared, step);
      } else if (!is_needed_to_restart || step.direction == Direction::kDown) {
        declared.steps.erase(tag_of(step));
      }
    }
  }
  std::erase_if(record.gate.compatible,
                [](const auto& entry) { return entry.second.steps.empty() && !entry.second.all_steps; });
}

std::optional<std::string> spent_declaration(const Record& record) {
  std::set<std::string> pending;
  for (const Round& round : record.rounds) {
    if (is_final(round.state)) continue;
    for (const Step& step : round.plan.steps) pending.insert(tag_of(step));
  }
  for (const auto& [key, entry] : record.catalog->steps) {
    if (!record.catalog->is_applied(key.id)) pending.insert(tag_of(key));
  }
  const std::vector<Running> groups = running(record.gate);
  std::optional<std::string> oldest;
  for (const auto& declaration : record.gate.compatible) {
    const Waiver& declared = declaration.second;
    const auto is_pending = [&](const std::string& tag) { return pending.contains(tag); };
    const auto is_named = [&](const Running& group) { return matches_release(declaration.first, group.release); };
    if (declared.all_steps || std::ranges::any_of(declared.steps, is_pending) || std::ranges::any_of(groups, is_named))
      continue;
    if (!oldest || declared.at < record.gate.compatible.at(*oldest).at) oldest = declaration.first;
  }
  return oldest;
}

}  // namespace syzygy::round
