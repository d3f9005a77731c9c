#include "migration/stage/classifier.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "migration/schema/types.h"
#include "migration/schema/unique_keys.h"
#include "migration/sql/analysis/sqlite_replay.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/visit.h"
#include "migration/stage/lookahead.h"

namespace syzygy::migration {
namespace {

// Quoted names in `why` can contain any character, so they are escaped.
Classification pre(std::string_view why) { return {Verdict::kPreDeploy, sanitize_line(why)}; }
Classification post(std::string_view why) { return {Verdict::kPostDeploy, sanitize_line(why)}; }
Classification ambiguous(std::string_view why) { return {Verdict::kAmbiguous, sanitize_line(why)}; }
Classification neutral(std::string_view why) { return {Verdict::kNeutral, sanitize_line(why)}; }

Classification nothing_noticed() { return neutral("has no effect on running code"); }

std::string part_of(const Action& action, std::string_view word) {
  return std::string(word) + (action.part.empty() ? "" : " " + action.part) + " of " + describe(action.object);
}

std::string_view word(ConstraintKind kind) {
  switch (kind) {
    case ConstraintKind::kCheck:
      return "CHECK constraint";
    case ConstraintKind::kForeignKey:
      return "foreign key";
    case ConstraintKind::kUnique:
      return "UNIQUE constraint";
    case ConstraintKind::kPrimaryKey:
      return "primary key";
    case ConstraintKind::kExclude:
      return "EXCLUDE constraint";
    case ConstraintKind::kTrigger:
      return "constraint trigger";
    case ConstraintKind::kNone:
      break;
  }
  return "constraint";
}

template <class Items>
bool holds_all(const Items& all, const Items& of) {
  return std::ranges::all_of(of, [&](const auto& one) { return std::ranges::find(all, one) != all.end(); });
}

Classification classify_added_column(const Action& action) {
  const auto& column = action.get<op::AddColumn>();
  const std::string what = "adds " + part_of(action, "column");
  if (column.not_null && !column.fills_itself) {
    return ambiguous(
        what +
        " as NOT NULL without a default: before the deployment it breaks old code's inserts, and after it new code "
        "lacks the column; add it with a DEFAULT, and drop the default in a post_deploy migration");
  }
  const bool one_value_for_all = column.constant_default && (constraint_kind(action) == ConstraintKind::kUnique ||
                                                             constraint_kind(action) == ConstraintKind::kPrimaryKey);
  if (one_value_for_all) {
    return ambiguous(what +
                     " as unique with the same default for all rows, so the second row that old code inserts fails");
  }
  for (const Action& part : parts_of(action)) {
    if (column.fills_itself || part.get<op::Constraint>().null_passes ||
        constraint_kind(part) == ConstraintKind::kForeignKey)
      continue;
    return ambiguous(
        what + " with a " + std::string(word(constraint_kind(part))) +
        " that may reject the NULL that old code leaves there; add the constraint in a post_deploy migration");
  }
  return pre(what);
}

// An object that is dropped and recreated is safe for old code only if the new one is compatible.
Classification classify_recreated(const Action& gone) {
  const bool renames = gone.is<op::Rename>();
  const std::string what = (renames ? "renames " : "drops ") + describe(gone.object) + (renames ? " away" : "") +
                           (gone.if_exists ? ", if it exists," : "") +
                           " and recreates it, and it is not known whether ";
  switch (gone.object.kind) {
    case ObjectKind::kTable:
      return ambiguous(what + "old code uses the previous one; pre_deploy is correct if the table does not exist yet");
    case ObjectKind::kView:
    case ObjectKind::kMaterializedView:
      return ambiguous(what + "the new one has every column that old code reads; if it does, the stage is " +
                       "pre_deploy");
    case ObjectKind::kFunction:
      return ambiguous(what +
                       "the new one accepts and returns what old code expects; if it does, the stage is pre_deploy");
    case ObjectKind::kIndex:
      return ambiguous(what +
                       "old code relies on the old one for uniqueness or speed; give the new one another name, and "
                       "drop the old one in a post_deploy migration");
    case ObjectKind::kPolicy:
      return ambiguous(what + "the new one permits everything that old code does; if it does, the stage is " +
                       "pre_deploy");
    default:
      return ambiguous(what + "the new one is compatible with old code; if it is, the stage is pre_deploy");
  }
}

// Combines the classifications of several actions.
class Sum {
 public:
  void add(const Classification& one) {
    if (total_ && total_->verdict == Verdict::kAmbiguous) return;
    if (one.verdict == Verdict::kNeutral) return;
    if (!total_ || one.verdict == Verdict::kAmbiguous) {
      total_ = one;
    } else if (total_->verdict != one.verdict) {
      const bool first_is_pre = total_->verdict == Verdict::kPreDeploy;
      total_ = ambiguous("does both: " + total_->why + (first_is_pre ? " (pre_deploy)" : " (post_deploy)") + " and " +
                         one.why + (first_is_pre ? " (post_deploy)" : " (pre_deploy)"));
    }
  }
  // Call once, at the end.
  [[nodiscard]] Classification total() { return total_ ? std::move(*total_) : nothing_noticed(); }

