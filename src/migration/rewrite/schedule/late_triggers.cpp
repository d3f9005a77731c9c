#include "migration/rewrite/schedule/late_triggers.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "migration/rewrite/schedule/bridged_tables.h"
#include "migration/rules/common/messages.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// A trigger, with everything that it runs: its function, and the functions that those call. `code` has their bodies and
// the trigger's arguments. Any name in that text counts as a use, because keeping a trigger longer does no harm.
struct TriggerReach {
  ObjectName table;
  std::string name;
  std::set<std::string> functions = {};
  std::string code = {};

  [[nodiscard]] bool names(const std::string& word) const { return has_any_name(code, {&word, 1}, kRoutineBodyDepth); }
  // Whether the trigger fires on, or names, the action's table. It must also name a column that the action drops.
  [[nodiscard]] bool touches(const Action& action) const {
    if (!same_object(table, action.object) && !names(action.object.name)) return false;
    return !action.is<op::DropColumn>() || names(action.part);
  }
  // Whether the action concerns the trigger itself, or one of its functions.
  [[nodiscard]] bool includes(const Action& action) const {
    if (action.object.kind == ObjectKind::kFunction) return functions.contains(action.object.name);
    return action.object.kind == ObjectKind::kTrigger && action.object.name == name && same_object(action.on, table);
  }
  // Whether the action creates the trigger, one of its functions, or a table that it touches.
  [[nodiscard]] bool needs(const Action& creation) const {
    return creation.is<op::CreateTable>() ? touches(creation) : creation.is<op::Create>() && includes(creation);
  }
};

TriggerReach reach_of(const KnownTrigger& trigger, const KnownTriggers& known) {
  TriggerReach reach{trigger.table, trigger.name};
  for (std::vector<std::string> waiting{trigger.definition.function.name}; !waiting.empty();) {
    const std::string function = std::move(waiting.back());
    waiting.pop_back();
    if (!reach.functions.insert(function).second) continue;
    const std::string body = known.body_of(function);
    reach.code += body + "\n";
    for (std::string& word : names_in(Dialect::kPostgres, body)) {
      if (!known.body_of(word).empty()) waiting.push_back(std::move(word));
    }
  }
  for (const std::string& argument : trigger.definition.arguments) reach.code += argument + "\n";
  return reach;
}

bool drops_trigger_or_function(const Analysis& analysis) {
  return std::ranges::all_of(analysis.actions, [](const Action& action) {
    return drops(action, ObjectKind::kTrigger) || drops(action, ObjectKind::kFunction);
  });
}

// The drop of a table or column that old code writes until the deployment.
struct DeferredDrop {
  std::size_t statement = 0;
  const Action* action = nullptr;
};

// An object of the same release is left out, because no old code writes it.
std::vector<DeferredDrop> deferred_drops(const SplitDraft& draft) {
  std::vector<DeferredDrop> deferred;
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    for (std::size_t k = 0; k < draft.effects[i].actions.size(); ++k) {
      const Action& action = draft.effects[i].actions[k];
      if (!action.is<op::DropColumn>() && !drops(action, ObjectKind::kTable)) continue;
      const Verdict verdict = draft.classified[i].actions[k].classification.verdict;
      const bool is_late = verdict == Verdict::kPostDeploy ||
                           (verdict == Verdict::kAmbiguous && draft.answer_for(i) != Stage::kPreDeploy);
      if (is_late && draft.options.unreleased.distance_to(action.object) == 0) deferred.push_back({i, &action});
    }
  }
  return deferred;
}

// DROP TRIGGER t; CREATE TRIGGER t ... replaces the trigger, so that drop must stay before the creation.
bool is_created_again(const SplitDraft& draft, std::size_t statement, const Action& drop) {
  const auto creates_it = [&](const Action& action) {
    if (action.is<op::CreateTrigger>()) return action.object.name == drop.object.name && related(action.on, drop.on);
    return action.is<op::CreateRoutine>() && drops(drop, ObjectKind::kFunction) && related(action.object, drop.object);
  };
  return std::ranges::any_of(std::span(draft.effects).subspan(statement + 1),
                             [&](const Analysis& later) { return std::ranges::any_of(later.actions, creates_it); });
}

