#include "migration/rewrite/choose/early_key_drops.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/choose/restate.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rules/linter/ignore.h"
#include "migration/rules/rules.h"
#include "migration/schema/protection_tracker.h"
#include "migration/sql/generated/validation.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// The keys that the migration finds are all older than it.
constexpr std::size_t kAfterEveryMigration = std::numeric_limits<std::size_t>::max();

class KeyDropChooser {
 public:
  explicit KeyDropChooser(SplitDraft& draft) : draft_(draft) {}

  std::vector<EarlyKeyDrop> choose() && {
    for (std::size_t i = draft_.up.first; i < draft_.up.last; ++i) {
      const Analysis& analysis = draft_.effects[i];
      if (analysis.is_block || draft_.up.prepared.contains(i)) continue;
      for (const Action* action : in_order(analysis)) {
        for (LeavingKey& key : keys_leaving_with(*action, draft_.directory, kAfterEveryMigration))
          consider({i, static_cast<std::size_t>(action - analysis.actions.data()), std::move(key)});
      }
    }
    return std::move(chosen_);
  }

 private:
  void consider(EarlyKeyDrop drop) {
    LeavingKey& key = drop.key;
    if (!seen_.insert(apart_key(key.table, key.constraint.name)).second || !can_move(drop)) return;
    note_final_schema();
    key.replaced_since = kAfterEveryMigration;
    use_bridging_values(key);
    const LaterDrops later(drops_, 0, *final_);
    const Rule* question = question_about(key, later);
    if (question == nullptr) return;
    draft_.movable_keys.insert(drop.statement);
    const std::optional<Stage> answer = answer_about_keys(drop.statement);
    if (answer ? answer == Stage::kPostDeploy : !moves_unasked(drop, *question, later)) return;
    if (!answer) {
      draft_.decisions.push_back("foreign key " + key.constraint.name +
                                 " is dropped before the deployment, so that it rejects nothing that new code does");
    }
    if (key.is_named) classify_as_early(drop);
    draft_.rewritten = true;
    chosen_.push_back(std::move(drop));
  }

  // The rule that would ask about the key if it stayed; nullptr if none would, or if it must stay for old code.
  static const Rule* question_about(const LeavingKey& key, const LaterDrops& later) {
    const Schema& after = later.schema();
    if (change_to_kept_rows(key, later) != RowChange::kNone) return &kLateCascade;
    if (change_blocked_for_column(key, later) != BlockedChange::kNone) return &kDroppedColumnBlocksDeletes;
    if (blocks_deletes_for_table(key, later) && has_remaining_parent(key, after)) return &kDroppedTableBlocksDeletes;
    if (rejects_omitted_value(key, later)) return &kDroppedColumnDefault;
    if (acts_differently(key, after)) return &kChangedKeyAction;
    if (rejects_new_orphans(key, after)) return &kLateForeignKeyDrop;
    const std::optional<std::string> column = dropped_column_of(key, later);
    return column && rejects_rows_without(key, *column, after) ? &kDropCheckedColumn : nullptr;
  }

  // False if something may need the key before its statement runs.
  [[nodiscard]] bool can_move(const EarlyKeyDrop& drop) const {
    const LeavingKey& key = drop.key;
    const KnownConstraint& constraint = key.constraint;
    const Action& own = draft_.effects[drop.statement].actions[drop.action];
    if (constraint.kind == ConstraintKind::kPrimaryKey || (key.is_named && own.cascade)) return false;
    // No running code knows what the branch has added.
    const Unreleased& unreleased = draft_.options.unreleased;
    const auto is_unreleased = [&](const std::string& column) { return unreleased.distance_to(key.table, column) > 0; };
    if (unreleased.distance_to(key.table) > 0 || std::ranges::any_of(constraint.columns, is_unreleased)) return false;
    // A constraint without a definition has gone with its parent, or has another name by now.
    const bool has_definition = key.is_index || constraint.kind == ConstraintKind::kExclude;
    if (!has_definition && constraint.definition.name != constraint.name) return false;
    if (constraint.kind == ConstraintKind::kUnique && is_referenced(key)) return false;
    const auto may_need_key = [&](const Action& action) {
      const bool may_fire_action = constraint.cascade && (action.is<op::ChangeRows>() || has_unknown_effects(action)) &&
                                   (!action.is<op::Update>() || same_object(action.object, key.parent()));
      const bool may_upsert = constraint.kind == ConstraintKind::kUnique && action.is<op::Insert>() &&
                              same_object(action.object, key.table);
      const bool names_key = action.part == constraint.name || action.object.name == constraint.name;
      return may_fire_action || may_upsert || names_key ||
             (action.is<op::RenameObject, op::SetSchema>() && same_object(action.object, key.table));
    };
    return !any_action_before(drop.statement, may_need_key);
  }