 private:
  std::optional<Classification> total_;
};

class Classifier {
 public:
  Classifier(const std::vector<Analysis>& migration, bool no_transaction, Stage new_constraint, Schema& schema,
             const Witness& witness)
      : lookahead_(migration, no_transaction), new_constraint_(new_constraint), schema_(schema), witness_(witness) {}

  ClassifiedStatement next(const Analysis& analysis) {
    ClassifiedStatement classified;
    classified.actions.resize(analysis.actions.size());
    for (const Action* action : in_order(analysis)) {
      classified.actions[static_cast<std::size_t>(action - analysis.actions.data())] = look(*action);
    }
    schema_.note_readers(analysis);
    classified.whole = combined(classified.actions);
    ++statement_;
    return classified;
  }

 private:
  // Classifies the action against the current schema, then applies it.
  ClassifiedAction look(const Action& action) {
    ClassifiedAction classified;
    const auto* const body = action.is<op::Opaque>() ? schema_.body_of(action.object) : nullptr;
    if (body != nullptr) {  // a call has the effects of the routine's body
      Sum sum;
      for (const Action& inner : std::vector(*body)) {
        sum.add(classify(inner, use_of(inner)));
        if (witness_) witness_(inner, action, statement_, {});
        schema_.apply(inner);
      }
      classified.classification = sum.total();
      return classified;
    }
    classified.use = use_of(action);
    classified.recreated = lookahead_.is_recreated(action);
    classified.restored = action.is<op::DropConstraint>() && is_added_again(action);
    classified.classification = classify(action, classified.use);
    if (const Verdict verdict = classified.classification.verdict; classified.use == Use::kInUse) {
      classified.given_back = lookahead_.grants_again(action, schema_.privileges()) || is_superseded(action);
      classified.changes_rows = verdict == Verdict::kAmbiguous && changes_only_rows(action);
      classified.is_seed = classified.changes_rows && is_seed(action);
      classified.restricts = restricts(action, verdict);
      classified.may_be_stricter = may_be_stricter(action);
    }
    if (classified.recreated) note_recreated_view(action, classified);
    if (witness_) witness_(action, action, statement_, classified);
    schema_.apply(action);
    if (constraint_kind(action) != ConstraintKind::kNone && classified.use == Use::kInUse) note_relied_on(action);
    return classified;
  }

  // What a * stands for is known only at the CREATE, after the statements that follow the DROP.
  void note_recreated_view(const Action& action, ClassifiedAction& classified) {
    if (action.is<op::Drop>() && !action.cascade && lost_with(action.object).empty())
      recreations_.insert(lookahead_.restored_by(action));
    if (recreations_.contains(&action)) classified.view_change = schema_.view_change(action);
  }

  // The transaction that drops a routine creates one that old code can call in the same way. Its dependents and
  // privileges would not come back.
  [[nodiscard]] bool is_superseded(const Action& action) const {
    if (!action.is<op::Drop>() || action.object.kind != ObjectKind::kFunction || action.cascade) return false;
    const Action* again = lookahead_.restored_by(action);
    const Routine* old = schema_.routine(action);
    return again != nullptr && old != nullptr && again->is<op::CreateRoutine>() &&
           Routine(again->get<op::CreateRoutine>()).accepts_calls_of(*old) &&
           schema_.privileges().roles_of(action.object).empty();
  }

  // DELETE without WHERE counts as TRUNCATE. A new column is unfilled in the rows that old code writes, so a change
  // that sets it or selects by it has another effect in each stage.
  [[nodiscard]] bool changes_only_rows(const Action& action) const {
    const auto* const change = action.as<op::ChangeRows>();
    if (change == nullptr) return action.is<op::Insert>();
    if (action.is<op::Delete>() && change->whole_table) return false;
    const auto in_use = [&](const std::string& column) {
      return schema_.use_of_column(action.object, column) == Use::kInUse;
    };
    return std::ranges::all_of(columns_of(action), in_use) && std::ranges::all_of(change->filtered_by, in_use);
  }

