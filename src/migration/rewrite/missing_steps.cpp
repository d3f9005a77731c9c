#include "migration/rewrite/missing_steps.h"

#include <set>

#include "migration/rewrite/split.h"
#include "migration/rewrite/write/steps_layout.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"
#include "migration/sql/split_output.h"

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

}  // namespace

void find_missing_steps(const std::vector<Migration>& migrations, const VerdictOptions& options,
                        ReleaseVerdict& verdict) {
  Schema schema;
  std::size_t replayed = 0;
  std::set<std::size_t> tried;
  std::set<std::size_t> missing;
  for (Objection& objection : verdict.objections) {
    const std::size_t index = objection.migration;
    if (objection.consequence != Consequence::kBlocksTable || !can_have_steps(migrations[index])) continue;
    if (missing.size() == kMissingStepsMax || !tried.insert(index).second) continue;
    for (; replayed < index; ++replayed) {
      if (migrations[replayed].step > 1) continue;
      const Migration& earlier = original_of(migrations[replayed]);
      replay_with_attachments(statements_of(Dialect::kPostgres, earlier.up), schema, earlier.schema);
    }
    SplitOptions split;
    split.stages = options.stages;
    split.fills = {{"", FillMode::kFollow}};  // every answer has a recipe
    split.earlier = {migrations.data(), index};
    if (!split_has_recipe(migrations[index], schema, split)) continue;
    missing.insert(index);
    objection.split_has_recipe = true;
    split.batches_constants = false;  // a migration that was merged before this recipe existed must still run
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
