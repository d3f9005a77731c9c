// The principle: the steps run the pieces in the order of the file, and two pieces change places only if neither can
// notice the other. The predicates below fall into five groups:
//
// 1. Conflicts say that the order of two pieces matters. Footprints show most of them, and removals.h what a removal
//    does not name. Within a stage a false conflict costs at most a step, so a doubt counts as one.
// 2. Exceptions prove a conflict of footprints harmless. Between the stages a conflict is a refusal, so only
//    why_not_after() uses them, and there a doubt does not count.
// 3. Stages: a piece without a stage of its own goes where its conflicts require.
// 4. Rounds: within a stage, a piece runs as early as its conflicts allow. It runs later only to keep the previous
//    release working, to wait for its successors, or to commit with another piece, and then takes along everything that
//    depends on it.
// 5. Repeats: what a statement that runs in both stages must still find after the deployment.
//
// draft_checks.h refuses a result in which a conflict has lost its order.
#include "migration/rewrite/schedule/schedule.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <span>

#include "migration/rewrite/schedule/coexistence.h"
#include "migration/rewrite/schedule/removals.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/types.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// ---- 1. Conflicts

bool must_precede(const Piece& earlier, const Piece& later) {
  return !why_in_order(earlier.footprint, later.footprint).empty();
}

bool drops_what_columns_use(const Action& action) {
  return drops(action, ObjectKind::kType) || drops(action, ObjectKind::kDomain) ||
         drops(action, ObjectKind::kSequence) || drops(action, ObjectKind::kFunction);
}

// No function or type keeps a key from being dropped. A policy depends on a primary key only if it groups by that key,
// which is not tracked. In DROP POLICY; DROP INDEX CONCURRENTLY; DROP TABLE, the policy can therefore wait for the
// transaction that drops its table.
bool is_irrelevant_to_keys(const Piece& earlier, const Piece& later) {
  const auto drops_key = [](const Action& action) {
    return action.is<op::DropConstraint>() || drops(action, ObjectKind::kIndex);
  };
  const auto leaves_keys = [](const Action& action) { return drops_what_columns_use(action) && !action.cascade; };
  return std::ranges::all_of(later.analysis.actions, drops_key) &&
         (earlier.opens_until || std::ranges::all_of(earlier.analysis.actions, leaves_keys));
}

// The schema may not know every dependent, so a removal that can have some follows all earlier removals. A delayed drop
// must stay next to its replacement, so it holds back only what it is tied to, unless nothing is known of its object.
bool may_need_removal(const Piece& earlier, const Piece& later) {
  if (!earlier.removes || !later.follows_removals || is_irrelevant_to_keys(earlier, later)) return false;
  return !earlier.delayed() ||
         std::ranges::none_of(earlier.touched, [](const auto& entry) { return entry.second.needs; });
}

// Within a stage.
bool stays_before(const Piece& earlier, const Piece& later) {
  if (tie_between(earlier, later) || needs_removal(earlier, later)) return true;
  if (can_outlast(earlier, later) || can_pass_swap(earlier, later)) return false;
  return may_need_removal(earlier, later) || must_precede(earlier, later);
}

// COMMENT, ALTER CONSTRAINT, SET STORAGE and the like do not say which part of a table they need, so they follow
// everything that the migration has done to that table.
bool annotates(const Piece& piece, const Piece& earlier) {
  const bool is_annotation =
      std::ranges::all_of(piece.analysis.actions, [](const Action& action) { return action.is<op::Adjust>(); });
  if (!piece.neutral() || !is_annotation) return false;
  return std::ranges::any_of(piece.analysis.names, [&](const ObjectName& name) {
    return is_relation(name.kind) && std::ranges::any_of(earlier.analysis.actions, [&](const Action& action) {
             const bool its_index = name.kind == ObjectKind::kIndex && action.part == name.name;
             return its_index || same_object(action.object, name) || same_object(action.on, name);
           });
  });
}

template <class Kind>
bool does_to(const Piece& piece, const Action& subject) {
  return std::ranges::any_of(piece.analysis.actions, [&](const Action& action) {
    return action.is<Kind>() && action.part == subject.part && same_object(action.object, subject.object);
  });
}

bool changes_rows(const Piece& piece) {
  return std::ranges::any_of(piece.analysis.actions,
                             [](const Action& action) { return action.is<op::Write, op::Truncate>(); });
}

bool is_key(const Action& action) {
  return constraint_kind(action) == ConstraintKind::kUnique || constraint_kind(action) == ConstraintKind::kPrimaryKey;
}

// A foreign key binds to the oldest matching unique index, which then cannot be dropped in favour of a new key.
bool may_bind_to_dropped_index(const Piece& drop, const Piece& later) {
  const auto references = [&](const Action& action) { return same_object(action.other, drop.replaces_key_of); };
  return !drop.replaces_key_of.name.empty() && std::ranges::any_of(later.analysis.actions, [&](const Action& action) {
    return references(action) || std::ranges::any_of(parts_of(action), references);
  });
}