  [[nodiscard]] bool restricts(const Action& action, Verdict verdict) const {
    if (action.is<op::SetNotNull>()) return verdict == Verdict::kPostDeploy;
    const bool index = action.is<op::CreateIndex>() && constraint_kind(action) != ConstraintKind::kNone;
    if (!index && !action.is<op::AddConstraint>()) return false;
    return verdict == Verdict::kPostDeploy ||
           (verdict == Verdict::kPreDeploy && new_constraint_ == Stage::kPreDeploy && !old_code_keeps(action));
  }

  [[nodiscard]] bool may_be_stricter(const Action& action) const {
    const std::optional<KnownIndex> key = key_added_by(action);
    if (!key || !key->body || !old_code_keeps(action) || old_code_leaves_alone(action, action.get<op::Constraint>()))
      return false;
    return std::ranges::none_of(schema_.lived_with(key->table, action.part, key->columns),
                                [&](const KnownConstraint* old) {
                                  return old->kind == ConstraintKind::kUnique &&
                                         compare_keys(index_of_key(key->table, *old), *key).rejects_its_duplicates;
                                });
  }

  // Records the new columns that must stay NULL for old code to satisfy the constraint.
  void note_relied_on(const Action& action) {
    const ObjectName& table = action.table();
    const auto is_null = [&](const std::string& column) { return schema_.starts_null(table, column); };
    for (const std::string& column : columns_of(action)) {
      if (constraint_kind(action) == ConstraintKind::kUnique && is_null(column)) unique_.insert(key_of(table) + column);
    }
    const auto* const constraint = action.as<op::Constraint>();
    if (constraint == nullptr || holds_for_old_code(*constraint, is_null)) return;
    for (const std::string& column : constraint->spared_by) {
      if (is_null(column)) left_null_.insert(key_of(table) + column);
    }
  }

  // The lookahead sees only this file, so it cannot know whether OR REPLACE or IF NOT EXISTS found an existing object.
  [[nodiscard]] bool passes(const ObjectName& object) const {
    if (!lookahead_.passes(object)) return false;
    if (object.kind != ObjectKind::kFunction) return schema_.use_of(object) != Use::kPerhapsNew;
    return !schema_.is_replaced(object) || schema_.use_of(object) != Use::kInUse;
  }

  [[nodiscard]] Use use_of(const Action& action) const {
    const bool writes = action.is<op::Write>();
    if (writes && schema_.kind_of(action.object) == ObjectKind::kView)
      return Use::kInUse;  // the rows belong to a table
    if (passes(action.object) || passes(action.on)) return Use::kTemporary;
    // An object on a table is in use if the table is, even if the object itself is new.
    const bool put_on = action.is<op::Create>() && !action.on.name.empty();
    Use use = put_on ? Use::kInUse : schema_.use_of(action);
    if (use == Use::kInUse) use = schema_.use_of(action.on);
    // After IF NOT EXISTS the object may have existed, so destructive actions assume that it did.
    return use == Use::kPerhapsNew && takes_away(action) ? Use::kInUse : use;
  }

  Classification classify(const Action& action, Use use) {
    if (action.is<op::Unknown>()) return ambiguous(describe_detail(action));
    const bool of_table = !action.on.name.empty() || action.object.kind == ObjectKind::kTable;
    if (action.is<op::Opaque>() && (use == Use::kInUse || !of_table)) {
      if (lookahead_.restored_by(action) != nullptr) return neutral("disables triggers only within its transaction");
      return ambiguous(describe_detail(action));
    }
    if (creates_new(action) && action.temporary) {
      return neutral("creates a temporary " + std::string(to_string(action.object.kind)));
    }
    if (use != Use::kTemporary && lookahead_.is_recreated(action)) {
      const bool ends = action.is<op::Drop>() || (action.is<op::RenameObject>());
      if (ends && use == Use::kInUse) return classify_replaced(action);
      const bool unique = action.is<op::Create>() && action.object.kind == ObjectKind::kIndex &&
                          constraint_kind(action) != ConstraintKind::kNone && use == Use::kInUse;
      if (unique && !old_code_keeps(action)) return classify_new_index(action);  // stricter than before
      if (action.is<op::Create>() || use != Use::kInUse) return neutral("is part of recreating an object");
    }
    if ((action.is<op::Create>() || use != Use::kInUse) &&
        (lookahead_.takes_place_of_dropped(action.object) || lookahead_.takes_place_of_dropped(action.on))) {
      return neutral("is part of replacing a dropped table");
    }
    // No code uses the objects that this migration creates.
    if (use == Use::kTemporary) return neutral("affects only objects that do not outlive the migration");
    if (use != Use::kInUse) {
      const bool itself = !action.object.name.empty() && schema_.use_of(action) != Use::kInUse;
      return pre("concerns " + describe(itself ? action.object : action.on) + ", which is new here");
    }
    return classify_in_use(action);
  }

