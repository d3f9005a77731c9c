#include "migration/rules/steps_lint.h"

#include <map>
#include <utility>

#include "migration/rules/rules.h"
#include "migration/rules/verdict.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

bool is_about_meaning(const Rule& rule) {
  switch (rule.group) {
    case HazardGroup::kLosesData:
    case HazardGroup::kQuality:
      return true;
    case HazardGroup::kBreaksOldCode:
    case HazardGroup::kBreaksNewCode:
      return !is_release_hazard(rule);
    case HazardGroup::kCannotWork:
      return &rule == &kHalfWidenedKey || &rule == &kBadIgnore;
    case HazardGroup::kBlocks:
    case HazardGroup::kRewrites:
      break;
  }
  return false;
}

}  // namespace

LintReport lint_with_steps(const std::vector<Migration>& migrations, const std::vector<bool>& selected,
                           const LintOptions& options) {
  LintReport report = lint(migrations, selected, options);
  std::map<StepId, const StepsFile*> split;  // the selected migrations that have steps
  std::map<StepId, std::size_t> positions;
  std::vector<bool> selected_whole;
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    if (migrations[i].step > 1) continue;
    positions.emplace(migrations[i].id, i);
    selected_whole.push_back(selected[i]);
    if (selected[i] && migrations[i].step == 1) split.emplace(migrations[i].id, migrations[i].steps_file.get());
  }
  if (split.empty()) return report;

  std::multimap<std::size_t, Finding> findings;  // by the position of their migration
  LintReport of_originals = lint(as_written(migrations), selected_whole, options);
  for (Finding& finding : of_originals.findings) {
    const std::size_t position = positions[finding.id];
    if (split.contains(finding.id) && is_about_meaning(*finding.rule)) findings.emplace(position, std::move(finding));
  }
  for (Finding& finding : std::exchange(report.findings, {})) {
    const StepId id = migration_id(finding.id);
    if (const auto file = split.find(id); file != split.end()) {
      if (is_about_meaning(*finding.rule)) continue;
      finding.safe += "\n" + edit_advice(*file->second);
    }
    findings.emplace(positions[id], std::move(finding));
  }
  for (auto& [position, finding] : findings) report.findings.push_back(std::move(finding));
  report.migrations = of_originals.migrations;
  return report;
}

}  // namespace syzygy::migration