void mark_replaced_keys(std::vector<Piece>& pieces, const Schema& before) {
  for (Piece& drop : pieces) {
    const Action& dropped = drop.analysis.actions.front();
    const KnownIndex* index = dropped.is<op::Drop>() ? before.index(dropped.object) : nullptr;
    if (index == nullptr || !index->unique) continue;
    const auto replaces = [&](const Action& action) {
      return is_key(action) && same_object(action.table(), index->table) &&
             std::ranges::is_permutation(columns_of(action), index->columns);
    };
    for (const Piece& piece : pieces) {
      if (std::ranges::any_of(piece.analysis.actions, replaces)) drop.replaces_key_of = index->table;
    }
  }
}

// Whether the action removes something that code can only use by naming it.
bool removes_name(const Action& action) {
  const ObjectKind kind = action.object.kind;
  return action.is<op::DropColumn>() || (action.is<op::Drop>() && is_relation(kind) && kind != ObjectKind::kIndex);
}

// The DROP of a table, column or policy does not name the types, sequences and functions that it uses. Piece::removes
// covers only those that the schema knows.
bool may_be_freed_by(const Piece& drop, const Piece& earlier) {
  return !drop.ends_bridge() && std::ranges::all_of(drop.analysis.actions, drops_what_columns_use) &&
         (earlier.opens_until || std::ranges::any_of(earlier.analysis.actions, removes_name));
}

// An index of a partitioned table adopts the matching indexes of its partitions.
bool adopts_indexes(const Piece& piece, const Schema& before) {
  return std::ranges::any_of(piece.analysis.actions, [&](const Action& action) {
    const bool index = action.is<op::CreateIndex>();
    const KnownTable* table = before.find_table(index ? action.on : action.object);
    return (index || action.is<op::AddConstraint>()) && table != nullptr && table->partitioned;
  });
}

// Also within an array, a block or the body of a routine, but not as a part of other text.
bool uses_label(const Piece& piece, const std::string& label) {
  return std::ranges::any_of(string_values(Dialect::kPostgres, piece.sql), [&](const std::string& text) {
    return text == label || (text.starts_with('{') && text.contains(label)) || text.contains(as_sql_text(label));
  });
}

void mark_used_enum_values(std::vector<Piece>& pieces) {
  for (auto piece = pieces.begin(); piece != pieces.end(); ++piece) {
    const auto is_used = [&](const Action& added) {
      return added.is<op::AddEnumValue>() && std::any_of(piece + 1, pieces.end(), [&](const Piece& later) {
               return later.stage == piece->stage && !later.subject().is<op::AddEnumValue>() &&
                      uses_label(later, added.part);
             });
    };
    if (std::ranges::any_of(piece->analysis.actions, is_used)) piece->role = Piece::Role::kAddsUsedEnumValue;
  }
}

// A DELETE of parents must not reach their children through a foreign key that the migration has dropped by then.
bool ends_referential_action(const Piece& piece, const Schema& before) {
  return std::ranges::any_of(piece.analysis.actions, [&](const Action& drop) {
    const KnownConstraint* known = drop.is<op::DropConstraint>() ? before.constraint(drop.object, drop.part) : nullptr;
    return (known != nullptr && known->cascade) ||
           (drop.cascade && (drop.is<op::DropConstraint>() || drops(drop, ObjectKind::kIndex)));
  });
}

// Whether `piece` cannot run before the earlier one.
bool depends_on(const Piece& piece, const Piece& earlier, const Schema& before) {
  // A validation, a unique index or a successor must see the rows as the migration has left them so far.
  const bool reads_its_rows = (piece.scans() || piece.outside() || piece.adds_successor) && changes_rows(earlier);
  const bool picks_index =
      (earlier.outside() && adopts_indexes(piece, before)) || may_bind_to_dropped_index(earlier, piece);
  const bool could_cascade =
      piece.subject().is<op::ChangeRows>() && ends_referential_action(earlier, before) && !can_outlast(earlier, piece);
  return earlier.command == piece.command || could_cascade || earlier.succeeds(piece) ||
         piece.timing == Piece::Timing::kAfterAll || reads_its_rows || picks_index || stays_before(earlier, piece) ||
         annotates(piece, earlier) || may_be_freed_by(piece, earlier);
}

// ---- 2. Exceptions

bool defines_routine(const Action& action) { return action.is<op::CreateRoutine>(); }