  // The migration removes an object in use and creates another with the same name.
  Classification classify_replaced(const Action& gone) {
    if (drops_nothing(gone)) {
      Classification its = classify_in_use(lookahead_.recreated_by(gone)->actions.front());
      if (its.verdict != Verdict::kNeutral) its.why += ", which no migration before it has made";
      return its;
    }
    if (const std::string lost = lost_with(gone.object); !lost.empty()) {
      return ambiguous("recreates " + describe(gone.object) + " without " + lost +
                       ", which old code may need; recreate that too");
    }
    return is_as_good(gone) ? neutral("recreates it") : classify_recreated(gone);
  }

  // A DROP ... IF EXISTS that only makes the file rerunnable: no migration created the object, but one created what it
  // depends on. Tables are excluded, because they hold rows regardless of who created them.
  [[nodiscard]] bool drops_nothing(const Action& gone) const {
    static constexpr std::array kKinds = {ObjectKind::kView, ObjectKind::kMaterializedView, ObjectKind::kIndex,
                                          ObjectKind::kPolicy};
    if (!gone.if_exists || std::ranges::find(kKinds, gone.object.kind) == kKinds.end()) return false;
    const Analysis* again = lookahead_.recreated_by(gone);
    if (again == nullptr || again->actions.size() != 1 || schema_.may_exist(gone)) return false;
    if (schema_.use_of(gone.on) == Use::kPerhapsNew) return true;  // a policy comes with its table
    return std::ranges::any_of(again->names, [&](const ObjectName& name) { return schema_.is_own(name); });
  }

  // What earlier migrations added to a view and this one does not restore; empty if nothing.
  [[nodiscard]] std::string lost_with(const ObjectName& view) const {
    if (view.kind != ObjectKind::kView && view.kind != ObjectKind::kMaterializedView) return {};
    if (schema_.is_granted(view) && !lookahead_.grants(view)) return "its GRANT";
    return schema_.is_keyed(view) && !lookahead_.keys(view) ? "its unique index" : "";
  }

  // Whether the new object has all columns or values of the old one.
  [[nodiscard]] bool is_as_good(const Action& gone) const {
    const Action* again = lookahead_.restored_by(gone);
    if (again == nullptr) return false;
    const auto* const old = schema_.parts_of(gone.object);
    const auto* const fresh = again->is<op::Rename>() ? schema_.parts_of(again->object) : members_of(*again);
    if (old != nullptr && fresh != nullptr) return !fresh->empty() && holds_all(*fresh, *old);
    const KnownIndex* index = schema_.index(gone.object);
    const auto* const created = again->as<op::CreateIndex>();
    if (index == nullptr || created == nullptr || !same_object(index->table, again->on)) return false;
    if (index->unique != (created->kind == ConstraintKind::kUnique) || index->columns != created->columns) return false;
    const bool has_expression = std::ranges::find(index->columns, "") != index->columns.end();  // it is not compared
    return !index->unique ||
           (index->check == created->check && index->null_passes == created->null_passes && !has_expression);
  }

  // The transaction that drops the constraint adds the same one.
  [[nodiscard]] bool is_added_again(const Action& dropped) const {
    const Action* again = lookahead_.restored_by(dropped);
    const KnownConstraint* known = again != nullptr ? schema_.constraint(dropped.object, dropped.part) : nullptr;
    if (known == nullptr) return false;
    const auto& added = again->get<op::AddConstraint>();
    return added.kind == known->kind && added.columns == known->columns && same_object(again->other, known->other) &&
           added.check == known->check;
  }

