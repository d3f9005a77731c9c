#include "migration/rewrite/schedule/marked_stage.h"

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "migration/rewrite/schedule/removals.h"
#include "migration/rewrite/schedule/schedule.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool has_bridge(const SplitDraft& draft, std::size_t command) {
  return std::ranges::any_of(draft.pieces,
                             [&](const Piece& piece) { return piece.command == command && piece.ends_bridge(); });
}

// Which of a migration's actions a release can notice.
class Visibility {
 public:
  explicit Visibility(const SplitDraft& draft) : draft_(draft) {}

  // Whether old code is unaffected if the action runs before the deployment.
  [[nodiscard]] bool is_hidden_from_old_code(const Action& action) const {
    if (concerns_added_column(action) || action.is<op::AddColumn, op::CreateIndex, op::ValidateConstraint>())
      return true;
    // An early copy would lack old code's later writes, and the rows of a new child show in its parent.
    if (reads_rows(action) && !action.is<op::CreateView>()) return false;
    return !action.is<op::CreatePartition, op::CreateChildTable, op::Attach>() && is_created(action.table());
  }

  // Whether new code is unaffected if the action waits until after the deployment.
  [[nodiscard]] bool is_hidden_from_new_code(const Action& action, const Piece& piece) const {
    if (piece.opens_until || concerns_added_column(action) || action.is<op::DropColumn, op::ValidateConstraint>())
      return true;
    if (action.is<op::Drop>()) return is_unnamed_by_new_code(action, piece);
    if (action.is<op::RenameObject>()) return action.object.kind == ObjectKind::kIndex;
    if (action.is<op::RenameColumn>()) return has_bridge(draft_, piece.command);  // the new name works already
    return action.is<op::SetNotNull, op::Constraint>() && awaits_old_codes_rows(action);
  }

 private:
  template <class Matches>
  [[nodiscard]] bool has_action(const Matches& matches) const {
    return std::ranges::any_of(
        draft_.effects, [&](const Analysis& statement) { return std::ranges::any_of(statement.actions, matches); });
  }

  // Code reaches these kinds only by their names, unlike a cast, an operator or a publication.
  static bool is_reached_by_name(ObjectKind kind) {
    return is_relation(kind) || kind == ObjectKind::kSequence || kind == ObjectKind::kFunction ||
           kind == ObjectKind::kType || kind == ObjectKind::kDomain || kind == ObjectKind::kSchema ||
           kind == ObjectKind::kExtension;
  }

  [[nodiscard]] bool is_created(const ObjectName& object) const {
    return !draft_.directory.exists(object) && has_action([&](const Action& action) {
      // OR REPLACE may find a routine or view that no migration has created.
      return creates_new(action) && !is_temporary(action) && is_reached_by_name(action.object.kind) &&
             related(action.object, object);
    });
  }

  [[nodiscard]] bool is_added(const ObjectName& table, const std::string& column) const {
    return draft_.directory.column(table, column) == nullptr && has_action([&](const Action& action) {
             return action.is<op::AddColumn>() && action.part == column && related(action.object, table);
           });
  }

  [[nodiscard]] bool concerns_added_column(const Action& action) const {
    const auto is_new = [&](const std::string& column) { return is_added(action.table(), column); };
    if (action.is<op::Constraint>()) return std::ranges::any_of(columns_of(action), is_new);
    if (action.is<op::Update>()) return !columns_of(action).empty() && std::ranges::all_of(columns_of(action), is_new);
    return action.object.kind == ObjectKind::kTable && is_new(action.part);
  }