void mark_retired_overloads(std::vector<Piece>& pieces, const Schema& before) {
  const auto retires = [&](const Action& drop) {
    const bool plain = drop.is<op::Drop>() && drop.object.kind == ObjectKind::kFunction && !drop.cascade;
    const Routine* old = plain && !signature_of(drop).empty() ? before.routine(drop) : nullptr;
    if (old == nullptr) return false;
    const auto stays_in_its_way = [&](const auto& entry) {
      return &entry.second != old && entry.second.shares_calls_with(*old);
    };
    const auto comes_in_its_way = [&](const Action& made) {
      return defines_routine(made) && same_object(made.object, drop.object) &&
             Routine(made.get<op::CreateRoutine>()).shares_calls_with(*old);
    };
    return std::ranges::none_of(before.overloads_of(drop.object), stays_in_its_way) &&
           std::ranges::none_of(pieces, [&](const Piece& piece) {
             return std::ranges::any_of(piece.analysis.actions, comes_in_its_way);
           });
  };
  for (Piece& piece : pieces) {
    if (std::ranges::all_of(piece.analysis.actions, retires)) piece.role = Piece::Role::kRetiresOverload;
  }
}

// Constraints can be added in any order, unless the earlier one is a key or the later one a primary key.
bool commute(const Piece& earlier, const Piece& later) {
  const auto restricts = [](const Action& action) { return action.is<op::AddConstraint, op::SetNotNull>(); };
  return std::ranges::all_of(earlier.analysis.actions,
                             [&](const Action& action) {
                               return !is_key(action) && (restricts(action) || action.is<op::ValidateConstraint>());
                             }) &&
         std::ranges::all_of(later.analysis.actions, [&](const Action& action) {
           return restricts(action) && constraint_kind(action) != ConstraintKind::kPrimaryKey;
         });
}

// A unique constraint on a computed column need not wait for the verification, the triggers' end or the final default.
bool is_indifferent_to_bridge(const Piece& earlier, const Piece& later) {
  const auto is_unique = [](const Action& action) {
    return action.is<op::AddConstraint>() && constraint_kind(action) == ConstraintKind::kUnique;
  };
  const auto sets_default = [](const Action& action) { return action.is<op::SetDefault, op::DropDefault>(); };
  // The end of a rename drops the copy that its triggers wrote, and would take the constraint with it.
  const bool drops_only_helper =
      earlier.is(Piece::Role::kEndsBridge) && std::ranges::count(earlier.bridged, earlier.subject().part) == 0;
  const bool is_of_bridge =
      earlier.subject().is<op::AddColumn>() && (earlier.kind == StepKind::kVerify || drops_only_helper);
  return earlier.stage != later.stage && std::ranges::all_of(later.analysis.actions, is_unique) &&
         (is_of_bridge || std::ranges::all_of(earlier.analysis.actions, sets_default));
}

// The order of two unique indexes matters only to a foreign key, which binds to the oldest one on its columns.
bool index_other_columns(const Action& earlier, const Action& later) {
  return earlier.is<op::CreateIndex>() && later.is<op::CreateIndex>() && earlier.object.name != later.object.name &&
         !std::ranges::is_permutation(columns_of(earlier), columns_of(later));
}

// A key needs none of its table's other constraints, as when a new primary key waits and a wider unique key does not.
bool adds_key_after_constraint(const Piece& earlier, const Piece& later) {
  const auto is_other_key = [&](const Action& key) {
    const bool is_unique =
        key.is<op::CreateIndex, op::AddConstraint>() && constraint_kind(key) == ConstraintKind::kUnique;
    return is_unique && !columns_of(key).empty() &&
           !std::ranges::is_permutation(columns_of(key), columns_of(earlier.subject()));
  };
  return std::ranges::all_of(earlier.analysis.actions,
                             &Action::is<op::AddConstraint, op::ValidateConstraint, op::CreateIndex>) &&
         std::ranges::all_of(later.analysis.actions, is_other_key);
}

bool is_indifferent_to_types(const Piece& piece) {
  return std::ranges::all_of(piece.analysis.actions, [&](const Action& action) {
    if (drops(action, ObjectKind::kView)) return !piece.delayed();
    return drops(action, ObjectKind::kIndex) ||
           action.is<op::SetNotNull, op::DropDefault, op::AddConstraint, op::ValidateConstraint, op::DropConstraint>();
  });
}

// What succeeds with a column's NOT NULL also succeeds without it. Only the column's own swap expects to find it.
bool is_indifferent_to_nulls(const Piece& earlier, const Piece& later) {
  const Action& first = earlier.analysis.actions.front();
  const bool only_uses_rows = std::ranges::all_of(
      earlier.analysis.actions, &Action::is<op::Write, op::CreateRoutine, op::CreateTrigger, op::CreateView>);
  return (only_uses_rows || earlier.is(Piece::Role::kSwaps)) &&
         std::ranges::all_of(later.analysis.actions, [&](const Action& action) {
           return action.is<op::DropNotNull>() && (only_uses_rows || action.part != first.part);
         });
}

// Sequelize sets NOT NULL before the default and the type. Neither of those changes which rows hold NULL, and a
// unique key does not need it.
bool keeps_nulls(const Piece& earlier, const Piece& later) {
  return (earlier.is(Piece::Role::kProvesNotNull) ||
          std::ranges::all_of(earlier.analysis.actions, &Action::is<op::SetNotNull>)) &&
         std::ranges::all_of(later.analysis.actions, [](const Action& action) {
           if (const auto* const changed = action.as<op::AlterColumnType>()) return !changed->converts;
           return action.is<op::SetDefault, op::DropDefault>() ||
                  (action.is<op::CreateIndex>() && constraint_kind(action) == ConstraintKind::kUnique);
         });
}

