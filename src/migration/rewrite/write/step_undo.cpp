#include "migration/rewrite/write/step_undo.h"

#include <algorithm>
#include <utility>

#include "migration/plan/undo_schemas.h"
#include "migration/rewrite/sql/action_undo.h"

namespace syzygy::migration {
namespace {

// `later` is the undo of what runs after `undo`'s statements. The first obstacle is the one to report.
Undo followed_by(const Undo& undo, const Undo& later) {
  if (!undo.obstacle.empty()) return undo;
  if (!later.obstacle.empty()) return later;
  Undo both = undo.sql.contains(later.sql) ? Undo{.in_use = later.in_use} : later;
  both.append(undo);
  return both;
}

// Dropping the constraint would also drop that index.
bool takes_older_index(const SplitDraft& draft, const Action& action) {
  const auto* const constraint = action.as<op::AddConstraint>();
  if (constraint == nullptr || constraint->using_index.empty()) return false;
  return std::ranges::none_of(draft.pieces, [&](const Piece& piece) {
    return std::ranges::any_of(piece.analysis.actions, [&](const Action& made) {
      return made.is<op::CreateIndex>() && !made.if_exists && made.object.name == constraint->using_index;
    });
  });
}

Undo undo_piece(const SplitDraft& draft, const Piece& piece) {
  if (piece.undo) return *piece.undo;
  if (piece.analysis.is_block && !piece.acts_as) return obstacle_in_block();
  Undo undo;
  for (const Action* action : in_order(piece.analysis)) {
    undo = followed_by(undo,
                       takes_older_index(draft, *action) ? obstacle_in(*action) : reversal_of(*action, draft.schema));
  }
  return undo;
}

}  // namespace

Undo undo_of(const SplitDraft& draft, const DraftFile& file) {
  Undo undo;
  for (const std::size_t index : file.pieces) undo = followed_by(undo, undo_piece(draft, draft.pieces[index]));
  // Some pieces keep the author's spelling of a name, whose meaning depends on the settings before them.
  return draft.options.dialect == Dialect::kPostgres ? with_schemas(std::move(undo), file.part.up, draft.schema) : undo;
}

}  // namespace syzygy::migration
