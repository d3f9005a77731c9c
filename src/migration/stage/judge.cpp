#include "migration/stage/judge.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "base/shown.h"
#include "migration/schema/types.h"
#include "migration/sql/conditions.h"
#include "migration/sql/readers.h"
#include "migration/sql/sqlite_replay.h"
#include "migration/stage/story.h"

namespace syzygy {
namespace {

// The names in `why` are as a file spells them, with whatever stands between their quotes.
Judgement pre(std::string_view why) { return {Verdict::kPreDeploy, shown(why)}; }
Judgement post(std::string_view why) { return {Verdict::kPostDeploy, shown(why)}; }
Judgement ambiguous(std::string_view why) { return {Verdict::kAmbiguous, shown(why)}; }
Judgement neutral(std::string_view why) { return {Verdict::kNeutral, shown(why)}; }

Judgement nothing_noticed() { return neutral("changes nothing that code could notice"); }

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

bool creates(const Action& action) { return action.kind == ActionKind::kCreate || action.kind == ActionKind::kReplace; }

template <class Items>
bool holds_all(const Items& all, const Items& of) {
  return std::ranges::all_of(of, [&](const auto& one) { return std::ranges::find(all, one) != all.end(); });
}

Judgement judge_added_column(const Action& action) {
  const std::string what = "adds " + part_of(action, "column");
  if (action.not_null && !action.fills_itself) {
    return ambiguous(
        what +
        ", NOT NULL without a default: before the deployment it breaks what old code inserts, after it new "
        "code lacks it; add it with a DEFAULT, and drop that in a post_deploy migration");
  }
  const bool one_value_for_all = action.constant_default && (action.constraint == ConstraintKind::kUnique ||
                                                             action.constraint == ConstraintKind::kPrimaryKey);
  if (one_value_for_all) {
    return ambiguous(what +
                     ", unique with one default for all rows, which fails at the second row that old code inserts");
  }
  for (const Action& part : action.parts) {
    if (action.fills_itself || part.null_passes || part.constraint == ConstraintKind::kForeignKey) continue;
    return ambiguous(what + " with a " + std::string(word(part.constraint)) +
                     " that may refuse the NULL which old code leaves there; add that in a post_deploy migration");
  }
  return pre(what);
}

// Dropped and created again in one migration: old code survives it only where the new one is to it as the old one was.
Judgement judge_made_anew(const Action& gone) {
  const bool renames = gone.kind == ActionKind::kRename;
  const std::string what = (renames ? "renames " : "drops ") + describe(gone.object) + (renames ? " away" : "") +
                           (gone.if_exists ? ", if it is there," : "") + " and creates it anew, and whether ";
  switch (gone.object.kind) {
    case ObjectKind::kTable:
      return ambiguous(what + "old code uses the one that was there cannot be told; pre_deploy is right where there " +
                       "is none yet");
    case ObjectKind::kView:
    case ObjectKind::kMaterializedView:
      return ambiguous(what + "the new one has every column that old code reads cannot be told; where it has, it is " +
                       "pre_deploy");
    case ObjectKind::kFunction:
      return ambiguous(what + "the new one takes and gives what old code expects cannot be told; where it does, it " +
                       "is pre_deploy");
    case ObjectKind::kIndex:
      return ambiguous(what + "old code relies on what the old one keeps unique or fast cannot be told; give the new " +
                       "one another name, and drop the old one in a post_deploy migration");
    case ObjectKind::kPolicy:
      return ambiguous(what + "the new one lets old code do all that it does cannot be told; where it does, it is " +
                       "pre_deploy");
    default:
      return ambiguous(what + "the new one is what old code needs cannot be told; where it is, it is pre_deploy");
  }
}

// What several actions are together.
class Sum {
 public:
  void add(const Judgement& one) {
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
  // Once, at the end.
  [[nodiscard]] Judgement total() { return total_ ? std::move(*total_) : nothing_noticed(); }

 private:
  std::optional<Judgement> total_;
};

class Judge {
 public:
  Judge(const std::vector<Meaning>& migration, bool no_transaction, Stage new_constraint, Schema& schema,
        const Witness& witness)
      : story_(migration, no_transaction), new_constraint_(new_constraint), schema_(schema), witness_(witness) {}