  Classification classify_in_use(const Action& action) {
    const ObjectName& object = action.object;
    return match(
        action, [&](const op::Create&) { return classify_creation(action); },
        [&](const op::Drop&) { return classify_drop(action); },
        [&](const op::Rename&) { return classify_rename(action); },
        [&](const op::SetSchema& move) { return post("moves " + describe(object) + " to schema " + move.schema); },
        [&](const op::AddColumn&) {
          if (!action.if_exists || schema_.column(object, action.part) == nullptr) return classify_added_column(action);
          return neutral("adds nothing: " + part_of(action, "column") + " already exists");
        },
        [&](const op::DropColumn&) {
          const std::string what = "drops " + part_of(action, "column");
          return is_new_column(action) ? neutral(what + ", which is new here") : post(what);
        },
        [&](const op::AlterColumnType&) { return classify_type_change(action); },
        [&](const op::SetNotNull&) { return classify_not_null(action); },
        [&](const op::DropNotNull&) { return pre("drops NOT NULL from " + part_of(action, "column")); },
        [&](const op::SetDefault&) { return classify_new_default(action); },
        [&](const op::SetExpression&) { return pre("computes " + part_of(action, "column") + " in another way"); },
        [&](const op::DropDefault&) { return classify_dropped_default(action); },
        [&](const op::AddConstraint&) { return classify_new_constraint(action); },
        [&](const op::ValidateConstraint&) {  // it has the stage of the constraint, which it must follow
          const std::string what = "validates " + part_of(action, "constraint");
          return kept_.contains(key_of(object) + action.part) ? pre(what) : constrains(what);
        },
        [&](const op::DropConstraint&) { return classify_dropped_constraint(action); },
        [&](const op::AddEnumValue&) { return pre("adds value " + action.part + " to " + describe(object)); },
        [&](const op::AttachPartition&) { return pre("attaches a partition to " + describe(object)); },
        [&](const op::DetachPartition&) { return post("detaches a partition from " + describe(object)); },
        [&](const op::Inherit&) {
          return pre("makes " + describe(object) + " inherit from " + describe(action.other));
        },
        [&](const op::NoInherit&) {
          return post("stops " + describe(object) + " from inheriting from " + describe(action.other));
        },
        [&](const op::Permit&) { return classify_grant(action); },
        [&](const op::Restrict&) { return classify_restriction(action); },
        [&](const op::Insert&) { return classify_insert(action); },
        [&](const op::Update&) { return classify_update(action); },
        [&](const op::Delete&) {
          return ambiguous("deletes rows of " + describe(object) + ", which old or new code may depend on");
        },
        [&](const op::Truncate&) {
          return ambiguous("empties " + describe(object) + ", whose rows old or new code may depend on");
        },
        // classify() has dealt with the opaque and unknown actions that matter.
        [](const InFamily<op::Adjust, op::Select, op::Reindex, op::Maintenance, op::Session, op::Begin, op::Commit,
                          op::Rollback, op::Savepoint, op::Opaque, op::Unknown> auto&) { return nothing_noticed(); });
  }

  [[nodiscard]] Classification classify_creation(const Action& action) const {
    const ObjectName& object = action.object;
    const bool is_constraint = constraint_kind(action) != ConstraintKind::kNone;
    if (replaces(action)) {
      if (is_constraint) return constrains("replaces " + describe(object) + ", a constraint on " + describe(action.on));
      return pre("creates or replaces " + describe(object));
    }
    if (action.if_exists && schema_.exists(object))
      return neutral("creates nothing: " + describe(object) + " already exists");
    if (action.is<op::CreatePolicy>() && lookahead_.secures(action.on))
      return neutral("is part of enabling row-level security");
    return is_constraint ? classify_new_index(action) : pre("creates " + describe(object));
  }

  [[nodiscard]] Classification classify_drop(const Action& action) const {
    if (lookahead_.is_replaced(action)) return pre("replaces " + describe(action.object));
    // The name that old code uses was removed by the earlier rename.
    if (schema_.is_renamed(action.object)) return neutral("drops a renamed object");
    const std::string kind = describe_detail(action);
    return post("drops " + (kind.empty() ? describe(action.object) : kind + " " + action.object.name));
  }

  Classification classify_rename(const Action& action) {
    if (action.is<op::RenameColumn>()) {
      if (is_new_column(action)) return pre("renames " + part_of(action, "column") + ", which is new here");
      renamed_.insert(key_of(action.object) + new_name_of(action));
    }
    return post("renames " +
                (action.part.empty() ? describe(action.object) : part_of(action, describe_detail(action))) + " to " +
                new_name_of(action));
  }

  [[nodiscard]] Classification classify_new_default(const Action& action) const {
    const std::string column = key_of(action.object) + action.part;
    const bool constant = action.get<op::Default>().default_kind == DefaultKind::kConstant;
    if (left_null_.contains(column) || (constant && unique_.contains(column))) {
      return ambiguous("gives " + part_of(action, "column") +
                       " a default, but old code satisfies its new constraint only while the column is NULL");
    }
    return pre("sets a default of " + part_of(action, "column"));
  }

  [[nodiscard]] Classification classify_insert(const Action& action) const {
    if (action.get<op::Insert>().only_values && is_list_of_values(action.object)) {
      return pre("adds rows to " + describe(action.object) + ", as earlier migrations did");
    }
    return ambiguous("inserts rows into " + describe(action.object) + ", which old or new code may depend on");
  }