  [[nodiscard]] bool is_unnamed_by_new_code(const Action& drop, const Piece& piece) const {
    if (drop.object.kind == ObjectKind::kIndex) {
      const KnownIndex* index = draft_.schema.index(drop.object);
      return index != nullptr && !index->unique;
    }
    if (drop.object.kind != ObjectKind::kFunction) return is_reached_by_name(drop.object.kind);
    // CASCADE takes triggers along, and a routine that remains could take the calls of another overload.
    const bool has_overloads =
        draft_.directory.overloads_of(drop.object).size() > 1 || has_action([&](const Action& made) {
          return made.is<op::CreateRoutine>() && related(made.object, drop.object);
        });
    return !drop.cascade && (!has_overloads || piece.is(Piece::Role::kRetiresOverload));
  }

  // Old code's rows satisfy such a constraint only once a fill or a cleanup has run after the deployment.
  [[nodiscard]] bool awaits_old_codes_rows(const Action& constraint) const {
    const ObjectName& table = constraint.table();
    const auto is_unreleased = [&](const std::string& column) {
      return draft_.options.unreleased.distance_to(table, column) > 0;
    };
    const auto corrects_rows = [&](const Piece& piece) {
      return piece.stage == Stage::kPostDeploy && piece.subject().is<op::Write>() &&
             related(piece.subject().object, table);
    };
    return (constraint.is<op::SetNotNull>() && is_unreleased(constraint.part)) ||
           std::ranges::any_of(columns_of(constraint), is_unreleased) ||
           std::ranges::any_of(draft_.pieces, corrects_rows);
  }

  const SplitDraft& draft_;
};

// A COMMENT or an ANALYZE may run at any time after what it describes.
bool only_describes(const Piece& piece) {
  return begins_with(Dialect::kPostgres, piece.sql, {"COMMENT"}) || piece.subject().is<op::OtherMaintenance>();
}

class MarkerHold {
 public:
  MarkerHold(SplitDraft& draft, Stage marker) : draft_(draft), marker_(marker), visibility_(draft) {}

  Result<void> hold() {
    std::vector<std::size_t> held;
    for (const Piece& piece : draft_.pieces) {
      if (!must_hold(piece)) continue;
      if (!has_bridge(draft_, piece.command)) {
        held.push_back(piece.command);
      } else if (marker_ == Stage::kPreDeploy) {  // the early part of a bridge is made for old code
        return refuse_bridge(piece);
      }
    }
    for (const std::size_t command : held) move_command(command);
    while (move_inseparable()) {
    }
    place_descriptions();
    return {};
  }

 private:
  [[nodiscard]] bool is_elsewhere(const Piece& piece) const { return piece.stage != marker_ && !piece.setting(); }

  // --stage is the newer decision for the statements that it answers.
  [[nodiscard]] bool has_other_answer(std::size_t statement) const {
    const bool has_own = draft_.options.answers.contains(draft_.up.statements[statement].place.line);
    return draft_.answer_for(statement) != marker_ &&
           (has_own || draft_.classified[statement].whole.verdict == Verdict::kAmbiguous);
  }

  // The statements of an SQLite rebuild, like the transactions of a file, must stay in their order.
  [[nodiscard]] bool keeps_order() const {
    return draft_.options.is_later_part || std::ranges::any_of(draft_.effects, [](const Analysis& statement) {
             return std::ranges::any_of(statement.actions, &Action::of_rebuild);
           });
  }

  [[nodiscard]] bool must_hold(const Piece& piece) const {
    if (!is_elsewhere(piece) || !piece.principal() || has_other_answer(piece.statement)) return false;
    if (keeps_order()) return true;
    const bool is_of_pattern = draft_.up.statements[piece.statement].text.contains(kGeneratedTag);
    if (is_of_pattern || only_describes(piece)) return false;
    return !std::ranges::all_of(piece.analysis.actions, [&](const Action& action) {
      return marker_ == Stage::kPostDeploy ? visibility_.is_hidden_from_old_code(action)
                                           : visibility_.is_hidden_from_new_code(action, piece);
    });
  }