  JudgedStatement next(const Meaning& meaning) {
    JudgedStatement judged;
    judged.actions.resize(meaning.actions.size());
    for (const Action* action : in_order(meaning)) {
      judged.actions[static_cast<std::size_t>(action - meaning.actions.data())] = look(*action);
    }
    schema_.note_readers(meaning);
    Sum sum;
    for (const JudgedAction& one : judged.actions) sum.add(one.judgement);
    judged.whole = sum.total();
    ++statement_;
    return judged;
  }

 private:
  // Judged by what stands before it; then it has happened.
  JudgedAction look(const Action& action) {
    JudgedAction judged;
    const auto* const body = action.kind == ActionKind::kOpaque ? schema_.body_of(action.object) : nullptr;
    if (body != nullptr) {  // a routine does what its body does
      Sum sum;
      for (const Action& inner : std::vector(*body)) {
        sum.add(judge(inner, use_of(inner)));
        if (witness_) witness_(inner, action, statement_, {});
        schema_.apply(inner);
      }
      judged.judgement = sum.total();
      return judged;
    }
    judged.use = use_of(action);
    judged.made_anew = story_.is_made_anew(action);
    judged.given_back = action.kind == ActionKind::kDropConstraint && is_added_again(action);
    judged.judgement = judge(action, judged.use);
    if (witness_) witness_(action, action, statement_, judged);
    schema_.apply(action);
    if (action.constraint != ConstraintKind::kNone && judged.use == Use::kInUse) note_relied_on(action);
    return judged;
  }

  // Old code keeps the constraint for what it leaves in new columns: the rest of the migration must not change that.
  void note_relied_on(const Action& constraint) {
    const ObjectName& table = constraint.on.name.empty() ? constraint.object : constraint.on;
    const auto is_null = [&](const std::string& column) { return schema_.starts_null(table, column); };
    for (const std::string& column : constraint.columns) {
      if (constraint.constraint == ConstraintKind::kUnique && is_null(column)) unique_.insert(key_of(table) + column);
    }
    if (holds_for_old_code(constraint, is_null)) return;
    for (const std::string& column : constraint.spared_by) {
      if (is_null(column)) left_null_.insert(key_of(table) + column);
    }
  }

  // The story knows one file: not what OR REPLACE finds there, nor whose rows a table holds.
  [[nodiscard]] bool passes(const ObjectName& object) const {
    if (!story_.passes(object)) return false;
    if (object.kind != ObjectKind::kFunction) return schema_.use_of(object) != Use::kPerhapsNew;
    return !schema_.is_replaced(object) || schema_.use_of(object) != Use::kInUse;
  }

  [[nodiscard]] Use use_of(const Action& action) const {
    const bool writes =
        action.kind == ActionKind::kInsert || action.kind == ActionKind::kUpdate || action.kind == ActionKind::kDelete;
    if (writes && schema_.kind_of(action.object) == ObjectKind::kView) return Use::kInUse;  // the rows are a table's
    if (passes(action.object) || passes(action.on)) return Use::kTemporary;
    // What is put on a table is as much in use as the table, however new its own name is.
    const bool put_on = creates(action) && !action.on.name.empty();
    Use use = put_on ? Use::kInUse : schema_.use_of(action);
    if (use == Use::kInUse) use = schema_.use_of(action.on);
    // IF NOT EXISTS proves nothing: what takes away is judged as if the thing had been there.
    return use == Use::kPerhapsNew && takes_away(action) ? Use::kInUse : use;
  }

