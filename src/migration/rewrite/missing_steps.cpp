#include "migration/rewrite/missing_steps.h"

#include <algorithm>
#include <map>

#include "base/escaping.h"
#include "base/shell.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/steps_layout.h"
#include "migration/rules/rules.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kMissingStepsMax = 20;

LintOptions lock_hazards_only(const LintOptions& given) {
  LintOptions options;
  options.dialect = given.dialect;
  options.stages = given.stages;
  options.severities = given.severities;
  options.quit = given.quit;
  options.one_plan = options.deduplicate = true;
  options.fingerprints = false;
  for (const Rule* rule : all_rules()) {
    if (rule->group != HazardGroup::kBlocks && rule->group != HazardGroup::kRewrites)
      options.severities[std::string(rule->id)] = Severity::kOff;
  }
  return options;
}

// Also if it first needs an answer.
bool split_has_recipe(Migration migration, const Schema& before, const SplitOptions& options) {
  migration.down.reset();
  const auto split = split_migration(migration, before, options);
  if (split) return !split->parts.empty();
  const Error& refusal = split.error();
  return refusal.reason == "SPLIT_DEFAULT_NEEDED" || refusal.reason == "SPLIT_STAGE_NEEDED" ||
         refusal.metadata.contains("flag");
}

Error missing_steps_error(const Finding& finding) {
  const std::string message =
      shown(at(finding.file, finding.place) + ": " + finding.message +
            ", and the migration has no steps file. Run syzygy split " + for_shell(finding.file) +
            ", or, if the lock is acceptable, add above the statement: -- syzygy:ignore " +
            std::string(finding.rule->id) + " because REASON");
  return failure(ErrorCode::kFailedPrecondition, "STEPS_MISSING", message,
                 {{"id", finding.id.value}, {"file", finding.file}, {"line", std::to_string(finding.place.line)}})
      .error();
}

}  // namespace

std::vector<Error> missing_steps(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                                 const LintOptions& options) {
  if (options.dialect != Dialect::kPostgres || std::ranges::count(pending, true) == 0) return {};
  const LintReport report = lint(migrations, pending, lock_hazards_only(options));
  std::map<StepId, const Finding*> hazards;  // the first of each migration
  for (const Finding& finding : report.findings) {
    if (!finding.ignored_because && finding.severity >= Severity::kWarning) hazards.emplace(finding.id, &finding);
  }
  std::vector<Error> errors;
  Schema schema;
  std::size_t replayed = 0;
  for (const auto& [index, decision] : report.decisions) {
    const Migration& migration = migrations[index];
    const auto hazard = hazards.find(migration.id);
    if (hazard == hazards.end() || migration.steps_file || migration.baseline || has_placeholders(migration)) continue;
    // These have run elsewhere, or are the output of split.
    if (decision.source == StageSource::kBeforeStages ||
        origin_of(options.dialect, migration.up.text) != FileOrigin::kAuthor)
      continue;
    for (; replayed < index; ++replayed) {
      if (migrations[replayed].step > 1) continue;
      const Migration& earlier = original_of(migrations[replayed]);
      replay_with_attachments(statements_of(options.dialect, earlier.up), schema, earlier.schema);
    }
    SplitOptions split;
    split.stages = options.stages;
    split.earlier = {migrations.data(), index};
    if (split_has_recipe(migration, schema, split)) errors.push_back(missing_steps_error(*hazard->second));
    if (errors.size() == kMissingStepsMax) break;
  }
  return errors;
}

}  // namespace syzygy::migration
