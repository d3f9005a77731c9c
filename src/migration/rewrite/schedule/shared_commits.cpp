#include "migration/rewrite/schedule/shared_commits.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/schedule/bridged_tables.h"
#include "migration/rewrite/schedule/marked_stage.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/overloads.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// Each group only adds to those of the earlier passes, whose order shared_commits.h gives. A file that runs outside a
// transaction has no commit to share.
bool has_shared_commits(const SplitDraft& draft) {
  return draft.options.dialect == Dialect::kPostgres && !draft.migration.up.no_transaction;
}

// Lets one transaction replace an object. False if the two pieces differ in their stages, and the author has chosen
// none.
bool replace_at_once(SplitDraft& draft, Piece& drop, Piece& creation) {
  commit_together(draft.pieces, {&drop, &creation});
  if (drop.neutral() || creation.neutral() || drop.stage == creation.stage) return true;
  const std::optional<Stage> answer = draft.answer_for(drop.statement);
  if (!answer) return false;
  drop.stage = creation.stage = *answer;
  draft.rewritten = draft.rewritten || draft.migration.up.stage != answer;  // only steps can record the answer
  return true;
}

// ---- A fill and its trigger

// A statement that writes rows, and the later ones that set up a trigger on a table which it uses.
struct FillBeforeTrigger {
  std::size_t fill = 0;
  ObjectName table;
  std::vector<std::size_t> triggers = {};
};

// A fill whose source the file drops is a move, and renames_in_routines.h places the function that follows it.
bool replaces_function_for(const SplitDraft& draft, std::size_t statement, const Action& fill) {
  const Action& routine = draft.effects[statement].actions.front();
  const auto runs_it = [&](const KnownTrigger* trigger) {
    return same_object(trigger->definition.function, routine.object);
  };
  const auto drops_column = [&](const Analysis& other) {
    return std::ranges::any_of(other.actions, [&](const Action& action) {
      return action.is<op::DropColumn>() && same_object(action.object, fill.object);
    });
  };
  return is_trigger_function(routine) && std::ranges::any_of(draft.directory.triggers().of(fill.object), runs_it) &&
         has_any_name(draft.up.statements[statement].text, columns_of(fill), kRoutineBodyDepth) &&
         std::ranges::none_of(draft.effects, drops_column);
}

// With --stage, the author can put the fill or the trigger after the deployment, and so part them.
bool is_deferred_by_answer(const SplitDraft& draft, std::size_t statement) {
  return draft.answer_for(statement) == Stage::kPostDeploy && marked_stage(draft) != Stage::kPostDeploy;
}

// Nullopt unless the statement writes rows, and a later one creates a trigger on a table that it reads or writes, or
// makes the function of an existing trigger maintain the filled column.
std::optional<FillBeforeTrigger> triggers_after(const SplitDraft& draft, std::size_t statement) {
  const Analysis& analysis = draft.effects[statement];
  const Action& fill = analysis.actions.front();
  if (!fill.is<op::Write, op::CreateTableAs>() || is_deferred_by_answer(draft, statement)) return std::nullopt;
  FillBeforeTrigger found{statement, fill.object};
  for (std::size_t i = statement + 1; i < draft.up.last; ++i) {
    const auto watches_its_table = [&](const Action& action) {
      const auto is_watched = [&](const ObjectName& name) { return same_object(name, action.on); };
      return action.is<op::CreateTrigger>() &&
             (is_watched(fill.object) || std::ranges::any_of(analysis.names, is_watched));
    };
    const auto trigger = std::ranges::find_if(draft.effects[i].actions, watches_its_table);
    const bool creates_trigger = trigger != draft.effects[i].actions.end();
    if (is_deferred_by_answer(draft, i) || (!creates_trigger && !replaces_function_for(draft, i, fill))) continue;
    if (creates_trigger && found.triggers.empty()) found.table = trigger->on;
    found.triggers.push_back(i);
  }
  return found.triggers.empty() ? std::nullopt : std::optional(std::move(found));
}

// Whether the action's lock keeps the application's writes out until the trigger exists.
bool locks_for_fill(const Action& action, const FillBeforeTrigger& found, const Action& fill) {
  if (action.is<op::Lock>()) return same_object(action.object, found.table);
  return action.is<op::AddColumn>() && same_object(action.object, fill.object) && fill.is<op::Update>() &&
         names_any(fill, {&action.part, 1});
}