  Judgement judge(const Action& action, Use use) {
    if (action.kind == ActionKind::kUnknown) return ambiguous(action.note);
    const bool of_table = !action.on.name.empty() || action.object.kind == ObjectKind::kTable;
    if (action.kind == ActionKind::kOpaque && (use == Use::kInUse || !of_table)) {
      if (story_.given_back_by(action) != nullptr) return neutral("turns triggers off only for itself");
      return ambiguous(action.note);
    }
    if (action.kind == ActionKind::kCreate && action.temporary) {
      return neutral("creates a temporary " + std::string(to_string(action.object.kind)));
    }
    if (use != Use::kTemporary && story_.is_made_anew(action)) {
      const bool ends = action.kind == ActionKind::kDrop || (action.kind == ActionKind::kRename && action.part.empty());
      if (ends && use == Use::kInUse) return judge_replaced(action);
      const bool unique = creates(action) && action.object.kind == ObjectKind::kIndex &&
                          action.constraint != ConstraintKind::kNone && use == Use::kInUse;
      if (unique && !old_code_keeps(action, action.on)) return judge_new_index(action);  // keeps more out than before
      if (creates(action) || use != Use::kInUse) return neutral("belongs with what is dropped and created anew");
    }
    if ((creates(action) || use != Use::kInUse) &&
        (story_.takes_place_of_dropped(action.object) || story_.takes_place_of_dropped(action.on))) {
      return neutral("belongs with dropping what it is made of");
    }
    // Nobody uses yet what this migration itself creates.
    if (use == Use::kTemporary) return neutral("concerns what is gone afterwards");
    if (use != Use::kInUse) {
      const bool itself = !action.object.name.empty() && schema_.use_of(action) != Use::kInUse;
      return pre("concerns " + describe(itself ? action.object : action.on) + ", which is new here");
    }
    return judge_in_use(action);
  }

  // What is in use goes, and the migration makes another one of its name.
  Judgement judge_replaced(const Action& gone) {
    if (drops_nothing(gone)) {
      Judgement its = judge_in_use(story_.made_anew_by(gone)->actions.front());
      if (its.verdict != Verdict::kNeutral) its.why += ", which no migration before it has made";
      return its;
    }
    if (const std::string lost = lost_with(gone.object); !lost.empty()) {
      return ambiguous("makes " + describe(gone.object) + " anew without " + lost +
                       ", which old code may need; make that anew, too");
    }
    return is_as_good(gone) ? neutral("makes it anew") : judge_made_anew(gone);
  }

  // DROP ... IF EXISTS so that the file can run twice: no migration has made the thing, and one has made what it stands
  // on. Not so with tables: they hold rows, whoever made them.
  [[nodiscard]] bool drops_nothing(const Action& gone) const {
    static constexpr std::array kKinds = {ObjectKind::kView, ObjectKind::kMaterializedView, ObjectKind::kIndex,
                                          ObjectKind::kPolicy};
    if (!gone.if_exists || std::ranges::find(kKinds, gone.object.kind) == kKinds.end()) return false;
    const Meaning* again = story_.made_anew_by(gone);
    if (again == nullptr || again->actions.size() != 1 || schema_.may_exist(gone)) return false;
    if (schema_.use_of(gone.on) == Use::kPerhapsNew) return true;  // a policy comes with its table
    return std::ranges::any_of(again->names, [&](const ObjectName& name) { return schema_.is_own(name); });
  }

  // What earlier migrations gave a view, and this one does not give the new one; empty: nothing.
  [[nodiscard]] std::string lost_with(const ObjectName& view) const {
    if (view.kind != ObjectKind::kView && view.kind != ObjectKind::kMaterializedView) return {};
    if (schema_.is_granted(view) && !story_.grants(view)) return "its GRANT";
    return schema_.is_keyed(view) && !story_.keys(view) ? "its unique index" : "";
  }

  // The old one's columns, or values, are all in the new one.
  [[nodiscard]] bool is_as_good(const Action& gone) const {
    const Action* again = story_.given_back_by(gone);
    if (again == nullptr) return false;
    const auto* const old = schema_.parts_of(gone.object);
    const auto* const fresh = again->kind == ActionKind::kRename ? schema_.parts_of(again->object) : &again->columns;
    if (old != nullptr && fresh != nullptr) return !fresh->empty() && holds_all(*fresh, *old);
    const KnownIndex* index = schema_.index(gone.object);
    const bool unique = again->constraint == ConstraintKind::kUnique;
    return index != nullptr && again->object.kind == ObjectKind::kIndex && same_object(index->table, again->on) &&
           index->unique == unique && index->columns == again->columns &&
           (!unique ||
            (index->check == again->check && index->null_passes == again->null_passes &&
             std::ranges::find(index->columns, "") == index->columns.end()));  // an expression is not compared
  }

