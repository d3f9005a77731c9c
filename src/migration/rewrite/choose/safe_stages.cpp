#include "migration/rewrite/choose/safe_stages.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "migration/rewrite/pieces/constant_fills.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/unique_keys.h"

namespace syzygy::migration {
namespace {

// Why old code cannot notice an action.
struct Proof {
  std::string decision;
  std::size_t released_with = 0;
  Use use = Use::kInUse;
};

class SafeStages {
 public:
  explicit SafeStages(SplitDraft& draft) : draft_(draft), unreleased_(draft.options.unreleased) {}

  void take(std::size_t statement) {
    const Analysis& analysis = draft_.effects[statement];
    const std::optional<Proof> fill = of_constant_fill(statement);  // follow() forgets a column that is filled
    unreleased_.follow(draft_.up.statements[statement].text, analysis, draft_.directory);
    note_unasked_drops(analysis);
    if (draft_.answer_for(statement) == Stage::kPostDeploy || draft_.up.prepared.contains(statement)) return;
    std::vector<Proof> proofs;
    for (const Action& action : analysis.actions) {
      std::optional<Proof> proof = of_new_object(action);
      if (!proof) proof = of_new_type(action);
      if (!proof) proof = fill;
      if (!proof && !is_early(draft_.classified[statement].whole)) proof = of_restriction(action);
      if (!proof) return;
      proofs.push_back(std::move(*proof));
    }
    for (std::size_t i = 0; i < proofs.size(); ++i) accept(proofs[i], draft_.classified[statement].actions[i]);
    if (is_early(draft_.classified[statement].whole)) return;
    draft_.classified[statement].whole = {Verdict::kPreDeploy, proofs.front().decision};
    draft_.rewritten = true;
  }

 private:
  static bool is_early(const Classification& one) {
    return one.verdict == Verdict::kPreDeploy || one.verdict == Verdict::kNeutral;
  }

  void accept(const Proof& proof, ClassifiedAction& classified) {
    classified = {.classification = {Verdict::kPreDeploy, proof.decision}, .use = proof.use};
    draft_.released_with = std::max(draft_.released_with, proof.released_with);
    if (std::ranges::count(draft_.decisions, proof.decision) == 0) draft_.decisions.push_back(proof.decision);
  }

  static bool drops_values(const Action& action) {
    return action.is<op::DropColumn>() || drops(action, ObjectKind::kTable);
  }

  // The rule about drops asks nothing about what the branch has created, in whichever stage it is dropped.
  void note_unasked_drops(const Analysis& analysis) {
    for (const Action& action : analysis.actions) {
      if (!drops_values(action)) continue;
      draft_.released_with = std::max({draft_.released_with, unreleased_.distance_to(action.object),
                                       unreleased_.distance_to(action.object, action.part)});
    }
  }

  [[nodiscard]] std::optional<Proof> of_new_object(const Action& action) const {
    const std::size_t distance = unreleased_.distance_to(action.table());
    if (distance == 0 || action.cascade) return std::nullopt;
    if (action.is<op::RenameObject, op::SetSchema>() && unreleased_.distance_to(name_after(action)) == 0)
      return std::nullopt;
    // Rows are safer after the deployment, should the base be wrong.
    if (!draft_.was_refused && drops_values(action)) return std::nullopt;
    return Proof{describe(action.table()) + " is new on this branch, so it changes before the deployment", distance,
                 Use::kNew};
  }

  [[nodiscard]] std::optional<Proof> of_new_type(const Action& action) const {
    const std::size_t distance = unreleased_.distance_to(action.object, action.part);
    if (!action.is<op::AlterColumnType>() || distance == 0) return std::nullopt;
    return Proof{described(action) + " is new on this branch, so it changes before the deployment", distance};
  }

  [[nodiscard]] std::optional<Proof> of_constant_fill(std::size_t statement) const {
    const Action& action = draft_.effects[statement].actions.front();
    if (!action.is<op::Update>()) return std::nullopt;
    std::size_t distance = 0;
    for (const std::string& column : columns_of(action)) {
      if (unreleased_.distance_to(action.object, column) == 0) return std::nullopt;
      distance = std::max(distance, unreleased_.distance_to(action.object, column));
    }
    if (!recipes::is_constant_fill(draft_, statement)) return std::nullopt;
    return Proof{"the columns that this branch adds to " + describe(action.object) +
                     " get their constants before the deployment",
                 distance};
  }

  [[nodiscard]] std::optional<Proof> of_restriction(const Action& action) const {
    if (draft_.directory.revokes_trigger_function(action) && any_action_on(action.on, &Action::is<op::CreateRoutine>))
      return Proof{"the REVOKE on trigger " + describe(action.on) +
                   " runs before the deployment, because triggers fire without EXECUTE"};
    const ObjectName& table = action.table();
    const auto changes_its_values = [&](const Action& other) {
      if (!other.is<op::SetDefault, op::DropColumn, op::AlterColumnType>())
        return other.is<op::Write, op::RenameColumn, op::RenameObject>();
      return names_any(other, columns_of(action)) || names_any(other, action.get<op::Constraint>().computed_from);
    };
    if (!action.is<op::Constraint>() || constraint_kind(action) == ConstraintKind::kPrimaryKey ||
        any_action_on(table, changes_its_values)) {
      return std::nullopt;
    }
    const auto key = key_added_by(action);
    const auto is_equivalent = [&](const KnownIndex& old) { return key && reject_same_rows(old, *key); };
    if (std::ranges::any_of(unique_keys_of(draft_.schema, table), is_equivalent))
      return Proof{describe(table) + " has an equivalent key, so the new one is built before the deployment"};
    return of_new_columns(action);
  }

  [[nodiscard]] std::optional<Proof> of_new_columns(const Action& constraint) const {
    const ObjectName& table = constraint.table();
    std::size_t distance = 0;
    const auto stays_null = [&](const std::string& name) {
      const KnownColumn* column = draft_.directory.column(table, name);
      if (column == nullptr || column->not_null || column->has_default) return false;
      distance = std::max(distance, unreleased_.distance_to(table, name));
      return unreleased_.distance_to(table, name) > 0;
    };
    if (!holds_for_old_code(constraint.get<op::Constraint>(), stays_null) || distance == 0) return std::nullopt;
    return Proof{
        "constraints on the columns that this branch adds to " + describe(table) + " apply before the deployment",
        distance};
  }

  [[nodiscard]] bool any_action_on(const ObjectName& object, const std::function<bool(const Action&)>& matches) const {
    return std::ranges::any_of(draft_.effects, [&](const Analysis& one) {
      return std::ranges::any_of(
          one.actions, [&](const Action& action) { return related(action.object, object) && matches(action); });
    });
  }

  SplitDraft& draft_;
  Unreleased unreleased_;  // at the current statement
};

}  // namespace

void take_safe_stages(SplitDraft& draft) {
  SafeStages stages(draft);
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) stages.take(i);
}

}  // namespace syzygy::migration
