#include "migration/rewrite/schedule/successors.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/questions/widened_keys.h"
#include "migration/rewrite/schedule/marked_stage.h"
#include "migration/rewrite/schedule/removals.h"
#include "migration/rewrite/schedule/schedule.h"
#include "migration/schema/protection_tracker.h"
#include "migration/schema/unique_keys.h"

namespace syzygy::migration {
namespace {

// Whether the piece carries out one of the author's own changes. What a recipe builds around those stays in the
// recipe's order. The constraints of a new column become pieces of their own.
bool is_authors_change(const Pieces& pieces, const Piece& piece) {
  if (piece.principal() || piece.is(Piece::Role::kDropsKeyEarly)) return true;
  const auto adds_its_column = [&](const Piece& other) {
    return other.command == piece.command && other.principal() && other.subject().is<op::AddColumn>();
  };
  return std::ranges::any_of(piece.analysis.actions, &Action::is<op::Constraint>) &&
         std::ranges::any_of(pieces, adds_its_column);
}

// The successor can only follow the removal if it takes the old name, or if a column can have only one of them.
void tie_if_exclusive(const Protection& old, const Protection& successor, Piece& removal, Piece& addition) {
  const auto takes_name = [&](const Action& action) {
    return !old.name.empty() && (action.is<op::AddConstraint>() ? action.part : action.object.name) == old.name;
  };
  const bool is_only_one = old.family == Protection::Family::kDefault || (old.is_not_null() && successor.is_not_null());
  if (!is_only_one && std::ranges::none_of(addition.analysis.actions, takes_name)) return;
  const ObjectName shown{ObjectKind::kNone, "", old.description()};
  removal.touched[shown.name] = {.object = shown, .frees_name = true};
  addition.touched[shown.name] = {.object = shown, .takes_name = true};
}

// The statement that checks the existing rows: the addition itself, or the VALIDATE after its NOT VALID.
std::optional<std::size_t> validation_of(const SplitDraft& draft, const Piece& addition) {
  const Actions& added = draft.effects[addition.statement].actions;
  const auto postponed = std::ranges::find_if(added, [](const Action& action) {
    return action.is<op::AddConstraint>() && action.get<op::AddConstraint>().not_valid;
  });
  if (postponed == added.end()) return addition.statement;
  const auto validates = [&](const Action& action) {
    return action.is<op::ValidateConstraint>() && action.part == postponed->part &&
           same_object(action.object, postponed->object);
  };
  for (std::size_t i = addition.statement; i < draft.effects.size(); ++i) {
    if (!draft.effects[i].is_block && std::ranges::any_of(draft.effects[i].actions, validates)) return i;
  }
  return std::nullopt;
}

// A second write could repair what the first one leaves.
bool validates_writes(const SplitDraft& draft, const Piece& removal, const Piece& addition) {
  const std::optional<std::size_t> validation = validation_of(draft, addition);
  std::ptrdiff_t writes = 0;
  for (std::size_t i = removal.statement; i < validation.value_or(0); ++i) {
    writes += std::ranges::count_if(draft.effects[i].actions, [](const Action& action) {
      return may_change_rows(action) || has_unknown_effects(action);
    });
  }
  return validation && writes <= 1;
}

// Rows that agree in the old key's plain columns agree in whatever is computed from some of them.
bool is_stricter_key(const SplitDraft& draft, const Protection& old, const Piece& removal, const Piece& addition) {
  const auto was = key_dropped_by(removal.subject(), draft.directory);
  const auto is = key_added_by(draft.effects[addition.statement].actions.front());
  if (!was || !is || old.family != Protection::Family::kKey || removal.analysis.actions.size() != 1 ||
      !compares_plain_columns(*was) || !is->check.empty())
    return false;
  const auto is_in_old_key = [&](const std::string& column) { return column.empty() || old.uses(column); };
  return std::ranges::all_of(is->columns, is_in_old_key) && std::ranges::all_of(is->computed_from, is_in_old_key);
}

bool is_trigger(const Piece::Replacement& replacement) {
  return replacement.successor.family == Protection::Family::kTrigger;
}

// Whether the later piece cannot run while the earlier one still waits for the deployment.
bool holds_back(const SplitDraft& draft, const Piece& earlier, const Piece& later) {
  return earlier.command < later.command &&
         (tie_between(earlier, later) || !why_not_after(earlier, later, draft.schema).empty());
}

class StageAlignment {
 public:
  StageAlignment(SplitDraft& draft, bool placed) : draft_(draft), placed_(placed) {}