  // The transaction that drops the constraint adds the same one.
  [[nodiscard]] bool is_added_again(const Action& dropped) const {
    const Action* again = story_.given_back_by(dropped);
    const KnownConstraint* known = again != nullptr ? schema_.constraint(dropped.object, dropped.part) : nullptr;
    return known != nullptr && again->constraint == known->kind && again->columns == known->columns &&
           same_object(again->other, known->other) && again->check == known->check;
  }

  // NOLINTNEXTLINE(readability-function-size): one case for each kind of action
  Judgement judge_in_use(const Action& action) {
    const ObjectName& object = action.object;
    switch (action.kind) {
      case ActionKind::kCreate:
        if (action.if_exists && schema_.exists(object))
          return neutral("creates nothing: " + describe(object) + " is there");
        if (object.kind == ObjectKind::kPolicy && story_.secures(action.on)) {
          return neutral("belongs with turning row level security on");
        }
        if (action.constraint != ConstraintKind::kNone) return judge_new_index(action);
        return pre("creates " + describe(object));
      case ActionKind::kReplace:
        if (action.constraint != ConstraintKind::kNone) {
          return constrains("replaces " + describe(object) + ", a constraint on " + describe(action.on));
        }
        return pre("creates or replaces " + describe(object));
      case ActionKind::kDrop:
        if (story_.is_replaced(action)) return pre("replaces " + describe(object));
        // Its name that old code knows was taken away before.
        if (schema_.is_renamed(object)) return neutral("drops what has been renamed");
        return post("drops " + (action.note.empty() ? describe(object) : action.note + " " + object.name));
      case ActionKind::kRename:
        if (action.note == "column" && is_new_column(action))
          return pre("renames " + part_of(action, "column") + ", which is new here");
        if (action.note == "column") renamed_.insert(key_of(object) + action.new_name);
        return post("renames " + (action.part.empty() ? describe(object) : part_of(action, action.note)) + " to " +
                    action.new_name);
      case ActionKind::kSetSchema:
        return post("moves " + describe(object) + " to schema " + action.new_name);
      case ActionKind::kAddColumn:
        if (action.if_exists && schema_.column(object, action.part) != nullptr) {
          return neutral("adds nothing: " + part_of(action, "column") + " is there");
        }
        return judge_added_column(action);
      case ActionKind::kDropColumn:
        if (is_new_column(action)) return neutral("drops " + part_of(action, "column") + ", which is new here");
        return post("drops " + part_of(action, "column"));
      case ActionKind::kAlterColumnType:
        return judge_type_change(action);
      case ActionKind::kSetNotNull:
        return judge_not_null(action);
      case ActionKind::kDropNotNull:
        return pre("drops NOT NULL from " + part_of(action, "column"));
      case ActionKind::kSetDefault:
        if (action.note == kSetsExpression) return pre("computes " + part_of(action, "column") + " in another way");
        if (left_null_.contains(key_of(object) + action.part) ||
            (action.default_kind == DefaultKind::kConstant && unique_.contains(key_of(object) + action.part))) {
          return ambiguous("gives " + part_of(action, "column") +
                           " a default, and old code keeps its new constraint only while it is NULL");
        }
        return pre("sets a default of " + part_of(action, "column"));
      case ActionKind::kDropDefault:
        return judge_dropped_default(action);
      case ActionKind::kAddConstraint:
        return judge_new_constraint(action);
      case ActionKind::kValidateConstraint:
        if (kept_.contains(key_of(object) + action.part)) return pre("validates " + part_of(action, "constraint"));
        // With the constraint itself: it can only follow it.
        return constrains("validates " + part_of(action, "constraint"));
      case ActionKind::kDropConstraint:
        return judge_dropped_constraint(action);
      case ActionKind::kAddEnumValue:
        return pre("adds value " + action.part + " to " + describe(object));
      case ActionKind::kAttachPartition:
        if (action.note == "INHERIT") {
          return pre("makes " + describe(object) + " inherit from " + describe(action.other));
        }
        return pre("attaches a partition to " + describe(object));
      case ActionKind::kDetachPartition:
        if (action.note == "NO INHERIT") {
          return post("takes " + describe(object) + " out of what " + describe(action.other) + " holds");
        }
        return post("detaches a partition from " + describe(object));
      case ActionKind::kGrant:
        return judge_grant(action);
      case ActionKind::kRestrict:
        return judge_restriction(action);
      case ActionKind::kInsert:
        if (action.note == kSpellsRows && is_list_of_values(object)) {
          return pre("adds rows to " + describe(object) + ", as earlier migrations did");
        }
        return ambiguous("inserts rows into " + describe(object) + ", and which code needs them cannot be told");
      case ActionKind::kUpdate:
        if (!action.columns.empty() && std::ranges::all_of(action.columns, [&](const std::string& column) {
              return schema_.use_of_column(object, column) == Use::kNew &&
                     !left_null_.contains(key_of(object) + column);
            })) {
          filled_.insert(key_of(object));
          return pre("fills columns of " + describe(object) + " that are new here");
        }
        return ambiguous("updates rows of " + describe(object) +
                         ", a backfill, and which code needs it cannot be told");
      case ActionKind::kDelete:
        return ambiguous("deletes rows of " + describe(object) + ", and which code needs them cannot be told");
      case ActionKind::kTruncate:
        return ambiguous("empties " + describe(object) + ", and which code needs its rows cannot be told");
      default:
        return nothing_noticed();
    }
  }