// New code's inserts need DROP NOT NULL before the backup of that column runs (late_archives.h).
bool drops_not_null_after_backup(const Piece& earlier, const Piece& later, const Schema& before) {
  const auto is_of_backup = [&](const Action& action) {
    return action.is<op::Lock>() || (action.is<op::CreateTable, op::Insert>() && !before.exists(action.object));
  };
  return earlier.stage != later.stage && !later.principal() &&
         std::ranges::all_of(later.analysis.actions, &Action::is<op::DropNotNull>) &&
         std::ranges::all_of(earlier.analysis.actions, is_of_backup);
}

// DROP NOT NULL needs only a primary key to be gone.
bool drops_not_null_after_constraint(const Piece& earlier, const Piece& later, const Schema& before) {
  const Action& drop = earlier.subject();
  const KnownConstraint* dropped = drop.is<op::DropConstraint>() ? before.constraint(drop.object, drop.part) : nullptr;
  return dropped != nullptr && dropped->kind != ConstraintKind::kPrimaryKey && !drop.cascade &&
         earlier.analysis.actions.size() == 1 && later.analysis.actions.size() == 1 &&
         later.subject().is<op::DropNotNull>();
}

// The column whose default is all that the piece drops; otherwise nullptr. An identity or an expression is no default.
const KnownColumn* column_losing_default(const Piece& piece, const Schema& before) {
  const Action& drop = piece.subject();
  if (piece.analysis.actions.size() != 1 || !drop.is<op::DropDefault>()) return nullptr;
  const KnownColumn* column = before.column(drop.object, drop.part);
  return column != nullptr && !column->owns_sequence && !column->generated ? column : nullptr;
}

// Knex begins every change of a column with DROP DEFAULT. In these two cases, the later piece does not need that.
bool drops_not_null_after_default(const Piece& earlier, const Piece& later, const Schema& before) {
  const KnownColumn* column = column_losing_default(earlier, before);
  return column != nullptr && column->not_null &&
         std::ranges::all_of(later.analysis.actions, &Action::is<op::DropNotNull>);
}

bool widens_after_default(const Piece& earlier, const Piece& later, const Schema& before) {
  const KnownColumn* column = column_losing_default(earlier, before);
  const auto* const changed = later.subject().as<op::AlterColumnType>();
  if (column == nullptr || changed == nullptr || changed->converts || later.analysis.actions.size() != 1) return false;
  const TypeChange change = type_change(before, column->type, changed->type);
  return change.alike && !change.narrows;
}

// A cleanup does not need an earlier statement's constraints, or the absence of a foreign key that is added again.
bool is_needless_for_cleanup(const Piece& earlier, const Schema& before) {
  return verifies(earlier.kind) || std::ranges::all_of(earlier.analysis.actions, [&](const Action& action) {
           if (!action.is<op::DropConstraint>())
             return action.is<op::SetNotNull, op::AddConstraint, op::ValidateConstraint, op::RenameConstraint,
                              op::CreateIndex>();
           const KnownConstraint* dropped = before.constraint(action.object, action.part);
           return earlier.delayed() && dropped != nullptr && dropped->kind == ConstraintKind::kForeignKey;
         });
}

// ---- 3. Stages

// A default has its column's type, so it changes when the converted column is swapped in.
void keep_defaults_with_swaps(std::vector<Piece>& pieces) {
  for (const Piece& swap : pieces) {
    if (!swap.is(Piece::Role::kSwaps)) continue;
    const Action& column = swap.analysis.actions.front();
    for (Piece& piece : pieces) {
      const bool drops = does_to<op::DropDefault>(piece, column);
      if (!drops && (&piece < &swap || !does_to<op::SetDefault>(piece, column))) continue;
      if (piece.analysis.actions.size() > 1) continue;
      // Old code needs the default until the deployment, unless the migration sets another one.
      if (swap.stage == Stage::kPreDeploy && drops && !piece.neutral()) continue;
      piece.pin_to(swap.stage);
      piece.timing = &piece < &swap ? Piece::Timing::kDelayed : Piece::Timing::kInOrder;
    }
  }
}

