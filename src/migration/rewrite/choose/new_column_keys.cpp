#include "migration/rewrite/choose/new_column_keys.h"

#include <algorithm>
#include <optional>
#include <string>

namespace syzygy::migration {
namespace {

bool is_volatile_default(const std::string& expression) {
  const Analysis probe = analyze_statement(Dialect::kPostgres, "ALTER TABLE t ALTER c SET DEFAULT " + expression);
  const auto* const set = probe.actions.front().as<op::SetDefault>();
  return set != nullptr && set->default_kind == DefaultKind::kVolatile;
}

// Whether the rows that omit the added column can share no value in it.
bool starts_without_duplicates(const SplitDraft& draft, const Action& added, const op::Constraint& key) {
  const auto& column = added.get<op::AddColumn>();
  if (starts_null(added)) return key.null_passes;
  if (column.fills_itself) return column.serial || column.identity || column.default_kind == DefaultKind::kVolatile;
  const std::optional<std::string> given = draft.options.default_for(added.object, added.part);
  return given && is_volatile_default(*given);
}

bool spares_old_code(const SplitDraft& draft, const Action& key, const std::string& column) {
  if (draft.directory.column(key.table(), column) != nullptr) return false;
  const bool is_plain = std::ranges::count(columns_of(key), column) > 0;
  bool is_added = false;
  for (const Analysis& analysis : draft.effects) {
    for (const Action& action : analysis.actions) {
      if (!related(action.object, key.table())) continue;
      // An expression can make the filled values equal.
      if (action.is<op::Update>() && !is_plain && names_any(action, {&column, 1})) return false;
      if (action.part != column) continue;
      if (action.is<op::SetDefault, op::AlterColumnType, op::RenameColumn, op::DropColumn>()) return false;
      if (action.is<op::AddColumn>()) is_added = starts_without_duplicates(draft, action, key.get<op::Constraint>());
    }
  }
  return is_added;
}

// Old code may need the key that has this name.
bool must_stay_late(const SplitDraft& draft, const Action& key) {
  return draft.directory.dependent(key.table(), key.is<op::CreateIndex>() ? key.object.name : key.part).has_value();
}

bool is_early_key(const SplitDraft& draft, const Action& action, const ClassifiedAction& classified) {
  if (!action.is<op::CreateIndex, op::AddConstraint>() || constraint_kind(action) != ConstraintKind::kUnique)
    return false;
  if (classified.classification.verdict != Verdict::kPostDeploy || classified.prepared || classified.recreated)
    return false;
  const auto spares = [&](const std::string& column) {
    return !column.empty() && spares_old_code(draft, action, column);
  };
  const auto& key = action.get<op::Constraint>();
  return (std::ranges::any_of(key.columns, spares) || std::ranges::any_of(key.spared_by, spares)) &&
         !must_stay_late(draft, action);
}

}  // namespace

void take_keys_of_new_columns(SplitDraft& draft) {
  // If the early key may be what has caused a refusal, it stays late, and the verdict asks about it.
  if (draft.was_refused) return;
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    if (draft.answer_for(i) == Stage::kPostDeploy || draft.effects[i].is_block || draft.up.prepared.contains(i))
      continue;
    ClassifiedStatement& classified = draft.classified[i];
    for (std::size_t k = 0; k < classified.actions.size(); ++k) {
      if (!is_early_key(draft, draft.effects[i].actions[k], classified.actions[k])) continue;
      classified.actions[k].classification = {Verdict::kPreDeploy, "adds a unique key to a column that is new here"};
      classified.whole = combined(classified.actions);
      draft.rewritten = true;
    }
  }
}

}  // namespace syzygy::migration