// Finds the triggers that the file drops, but that must last until a deferred drop. It replays the statements on a copy
// of the schema, and remembers each such trigger, because a later statement may drop one of its functions.
class LastingTriggers {
 public:
  LastingTriggers(const SplitDraft& draft, std::vector<DeferredDrop> drops)
      : draft_(draft), drops_(std::move(drops)), schema_(draft.schema) {
    schema_.begin_migration();
  }

  // Whether the statement ends such a trigger or drops one of its functions. REQUIRES: called for each in order.
  bool is_ended_by(std::size_t statement) {
    const Analysis& analysis = draft_.effects[statement];
    const auto is_recreated = [&](const Action& drop) { return is_created_again(draft_, statement, drop); };
    const bool is_final =
        std::ranges::any_of(analysis.actions, takes_away) && std::ranges::none_of(analysis.actions, is_recreated);
    if (!is_final) {
      schema_.apply(analysis);
      return false;
    }
    apply_drop(statement);
    return drops_trigger_or_function(analysis) && std::ranges::any_of(lasting_, [&](const TriggerReach& trigger) {
             return std::ranges::any_of(analysis.actions, [&](const Action& drop) { return trigger.includes(drop); });
           });
  }

  // Whether the statement creates such a trigger, or a new table or function for it.
  [[nodiscard]] bool is_prepared_by(std::size_t statement) const {
    const Action& creation = draft_.effects[statement].actions.front();
    return !creation.temporary && !draft_.schema.exists(creation.object) &&
           std::ranges::any_of(lasting_, [&](const TriggerReach& trigger) { return trigger.needs(creation); });
  }

 private:
  // The schema shows which triggers the statement ends, also through DROP FUNCTION ... CASCADE or DROP TABLE.
  void apply_drop(std::size_t statement) {
    const KnownTriggers before = schema_.triggers();
    schema_.apply(draft_.effects[statement]);
    const KnownTriggers& after = schema_.triggers();
    for (const KnownTriggers::Id id : std::span(after.changes()).subspan(before.changes().size())) {
      if (!after.history()[id].is_dropped) continue;
      TriggerReach reach = reach_of(after.history()[id], before);
      const auto needs_it = [&](const DeferredDrop& drop) { return reach.touches(*drop.action); };
      if (std::ranges::any_of(drops_, needs_it)) lasting_.push_back(std::move(reach));
    }
  }

  const SplitDraft& draft_;
  std::vector<DeferredDrop> drops_;
  Schema schema_;
  std::vector<TriggerReach> lasting_;
};

}  // namespace

void keep_triggers_until_drops(SplitDraft& draft) {
  if (std::ranges::none_of(draft.effects, drops_trigger_or_function)) return;
  LastingTriggers triggers(draft, deferred_drops(draft));
  std::size_t last_moved = 0;
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    const Verdict inferred = draft.classified[i].whole.verdict;
    // The author decides the stage of an ambiguous statement.
    if (!triggers.is_ended_by(i) || inferred == Verdict::kAmbiguous) continue;
    Piece piece = principal_piece(Stage::kPostDeploy);
    // Without a marker, the planner would infer the earlier stage for this step again.
    if (inferred == Verdict::kPreDeploy && draft.migration.up.stage != piece.stage)
      piece.staging = Piece::Staging::kMarked;
    draft.up.prepared.try_emplace(i, std::move(piece));
    if (inferred != Verdict::kPostDeploy) last_moved = i;
  }
  // A creation without a stage of its own would follow those drops to the post-deploy stage, but the trigger must work
  // from the deployment on.
  for (std::size_t i = draft.up.first; i < last_moved; ++i) {
    if (draft.classified[i].whole.verdict == Verdict::kNeutral && triggers.is_prepared_by(i))
      draft.up.prepared.try_emplace(i, principal_piece(Stage::kPreDeploy));
  }
}

}  // namespace syzygy::migration