// A view that is recreated around a type change exists until the swap, and again when the swap commits.
void keep_views_with_swaps(std::vector<Piece>& pieces) {
  for (auto drop = pieces.end(); drop != pieces.begin();) {
    const Actions& dropped = (--drop)->analysis.actions;
    if (!std::ranges::all_of(dropped, [](const Action& action) { return drops(action, ObjectKind::kView); })) continue;
    const auto again = std::find_if(
        drop + 1, pieces.end(), [&](const Piece& piece) { return does_to<op::CreateView>(piece, dropped.front()); });
    // The DROP of another view counts too, if this one reads it.
    const auto user = std::find_if(drop + 1, again, [&](const Piece& piece) {
      return (piece.is(Piece::Role::kSwaps) || piece.delayed()) && must_precede(*drop, piece);
    });
    if (again == pieces.end() || user == again) continue;
    drop->timing = Piece::Timing::kDelayed;
    if (drop->neutral()) drop->pin_to(user->stage);
  }
}

// Whether pieces[index] must precede a later piece that has this stage of its own.
bool is_needed_in(Stage stage, const std::vector<Piece>& pieces, std::size_t index) {
  return std::ranges::any_of(std::span(pieces).subspan(index + 1), [&](const Piece& later) {
    return !later.neutral() && later.stage == stage && must_precede(pieces[index], later);
  });
}

// DROP CONSTRAINT IF EXISTS usually finds nothing before the first ADD of that name. So it has no successors, and is no
// reason to ask or refuse. A constraint that someone has added by hand still stays until the new one takes its name.
void keep_conditional_drops_with_additions(std::vector<Piece>& pieces) {
  for (auto drop = pieces.begin(); drop != pieces.end(); ++drop) {
    const Action& dropped = drop->analysis.actions.front();
    if (!dropped.is<op::DropConstraint>() || !dropped.if_exists) continue;
    if (drop->analysis.actions.size() > 1 || !drop->replacements.empty()) continue;
    const auto addition = std::find_if(drop + 1, pieces.end(),
                                       [&](const Piece& piece) { return does_to<op::AddConstraint>(piece, dropped); });
    if (addition == pieces.end()) continue;
    drop->timing = Piece::Timing::kDelayed;
    if (!drop->neutral() || addition->neutral()) continue;
    const auto index = static_cast<std::size_t>(drop - pieces.begin());
    drop->pin_to(is_needed_in(Stage::kPreDeploy, pieces, index) ? Stage::kPreDeploy : addition->stage);
  }
}

// A neutral statement (COMMENT, ANALYZE) takes the stage of the last earlier piece that it conflicts with. If there is
// none (a scratch table that later pieces need), it takes that of the later ones. A recreated object takes the stage of
// its DROP.
Stage stage_of_neutral(const std::vector<Piece>& pieces, std::size_t index) {
  const Piece& piece = pieces[index];
  if (const Piece* dropped = made_room_for(pieces, index)) return dropped->stage;
  // The last conflict may be a pre-deploy one, as between two drops of constraints, while an earlier one is not.
  const auto holds_it_back = [&](const Piece& earlier) {
    if (earlier.stage != Stage::kPostDeploy) return false;
    const bool may_provide_it = piece.removes && earlier.principal() && must_precede(earlier, piece);
    return may_provide_it || tie_between(earlier, piece) || annotates(piece, earlier);
  };
  if (std::ranges::any_of(std::span(pieces).first(index), holds_it_back)) return Stage::kPostDeploy;
  for (std::size_t i = index; i-- > 0;) {
    const Piece& earlier = pieces[i];
    if (earlier.setting() || earlier.command == piece.command || !earlier.principal()) continue;
    if (must_precede(earlier, piece)) return earlier.stage;
  }
  const bool only_after =
      is_needed_in(Stage::kPostDeploy, pieces, index) && !is_needed_in(Stage::kPreDeploy, pieces, index);
  return only_after ? Stage::kPostDeploy : piece.stage;
}

void place_neutral(std::vector<Piece>& pieces) {
  const auto is_of = [&](Stage stage) {
    return std::ranges::any_of(pieces, [&](const Piece& one) { return !one.neutral() && one.stage == stage; });
  };
  if (is_of(Stage::kPreDeploy) != is_of(Stage::kPostDeploy)) {  // only one stage is present
    const Stage only = is_of(Stage::kPreDeploy) ? Stage::kPreDeploy : Stage::kPostDeploy;
    for (Piece& piece : pieces) piece.stage = only;
    return;
  }
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    if (pieces[i].staging == Piece::Staging::kNeutral) pieces[i].stage = stage_of_neutral(pieces, i);
  }
}

// ---- 4. Rounds

// Creates a new table in the transaction that first uses it. In a separate file it would count as a table in use.
void create_with_first_use(std::vector<Piece>& pieces, std::size_t index) {
  Piece& made = pieces[index];
  const Action& action = made.analysis.actions.front();
  if (made.outside() || !action.is<op::CreateTable>()) return;
  std::optional<std::size_t> first;
  for (std::size_t i = index + 1; i < pieces.size(); ++i) {
    const Piece& later = pieces[i];
    if (later.setting() || later.stage != made.stage || (first && later.round >= *first)) continue;
    if (!why_in_order(made.footprint, later.footprint).empty()) first = later.round;
  }
  made.round = std::max(made.round, first.value_or(0));
}

