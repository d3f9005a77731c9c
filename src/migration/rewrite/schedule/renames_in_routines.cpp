#include "migration/rewrite/schedule/renames_in_routines.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <utility>

#include "migration/rewrite/schedule/bridged_tables.h"
#include "migration/rewrite/schedule/schedule.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/positional_use.h"

namespace syzygy::migration {
namespace {

// The pieces that end the bridged renames whose new names the piece's routine uses, in order.
std::vector<std::size_t> renames_used_by(const std::vector<Piece>& pieces, const Piece& piece) {
  std::vector<std::size_t> ends;
  if (piece.analysis.actions.size() > 1 || !piece.text.empty() || !piece.subject().is<op::CreateRoutine>()) return ends;
  for (std::size_t i = 1; i < pieces.size(); ++i) {
    const Action& rename = pieces[i].subject();
    const bool replaces_view = rename.is<op::RenameObject>() && rename.object.kind == ObjectKind::kTable &&
                               pieces[i].stage == Stage::kPostDeploy && pieces[i - 1].command == pieces[i].command;
    if (!replaces_view && !(pieces[i].ends_bridge() && rename.is<op::RenameColumn>())) continue;
    if (has_any_name(piece.sql, {&new_name_of(rename), 1}, kRoutineBodyDepth)) ends.push_back(i);
  }
  return ends;
}

bool drops_bridged_column(const Piece& piece, const Piece& end) {
  return std::ranges::any_of(piece.analysis.actions, [&](const Action& action) {
    return action.is<op::DropColumn>() && same_object(action.object, end.subject().object) &&
           std::ranges::count(end.bridged, action.part) > 0;
  });
}

// The last piece that stops filling a new column from a dropped one, if the piece replaces a trigger function that
// uses such a column. The old definition fails after the drop, and the new one would meet outdated values before it.
std::optional<std::size_t> move_used_by(const SplitDraft& draft, const Piece& piece) {
  if (piece.analysis.actions.size() > 1 || !piece.text.empty() || !replaces(piece.subject()) ||
      !redefines_trigger_function(draft, piece.subject()))
    return std::nullopt;
  for (std::size_t i = draft.pieces.size(); i-- > 0;) {
    const Piece& end = draft.pieces[i];
    if (!end.is(Piece::Role::kEndsBridge) || !end.subject().is<op::AddColumn>()) continue;
    const auto drops_input = [&](const Piece& other) { return drops_bridged_column(other, end); };
    if (has_any_name(piece.sql, end.bridged, kRoutineBodyDepth) && std::ranges::any_of(draft.pieces, drops_input))
      return i;
  }
  return std::nullopt;
}

// BEGIN ATOMIC and RETURN bind to the columns and tables that have the names at the time.
bool has_bound_body(const std::string& routine) {
  const auto tree = parse_postgres(routine);
  return !tree || postgres::child(tree->root(), "CreateFunctionStmt").contains("sql_body");
}

// The words are those of the statements that fail on a copy, which has no keys, or on a view.
bool needs_end_of_rename(const SplitDraft& draft, const Piece& routine, const Action& rename) {
  static const std::array<std::string, 2> kNeedKey = {"conflict", "group"};
  static const std::array<std::string, 5> kNeedTable = {"copy", "ctid", "merge", "truncate", "xmin"};
  const bool of_column = rename.is<op::RenameColumn>();
  if (of_column && redefines_trigger_function(draft, routine.subject())) return true;
  const std::string table = name_after(rename).name;
  if (!has_any_name(routine.sql, {&table, 1}, kRoutineBodyDepth)) return false;
  if (has_bound_body(routine.sql)) return true;
  const bool needs_key = has_any_name(routine.sql, kNeedKey, kRoutineBodyDepth);
  if (of_column) {
    return (needs_key && draft.schema.is_constrained(rename.object, rename.part)) ||
           uses_by_position(routine.sql, {table, false});
  }
  const bool uses_row_type = has_any_name(routine.sql, {&table, 1});
  return needs_key || uses_row_type || has_any_name(routine.sql, kNeedTable, kRoutineBodyDepth);
}

// Returns the note. As a part of the same step, the routine shares the transaction that ends the bridge.
std::string wait_for_end(const SplitDraft& draft, Piece& routine, const Piece& end) {
  routine.pin_to(end.stage);
  routine.command = end.command;
  routine.step = end.step;
  const std::string why = end.subject().is<op::Rename>() ? " uses the name " + new_name_of(end.subject()) +
                                                               ", so it is replaced when the rename ends"
                                                         : " uses a value that moves to column " + end.bridged.back() +
                                                               ", so it is replaced when the old one is dropped";
  return draft.place(routine.statement) + ": " + describe(routine.subject().object) + why +
         ", after the deployment; until then, its current definition serves both releases";
}

// Old code may call the routine at once, so it must not meet a copy that is still being filled.
void follow_copies(std::vector<Piece>& pieces, std::size_t routine, const std::vector<std::size_t>& ends) {
  if (const Piece* drop = made_room_for(pieces, routine)) {
    if (drop->neutral() || drop->stage != Stage::kPreDeploy) return;
    pieces[static_cast<std::size_t>(drop - pieces.data())].timing = Piece::Timing::kDelayed;
  }
  pieces[routine].timing = Piece::Timing::kAfterAll;
  for (const std::size_t end : ends) pieces[routine].uses_copies.push_back(pieces[end].command);
}

std::size_t last_of_command(const std::vector<Piece>& pieces, std::size_t index) {
  while (index + 1 < pieces.size() && pieces[index + 1].command == pieces[index].command) ++index;
  return index;
}

}  // namespace

std::vector<std::string> place_routines_with_renames(SplitDraft& draft) {
  std::vector<Piece>& pieces = draft.pieces;
  std::vector<std::vector<std::size_t>> behind(pieces.size());
  std::vector<bool> moved(pieces.size(), false);
  std::vector<std::string> notes;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const std::vector<std::size_t> ends = renames_used_by(pieces, pieces[i]);
    const auto wait_for = [&](std::size_t end) {
      notes.push_back(wait_for_end(draft, pieces[i], pieces[end]));
      behind[end].push_back(i);
      moved[i] = true;
    };
    if (const auto end = move_used_by(draft, pieces[i])) {
      wait_for(ends.empty() ? *end : std::max(*end, ends.back()));
      continue;
    }
    if (ends.empty()) continue;
    const Action& routine = pieces[i].subject();
    // Its current definition serves until then.
    const bool can_move = replaces(routine) &&
                          (draft.directory.routine(routine) != nullptr || redefines_trigger_function(draft, routine));
    const auto is_needed = [&](std::size_t end) {
      return needs_end_of_rename(draft, pieces[i], pieces[end].subject());
    };
    if (std::ranges::any_of(ends, is_needed)) {
      if (can_move) wait_for(ends.back());
      continue;
    }
    follow_copies(pieces, i, ends);
    moved[i] = can_move && i < ends.back();
    if (moved[i]) behind[last_of_command(pieces, ends.back())].push_back(i);
  }
  std::vector<Piece> ordered;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    if (!moved[i]) ordered.push_back(std::move(pieces[i]));
    for (const std::size_t routine : behind[i]) ordered.push_back(std::move(pieces[routine]));
  }
  pieces = std::move(ordered);
  return notes;
}

}  // namespace syzygy::migration