  [[nodiscard]] std::unexpected<Error> refuse_bridge(const Piece& piece) const {
    return draft_.refuse(
        piece.statement, "SPLIT_REFUSED",
        "the file is marked pre_deploy, but split can complete this statement only after the deployment",
        {edit_fix("if new code works while this statement has not run yet, move the statement to a "
                  "migration without a stage marker"),
         unsplit_fix()});
  }

  // A recipe that spans the deployment has the same result without one in its middle.
  void move_command(std::size_t command) {
    const auto is_own = [&](const Piece& piece) { return piece.command == command; };
    const auto first = std::ranges::find_if(draft_.pieces, is_own);
    const std::span own(first, std::find_if_not(first, draft_.pieces.end(), is_own));
    std::size_t early_steps = 0;
    for (const Piece& piece : own) {
      if (piece.stage == Stage::kPreDeploy) early_steps = std::max(early_steps, piece.step + 1);
    }
    for (Piece& piece : own) {
      if (piece.stage == Stage::kPostDeploy) piece.step += early_steps;
      piece.stage = marker_;
    }
    for (auto piece = own.begin(); piece != own.end(); ++piece)
      std::rotate(std::ranges::upper_bound(own.begin(), piece, piece->step, {}, &Piece::step), piece, piece + 1);
  }

  // The parts of a recipe that serves both releases stay where they are, and check_stages() then refuses.
  [[nodiscard]] bool can_follow(const Piece& piece) const {
    return is_elsewhere(piece) && !only_describes(piece) && !has_other_answer(piece.statement) &&
           std::ranges::none_of(draft_.pieces, [&](const Piece& other) {
             return other.command == piece.command && other.stage == marker_;
           });
  }

  [[nodiscard]] bool is_tied_to(const Piece& piece, const Piece& held) const {
    if (held.stage != marker_ || held.setting() || only_describes(held)) return false;
    if (piece.shares_commit_with(held) || held.opens_until == piece.statement || piece.opens_until == held.statement)
      return true;
    const Piece& late = marker_ == Stage::kPostDeploy ? held : piece;
    const Piece& early = marker_ == Stage::kPostDeploy ? piece : held;
    return late.command < early.command && !late.is(Piece::Role::kRepeats) &&
           (tie_between(late, early) || !why_not_after(late, early, draft_.schema).empty());
  }

  // Returns whether any piece has moved.
  bool move_inseparable() {
    bool has_moved = false;
    const std::size_t count = draft_.pieces.size();
    for (std::size_t i = 0; i < count; ++i) {
      // In this direction, one pass follows a whole chain of dependencies.
      const Piece& piece = draft_.pieces[marker_ == Stage::kPostDeploy ? i : count - 1 - i];
      const auto holds_it = [&](const Piece& held) { return is_tied_to(piece, held); };
      if (!can_follow(piece) || std::ranges::none_of(draft_.pieces, holds_it)) continue;
      move_command(piece.command);
      has_moved = true;
    }
    return has_moved;
  }

  void place_descriptions() {
    bool follows_late_piece = false;
    for (Piece& piece : draft_.pieces) {
      if (piece.setting()) continue;
      if (!only_describes(piece)) {
        follows_late_piece = follows_late_piece || piece.stage == Stage::kPostDeploy;
      } else if (follows_late_piece == (marker_ == Stage::kPostDeploy)) {
        piece.stage = marker_;
      }
    }
  }

  SplitDraft& draft_;
  Stage marker_;
  Visibility visibility_;
};

}  // namespace

std::optional<Stage> marked_stage(const SplitDraft& draft) {
  const Script& up = draft.migration.up;
  const bool is_authors = up.stage && origin_of(draft.options.dialect, up.text) == FileOrigin::kAuthor;
  return is_authors ? up.stage : std::nullopt;
}

Result<void> hold_marked_stage(SplitDraft& draft) {
  const std::optional<Stage> marker = marked_stage(draft);
  return marker ? MarkerHold(draft, *marker).hold() : Result<void>{};
}

}  // namespace syzygy::migration