// Moves pieces[first], with those that depend on it, behind the others before pieces[end]. Returns its new index.
std::size_t move_with_dependents(std::vector<Piece>& pieces, std::size_t first, std::size_t end, const Schema& before) {
  const Stage stage = pieces[first].stage;
  // [moved, piece) holds the pieces that move. Each independent piece is rotated in front of them.
  auto moved = pieces.begin() + static_cast<std::ptrdiff_t>(first);
  for (auto piece = moved + 1; piece < pieces.begin() + static_cast<std::ptrdiff_t>(end); ++piece) {
    const bool follows =
        piece->stage == stage && !piece->setting() &&
        std::any_of(moved, piece, [&](const Piece& earlier) { return depends_on(*piece, earlier, before); });
    if (!follows) moved = std::rotate(moved, piece, piece + 1);
  }
  return static_cast<std::size_t>(moved - pieces.begin());
}

// One past the last later piece that matches, and that pieces[index] can pass. Any setting but a timeout may change
// what the piece means.
std::size_t end_of_last(const std::vector<Piece>& pieces, std::size_t index,
                        const std::function<bool(const Piece&)>& matches) {
  std::size_t end = index;
  for (std::size_t i = index + 1; i < pieces.size(); ++i) {
    if (pieces[i].setting() && !sets_timeout(pieces[i].analysis.actions.back())) break;
    if (matches(pieces[i])) end = i + 1;
  }
  return end;
}

// The successors that still follow pieces[index] depend on it, so they all commit together.
void swap_with_successors(std::vector<Piece>& pieces, std::size_t index) {
  Piece& removal = pieces[index];
  std::vector<Piece*> members{&removal};
  for (Piece& piece : std::span(pieces).subspan(index + 1)) {
    if (piece.stage == removal.stage && piece.succeeds(removal)) members.push_back(&piece);
  }
  if (members.size() == 1) return;
  for (Piece& piece : std::span(&removal, members.back() + 1)) {
    const auto is_its_command = [&](const Piece* member) { return member->command == piece.command; };
    piece.is_in_swap = piece.is_in_swap || std::ranges::any_of(members, is_its_command);
    // CONCURRENTLY would divide the transaction.
    if (piece.kind != StepKind::kDropIndex || piece.text_in_transaction.empty()) continue;
    piece.kind = StepKind::kTransaction;
    piece.text = piece.sql = piece.text_in_transaction;
    piece.is_in_swap = true;
  }
  if (only_removes_protections(removal)) removal.timing = Piece::Timing::kDelayed;
  commit_together(pieces, members);
}

// From the end, so that the drop of a foreign key finds the swap of the key that it refers to.
void move_behind_successors(std::vector<Piece>& pieces, const Schema& before) {
  for (std::size_t i = pieces.size(); i-- > 0;) {
    if (pieces[i].replacements.empty()) continue;
    const std::size_t end = end_of_last(
        pieces, i, [&](const Piece& piece) { return piece.stage == pieces[i].stage && piece.succeeds(pieces[i]); });
    swap_with_successors(pieces, move_with_dependents(pieces, i, end, before));
  }
}

// Moves each delayed piece to just before the first piece of its stage that needs it.
void move_delayed(std::vector<Piece>& pieces, const Schema& before) {
  for (auto piece = pieces.end(); piece != pieces.begin();) {
    if (!(--piece)->delayed()) continue;
    const auto user = std::find_if(piece + 1, pieces.end(), [&](const Piece& later) {
      if (drops_not_null_after_default(*piece, later, before)) return false;
      return later.setting() || (later.stage == piece->stage && stays_before(*piece, later));
    });
    if (user != pieces.end()) std::rotate(piece, piece + 1, user);
  }
}

// Whether the piece ends something that the previous release needs. It must not run if the migration can still fail.
bool is_final(const Piece& piece) {
  if (piece.stage != Stage::kPostDeploy || piece.neutral() || piece.delayed() || piece.scans()) return false;
  const auto is_final_action = [](const Action& action) {
    const bool writes = action.is<op::ChangeRows>();
    return takes_away(action) && !writes;
  };
  return piece.ends_bridge() || piece.opens_until || std::ranges::any_of(piece.analysis.actions, is_final_action);
}

bool can_fail_later(const Piece& piece) {
  return piece.stage == Stage::kPostDeploy && !piece.neutral() && !piece.delayed() &&
         !piece.is(Piece::Role::kConfirms) && !is_final(piece);
}

// Moves each final piece, with those that depend on it, behind the last piece that can fail.
void move_final_pieces(std::vector<Piece>& pieces, const Schema& before) {
  for (std::size_t i = pieces.size(); i-- > 0;) {
    if (is_final(pieces[i])) move_with_dependents(pieces, i, end_of_last(pieces, i, can_fail_later), before);
  }
}

