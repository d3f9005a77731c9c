#include "migration/rewrite/schedule/removals.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "migration/rules/common/messages.h"

namespace syzygy::migration {
namespace {

bool is_key_kind(ConstraintKind kind) { return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey; }

// Records what the actions of one piece do to each object.
class TouchFinder {
 public:
  // `before` is the schema before the piece's statement.
  TouchFinder(Piece& piece, const Schema& before) : touched_(piece.touched), before_(before) {}

  void follow(const Action& action) {
    const ObjectName& object = action.object;
    if (action.is<op::Drop, op::DropColumn, op::DropDefault, op::SetDefault>()) {
      for (const ObjectName& used : before_.attachments().released_by(action)) need(used);
    }
    if (action.is<op::Drop>()) return drop_object(action);
    if (action.is<op::DropColumn>()) return drop_column(object, action.part);
    if (action.is<op::DropConstraint>()) return drop_constraint(object, action.part);
    if (action.is<op::AlterColumnType>()) return need_type_of(object, action.part);
    if (action.is<op::DropDefault>()) column(object, action.part).needs = true;
    if (action.is<op::ValidateConstraint>()) constraint(object, action.part).needs = true;
    if (action.is<op::AddConstraint>()) name_constraint(object, action.part, is_key_kind(constraint_kind(action)));
    if (action.is<op::AddConstraint>() && constraint_kind(action) == ConstraintKind::kPrimaryKey)
      primary_key(object).takes_name = true;
    if (action.is<op::RenameConstraint>()) rename_constraint(action);
    bind_foreign_keys(action);
    // Overloads share a name.
    if (object.kind == ObjectKind::kFunction) return;
    if (action.is<op::RenameObject>()) whole(object, action.on).frees_name = true;
    if (action.is<op::RenameObject, op::Create>()) whole(name_after(action), action.on).takes_name = true;
  }

 private:
  Piece::Touch& touch(const std::string& key, ObjectName shown) {
    return touched_.try_emplace(key, Piece::Touch{.object = std::move(shown)}).first->second;
  }
  Piece::Touch& part(const ObjectName& table, const std::string& phrase) {
    return touch(apart_key(table, phrase), {ObjectKind::kNone, "", phrase + " of " + describe(table)});
  }
  // An index or constraint without a name cannot be what another statement names.
  Piece::Touch& whole(const ObjectName& object, const ObjectName& table = {}) {
    if (object.name.empty()) return unnamed_;
    return belongs_to_table(object.kind) ? part(table, describe(object)) : touch(key_of(object), object);
  }
  Piece::Touch& constraint(const ObjectName& table, const std::string& name) {
    return name.empty() ? unnamed_ : part(table, "constraint " + name);
  }
  Piece::Touch& column(const ObjectName& table, const std::string& name) { return part(table, "column " + name); }
  Piece::Touch& index(const ObjectName& table, const std::string& name) {
    return whole({ObjectKind::kIndex, table.schema, name});
  }
  // A table has only one, so a new one needs the place of the old one as if it were a name.
  Piece::Touch& primary_key(const ObjectName& table) { return part(table, "the primary key"); }
  // A foreign key refers to it by its columns, in any order.
  Piece::Touch& key(const ObjectName& table, std::vector<std::string> columns) {
    std::ranges::sort(columns);
    return part(table, "the key on " + sql_names(columns));
  }

  static void destroy(Piece::Touch& touch) { touch.destroys = touch.frees_name = true; }
  void need(const ObjectName& object) { whole(object).needs = true; }
  void need_type_of(const ObjectName& table, const std::string& name) {
    if (const KnownColumn* known = before_.column(table, name)) need(type_named(known->type));
  }

  void name_constraint(const ObjectName& table, const std::string& name, bool has_index) {
    constraint(table, name).takes_name = true;
    if (has_index) index(table, name).takes_name = true;
  }