  Classification classify_update(const Action& action) {
    const ObjectName& table = action.object;
    const auto is_new = [&](const std::string& column) {
      return schema_.use_of_column(table, column) == Use::kNew && !left_null_.contains(key_of(table) + column);
    };
    if (columns_of(action).empty() || !std::ranges::all_of(columns_of(action), is_new)) {
      return ambiguous("updates rows of " + describe(table) + " (a backfill), which old or new code may depend on");
    }
    filled_.insert(key_of(table));
    return pre("fills columns of " + describe(table) + " that are new here");
  }

  [[nodiscard]] Classification constrains(const std::string& why) const {
    return new_constraint_ == Stage::kPreDeploy ? pre(why) : post(why);
  }

  [[nodiscard]] bool is_new_column(const Action& action) const {
    return schema_.use_of_column(action.object, action.part) == Use::kNew;
  }

  [[nodiscard]] bool is_seed(const Action& action) const {
    const auto* const insert = action.as<op::Insert>();
    return insert != nullptr && insert->adds_constants && (insert->skips_existing || is_list_of_values(action.object));
  }

  // For a lookup table (roles, countries, categories), a new row affects old code like a new enum value.
  [[nodiscard]] bool is_list_of_values(const ObjectName& name) const {
    const KnownTable* table = schema_.table(name);
    return table != nullptr && table->seeded_in != 0 && !schema_.is_this_migration(table->seeded_in);
  }

  // --- columns

  // Widening a type is pre-deploy, and narrowing it is post-deploy.
  [[nodiscard]] Classification classify_type_change(const Action& action) const {
    const auto& changed = action.get<op::AlterColumnType>();
    static constexpr std::array kWide = {"text", "varchar", "numeric", "bytea", "int8"};
    const std::string what = "changes the type of " + part_of(action, "column") + " to " + changed.type;
    if (is_new_column(action)) return pre(what + ", and the column is new here");
    if (changed.converts) return ambiguous(what + " with USING, whose effect on the values is unknown");
    const KnownColumn* known = action.of_rebuild ? nullptr : schema_.column(action.object, action.part);
    if (known != nullptr && !known->type.empty()) {
      const TypeChange change = type_change(schema_, known->type, changed.type);
      const auto* const old_values = schema_.parts_of(type_named(known->type));
      const auto* const values = schema_.parts_of(type_named(changed.type));
      const bool enums = old_values != nullptr && values != nullptr;
      if (enums && holds_all(*values, *old_values)) return pre(what + ", which has every value of the old one");
      if (change.alike && !enums) {
        const std::string from = " from " + known->type;
        return change.narrows ? post(what + from + ", which narrows it") : pre(what + from + ", which widens it");
      }
      if (!change.narrows && changed.type.starts_with("float"))
        return ambiguous(what + ", and it is not known whether old code works with floating-point numbers");
      if (std::ranges::find(kWide, changed.type) != kWide.end()) {
        return ambiguous(what + " from " + known->type +
                         ", and it is not known whether old code can read and compare it");
      }
    }
    if (std::ranges::find(kWide, changed.type) != kWide.end()) return pre(what + ", which widens it");
    if (changed.type == "int2" || changed.type == "bool") return post(what + ", which narrows it");
    return ambiguous(what + ", and it is not known whether that holds every value that old code writes");
  }

  [[nodiscard]] Classification classify_not_null(const Action& action) const {
    const std::string what = "sets NOT NULL on " + part_of(action, "column");
    const KnownColumn* known = schema_.column(action.object, action.part);
    if (known == nullptr) return post(what);
    if (is_new_column(action)) {
      const bool filled = known->has_default || lookahead_.restored_by(action) != nullptr;
      return filled ? pre(what + ", which is new here and has a default") : post(what);
    }
    const bool was_so =
        known->not_null || (known->nullable_since != 0 && schema_.is_this_migration(known->nullable_since));
    return was_so ? neutral(what + ", which was already NOT NULL") : post(what);
  }

  [[nodiscard]] Classification classify_dropped_default(const Action& action) const {
    const std::string what = "drops the default of " + part_of(action, "column");
    if (lookahead_.restored_by(action) != nullptr) return neutral(what + ", and sets another one");
    const KnownColumn* known = schema_.column(action.object, action.part);
    if (known != nullptr && known->default_since != 0 && schema_.is_this_migration(known->default_since)) {
      return neutral(what + ", which old code never had");
    }
    if (known != nullptr && is_new_column(action) && !known->not_null) {
      return pre(what + ", which is new here and may be NULL");
    }
    if (known != nullptr && !known->has_default) return neutral(what + ", which has none");
    return post(what);
  }