  Result<void> align() {
    if (!placed_) advance_widened_keys();
    for (Piece& removal : draft_.pieces) {
      for (const Piece::Replacement& replacement : removal.replacements) {
        for (Piece& successor : draft_.pieces) {
          if (successor.adds(replacement)) SYZYGY_TRY(align(removal, successor, replacement));
        }
      }
    }
    return {};
  }

 private:
  Result<void> align(Piece& removal, Piece& successor, const Piece::Replacement& replacement) {
    if (is_trigger(replacement))
      return draft_.migration.up.no_transaction ? Result<void>{} : align_triggers(removal, successor, replacement);
    // The rules on access give policies their stages.
    if (!has_stage(successor) || replacement.old.family == Protection::Family::kPolicy) return {};
    if (successor.stage == Stage::kPostDeploy && !(has_stage(removal) && removal.stage == Stage::kPostDeploy))
      return close_gap(removal, successor, replacement);
    if (successor.stage == Stage::kPostDeploy || !holds_back(draft_, removal, successor)) return {};
    if (!has_stage(removal)) removal.pin_to(Stage::kPreDeploy);
    if (removal.stage == Stage::kPostDeploy) postpone(successor);
    return {};
  }

  [[nodiscard]] bool has_stage(const Piece& piece) const { return placed_ || !piece.neutral(); }

  // Only the statement's own answer counts, or a marker. --stage for the whole file may be meant for another statement.
  [[nodiscard]] bool is_wanted_early(const Piece& removal) const {
    const auto answer = draft_.options.answers.find(draft_.up.statements[removal.statement].place.line);
    if (answer == draft_.options.answers.end()) return marked_stage(draft_) == Stage::kPreDeploy;
    return answer->second.settles_keys && draft_.answer_for(removal.statement) == Stage::kPreDeploy;
  }

  void move(Piece& piece, Stage stage) {
    const bool differs = !piece.neutral() && piece.stage != stage;
    piece.pin_to(stage);
    // Only steps can record a stage that `migrate` would not infer.
    draft_.rewritten = draft_.rewritten || (differs && draft_.migration.up.stage != stage);
  }

  // A key's index may stay early.
  void postpone(Piece& successor) {
    for (Piece& piece : draft_.pieces) {
      if (piece.command == successor.command && &piece >= &successor) move(piece, Stage::kPostDeploy);
    }
  }

  // False if it follows a fill, a cleanup or another change that waits for old code to stop.
  [[nodiscard]] bool can_advance(const Piece& successor) const {
    // `check` rejects an early SET NOT NULL, whatever it replaces.
    return !successor.subject().is<op::SetNotNull>() && std::ranges::none_of(draft_.pieces, [&](const Piece& piece) {
      if (piece.stage != Stage::kPostDeploy || !has_stage(piece)) return false;
      if (piece.subject().is<op::Write>() && related(piece.subject().object, successor.subject().table()))
        return piece.command <= successor.command;
      return !piece.is(Piece::Role::kRepeats) && holds_back(draft_, piece, successor);
    });
  }

  void advance(const Piece& successor) {
    for (Piece& piece : draft_.pieces) {
      if (piece.command == successor.command) move(piece, Stage::kPreDeploy);
    }
  }

  // Old code needs a key until the deployment, unless the author has answered the question about all of them.
  void advance_widened_keys() {
    const std::set<std::size_t> widened = statements_of_widened_keys(draft_);
    for (Piece& piece : draft_.pieces) {
      if (!widened.contains(piece.statement) || !is_wanted_early(piece)) continue;
      if (!piece.replacements.empty()) move(piece, Stage::kPreDeploy);
      if (piece.adds_successor && can_advance(piece)) advance(piece);
    }
  }

