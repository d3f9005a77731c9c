#include "migration/rewrite/step_gaps.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "migration/rewrite/choose/own_transactions.h"
#include "migration/schema/protection_tracker.h"
#include "migration/schema/replay.h"
#include "migration/source/steps_file.h"

namespace syzygy::migration {
namespace {

std::vector<Analysis> analyses_in(const Script& script, const Schema& before, const std::string& own_schema) {
  const auto statements = statements_of(Dialect::kPostgres, script).value_or(std::vector<Statement>{});
  return analyses_of(Dialect::kPostgres, statements, before, own_schema);
}

bool may_replace_protection(const Migration& original) {
  bool removes = false;
  bool adds = false;
  for (const Analysis& analysis : analyses_in(original.up, Schema(), original.schema)) {
    for (const Action& action : analysis.actions) {
      removes = removes || may_remove_protection(action);
      adds =
          adds ||
          action
              .is<op::SetNotNull, op::SetDefault, op::CreateTrigger, op::CreatePolicy, op::CreateRestrictivePolicy>() ||
          constraint_kind(action) != ConstraintKind::kNone;
    }
  }
  return removes && adds;
}

// The first script has the position 1.
std::vector<Lifetime> lifetimes_in_scripts(const std::vector<const Script*>& scripts, const Schema& before,
                                           const std::string& own_schema) {
  std::deque<Analysis> analyses;  // `actions` points into them
  std::vector<PlacedAction> actions;
  for (std::size_t i = 0; i < scripts.size(); ++i) {
    for (Analysis& analysis : analyses_in(*scripts[i], before, own_schema))
      place_actions(analyses.emplace_back(std::move(analysis)), i + 1, actions);
  }
  return lifetimes_in(actions, before);
}

// A recipe may pass a protection on with dynamic SQL, as from a column to its converted copy. So only what the author's
// own statements replace is judged.
std::vector<Gap> gaps_of(const Migration& original, const Schema& before) {
  std::vector<const Script*> steps;
  for (const GeneratedStep& step : original.steps_file->steps) steps.push_back(&step.up);
  std::vector<Gap> gaps = gaps_in(lifetimes_in_scripts(steps, before, original.schema));
  const std::vector<Succession> written = successions_in(lifetimes_in_scripts({&original.up}, before, original.schema));
  std::erase_if(gaps, [&](const Gap& gap) {
    return std::ranges::none_of(written, [&](const Succession& succession) {
      return succession.old.protection.family == gap.old.family &&
             same_object(succession.old.protection.table, gap.old.table) &&
             succession.old.protection.name == gap.old.name && succession.old.protection.columns == gap.old.columns;
    });
  });
  return gaps;
}

}  // namespace

bool is_one_transaction(const Migration& original) {
  return !original.up.no_transaction && !has_own_transactions(Dialect::kPostgres, original.up);
}

std::map<std::string, std::vector<Gap>> gaps_in_steps(std::span<const Migration> directory,
                                                      const std::function<bool(const Migration&)>& chosen) {
  std::map<std::string, std::vector<Gap>> found;
  Schema schema;
  const Migration* next = directory.data();
  for (const Migration& migration : directory) {
    const bool has_steps =
        migration.steps_file && !migration.steps_file->refusal && migration.steps_file->steps.size() > 1;
    if (!has_steps || !chosen(migration) || !may_replace_protection(migration) || !is_one_transaction(migration))
      continue;
    for (; next != &migration; ++next)
      replay_with_attachments(statements_of(Dialect::kPostgres, next->up), schema, next->schema);
    if (std::vector<Gap> gaps = gaps_of(migration, schema); !gaps.empty())
      found.emplace(migration.up.path, std::move(gaps));
  }
  return found;
}

}  // namespace syzygy::migration