  // Without a list of columns, it binds to the primary key, of which a table has only one.
  void bind_foreign_keys(const Action& action) {
    const auto* const added = action.as<op::AddConstraint>();
    if (added != nullptr && !added->referenced.empty()) key(action.other, added->referenced).binds = true;
    if (!action.is<op::CreateTable, op::AddColumn>()) return;
    for (const Action& inner : parts_of(action)) bind_foreign_keys(inner);
  }

  void rename_constraint(const Action& action) {
    const KnownConstraint* known = before_.constraint(action.object, action.part);
    const bool has_index = known != nullptr && is_key_kind(known->kind);
    constraint(action.object, action.part).frees_name = true;
    if (has_index) index(action.object, action.part).frees_name = true;
    name_constraint(action.object, new_name_of(action), has_index);
  }

  void drop_dependent(const Dependent& dropped) {
    if (dropped.is_constraint) destroy(constraint(dropped.table, dropped.name));
    if (dropped.is_index()) destroy(index(dropped.table, dropped.name));
    if (dropped.is_unique()) key(dropped.table, dropped.key).destroys = true;
    if (dropped.kind == ConstraintKind::kPrimaryKey) primary_key(dropped.table).frees_name = true;
    need(dropped.table);
    for (const std::string& name : dropped.columns) column(dropped.table, name).needs = true;
    for (const ObjectName& used : objects_named_by(dropped)) need(used);
    if (dropped.kind != ConstraintKind::kForeignKey) return;
    need(dropped.other);
    key(dropped.other, dropped.referenced).needs = true;
  }

  void drop_constraint(const ObjectName& table, const std::string& name) {
    destroy(constraint(table, name));
    if (const auto known = before_.dependent(table, name)) drop_dependent(*known);
  }

  void drop_column(const ObjectName& table, const std::string& name) {
    column(table, name).destroys = true;
    need_type_of(table, name);
    for (const Dependent& dependent : before_.dependents_of(table, name)) drop_dependent(dependent);
  }

  void drop_trigger(const KnownTrigger* trigger) {
    if (trigger != nullptr) need(trigger->definition.function);
  }

  void drop_object(const Action& drop) {
    const ObjectName& object = drop.object;
    destroy(whole(object, drop.on));
    if (object.kind == ObjectKind::kTrigger) drop_trigger(before_.triggers().find(drop.on, object.name));
    if (const Routine* routine = object.kind == ObjectKind::kFunction ? before_.routine(drop) : nullptr)
      need(type_named(routine->returns));
    if (const KnownIndex* known = object.kind == ObjectKind::kIndex ? before_.index(object) : nullptr) {
      if (const auto dependent = before_.dependent(known->table, object.name)) drop_dependent(*dependent);
    }
    if (const KnownTable* table = object.kind == ObjectKind::kTable ? before_.find_table(object) : nullptr) {
      for (const auto& [name, known] : table->columns) drop_column(object, name);
      for (const KnownTrigger* trigger : before_.triggers().of(object)) drop_trigger(trigger);
    }
  }