// The group begins with the first lock, such as the ADD COLUMN of the filled column, and ends with the last trigger.
void group_fill(SplitDraft& draft, const FillBeforeTrigger& found) {
  const Action& fill = draft.effects[found.fill].actions.front();
  const auto locks = [&](const Action& action) { return locks_for_fill(action, found, fill); };
  std::vector<Piece*> members;
  for (Piece& piece : draft.pieces) {
    if (!piece.principal()) continue;
    const bool is_lock = piece.statement < found.fill && std::ranges::any_of(piece.analysis.actions, locks);
    if (!is_lock && members.empty()) continue;  // without a lock, the author's file has the same gap
    if (is_lock || piece.statement == found.fill || std::ranges::count(found.triggers, piece.statement) > 0)
      members.push_back(&piece);
  }
  commit_together(draft.pieces, members);
}

// ---- A lock and what it protects

// A recipe that has replaced a statement works beside the application's writes, and so needs no lock.
bool may_rely_on_lock(const Piece& piece) {
  const auto uses_rows = [](const Action& action) { return may_read_rows(action) || may_change_rows(action); };
  return piece.principal() && piece.text.empty() && !piece.outside() && !piece.setting() &&
         std::ranges::any_of(piece.analysis.actions, uses_rows);
}

// The statement need not name the locked table, which a view or routine may read, or whose triggers may write its rows.
void group_with_lock(SplitDraft& draft, Piece& lock) {
  std::vector<Piece*> members{&lock};
  for (Piece& piece : draft.pieces) {
    if (piece.statement > lock.statement && may_rely_on_lock(piece)) members.push_back(&piece);
  }
  commit_together(draft.pieces, members);
}

// ---- A routine and the overload that it replaces

// The action of the piece that drops an overload whose calls `created` makes ambiguous; nullptr if there is none.
const Action* ambiguous_drop(const SplitDraft& draft, const Piece& piece, const Action& created) {
  const auto found = std::ranges::find_if(piece.analysis.actions, [&](const Action& drop) {
    if (!drops(drop, ObjectKind::kFunction) || !same_object(drop.object, created.object)) return false;
    const auto ambiguous =
        made_ambiguous_by(Routine(created.get<op::CreateRoutine>()), created.object, draft.directory);
    return std::ranges::count(ambiguous, draft.directory.routine(drop)) > 0;
  });
  return found != piece.analysis.actions.end() ? &*found : nullptr;
}

std::unexpected<Error> ask_about_overloads(const SplitDraft& draft, const Piece& drop, const Action& dropped,
                                           const Action& created) {
  const std::string was = dropped.object.name + draft.directory.routine(dropped)->signature;
  const std::string is = created.object.name + signature_of(created);
  return refusal_at(
      Dialect::kPostgres, draft.migration.up.path, draft.up.statements[drop.statement],
      {"SPLIT_STAGE_NEEDED",
       "replaces function " + was + " with " + is +
           ". While both exist, a call can fail with \"is not unique\", so one transaction must replace the function",
       "Which release can call both versions of " + describe(created.object) + "?",
       {stage_fix("if old code's calls also work with " + is + ", replace the function before the deployment",
                  Stage::kPreDeploy),
        stage_fix("if new code's calls also work with " + was + ", replace the function once old code has stopped",
                  Stage::kPostDeploy),
        edit_fix("if each release needs its own version, give the new function another name")}});
}

// The drop may stand above or below the creation, since one transaction hides either order.
Result<void> group_overloads(SplitDraft& draft, Piece& creation) {
  for (Piece& drop : draft.pieces) {
    const Action* dropped = &drop != &creation ? ambiguous_drop(draft, drop, creation.subject()) : nullptr;
    if (dropped != nullptr && !replace_at_once(draft, drop, creation))
      return ask_about_overloads(draft, drop, *dropped, creation.subject());
  }
  return {};
}

// ---- Replaced code

// Whether the action changes what the application's statements run.
bool redefines_code(const SplitDraft& draft, const Action& action) {
  if (action.is<op::CreateTrigger, op::CreatePolicy, op::CreateRule>()) return draft.directory.exists(action.on);
  return action.is<op::CreateRoutine, op::CreateView>() && draft.directory.exists(action.object);
}

// Whether the code names the table, or is the function of one of the table's triggers.
bool is_used_by_code(const SplitDraft& draft, const ObjectName& table, const Piece& code) {
  const auto runs_it = [&](const KnownTrigger* trigger) {
    return same_object(trigger->definition.function, code.subject().object);
  };
  return has_any_name(code.sql, {&table.name, 1}, kRoutineBodyDepth) ||
         std::ranges::any_of(draft.directory.triggers().of(table), runs_it);
}

