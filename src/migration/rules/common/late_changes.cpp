#include "migration/rules/common/late_changes.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/join.h"
#include "migration/effects/operation_traits.h"
#include "migration/rules/rules.h"
#include "migration/schema/names.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kLateCodeEffect =
    "any data change in the called code also changes what new code has written";
constexpr std::string_view kSeveralLateEffects =
    "each data change also overwrites or removes what new code has written, including its NULLs";

// What statements do to the tables and columns that they do not create themselves.
class LateChanges {
 public:
  LateChanges(Dialect dialect, std::span<const Statement> statements) {
    for (const Statement& statement : statements) {
      const Analysis analysis = analyze_statement(dialect, statement.text);
      for (const Action& action : analysis.actions) note(dialect, action);
    }
  }

  [[nodiscard]] std::string_view effects() const { return effects_; }
  [[nodiscard]] bool has_update_of_every_row() const { return every_row_; }

 private:
  void note(Dialect dialect, const Action& action) {
    const std::string table = key_of(action.object);
    if (action.is<op::CreateTable, op::AddColumn>() && !action.if_exists) created_.emplace(table, action.part);
    const auto is_created = [&](const std::string& column) { return created_.contains({table, column}); };
    if (is_created("") || (!columns_of(action).empty() && std::ranges::all_of(columns_of(action), is_created))) return;
    const bool calls_code = runs_unknown_code(action) && !action.is<op::Unknown>();
    const std::string_view effect = calls_code ? kLateCodeEffect : late_effect(action);
    if (!effect.empty() && effect != effects_) effects_ = effects_.empty() ? effect : kSeveralLateEffects;
    every_row_ = every_row_ || updates_every_row(dialect, action);
  }

  std::set<std::pair<std::string, std::string>> created_;  // a table and its column; "" for all of them
  std::string_view effects_;
  bool every_row_ = false;
};

bool gives_late_stage(const Fix& fix) { return fix.code.ends_with(to_string(Stage::kPostDeploy)); }

}  // namespace

std::string_view late_effect(const Action& action) {
  if (action.is<op::Update>()) return kLateUpdateEffect;
  if (action.is<op::Delete>()) return kLateDeleteEffect;
  if (action.is<op::Insert>() && reads_rows(action)) return kLateCopyEffect;
  const auto* const changed = action.as<op::AlterColumnType>();
  return changed != nullptr && changed->converts ? kLateUsingEffect : std::string_view();
}

std::string with_late_effect(std::string words, std::string_view effect) {
  if (!effect.empty()) append_item(words, " ", "(after the deployment, " + std::string(effect) + ")");
  return words;
}

bool updates_every_row(Dialect dialect, const Action& action) {
  const auto* const update = action.as<op::Update>();
  if (update == nullptr) return false;
  if (update->whole_table) return true;
  // WHERE true, or WHERE price IS NOT NULL for the column that it assigns.
  const auto is_assigned = [&](const std::string& input) { return std::ranges::count(update->assigned, input) > 0; };
  return dialect == Dialect::kPostgres && !update->assigned.empty() && update->filtered_by.empty() &&
         std::ranges::all_of(update->inputs, is_assigned);
}

void state_late_effects(Dialect dialect, std::span<const Statement> statements, std::span<Fix> fixes) {
  if (std::ranges::none_of(fixes, gives_late_stage)) return;
  const LateChanges changes(dialect, statements);
  for (Fix& fix : fixes) {
    if (!gives_late_stage(fix)) continue;
    const std::string_view ending = fix.words.ends_with(kAddToFile) ? kAddToFile : "";
    fix.words.resize(fix.words.size() - ending.size());
    fix.words = with_late_effect(std::move(fix.words), changes.effects()).append(ending);
    if (fix.kind == Fix::Kind::kMarker && changes.has_update_of_every_row())
      fix.code.append("\n-- syzygy:ignore-file ").append(kLateUpdate.id).append(" because ").append(kReasonPlaceholder);
  }
}

void state_late_effects(Dialect dialect, const Script& script, std::span<Fix> fixes) {
  if (std::ranges::none_of(fixes, gives_late_stage)) return;
  if (const auto statements = statements_of(dialect, script)) state_late_effects(dialect, *statements, fixes);
}

bool is_staged_by_split(Dialect dialect, const Migration& migration, const StageRules& stages) {
  if (origin_of(dialect, migration.up.text) == FileOrigin::kAuthor) return false;
  if (migration.step > 0 && original_of(migration).up.stage == Stage::kPostDeploy) return false;
  return stages.data != Stage::kPostDeploy || split_answer_of(dialect, migration.up.text) == Stage::kPostDeploy;
}

}  // namespace syzygy::migration
