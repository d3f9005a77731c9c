#include "migration/rules/linter/steps_lint.h"

#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "migration/rules/linter/step_origins.h"
#include "migration/rules/rules.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

LintOptions meaning_only(LintOptions options) {
  for (const Rule* rule : all_rules()) {
    if (!rule->about_meaning) options.severities[std::string(rule->id)] = Severity::kOff;
  }
  return options;
}

// A table of an earlier migration is new only to one of the same stage, which here only the steps show.
std::vector<Migration> originals_of(const std::vector<Migration>& migrations) {
  std::vector<Migration> originals = as_written(migrations);
  for (Migration& one : originals) {
    const StepsFile* file = one.steps_file.get();
    if (file != nullptr && file->released_with > 0 && !file->steps.empty() &&
        file->steps.back().up.stage == Stage::kPreDeploy)
      one.up.stage = Stage::kPreDeploy;
  }
  return originals;
}

// Whether split has asked about the migration's data changes, or has written steps that follow them up.
bool steps_cover_missed_writes(const StepsFile& file) {
  return !file.original.up.stage || (!file.steps.empty() && file.steps.back().up.stage == Stage::kPostDeploy);
}

}  // namespace

LintReport lint_with_steps(const std::vector<Migration>& migrations, const std::vector<bool>& selected,
                           const LintOptions& options) {
  LintReport report = lint(migrations, selected, options);
  std::map<StepId, StepOrigins> split;  // the selected migrations that have steps
  std::map<StepId, std::size_t> positions;
  std::vector<bool> selected_whole;
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    if (migrations[i].step > 1) continue;
    if (selected[i] || migrations[i].step == 1) positions.emplace(migrations[i].id, i);
    selected_whole.push_back(selected[i]);
    if (selected[i] && migrations[i].step == 1)
      split.try_emplace(migrations[i].id, options.dialect, original_of(migrations[i]));
  }
  if (split.empty()) return report;

  std::multimap<std::size_t, Finding> findings;  // by the position of their migration
  LintReport of_originals = lint(originals_of(migrations), selected_whole, meaning_only(options));
  for (Finding& finding : of_originals.findings) {
    const std::size_t position = finding.migration = positions[finding.id];
    if (!split.contains(finding.id)) continue;
    if (finding.rule == &kMissedWrites && steps_cover_missed_writes(*migrations[position].steps_file)) continue;
    findings.emplace(position, std::move(finding));
  }
  for (Finding& finding : std::exchange(report.findings, {})) {
    const StepId id = migration_id(finding.id);
    if (const auto origins = split.find(id); origins != split.end()) {
      if (finding.rule->about_meaning) continue;
      const Migration& step = migrations[finding.migration];
      if (!finding.ignored_because) origins->second.trace(step, finding);
      // A finding that has an origin is shown in the author's file, which is not generated.
      const StepsFile& file = *step.steps_file;
      finding.safe += "\n" + (finding.origin ? "After a change, run: " + file.split_command() : edit_advice(file));
    }
    findings.emplace(positions[id], std::move(finding));
  }
  for (auto& [position, finding] : findings) report.findings.push_back(std::move(finding));
  report.migrations = of_originals.migrations;
  return report;
}

void show_in_authors_files(const std::vector<Migration>& migrations, LintReport& report) {
  std::set<std::tuple<std::string, Place, std::string>> shown;
  for (Finding& finding : std::exchange(report.findings, {})) {
    if (const std::optional<AuthorsStatement> origin = finding.origin) {
      finding.file = original_of(migrations.at(finding.migration)).up.path;
      finding.place = origin->place;
      finding.line = origin->text.substr(0, origin->text.find('\n'));
      finding.line_column = origin->place.column;
      finding.length = finding.line.size();
      if (!shown.emplace(finding.file, finding.place, finding.message).second) continue;
    }
    report.findings.push_back(std::move(finding));
  }
}

}  // namespace syzygy::migration