  // The removal would precede the deployment, and its successor follow it.
  Result<void> close_gap(Piece& removal, const Piece& successor, const Piece::Replacement& replacement) {
    const std::optional<Stage> marker = marked_stage(draft_);
    if (!placed_ && marker == Stage::kPreDeploy && draft_.answer_for(removal.statement) == marker)
      return {};  // it moves both
    const bool is_implied = implies(replacement.old, replacement.successor) &&
                            draft_.answer_for(successor.statement) != Stage::kPostDeploy &&
                            draft_.answer_for(removal.statement) != Stage::kPostDeploy;
    if ((is_implied || is_wanted_early(removal)) && can_advance(successor)) {
      advance(successor);
      removal.pin_to(Stage::kPreDeploy);
      if (is_implied) {
        draft_.decisions.push_back("the successor of " + replacement.old.description() +
                                   " is added before the deployment, because old code cannot violate it");
      }
      return {};
    }
    if (placed_ && marker == Stage::kPreDeploy) return {};  // check_successors() refuses
    const auto needs_removal = [&](const Piece& piece) {
      return !piece.neutral() && piece.stage == Stage::kPreDeploy && holds_back(draft_, removal, piece);
    };
    const auto user = std::ranges::find_if(draft_.pieces, needs_removal);
    if (!marker && user != draft_.pieces.end() && can_advance(successor))
      return ask_about_early_user(removal, *user, replacement);
    // No rule asks about a late DROP NOT NULL, since it is a mistake wherever nothing replaces the NOT NULL.
    const bool allows_null = replacement.old.is_not_null() && !replacement.successor.is_not_null();
    if (allows_null && draft_.answer_for(removal.statement) != Stage::kPostDeploy)
      return ask_about_nulls(removal, replacement, can_advance(successor));
    move(removal, Stage::kPostDeploy);
    if (removal.is(Piece::Role::kDropsKeyEarly)) removal.role = Piece::Role::kOrdinary;
    return {};
  }

  [[nodiscard]] std::unexpected<Error> ask_about_nulls(const Piece& removal, const Piece::Replacement& replacement,
                                                       bool can_be_early) const {
    std::vector<Fix> fixes{stage_fix(
        "if new code writes no NULL until the deployment has finished, replace NOT NULL once old code has stopped",
        Stage::kPostDeploy)};
    fixes.push_back(
        can_be_early
            ? stage_fix("if old code's rows satisfy the new constraint, replace NOT NULL before the deployment",
                        Stage::kPreDeploy)
            : edit_fix("if new code writes NULL at once, and the table may lack both during the deployment, move this "
                       "statement to an earlier migration"));
    return refusal_at(Dialect::kPostgres, draft_.migration.up.path, draft_.up.statements[removal.statement],
                      {"SPLIT_STAGE_NEEDED",
                       "drops " + replacement.old.description() +
                           ", which must stay until the CHECK that replaces it exists. Old code may violate that CHECK",
                       "Should the CHECK replace NOT NULL before or after the deployment?", std::move(fixes)});
  }

  [[nodiscard]] std::unexpected<Error> ask_about_early_user(const Piece& removal, const Piece& user,
                                                            const Piece::Replacement& replacement) const {
    return refusal_at(
        Dialect::kPostgres, draft_.migration.up.path, draft_.up.statements[removal.statement],
        {"SPLIT_STAGE_NEEDED",
         "drops " + replacement.old.description() +
             ", which must stay until its successor is added after the deployment. But " + draft_.line(user.statement) +
             " runs before the deployment, and may need it to be gone",
         "Does every row that old code writes satisfy " + replacement.successor.description() + "?",
         {stage_fix("if old code's rows satisfy the new constraint, replace the old one before the deployment",
                    Stage::kPreDeploy),
          edit_fix("if old code may violate the new constraint, keep the old one in this migration, and move the drop "
                   "and the addition to a later one")}});
  }