  std::map<std::string, Piece::Touch>& touched_;
  const Schema& before_;
  Piece::Touch unnamed_;
};

bool removes_object(const Action& action) { return takes_away(action) && !action.is<op::ChangeRows, op::Truncate>(); }

// Nothing depends on a CHECK, a foreign key, a default, a trigger or an index that is not unique. The precaution for
// a known key can put a validation behind the drop of a column, which is refused; the next attempt relies on its ties.
bool may_have_dependents(const Action& removal, const SplitDraft& draft) {
  const Schema& before = draft.schema;
  if (removal.is<op::DropConstraint>()) {
    const KnownConstraint* known = before.constraint(removal.object, removal.part);
    return known == nullptr || (is_key_kind(known->kind) && !draft.was_refused);
  }
  if (drops(removal, ObjectKind::kIndex)) {
    const KnownIndex* known = before.index(removal.object);
    return known == nullptr || known->unique;
  }
  return removal.is<op::DropColumn, op::AlterColumnType>() ||
         (removal.is<op::Drop>() && !belongs_to_table(removal.object.kind));
}

// The same holds for the rename of a constraint.
bool reuses_name(const Action& action, const SplitDraft& draft) {
  const Schema& before = draft.schema;
  if (action.is<op::RenameConstraint>())
    return !draft.was_refused && before.constraint(action.object, new_name_of(action)) != nullptr;
  return action.is<op::RenameObject>() && before.exists(name_after(action));
}

// An object of the file itself, or one that it renames, is known only to the schema as the statements before leave it.
void find_touched(SplitDraft& draft, Schema schema) {
  schema.begin_migration();
  std::size_t applied = draft.up.first;
  for (Piece& piece : draft.pieces) {
    for (; applied < piece.statement; ++applied)
      schema.apply(draft.up.statements[applied].text, draft.effects[applied]);
    if (piece.rank == Piece::Rank::kScaffolding || piece.is(Piece::Role::kRepeats)) continue;
    TouchFinder finder(piece, schema);
    // The other actions of a swap only restate the indexes and constraints that the column keeps.
    if (piece.is(Piece::Role::kSwaps)) {
      finder.follow(piece.subject());
    } else {
      for (const Action& action : piece.analysis.actions) finder.follow(action);
    }
  }
}

// Scaffolding has a temporary name that is derived from the final one. If a file adds two constraints of one name, the
// second can therefore be built only when the first has got its name.
void note_temporary_names(std::vector<Piece>& pieces) {
  for (Piece& scaffolding : pieces) {
    if (scaffolding.rank != Piece::Rank::kScaffolding) continue;
    for (Piece& piece : pieces) {
      if (piece.command != scaffolding.command || !piece.principal() || !piece.subject().is<op::AddConstraint>() ||
          piece.subject().part.empty())
        continue;
      const std::string name = "the pending constraint " + piece.subject().part;
      const std::string key = apart_key(piece.subject().object, name);
      scaffolding.touched[key] = {.object = {ObjectKind::kNone, "", name}, .takes_name = true};
      piece.touched[key] = {.object = {ObjectKind::kNone, "", name}, .frees_name = true};
    }
  }
}

std::optional<Tie::Kind> kind_of_tie(const Piece::Touch& earlier, const Piece::Touch& later) {
  if (earlier.takes_name && later.frees_name) return Tie::Kind::kNotCreatedYet;
  if (earlier.frees_name && later.takes_name) return Tie::Kind::kNameNotFree;
  if (earlier.destroys && later.binds) return Tie::Kind::kBindsToOldKey;
  // An earlier piece that destroys it too has dropped another key on the same columns, or has nothing left to find.
  return earlier.needs && !earlier.destroys && later.destroys ? std::optional(Tie::Kind::kStillNeeded) : std::nullopt;
}

bool is_created_again(const SplitDraft& draft, const Piece& drop, const ObjectName& object) {
  return std::ranges::any_of(draft.pieces, [&](const Piece& piece) {
    return piece.command > drop.command && piece.subject().is<op::Create, op::RenameObject>() &&
           related(name_after(piece.subject()), object);
  });
}

// The name in a call does not show which overload an index or a view is bound to.
bool may_need_other_overload(const SplitDraft& draft, const Tie& tie) {
  return tie.object.kind == ObjectKind::kFunction && draft.schema.overloads_of(tie.object).size() > 1;
}

std::unexpected<Error> refuse_tie(const SplitDraft& draft, const Piece& earlier, const Piece& later, const Tie& tie) {
  const std::string object = tie.object.kind == ObjectKind::kNone ? tie.object.name : describe(tie.object);
  const std::string line = draft.line(later.statement);
  std::string harm;
  std::string advice;
  switch (tie.kind) {
    case Tie::Kind::kStillNeeded:
      harm = "drops " + object + " while that is still in use";
      advice = is_created_again(draft, later, tie.object)
                   ? "give the new " + std::string(to_string(tie.object.kind)) +
                         " another name, and drop the old one at the end of the file"
                   : "move " + line + " to a later release";
      break;
    case Tie::Kind::kNameNotFree:
      harm = "needs the name of " + object + " to be free";
      advice = "use another name on " + line;
      break;
    case Tie::Kind::kBindsToOldKey:
      harm = "adds a foreign key that would prevent the drop of " + object;
      advice = "add the foreign key in a separate ALTER TABLE ... ADD CONSTRAINT, or in a later release";
      break;
    case Tie::Kind::kNotCreatedYet:
      harm = "removes " + object + ", which does not exist yet";
      advice = "write the file without creating " + object + " and removing it again";
      break;
  }
  std::vector<Fix> fixes{edit_fix(advice), unsplit_fix()};
  // The question about a postponed key comes only after the steps exist, and its answer would remove the conflict.
  const bool can_go_early = draft.movable_keys.contains(earlier.statement) && !draft.answer_for(earlier.statement) &&
                            earlier.subject().is<op::DropConstraint>();
  if (can_go_early) {
    fixes.insert(fixes.begin(),
                 stage_fix("if old code works without the constraint, drop the constraint before the deployment",
                           Stage::kPreDeploy));
  }
  auto refusal =
      draft.refuse(earlier.statement, can_go_early ? "SPLIT_STAGE_NEEDED" : "SPLIT_ORDER",
                   "this statement is post_deploy, but " + line + " is pre_deploy, and " + harm, std::move(fixes));
  refusal.error().metadata["other_line"] = std::to_string(draft.up.statements[later.statement].place.line);
  return refusal;
}

}  // namespace

void mark_removals(SplitDraft& draft) {
  if (draft.options.dialect != Dialect::kPostgres) return;
  for (Piece& piece : draft.pieces) {
    if (!piece.principal() && !piece.is(Piece::Role::kSwaps)) continue;
    for (const Action& action : piece.analysis.actions) {
      if (!removes_object(action)) continue;
      piece.removes = true;
      piece.follows_removals |= may_have_dependents(action, draft) || reuses_name(action, draft);
    }
  }
  if (draft.pieces.size() < 2 || std::ranges::none_of(draft.pieces, &Piece::removes)) return;
  // Only the migrations show what a view or a default uses, and only a database has what no migration created.
  find_touched(draft, draft.directory);
  if (&draft.schema != &draft.directory) find_touched(draft, draft.schema);
  note_temporary_names(draft.pieces);
}

std::optional<Tie> tie_between(const Piece& earlier, const Piece& later) {
  // A recipe orders its own pieces, and the last two have been found to need no earlier statement.
  if (earlier.command == later.command || later.is(Piece::Role::kDropsKeyEarly) ||
      std::ranges::count(later.uses_copies, earlier.command) > 0)
    return std::nullopt;
  for (const auto& [key, touch] : later.touched) {
    const auto found = earlier.touched.find(key);
    const auto kind = found != earlier.touched.end() ? kind_of_tie(found->second, touch) : std::nullopt;
    if (kind) return Tie{*kind, touch.object};
  }
  return std::nullopt;
}

Result<void> check_ties(const SplitDraft& draft) {
  for (const Piece& earlier : draft.pieces) {
    if (earlier.stage != Stage::kPostDeploy) continue;
    for (const Piece& later : draft.pieces) {
      if (later.command < earlier.command || later.stage != Stage::kPreDeploy) continue;
      const auto tie = tie_between(earlier, later);
      if (tie && !may_need_other_overload(draft, *tie)) return refuse_tie(draft, earlier, later, *tie);
    }
  }
  return {};
}

std::vector<ObjectName> objects_named_by(const Dependent& dependent) {
  if (!dependent.body || dependent.kind == ConstraintKind::kForeignKey) return {};
  const std::string head = dependent.is_index() ? "CREATE INDEX ON t " : "ALTER TABLE t ADD CHECK ";
  std::vector<ObjectName> names = analyze_statement(Dialect::kPostgres, head + *dependent.body).names;
  std::erase_if(names, [](const ObjectName& name) { return is_relation(name.kind); });
  // The text does not show its search path, which most likely had the table's schema or public.
  for (std::size_t i = names.size(); i-- > 0 && !dependent.table.schema.empty();) {
    if (names[i].schema.empty()) names.push_back({names[i].kind, dependent.table.schema, names[i].name});
  }
  return names;
}

}  // namespace syzygy::migration
