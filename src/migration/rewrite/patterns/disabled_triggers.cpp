#include "migration/rewrite/patterns/disabled_triggers.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/preconditions.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

// Follows which triggers are disabled. Each function returns false if the migration needs the real statements.
class DisabledTriggers {
 public:
  explicit DisabledTriggers(const Schema& before) : before_(before), schema_(before) { schema_.begin_migration(); }

  bool toggle(const Restated& statement) {
    const Action& action = statement.analysis.actions.front();
    const auto& toggled = action.get<op::ToggleTriggers>();
    if (statement.analysis.is_block || statement.analysis.actions.size() > 1 || toggled.of_rule) return false;
    const std::string table = key_of(action.object);
    if (!toggled.enable) return before_.table(action.object) != nullptr && disabled_[table].insert(action.part).second;
    const bool restores = match_sql(statement.statement.text, "ALTER TABLE {table} ENABLE TRIGGER {name}").has_value();
    if (!restores || disabled_[table].erase(action.part) == 0) return false;
    if (disabled_[table].empty()) disabled_.erase(table);
    return true;
  }

  bool pass(const Analysis& analysis) {
    const bool is_harmless = std::ranges::all_of(analysis.actions, [&](const Action& action) {
      if (!any()) return true;
      if (analysis.is_block || !covers_updates_of(action.object)) return false;
      return action.is<op::Update>() ? only_fills(action) : analysis.alters_table;
    });
    schema_.apply(analysis);
    return is_harmless;
  }

  [[nodiscard]] bool any() const { return !disabled_.empty(); }

 private:
  // A backfill can only skip all of them.
  [[nodiscard]] bool covers_updates_of(const ObjectName& table) const {
    const auto found = disabled_.find(key_of(table));
    if (found == disabled_.end()) return false;
    const std::set<std::string>& names = found->second;
    return names.contains("USER") || names.contains("ALL") ||
           std::ranges::all_of(update_triggers(schema_, table),
                               [&](const std::string& name) { return names.contains(name); });
  }

  // Skipping the triggers also skips the checks of foreign keys.
  [[nodiscard]] bool only_fills(const Action& update) const {
    const auto is_in_key = [&](const std::string& column) {
      return std::ranges::count(schema_.dependents_of(update.object, column), ConstraintKind::kForeignKey,
                                &Dependent::kind) > 0;
    };
    return std::ranges::all_of(columns_of(update), [&](const std::string& column) {
      return schema_.use_of_column(update.object, column) == Use::kNew && !is_in_key(column);
    });
  }

  const Schema& before_;
  Schema schema_;
  std::map<std::string, std::set<std::string>> disabled_;  // by key_of() the table
};

bool is_toggle(const Restated& statement) { return statement.analysis.actions.front().is<op::ToggleTriggers>(); }

bool fires_triggers(const Piece& piece) {
  if (const auto* const backfill = std::get_if<Backfill>(&piece.work)) return backfill->triggers == Triggers::kFire;
  return std::ranges::any_of(piece.analysis.actions, &Action::is<op::Write>);
}

// Removes the toggles, and sets Restated::without_triggers of the statements between them.
Result<bool> take_trigger_toggles(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  if (std::ranges::none_of(statements, is_toggle)) return false;
  const auto decline = [&](const std::string& why) {
    for (const Restated& one : statements) {
      if (one.analysis.actions.front().is<op::ToggleTriggers, op::Update>()) report.decline(one, why);
    }
    return false;
  };
  DisabledTriggers disabled(draft.schema);
  std::vector<Restated> kept;
  for (const Restated& one : statements) {
    if (is_toggle(one) && !disabled.toggle(one))
      return decline(line_of(one) + " is not part of a plain pair of DISABLE and ENABLE");
    if (!is_toggle(one) && !disabled.pass(one.analysis))
      return decline(line_of(one) + " does more than fill new columns with all UPDATE triggers disabled");
    if (!is_toggle(one)) kept.emplace_back(one).without_triggers = disabled.any();
  }
  if (disabled.any()) return decline("they are not enabled again");
  if (kept.empty()) return false;
  statements = std::move(kept);
  return true;
}

}  // namespace

const Pattern kDisabledTriggers{.purpose = "skip the triggers in a backfill",
                                .apply = take_trigger_toggles,
                                .removes = true,
                                .is_last_resort = true};

Result<void> check_triggers_are_skipped(const SplitDraft& draft) {
  for (const Piece& piece : draft.pieces) {
    if (!draft.up.removed.without_triggers.contains(piece.statement) || !fires_triggers(piece)) continue;
    return draft.refuse(
        piece.statement, "SPLIT_REFUSED",
        "this statement runs while triggers are disabled, and split has no backfill for it that could skip them",
        {edit_fix("move the statement, with the DISABLE and ENABLE TRIGGER, to a migration of its own, and set its "
                  "stage with -- "
                  "syzygy:stage")});
  }
  return {};
}

}  // namespace syzygy::migration