  // --- constraints

  // Whether old code satisfies the constraint because it omits the new columns.
  [[nodiscard]] bool old_code_leaves_alone(const Action& action, const op::Constraint& its) const {
    const ObjectName& table = action.table();
    const auto is_null = [&](const std::string& column) { return schema_.starts_null(table, column); };
    if (holds_for_old_code(its, is_null)) return true;
    // Existing rows have the same values in the new columns as old code's rows will, and the server checks them.
    const auto has_default = [&](const std::string& column) {
      return schema_.use_of_column(table, column) == Use::kNew && schema_.column(table, column)->constant_default;
    };
    const bool proved = its.kind == ConstraintKind::kCheck && !action.get<op::AddConstraint>().not_valid &&
                        !its.columns.empty() && std::ranges::all_of(its.columns, has_default);
    return (proved || std::ranges::any_of(its.spared_by, is_null)) && !filled_.contains(key_of(table));
  }

  // The same, or because it already obeyed one at least as strict. Any two expressions of unique keys count as equal
  // here; see ClassifiedAction::may_be_stricter.
  [[nodiscard]] bool old_code_keeps(const Action& action) const {
    if (!action.is<op::Constraint>()) return false;  // a constraint trigger
    const ObjectName& table = action.table();
    op::Constraint its = action.get<op::Constraint>();
    if (const KnownIndex* index = schema_.index_taken_by(action)) {
      its.columns = index->columns;
      its.null_passes = index->null_passes && its.kind != ConstraintKind::kPrimaryKey;
    }
    if (old_code_leaves_alone(action, its)) return true;
    return std::ranges::any_of(schema_.lived_with(table, action.part, its.columns), [&](const KnownConstraint* old) {
      if (old->kind != its.kind) return false;
      switch (its.kind) {
        case ConstraintKind::kCheck:
          return implies(old->check, its.check);
        case ConstraintKind::kForeignKey:
          return old->columns == its.columns && same_object(old->other, action.other);
        case ConstraintKind::kUnique:
          return !old->columns.empty() && old->null_passes <= its.null_passes && holds_all(its.columns, old->columns) &&
                 (old->check.empty() || implies(its.check, old->check));  // the predicate of a partial index
        default:
          return false;
      }
    });
  }

  [[nodiscard]] bool names_renamed(const Action& constraint, const ObjectName& table) const {
    return std::ranges::any_of(columns_of(constraint),
                               [&](const std::string& column) { return renamed_.contains(key_of(table) + column); });
  }

  Classification classify_new_constraint(const Action& action) {
    const auto& added = action.get<op::AddConstraint>();
    const std::string what = "adds a " + std::string(word(constraint_kind(action))) + " to ";
    if (names_renamed(action, action.object)) return post(what + "a column that is renamed here");
    if (old_code_keeps(action)) {
      kept_.insert(key_of(action.object) + (action.part.empty() ? servers_name(action) : action.part));
      return pre(what + describe(action.object) + ", which old code cannot violate");
    }
    // When it replaces another CHECK, new code may need it to be looser, and old code needs it to be no stricter.
    if (constraint_kind(action) == ConstraintKind::kCheck) {
      for (const KnownConstraint* old : schema_.lived_with(action.object, action.part, added.columns)) {
        const bool in_its_place =
            old->name == action.part || (old->kind == ConstraintKind::kCheck && old->columns == added.columns);
        const KnownColumn* proved = schema_.column(action.object, old->only_not_null);
        if (proved != nullptr && proved->not_null) continue;  // a helper for SET NOT NULL
        if (!in_its_place || schema_.constraint(action.object, old->name) != nullptr) continue;
        if (old->kind == ConstraintKind::kCheck && implies(added.check, old->check)) break;  // stricter
        return ambiguous("replaces constraint " + old->name + " of " + describe(action.object) +
                         ", and it is not known whether the new one accepts everything that the old one did; if it "
                         "does, the stage is pre_deploy");
      }
    }
    return constrains(what + describe(action.object) + ", which is in use");
  }

  [[nodiscard]] Classification classify_new_index(const Action& action) const {
    const std::string what = "creates " + describe(action.object);
    if (schema_.kind_of(action.on) == ObjectKind::kMaterializedView) {
      return pre(what + " on " + describe({ObjectKind::kMaterializedView, action.on.schema, action.on.name}) +
                 ", into which no code writes");
    }
    if (names_renamed(action, action.on)) return post(what + " on a column that is renamed here");
    if (old_code_keeps(action)) return pre(what + ", which old code cannot violate");
    return constrains(what + ", a new " + std::string(word(constraint_kind(action))) + " on " + describe(action.on) +
                      ", which is in use");
  }