// Whether the new code and the old one may each be wrong on the other side of the action.
bool goes_with_code(const SplitDraft& draft, const Action& action, std::span<const Piece* const> code) {
  if (action.is<op::Drop, op::RenameObject>())
    return belongs_to_table(action.object.kind) ||
           (action.is<op::RenameObject>() && action.object.kind == ObjectKind::kFunction);
  return action.is<op::Write, op::Truncate, op::Lock, op::SetDefault>() &&
         std::ranges::any_of(code, [&](const Piece* piece) { return is_used_by_code(draft, action.object, *piece); });
}

}  // namespace

void keep_fills_whole_for_triggers(SplitDraft& draft) {
  if (!has_shared_commits(draft) || draft.options.organize || !draft.options.reverses.empty()) return;
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    const Action& fill = draft.effects[i].actions.front();
    if (!fill.is<op::Update>() || draft.classified[i].whole.verdict != Verdict::kPreDeploy) continue;
    const std::optional<FillBeforeTrigger> found = triggers_after(draft, i);
    const auto adds_its_column = [&](const Analysis& earlier) {
      return std::ranges::any_of(earlier.actions, [&](const Action& action) {
        return action.is<op::AddColumn>() && locks_for_fill(action, *found, fill);
      });
    };
    if (found && std::ranges::any_of(std::span(draft.effects).first(i), adds_its_column))
      draft.up.prepared.try_emplace(i, principal_piece(Stage::kPreDeploy));
  }
}

Result<void> group_dependent_statements(SplitDraft& draft) {
  if (!has_shared_commits(draft)) return {};
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    if (const auto found = triggers_after(draft, i)) group_fill(draft, *found);
  }
  for (Piece& piece : draft.pieces) {
    if (!piece.principal()) continue;
    if (piece.subject().is<op::Lock>()) group_with_lock(draft, piece);
    if (piece.subject().is<op::CreateRoutine>()) SYZYGY_TRY(group_overloads(draft, piece));
  }
  return {};
}

void group_index_renames(SplitDraft& draft) {
  if (!has_shared_commits(draft)) return;
  const auto renames_index = [](const Piece& piece) {
    return piece.subject().is<op::RenameObject>() && piece.subject().object.kind == ObjectKind::kIndex;
  };
  for (auto aside = draft.pieces.begin(); aside != draft.pieces.end(); ++aside) {
    if (!renames_index(*aside)) continue;
    // Any other statement that needs the rename, such as a concurrent drop, may have to commit in between.
    const auto next = std::find_if(aside + 1, draft.pieces.end(), [&](const Piece& later) {
      return !why_in_order(aside->footprint, later.footprint).empty();
    });
    if (next != draft.pieces.end() && renames_index(*next) && next->stage == aside->stage &&
        same_object(name_after(next->subject()), aside->subject().object))
      commit_together(draft.pieces, {&*aside, &*next});
  }
}

void group_recreated_views(SplitDraft& draft) {
  const auto is_replaced = [](const Piece& piece) { return !piece.replacements.empty(); };
  if (!has_shared_commits(draft) || std::ranges::none_of(draft.pieces, is_replaced)) return;
  for (auto drop = draft.pieces.begin(); drop != draft.pieces.end(); ++drop) {
    if (!drop->principal() || !drops(drop->subject(), ObjectKind::kView)) continue;
    const auto again = std::find_if(drop + 1, draft.pieces.end(), [&](const Piece& piece) {
      return piece.subject().is<op::CreateView>() && same_object(piece.subject().object, drop->subject().object);
    });
    if (again != draft.pieces.end() && again->stage == drop->stage) commit_together(draft.pieces, {&*drop, &*again});
  }
}

void group_replaced_code(SplitDraft& draft) {
  const std::optional<Stage> marker = marked_stage(draft);
  if (!marker || !has_shared_commits(draft)) return;
  const auto can_join = [&](const Piece& piece) {
    return piece.principal() && piece.stage == marker && !piece.outside() && !piece.ends_bridge();
  };
  std::vector<const Piece*> code;
  for (const Piece& piece : draft.pieces) {
    if (can_join(piece) && redefines_code(draft, piece.subject())) code.push_back(&piece);
  }
  if (code.empty()) return;
  std::vector<Piece*> members;
  for (Piece& piece : draft.pieces) {
    if (!can_join(piece) || (std::ranges::count(code, &piece) == 0 && !goes_with_code(draft, piece.subject(), code)))
      continue;
    piece.reads = Piece::Reads::kFewRows;  // otherwise it would get a transaction of its own
    members.push_back(&piece);
  }
  commit_together(draft.pieces, members);
}

}  // namespace syzygy::migration