// The first round in which `piece` may run, as far as the earlier piece is concerned.
std::size_t round_after(const Piece& earlier, const Piece& piece, const Schema& before) {
  const std::size_t next = earlier.round + 1;
  if (earlier.is(Piece::Role::kAddsUsedEnumValue) && !piece.subject().is<op::AddEnumValue>()) return next;
  // Nothing reads a whole table while an earlier statement of its transaction holds a lock on one.
  const bool locks = (!earlier.neutral() || earlier.removes) && !earlier.scans();
  if (piece.scans() && !piece.outside() && locks) return next;
  if (earlier.command == piece.command) {
    if (piece.step < earlier.step) return 0;
    return piece.step > earlier.step && !piece.outside() ? next : earlier.round;
  }
  if (earlier.is(Piece::Role::kConfirms) && piece.is(Piece::Role::kSwaps))
    return 0;  // a swap is followed by the validation of what it adds again
  const bool waits = is_final(piece) && can_fail_later(earlier);
  if (!waits && !depends_on(piece, earlier, before)) return 0;
  return earlier.outside() && !piece.outside() ? next : earlier.round;
}

void follow_earlier_pieces(std::vector<Piece>& pieces, const Schema& before) {
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (pieces[j].setting() || pieces[j].stage != pieces[i].stage) continue;
      pieces[i].round = std::max(pieces[i].round, round_after(pieces[j], pieces[i], before));
    }
  }
}

// Puts each delayed piece in the round of the piece that move_delayed() put it before. Returns whether any moved.
bool delay_to_users(std::vector<Piece>& pieces) {
  bool moved = false;
  for (auto piece = pieces.end(); piece != pieces.begin();) {
    if (!(--piece)->delayed()) continue;
    const auto user = std::find_if(piece + 1, pieces.end(),
                                   [&](const Piece& later) { return !later.delayed() || stays_before(*piece, later); });
    if (user == pieces.end() || piece->round >= user->round || user->stage != piece->stage) continue;
    if (user->setting() || user->scans() || !stays_before(*piece, *user)) continue;
    piece->round = user->round;
    moved = true;
  }
  return moved;
}

// Puts each piece that opens a table's rows in the round that drops the table. Returns whether any moved.
bool delay_to_drops(std::vector<Piece>& pieces) {
  bool moved = false;
  for (Piece& piece : pieces) {
    for (const Piece& drop : pieces) {
      if (piece.opens_until != drop.statement || drop.stage != piece.stage || drop.round <= piece.round) continue;
      piece.round = drop.round;
      moved = true;
    }
  }
  return moved;
}

// Puts the pieces of each Piece::commit_group in the last of their rounds. Returns whether any moved.
bool delay_to_groups(std::vector<Piece>& pieces) {
  bool moved = false;
  for (Piece& piece : pieces) {
    for (const Piece& other : pieces) {
      if (!piece.shares_commit_with(other) || other.stage != piece.stage || other.round <= piece.round) continue;
      piece.round = other.round;
      moved = true;
    }
  }
  return moved;
}

// ---- 5. Repeats

// Whether a change of rows leaves alone what the repeated statement reads. A fill of the remaining NULLs does, and so
// does a DELETE from the statement's own table.
bool spares_inputs_of(const Piece& repeat, const Action& change) {
  const bool is_own_table = same_object(change.object, repeat.subject().object);
  if (change.is<op::Delete>()) return is_own_table;
  const auto is_spared = [&](const std::string& column) {
    const bool continues_fill =
        is_own_table && change.get<op::Update>().fills_nulls == column && names_any(repeat.subject(), {&column, 1});
    return continues_fill || !has_any_name(repeat.text, {&column, 1}, 1);
  };
  return change.is<op::Update>() && !columns_of(change).empty() && std::ranges::all_of(columns_of(change), is_spared);
}

bool writes_against_removed_key(const Piece& removal, const Piece& later) {
  return later.subject().is<op::Write>() && needs_removal(removal, later);
}

}  // namespace

const Piece* made_room_for(const std::vector<Piece>& pieces, std::size_t index) {
  for (const Action& made : pieces[index].analysis.actions) {
    if (!made.is<op::Create>()) continue;
    for (std::size_t i = 0; i < index; ++i) {
      const bool gone = std::ranges::any_of(pieces[i].analysis.actions, [&](const Action& action) {
        const bool goes = action.is<op::Drop>() || action.is<op::RenameObject>();
        return goes && !made.object.name.empty() && same_object(action.object, made.object);
      });
      if (gone) return &pieces[i];
    }
  }
  return nullptr;
}