  // Two triggers on one event must never fire together, so both change in the stage that the author chooses.
  Result<void> align_triggers(Piece& removal, Piece& creation, const Piece::Replacement& replacement) {
    commit_together(draft_.pieces, {&removal, &creation});
    if (!has_stage(removal) || !has_stage(creation) || removal.stage == creation.stage) return {};
    std::optional<Stage> answer;
    for (const Piece& member : draft_.pieces) {
      if (!answer && member.shares_commit_with(removal)) answer = draft_.answer_for(member.statement);
    }
    if (!answer) return ask_about_triggers(removal, replacement);
    for (Piece& member : draft_.pieces) {
      if (member.shares_commit_with(removal) && (member.adds_successor || !member.replacements.empty()))
        move(member, *answer);
    }
    return {};
  }

  [[nodiscard]] std::unexpected<Error> ask_about_triggers(const Piece& removal,
                                                          const Piece::Replacement& replacement) const {
    return refusal_at(
        Dialect::kPostgres, draft_.migration.up.path, draft_.up.statements[removal.statement],
        {"SPLIT_STAGE_NEEDED",
         "drops trigger " + replacement.old.name + ", and the migration creates trigger " + replacement.successor.name +
             ". While both exist, a write to " + describe(replacement.old.table) + " fires both",
         "Should the new trigger replace the old one before or after the deployment?",
         {stage_fix("if old code works with only the new trigger, replace the trigger before the deployment",
                    Stage::kPreDeploy),
          stage_fix("if new code works with only the old trigger, replace the trigger once old code has stopped",
                    Stage::kPostDeploy),
          edit_fix("if both triggers may fire during the deployment, move the drop to a later migration")}});
  }

  SplitDraft& draft_;
  bool placed_;
};

}  // namespace

void find_successors(SplitDraft& draft) {
  if (draft.options.dialect != Dialect::kPostgres) return;
  Pieces& pieces = draft.pieces;
  std::vector<PlacedAction> actions;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    // The other actions of a swap of columns only restate what the column keeps.
    if (is_authors_change(pieces, pieces[i]) && !pieces[i].is(Piece::Role::kSwaps))
      place_actions(pieces[i].analysis, i, actions);
  }
  for (const Succession& succession : successions_in(lifetimes_in(actions, draft.schema))) {
    Piece& removal = pieces[succession.old.removed.value_or(0)];
    for (const Lifetime& successor : succession.successors) {
      Piece& addition = pieces[successor.added.value_or(0)];
      if (addition.command == removal.command) continue;
      addition.adds_successor = true;
      tie_if_exclusive(succession.old.protection, successor.protection, removal, addition);
      removal.replacements.push_back({succession.old.protection, successor.protection, addition.command,
                                      validates_writes(draft, removal, addition),
                                      is_stricter_key(draft, succession.old.protection, removal, addition)});
    }
  }
}

Result<void> align_successors(SplitDraft& draft, bool placed) {
  SYZYGY_TRY(StageAlignment(draft, placed).align());
  if (!placed || !draft.migration.up.no_transaction) return {};
  // Such a file has a gap as it is written. The stages keep that short, and the order within a stage is the author's.
  for (Piece& piece : draft.pieces) {
    if (!piece.replacements.empty() && piece.subject().is<op::DropConstraint>()) piece.timing = Piece::Timing::kDelayed;
    piece.replacements.clear();
  }
  return {};
}

std::set<std::size_t> lines_to_swap(const SplitDraft& draft) {
  std::set<std::size_t> lines;
  for (const Piece& piece : draft.pieces) {
    if (piece.is_in_swap && piece.outside()) lines.insert(draft.up.statements[piece.statement].place.line);
  }
  return lines;
}

Result<void> check_successors(const SplitDraft& draft) {
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    for (const Piece::Replacement& replacement : draft.pieces[i].replacements) {
      for (std::size_t j = 0; j < draft.pieces.size(); ++j) {
        if (!draft.pieces[j].adds(replacement) || draft.file_of(j) <= draft.file_of(i)) continue;
        std::vector<Fix> fixes{unsplit_fix()};
        if (replacement.old.family == Protection::Family::kUnknown) fixes.insert(fixes.begin(), database_fix());
        return draft.refuse(draft.pieces[j].statement, "SPLIT_REFUSED",
                            "this statement would end up in a different migration than " +
                                draft.line(draft.pieces[i].statement) + ", and " + replacement.old.description() +
                                " would be missing in between",
                            std::move(fixes));
      }
    }
  }
  return {};
}

}  // namespace syzygy::migration
