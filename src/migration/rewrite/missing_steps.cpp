#include "migration/rewrite/missing_steps.h"

#include <algorithm>
#include <set>

#include "migration/rewrite/schedule/batched_changes.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/write/steps_layout.h"
#include "migration/rules/rules.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kMissingStepsMax = 20;

// Also if it first needs an answer.
bool split_has_recipe(Migration migration, const Schema& before, const SplitOptions& options) {
  migration.down.reset();
  const auto split = split_migration(migration, before, options);
  if (split) return !split->parts.empty();
  const Error& refusal = split.error();
  return refusal.reason == "SPLIT_DEFAULT_NEEDED" || refusal.reason == "SPLIT_STAGE_NEEDED" ||
         refusal.metadata.contains("flag");
}

bool can_have_steps(const Migration& migration) {
  return !migration.steps_file && !has_placeholders(migration) &&
         origin_of(Dialect::kPostgres, migration.up.text) == FileOrigin::kAuthor;
}

// Tries `split` on migrations in the order of the directory.
class SplitTrials {
 public:
  SplitTrials(const std::vector<Migration>& migrations, const StageRules& stages)
      : migrations_(migrations), stages_(stages) {}

  const Schema& schema_before(std::size_t index) {
    for (; replayed_ < index; ++replayed_) {
      if (migrations_[replayed_].step > 1) continue;
      const Migration& earlier = original_of(migrations_[replayed_]);
      replay_with_attachments(statements_of(Dialect::kPostgres, earlier.up), schema_, earlier.schema);
    }
    return schema_;
  }

  [[nodiscard]] SplitOptions options_for(std::size_t index) const {
    SplitOptions split;
    split.stages = stages_;
    split.fills = {{"", FillMode::kFollow}};  // every answer has a recipe
    split.earlier = {migrations_.data(), index};
    return split;
  }

 private:
  const std::vector<Migration>& migrations_;
  const StageRules& stages_;
  Schema schema_;
  std::size_t replayed_ = 0;
};

}  // namespace

void offer_both_stages(const std::vector<Migration>& migrations, const VerdictOptions& options,
                       ReleaseVerdict& verdict) {
  SplitTrials trials(migrations, options.stages);
  std::size_t tried = 0;
  for (Objection& objection : verdict.objections) {
    const Migration& migration = migrations[objection.migration];
    if (objection.rule != kStageAmbiguous.id || objection.question.empty() || !can_have_steps(migration)) continue;
    if (++tried > kMissingStepsMax) return;
    // With more statements, the question is about the file as a whole.
    if (statements_of(Dialect::kPostgres, migration.up).value_or(std::vector<Statement>{}).size() != 1) continue;
    SplitOptions with_steps = trials.options_for(objection.migration);
    with_steps.writes_steps = true;
    const auto split = split_migration(migration, trials.schema_before(objection.migration), with_steps);
    if (split) continue;
    const std::vector<Fix> answers = diagnostic_of(split.error()).fixes;
    const auto both = std::ranges::find(answers, "--stage both", &Fix::code);
    if (both == answers.end()) continue;
    // A setting for the whole project would settle such statements without this choice.
    std::erase_if(objection.fixes, [](const Fix& fix) { return fix.kind == Fix::Kind::kSetting; });
    objection.fixes.insert(both == answers.begin() ? objection.fixes.begin() : objection.fixes.end(), *both);
  }
}

void find_missing_steps(const std::vector<Migration>& migrations, const VerdictOptions& options,
                        ReleaseVerdict& verdict) {
  SplitTrials trials(migrations, options.stages);
  std::set<std::size_t> tried;
  std::set<std::size_t> missing;
  for (Objection& objection : verdict.objections) {
    const std::size_t index = objection.migration;
    if (objection.consequence != Consequence::kBlocksTable || !can_have_steps(migrations[index])) continue;
    if (missing.size() == kMissingStepsMax || !tried.insert(index).second) continue;
    const Schema& schema = trials.schema_before(index);
    SplitOptions split = trials.options_for(index);
    if (is_about_size(objection)) split.oversized = {objection.place.line};
    if (!split_has_recipe(migrations[index], schema, split)) continue;
    missing.insert(index);
    objection.split_has_recipe = true;
    split.batches_constants = false;  // a migration that was merged before this recipe existed must still run
    split.has_new_recipes = split.keeps_authors_intent = false;
    split.orders_removals = split.compares_keys = false;
    split.oversized.clear();
    objection.stops_migrate = split_has_recipe(migrations[index], schema, split);
    objection.problem += ", and the migration has no steps file";
    objection.fixes = {fix_by_split(objection, options), ignore_fix(objection, "if the lock is acceptable")};
  }
  // Nothing is known about the recipes of the migrations past the limit.
  std::erase_if(verdict.objections, [&](const Objection& one) {
    return one.consequence == Consequence::kBlocksTable && !one.split_has_recipe &&
           (missing.contains(one.migration) ||
            (can_have_steps(migrations[one.migration]) && !tried.contains(one.migration)));
  });
}

}  // namespace syzygy::migration