std::string why_not_after(const Piece& earlier, const Piece& later, const Schema& before) {
  if (std::ranges::count(later.uses_copies, earlier.command) > 0) return {};
  if (later.is(Piece::Role::kDropsKeyEarly)) return {};
  if (later.is(Piece::Role::kCleansEarly) && is_needless_for_cleanup(earlier, before)) return {};
  const Action& first = earlier.analysis.actions.front();
  if (may_bind_to_dropped_index(earlier, later)) {
    return "the foreign key could come to depend on " + describe(first.object);
  }
  if (writes_against_removed_key(earlier, later)) return "the old foreign key could reject that write, or pass it on";
  if (can_outlast(earlier, later)) return {};
  const Action& second = later.analysis.actions.front();
  if (drops(first, ObjectKind::kTrigger) && defines_routine(second) &&
      second.get<op::CreateRoutine>().returns.contains("trigger") && before.exists(second.object)) {
    return "the trigger could call the new definition of " + describe(second.object);
  }
  if (commute(earlier, later) || index_other_columns(first, second) || adds_key_after_constraint(earlier, later))
    return {};
  if (is_indifferent_to_bridge(earlier, later)) return {};
  if (is_indifferent_to_nulls(earlier, later) || keeps_nulls(earlier, later)) return {};
  // A swap keeps the indexes and constraints that it knows, and its guard rejects any other dependent.
  if (later.is(Piece::Role::kSwaps) && is_indifferent_to_types(earlier)) return {};
  if (std::ranges::all_of(later.analysis.actions, defines_routine)) {
    if (earlier.is(Piece::Role::kRetiresOverload)) return {};
    if (std::ranges::all_of(earlier.analysis.actions, removes_name)) {
      // The dynamic SQL of a new routine does not run yet, and cannot use what the migration removes.
      const Footprint visible{.opaque = {}, .needs = later.footprint.needs, .changes = later.footprint.changes};
      return why_in_order(earlier.footprint, visible);
    }
  }
  if (drops_not_null_after_constraint(earlier, later, before)) return {};
  if (drops_not_null_after_default(earlier, later, before) || widens_after_default(earlier, later, before)) return {};
  if (drops_not_null_after_backup(earlier, later, before)) return {};
  return why_in_order(earlier.footprint, later.footprint);
}

bool can_repeat(const std::vector<Piece>& pieces, const Piece& repeat) {
  return std::ranges::none_of(pieces, [&](const Piece& other) {
    const bool in_between =
        other.command > repeat.command && other.stage == Stage::kPreDeploy && !other.is(Piece::Role::kCleansEarly);
    return std::ranges::any_of(other.analysis.actions, [&](const Action& action) {
      // nextval() names its sequence in a string, which no footprint shows.
      const bool needed = action.object.kind == ObjectKind::kSequence || must_precede(repeat, other);
      return action.temporary || (in_between && takes_away(action) && needed && !spares_inputs_of(repeat, action));
    });
  });
}

void assign_stages(std::vector<Piece>& pieces, const Schema& before) {
  mark_replaced_keys(pieces, before);
  mark_retired_overloads(pieces, before);
  keep_defaults_with_swaps(pieces);
  keep_views_with_swaps(pieces);
  keep_conditional_drops_with_additions(pieces);
  place_neutral(pieces);
}

void rename_indexes_after_drops(std::vector<Piece>& pieces) {
  for (auto piece = pieces.begin(); piece != pieces.end(); ++piece) {
    const Action& first = piece->subject();
    const auto is_late_on_its_name = [&](const Piece& earlier) {
      const auto changes_name = [&](const Action& action) {
        if (action.object.kind != ObjectKind::kIndex) return false;
        if (first.is<op::RenameObject>())
          return action.is<op::Drop, op::RenameObject>() && same_object(action.object, name_after(first));
        // A COMMENT or a DROP must find the index under the name that such a rename gives it.
        return action.is<op::RenameObject>() && (piece->neutral() || first.is<op::Drop>()) &&
               must_precede(earlier, *piece);
      };
      if (earlier.stage != Stage::kPostDeploy) return false;
      // DROP COLUMN also frees the names of the column's indexes.
      return (renames(first, ObjectKind::kIndex) && tie_between(earlier, *piece)) ||
             std::ranges::any_of(earlier.analysis.actions, changes_name);
    };
    if (!piece->setting() && std::any_of(pieces.begin(), piece, is_late_on_its_name)) piece->stage = Stage::kPostDeploy;
  }
}

void assign_rounds(std::vector<Piece>& pieces, const Schema& before) {
  mark_used_enum_values(pieces);
  move_behind_successors(pieces, before);
  move_final_pieces(pieces, before);
  move_delayed(pieces, before);
  follow_earlier_pieces(pieces, before);
  // A group that needs a commit between its own pieces never settles, and check_files() then refuses it.
  constexpr std::size_t kGroupDelaysMax = 8;
  std::size_t group_delays = 0;
  const auto delay = [&] {
    return delay_to_users(pieces) || delay_to_drops(pieces) ||
           (group_delays++ < kGroupDelaysMax && delay_to_groups(pieces));
  };
  // A piece that is delayed takes everything that depends on it along.
  for (std::size_t passes = 0; passes < pieces.size() && delay(); ++passes) follow_earlier_pieces(pieces, before);
  for (std::size_t i = pieces.size(); i-- > 0;) create_with_first_use(pieces, i);
}

}  // namespace syzygy::migration
