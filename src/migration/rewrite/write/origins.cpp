#include "migration/rewrite/write/origins.h"

#include <algorithm>
#include <set>

#include "migration/rewrite/questions/widened_keys.h"
#include "migration/schema/unique_keys.h"

namespace syzygy::migration {
namespace {

// A key stays late if a cleanup prepares it. So does a foreign key that must wait for the drop of another, whereas the
// index of a unique key can stand beside the old one.
bool adds_movable_key(const SplitDraft& draft, std::size_t statement) {
  const auto waits_for_drop = [&](const Action& key) {
    return std::ranges::any_of(draft.effects, [&](const Analysis& analysis) {
      return std::ranges::any_of(analysis.actions, [&](const Action& drop) {
        return drop.is<op::DropConstraint>() && related(drop.object, key.object) && drop.part == key.part;
      });
    });
  };
  const auto is_nullable = [&](const Action& key, const std::string& name) {
    const KnownColumn* column = draft.schema.column(key.object, name);
    return column == nullptr || !column->not_null;
  };
  const auto is_movable = [&](const Action& key) {
    if (!key.other.name.empty() && key.is<op::AddConstraint, op::AddColumn>()) return !waits_for_drop(key);
    if (constraint_kind(key) != ConstraintKind::kPrimaryKey) return constraint_kind(key) == ConstraintKind::kUnique;
    return std::ranges::none_of(columns_of(key), [&](const std::string& name) { return is_nullable(key, name); });
  };
  return std::ranges::any_of(draft.effects[statement].actions, is_movable) &&
         std::ranges::none_of(draft.classified[statement].actions, &ClassifiedAction::prepared);
}

// Empty if one of them must wait for old code to stop, whatever the author answers.
std::set<std::size_t> late_successor_lines(const SplitDraft& draft, const Piece& removal) {
  std::set<std::size_t> lines;
  for (const Piece& piece : draft.pieces) {
    if (!piece.succeeds(removal) || piece.stage != Stage::kPostDeploy) continue;
    const bool follows_cleanup =
        std::ranges::any_of(draft.classified[piece.statement].actions, &ClassifiedAction::prepared);
    if (follows_cleanup || piece.subject().is<op::SetNotNull>()) return {};
    lines.insert(draft.up.statements[piece.statement].place.line);
  }
  return lines;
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
  const std::set<std::size_t> widened = statements_of_widened_keys(draft);
  for (const Piece& piece : draft.pieces) {
    // The block that adds a foreign key is ordered as the author's statement, but judged as it is written.
    const std::string& sql = piece.kind == StepKind::kAddKey ? piece.text : piece.sql;
    const bool is_movable = draft.movable_keys.contains(piece.statement) || adds_movable_key(draft, piece.statement);
    SplitSource& source =
        sources.emplace_back(SplitSource{sql, draft.up.statements[piece.statement].place, is_movable});
    source.widens_key = widened.contains(piece.statement);
    source.successor_lines = late_successor_lines(draft, piece);
    for (const Action& action : piece.analysis.actions) {
      if (const auto key = key_dropped_by(action, draft.schema)) source.drops_key_of = key_of(key->table);
      if (const auto key = key_added_by(action)) source.adds_key_to = key_of(key->table);
    }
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