  [[nodiscard]] bool is_referenced(const LeavingKey& key) const {
    return std::ranges::any_of(draft_.directory.foreign_keys_to(key.table), [&](const auto& one) {
      return std::ranges::is_permutation(one.second->definition.target_columns, key.constraint.columns);
    });
  }

  // A statement with several subcommands may have its stage for the sake of another question.
  [[nodiscard]] std::optional<Stage> answer_about_keys(std::size_t statement) const {
    const auto answer = draft_.options.answers.find(draft_.up.statements[statement].place.line);
    if (answer == draft_.options.answers.end()) return draft_.options.unclear;
    return answer->second.settles_keys ? std::optional(answer->second.stage) : std::nullopt;
  }

  [[nodiscard]] bool moves_unasked(const EarlyKeyDrop& drop, const Rule& question, const LaterDrops& later) const {
    const LeavingKey& key = drop.key;
    if (!key.is_foreign() || !key.constraint.on_delete.empty()) return false;
    if (key.constraint.cascade && key.has_natural_parent_key) return false;  // old code may need its ON UPDATE action
    // If all that it joins remains, a later migration may add it again.
    if (&question == &kLateForeignKeyDrop && !later.has_table(key.parent())) return false;
    const auto takes_its_name = [&](const Action& action) {
      return action.is<op::AddConstraint>() && action.part == key.constraint.name;
    };
    if ((key.is_named && any_action_before(draft_.up.last, takes_its_name)) || has_late_successor(key)) return false;
    return !is_ignored(drop.statement, question) && !guards_copied_references(key);
  }

  // The references may move to a new key, which could not be validated once their parents are deleted.
  [[nodiscard]] bool guards_copied_references(const LeavingKey& key) const {
    const auto refers_to_parent = [&](const Action& action) { return related(action.other, key.parent()); };
    const auto adds_key = [&](const Action& action) {
      return refers_to_parent(action) || std::ranges::any_of(parts_of(action), refers_to_parent);
    };
    return any_action_before(draft_.up.last, adds_key) &&
           any_action_before(draft_.up.last, [](const Action& action) { return action.is<op::Write>(); });
  }

  [[nodiscard]] bool is_ignored(std::size_t statement, const Rule& rule) const {
    for (std::size_t i = 0; i < draft_.up.statements.size(); ++i) {
      for (const Comment& comment : draft_.up.statements[i].comments) {
        const std::optional<Ignore> ignore = read_ignore(comment);
        if (ignore && (ignore->file || i == statement) && !ignore->because.empty() && ignore->covering(rule))
          return true;
      }
    }
    return false;
  }

  // A required column gets the value of --default.
  void use_bridging_values(LeavingKey& key) const {
    for (auto& [column, value] : key.values) {
      const std::optional<std::string> given = draft_.options.default_for(key.table, column);
      if (!given || draft_.directory.is_omittable(key.table, column).value_or(false)) continue;
      const Analysis probe = analyze_statement(Dialect::kPostgres, "ALTER TABLE t ALTER c SET DEFAULT " + *given);
      if (const auto* const set = probe.actions.front().as<op::SetDefault>()) value = omitted_value_of(*set);
      value.is_new = true;
    }
  }

  void classify_as_early(const EarlyKeyDrop& drop) {
    ClassifiedStatement& classified = draft_.classified[drop.statement];
    classified.actions[drop.action].classification = {Verdict::kPreDeploy, "changes a key that new code would notice"};
    classified.whole = combined(classified.actions);
  }

  // The key stays until its successors exist, and only the author can move those before the deployment.
  [[nodiscard]] bool has_late_successor(const LeavingKey& key) const {
    std::vector<PlacedAction> actions;
    for (std::size_t i = draft_.up.first; i < draft_.up.last; ++i) place_actions(draft_.effects[i], i, actions);
    const auto is_late = [&](const Lifetime& successor) {
      return draft_.classified[successor.added.value_or(0)].whole.verdict != Verdict::kPreDeploy;
    };
    return std::ranges::any_of(successions_in(lifetimes_in(actions, draft_.directory)),
                               [&](const Succession& succession) {
                                 return succession.old.protection.name == key.constraint.name &&
                                        std::ranges::any_of(succession.successors, is_late);
                               });
  }

