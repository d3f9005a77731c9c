#include "migration/rewrite/write/origins.h"

#include <algorithm>
#include <set>

namespace syzygy::migration {
namespace {

// A key stays late if a cleanup prepares it, or if it must wait for the drop of another.
bool adds_movable_key(const SplitDraft& draft, std::size_t statement) {
  const auto waits_for_drop = [&](const Action& key) {
    return std::ranges::any_of(draft.effects, [&](const Analysis& analysis) {
      return std::ranges::any_of(analysis.actions, [&](const Action& drop) {
        return drop.is<op::DropConstraint>() && related(drop.object, key.object) &&
               (drop.part == key.part || constraint_kind(key) == ConstraintKind::kPrimaryKey);
      });
    });
  };
  const auto is_nullable = [&](const Action& key, const std::string& name) {
    const KnownColumn* column = draft.schema.column(key.object, name);
    return column == nullptr || !column->not_null;
  };
  const auto is_movable = [&](const Action& key) {
    if (!key.other.name.empty() && key.is<op::AddConstraint, op::AddColumn>()) return !waits_for_drop(key);
    if (constraint_kind(key) != ConstraintKind::kPrimaryKey)
      return constraint_kind(key) == ConstraintKind::kUnique && !waits_for_drop(key);
    return !waits_for_drop(key) &&
           std::ranges::none_of(columns_of(key), [&](const std::string& name) { return is_nullable(key, name); });
  };
  return std::ranges::any_of(draft.effects[statement].actions, is_movable) &&
         std::ranges::none_of(draft.classified[statement].actions, &ClassifiedAction::prepared);
}

// Whether the application can tell when the piece runs. Bridges, swaps and cleanups have notes of their own.
bool takes_effect(const Piece& piece) {
  if (piece.neutral() || piece.is(Piece::Role::kRepeats) || piece.ends_bridge() || piece.is(Piece::Role::kCleansEarly))
    return false;
  const auto constrains = [](const Action& action) {
    return action.is<op::RenameConstraint, op::SetNotNull>() || constraint_kind(action) != ConstraintKind::kNone;
  };
  return piece.principal() || (piece.rank == Piece::Rank::kAuxiliary && piece.stage == Stage::kPostDeploy &&
                               std::ranges::any_of(piece.analysis.actions, constrains));
}

}  // namespace

std::vector<SplitSource> sources_of(const SplitDraft& draft) {
  std::vector<SplitSource> sources;
  sources.reserve(draft.pieces.size());
  for (const Piece& piece : draft.pieces) {
    const bool is_movable = draft.movable_keys.contains(piece.statement) || adds_movable_key(draft, piece.statement);
    sources.push_back({piece.sql, draft.up.statements[piece.statement].place, is_movable});
  }
  return sources;
}

std::vector<std::string> notes_on_moved_changes(const SplitDraft& draft) {
  std::vector<std::string> notes;
  std::set<std::size_t> noted;
  for (const Piece& piece : draft.pieces) {
    const bool late = piece.stage == Stage::kPostDeploy;
    if (draft.classified[piece.statement].whole.verdict != (late ? Verdict::kPreDeploy : Verdict::kPostDeploy))
      continue;
    if (!takes_effect(piece) || draft.answer_for(piece.statement) == piece.stage) continue;
    if (!noted.insert(piece.statement).second) continue;
    if (piece.opens_until) {
      notes.push_back(draft.place(piece.statement) +
                      ": this statement could open rows to old code, so it runs with the drop at " +
                      draft.place(*piece.opens_until));
      continue;
    }
    notes.push_back(draft.place(piece.statement) + ": this statement " +
                    (late
                         ? "is pre_deploy unsplit, but takes full effect only after the deployment, while new code runs"
                         : "is post_deploy unsplit, but takes effect before the deployment, while old code runs"));
  }
  return notes;
}

}  // namespace syzygy::migration