  [[nodiscard]] Judgement constrains(const std::string& why) const {
    return new_constraint_ == Stage::kPreDeploy ? pre(why) : post(why);
  }

  [[nodiscard]] bool is_new_column(const Action& action) const {
    return schema_.use_of_column(action.object, action.part) == Use::kNew;
  }

  // Roles, countries, categories: a row more is to old code what a value more of an enum is.
  [[nodiscard]] bool is_list_of_values(const ObjectName& name) const {
    const KnownTable* table = schema_.table(name);
    return table != nullptr && table->seeded_in != 0 && !schema_.is_this_migration(table->seeded_in);
  }

  // --- columns

  // To a type that holds every value of the old one, or to one that holds fewer.
  [[nodiscard]] Judgement judge_type_change(const Action& action) const {
    static constexpr std::array kWide = {"text", "varchar", "numeric", "bytea", "int8"};
    const std::string what = "changes the type of " + part_of(action, "column") + " to " + action.type;
    if (is_new_column(action)) return pre(what + ", and the column is new here");
    if (action.converts) return ambiguous(what + " with USING, and what that does to the values cannot be told");
    const KnownColumn* known = action.note == kRebuild ? nullptr : schema_.column(action.object, action.part);
    if (known != nullptr && !known->type.empty()) {
      const TypeChange change = type_change(schema_, known->type, action.type);
      const auto* const old_values = schema_.parts_of(type_named(known->type));
      const auto* const values = schema_.parts_of(type_named(action.type));
      const bool enums = old_values != nullptr && values != nullptr;
      if (enums && holds_all(*values, *old_values)) return pre(what + ", which has every value of the old one");
      if (change.alike && !enums) {
        const std::string from = " from " + known->type;
        return change.narrows ? post(what + from + ", which narrows it") : pre(what + from + ", which widens it");
      }
      if (std::ranges::find(kWide, action.type) != kWide.end()) {
        return ambiguous(what + " from " + known->type +
                         ", and whether old code can read and compare it cannot be told");
      }
    }
    if (std::ranges::find(kWide, action.type) != kWide.end()) return pre(what + ", which widens it");
    if (action.type == "int2" || action.type == "bool") return post(what + ", which narrows it");
    return ambiguous(what + ", and whether that holds every value that old code writes cannot be told from the text");
  }

  [[nodiscard]] Judgement judge_not_null(const Action& action) const {
    const std::string what = "sets NOT NULL on " + part_of(action, "column");
    const KnownColumn* known = schema_.column(action.object, action.part);
    if (known == nullptr) return post(what);
    if (is_new_column(action)) {
      const bool filled = known->has_default || story_.given_back_by(action) != nullptr;
      return filled ? pre(what + ", which is new here and has a default") : post(what);
    }
    const bool was_so =
        known->not_null || (known->nullable_since != 0 && schema_.is_this_migration(known->nullable_since));
    return was_so ? neutral(what + ", which was so already") : post(what);
  }