  [[nodiscard]] bool any_action_before(std::size_t end, const std::function<bool(const Action&)>& matches) const {
    return std::ranges::any_of(std::span(draft_.effects).first(end),
                               [&](const Analysis& one) { return std::ranges::any_of(one.actions, matches); });
  }

  void note_final_schema() {
    if (final_) return;
    Schema& schema = final_.emplace(draft_.directory);
    schema.begin_migration();
    for (const Analysis& analysis : draft_.effects) {
      for (const Action& action : analysis.actions) drops_.note(action, schema, 0);
      schema.apply(analysis);
    }
  }

  SplitDraft& draft_;
  std::optional<Schema> final_;  // after the migration
  Drops drops_;
  std::set<std::string> seen_;
  std::vector<EarlyKeyDrop> chosen_;
};

// A foreign key comes back NOT VALID, because new code may have deleted parents. Duplicates need a person.
Undo undo_of_key_drop(const LeavingKey& key, const Action& drop) {
  const KnownConstraint& constraint = key.constraint;
  const KnownConstraint::Definition& definition = constraint.definition;
  if (!key.is_foreign() || !definition.body) return obstacle_in(drop);
  const std::string referenced =
      definition.target_columns.empty() ? "" : " (" + sql_names(definition.target_columns) + ")";
  const Validation restored{.table = sql_name(key.table),
                            .name = sql_name(constraint.name),
                            .check = "(" + sql_names(constraint.columns) + ") REFERENCES " + sql_name(key.parent()) +
                                     referenced + *definition.body,
                            .hint = {},
                            .is_foreign_key = true};
  return removal(restored.drop() + ";\n" + restored.add(), Reliance::kNewRelease);
}

// The name comes from the migrations, so a database that lacks it must not stop the release.
Piece key_drop_piece(const SplitDraft& draft, const EarlyKeyDrop& drop) {
  const LeavingKey& key = drop.key;
  const KnownTable* table = draft.directory.find_table(key.table);
  Piece piece;
  piece.rank = Piece::Rank::kAuxiliary;
  if (!key.is_index) {
    piece.text = "ALTER TABLE IF EXISTS " + name_beside(draft, key.table, key.table.name) +
                 " DROP CONSTRAINT IF EXISTS " + sql_name(key.constraint.name);
  } else {
    if (table == nullptr || !table->partitioned) piece.kind = StepKind::kDropIndex;
    piece.text = std::string("DROP INDEX ") + (piece.outside() ? "CONCURRENTLY " : "") + "IF EXISTS " +
                 name_beside(draft, key.index.name, key.index.name.name);
  }
  piece.statement = drop.statement;
  piece.sql = piece.text;
  piece.analysis = analysis_at(draft, draft.up.statements[drop.statement], piece.text, draft.directory);
  return piece;
}

}  // namespace

std::vector<EarlyKeyDrop> choose_early_key_drops(SplitDraft& draft) { return KeyDropChooser(draft).choose(); }

void place_early_key_drops(SplitDraft& draft, const std::vector<EarlyKeyDrop>& drops) {
  for (const EarlyKeyDrop& drop : drops) {
    const Action& own = draft.effects[drop.statement].actions[drop.action];
    auto piece = std::ranges::find_if(draft.pieces, [&](const Piece& one) {
      const Action& subject = one.subject();
      const bool drops_key = subject.operation.index() == own.operation.index() && subject.part == own.part &&
                             same_object(subject.object, own.object);
      return one.statement == drop.statement && (drops_key || !drop.key.is_named);
    });
    if (piece == draft.pieces.end()) continue;
    if (!drop.key.is_named) {
      Piece added = key_drop_piece(draft, drop);
      added.command = piece->command;
      piece = draft.pieces.insert(piece, std::move(added));
    }
    piece->pin_to(Stage::kPreDeploy);
    piece->role = Piece::Role::kDropsKeyEarly;
    const KnownTable* table = draft.directory.find_table(drop.key.table);
    // A partitioned table cannot have a foreign key that is NOT VALID.
    if (piece->analysis.actions.size() == 1 && table != nullptr && !table->partitioned)
      piece->undo = undo_of_key_drop(drop.key, piece->subject());
  }
}

}  // namespace syzygy::migration