  [[nodiscard]] Classification classify_dropped_constraint(const Action& action) const {
    const std::string what = "drops " + part_of(action, "constraint");
    const Action* restored = lookahead_.restored_by(action);
    const auto* const again = restored != nullptr ? restored->as<op::AddConstraint>() : nullptr;
    const KnownConstraint* known = schema_.constraint(action.object, action.part);
    if (known == nullptr) {
      const auto is_new = [&](const std::string& column) {
        return schema_.use_of_column(action.object, column) == Use::kNew;
      };
      if (action.if_exists && again != nullptr && !again->columns.empty() &&
          std::ranges::all_of(again->columns, is_new)) {
        return neutral(what + ", if it exists, and adds it to new columns");
      }
      return again != nullptr && again->kind == ConstraintKind::kCheck ? neutral(what + ", and adds another one")
                                                                       : post(what);
    }
    if (schema_.is_this_migration(known->since)) return neutral(what + ", which is new here");
    const bool loosens =
        known->kind == ConstraintKind::kCheck || (known->kind == ConstraintKind::kForeignKey && !known->cascade);
    if (loosens) return neutral(what + ", which only allows more values");
    const bool same = again != nullptr && again->kind == known->kind && again->columns == known->columns &&
                      again->has_action == known->cascade;
    return same ? neutral(what + ", and adds it again") : post(what);
  }

  // --- privileges

  Classification classify_grant(const Action& action) {
    const Action* again = lookahead_.restored_by(action);
    if (again == nullptr) return pre("grants privileges");
    const KnownTable* table = schema_.table(action.object);
    if (table != nullptr && !(action.get<op::RowSecurity>().force ? table->forces_row_security : table->row_security)) {
      secures_first_.insert(again);
      return neutral("disables row-level security, which is already disabled");
    }
    return neutral("disables row-level security only within its transaction");
  }

  // A restriction on an object that the migration creates or replaces must not be deferred, or the object would be
  // exposed during the deployment.
  [[nodiscard]] Classification classify_restriction(const Action& action) const {
    if (secures_first_.contains(&action)) return post(describe_detail(action));
    if (lookahead_.restored_by(action) != nullptr)
      return neutral("disables row-level security only within its transaction");
    if (const ObjectName all{ObjectKind::kSchema, "", action.on.schema};
        action.on.name.empty() && schema_.use_of(all) == Use::kNew) {
      return pre("concerns " + describe(all) + ", which is new here");
    }
    if (schema_.is_replaced(action.on)) {
      if (schema_.is_revoked(action)) return pre("revokes privileges that are already revoked");
      return ambiguous(describe_detail(action) + " on " + describe(action.on) +
                       ", which it replaces: before the deployment old code may still need them, and after it the "
                       "roles that have them could use the new version in the meantime");
    }
    return post(describe_detail(action));
  }

  Lookahead lookahead_;
  Stage new_constraint_;
  Schema& schema_;
  const Witness& witness_;
  std::size_t statement_ = 0;
  std::set<const Action*> secures_first_;  // ENABLE after a DISABLE that had no effect
  std::set<std::string> filled_;           // tables whose new columns an UPDATE has filled
  std::set<std::string> unique_;           // new columns, by table and name, that are unique only while NULL
  std::set<std::string> left_null_;        // new columns that satisfy a constraint only while NULL
  std::set<std::string> renamed_;          // columns, by table and new name
  std::set<std::string> kept_;             // constraints that old code satisfies, by table and name
  std::set<const Action*> recreations_;    // that restore all of a dropped object, as far as its DROP shows
};

}  // namespace

Classification combined(const std::vector<ClassifiedAction>& actions) {
  Sum sum;
  for (const ClassifiedAction& one : actions) sum.add(one.classification);
  return sum.total();
}

std::vector<ClassifiedStatement> classify(const std::vector<Analysis>& migration, bool no_transaction,
                                          Stage new_constraint, Schema& schema, const Witness& witness) {
  schema.begin_migration();
  Classifier classifier(migration, no_transaction, new_constraint, schema, witness);
  std::vector<ClassifiedStatement> classified;
  classified.reserve(migration.size());
  for (const Analysis& analysis : migration) classified.push_back(classifier.next(analysis));
  return classified;
}

}  // namespace syzygy::migration