  [[nodiscard]] Judgement judge_dropped_default(const Action& action) const {
    const std::string what = "drops the default of " + part_of(action, "column");
    if (story_.given_back_by(action) != nullptr) return neutral(what + ", and sets another one");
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

  // What old code writes, which does not know the new columns, keeps it; or old code lived with one that is no laxer.
  [[nodiscard]] bool old_code_keeps(const Action& constraint, const ObjectName& table) const {
    Action its = constraint;
    its.object = table;
    if (const KnownIndex* index = constraint.using_index.empty()
                                      ? nullptr
                                      : schema_.index({ObjectKind::kIndex, table.schema, constraint.using_index})) {
      its.columns = index->columns;
      its.null_passes = index->null_passes && constraint.constraint != ConstraintKind::kPrimaryKey;
    }
    const auto is_null = [&](const std::string& column) { return schema_.starts_null(table, column); };
    if (holds_for_old_code(its, is_null)) return true;
    // The rows that are there have in the new columns what old code will leave there, and the server checks them.
    const auto has_default = [&](const std::string& column) {
      return schema_.use_of_column(table, column) == Use::kNew && schema_.column(table, column)->constant_default;
    };
    const bool proved = its.constraint == ConstraintKind::kCheck && !its.not_valid && !its.columns.empty() &&
                        std::ranges::all_of(its.columns, has_default);
    if ((proved || std::ranges::any_of(its.spared_by, is_null)) && !filled_.contains(key_of(table))) return true;
    return std::ranges::any_of(schema_.lived_with(its), [&](const KnownConstraint* old) {
      if (old->kind != its.constraint) return false;
      switch (its.constraint) {
        case ConstraintKind::kCheck:
          return implies(old->check, its.check);
        case ConstraintKind::kForeignKey:
          return old->columns == its.columns && same_object(old->other, its.other);
        case ConstraintKind::kUnique:
          return !old->columns.empty() && old->null_passes <= its.null_passes && holds_all(its.columns, old->columns) &&
                 (old->check.empty() || implies(its.check, old->check));  // of a unique index: for which rows
        default:
          return false;
      }
    });
  }

  [[nodiscard]] bool names_renamed(const Action& constraint, const ObjectName& table) const {
    return std::ranges::any_of(constraint.columns,
                               [&](const std::string& column) { return renamed_.contains(key_of(table) + column); });
  }

  Judgement judge_new_constraint(const Action& action) {
    const std::string what = "adds a " + std::string(word(action.constraint)) + " to ";
    if (names_renamed(action, action.object)) return post(what + "a column that is renamed here");
    if (old_code_keeps(action, action.object)) {
      kept_.insert(key_of(action.object) + (action.part.empty() ? servers_name(action) : action.part));
      return pre(what + describe(action.object) + ", which all that old code writes keeps");
    }
    // In place of another one: new code may need that it lets more in, and old code that it does not let less in.
    if (action.constraint == ConstraintKind::kCheck) {
      for (const KnownConstraint* old : schema_.lived_with(action)) {
        const bool in_its_place =
            old->name == action.part || (old->kind == ConstraintKind::kCheck && old->columns == action.columns);
        const KnownColumn* proved = schema_.column(action.object, old->only_not_null);
        if (proved != nullptr && proved->not_null) continue;  // it has served
        if (!in_its_place || schema_.constraint(action.object, old->name) != nullptr) continue;
        if (old->kind == ConstraintKind::kCheck && implies(action.check, old->check)) break;  // stricter
        return ambiguous("replaces constraint " + old->name + " of " + describe(action.object) +
                         ", and whether the new one lets in all that the old one did cannot be told; where it does, "
                         "it is pre_deploy");
      }
    }
    return constrains(what + describe(action.object) + ", which is in use");
  }

  [[nodiscard]] Judgement judge_new_index(const Action& action) const {
    const std::string what = "creates " + describe(action.object);
    if (schema_.kind_of(action.on) == ObjectKind::kMaterializedView) {
      return pre(what + " on " + describe({ObjectKind::kMaterializedView, action.on.schema, action.on.name}) +
                 ", into which no code writes");
    }
    if (names_renamed(action, action.on)) return post(what + " on a column that is renamed here");
    if (old_code_keeps(action, action.on)) return pre(what + ", which all that old code writes keeps");
    return constrains(what + ", a new " + std::string(word(action.constraint)) + " on " + describe(action.on) +
                      ", which is in use");
  }

  [[nodiscard]] Judgement judge_dropped_constraint(const Action& action) const {
    const std::string what = "drops " + part_of(action, "constraint");
    const Action* again = story_.given_back_by(action);
    const KnownConstraint* known = schema_.constraint(action.object, action.part);
    if (known == nullptr) {
      const auto is_new = [&](const std::string& column) {
        return schema_.use_of_column(action.object, column) == Use::kNew;
      };
      if (action.if_exists && again != nullptr && !again->columns.empty() &&
          std::ranges::all_of(again->columns, is_new)) {
        return neutral(what + ", if it is there, and adds it to columns that are new here");
      }
      return again != nullptr && again->constraint == ConstraintKind::kCheck ? neutral(what + ", and adds another one")
                                                                             : post(what);
    }
    if (schema_.is_this_migration(known->since)) return neutral(what + ", which is new here");
    const bool loosens =
        known->kind == ConstraintKind::kCheck || (known->kind == ConstraintKind::kForeignKey && !known->cascade);
    if (loosens) return neutral(what + ", which lets more in");
    const bool same = again != nullptr && again->constraint == known->kind && again->columns == known->columns &&
                      again->cascade == known->cascade;
    return same ? neutral(what + ", and adds it again") : post(what);
  }

  // --- rights

  Judgement judge_grant(const Action& action) {
    const Action* again = story_.given_back_by(action);
    if (again == nullptr) return pre("grants rights");
    const KnownTable* table = schema_.table(action.object);
    if (table != nullptr && !(action.new_name == "ENABLE" ? table->row_security : table->forces_row_security)) {
      secures_first_.insert(again);
      return neutral("turns row level security off, which is off already");
    }
    return neutral("turns row level security off only for itself");
  }

  // What a migration creates or replaces must not be open to those from whom it takes the rights to it, not for the
  // time of a deployment.
  [[nodiscard]] Judgement judge_restriction(const Action& action) const {
    if (secures_first_.contains(&action)) return post(action.note);
    if (story_.given_back_by(action) != nullptr) return neutral("turns row level security off only for itself");
    if (const ObjectName all{ObjectKind::kSchema, "", action.on.schema};
        action.on.name.empty() && schema_.use_of(all) == Use::kNew) {
      return pre("concerns " + describe(all) + ", which is new here");
    }
    if (schema_.is_replaced(action.on)) {
      if (schema_.is_revoked(action)) return pre("revokes rights that are gone already");
      return ambiguous(action.note + " to " + describe(action.on) +
                       ", which it replaces: before the deployment old code may still need them, after it everybody "
                       "who had them could meanwhile use the new one");
    }
    return post(action.note);
  }

  Story story_;
  Stage new_constraint_;
  Schema& schema_;
  const Witness& witness_;
  std::size_t statement_ = 0;
  std::set<const Action*> secures_first_;  // ENABLE behind a DISABLE that did nothing
  std::set<std::string> filled_;           // tables whose new columns an UPDATE has filled
  std::set<std::string> unique_;     // new columns, by table and name, that are so since old code leaves them NULL
  std::set<std::string> left_null_;  // and those whose NULL spares old code a constraint
  std::set<std::string> renamed_;    // columns, by table and new name
  std::set<std::string> kept_;       // constraints that old code keeps, by table and name
};

}  // namespace

std::vector<JudgedStatement> judge(const std::vector<Meaning>& migration, bool no_transaction, Stage new_constraint,
                                   Schema& schema, const Witness& witness) {
  schema.begin_migration();
  Judge judge(migration, no_transaction, new_constraint, schema, witness);
  std::vector<JudgedStatement> judged;
  judged.reserve(migration.size());
  for (const Meaning& meaning : migration) judged.push_back(judge.next(meaning));
  return judged;
}

}  // namespace syzygy
