#include "migration/rewrite/schedule/draft_checks.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <utility>

#include "migration/plan/privilege_changes.h"
#include "migration/rewrite/schedule/bridged_tables.h"
#include "migration/rewrite/schedule/opened_rows.h"
#include "migration/rewrite/schedule/removals.h"
#include "migration/rewrite/schedule/schedule.h"
#include "migration/rewrite/schedule/successors.h"
#include "migration/rules/fails_release/broad_cleanup.h"
#include "migration/sql/analysis/readers.h"
#include "migration/sql/generated/pattern.h"
#include "migration/stage/lookahead.h"

namespace syzygy::migration {
namespace {

constexpr const char* kLeftOpen = "access would be wider in between than before or afterwards";

std::unexpected<Error> parted(const SplitDraft& draft, std::size_t statement, std::size_t from,
                              const std::string& harm) {
  return draft.refuse(statement, "SPLIT_REFUSED",
                      "this statement would end up in a different migration than " + draft.line(from) + ", and " + harm,
                      {unsplit_fix()});
}

Result<void> check_later_access(const SplitDraft& draft) {
  std::map<std::string, std::pair<const DraftFile*, std::size_t>> opened;  // the file and statement that first open it
  for (const DraftFile& file : draft.files) {
    for (const std::size_t index : file.pieces) {
      const Piece& piece = draft.pieces[index];
      for (const Action& action : piece.analysis.actions) {
        for (const std::string& access : access_closed_by(action)) {
          const auto by = opened.find(access);
          if (by != opened.end() && by->second.first != &file)
            return parted(draft, piece.statement, by->second.second, kLeftOpen);
        }
        for (std::string& access : access_opened_by(action))
          opened.try_emplace(std::move(access), &file, piece.statement);
      }
    }
  }
  return {};
}

// A restriction must stay with the object that it protects and with related grants. Between two files, no role may be
// able to do more than before the first or after the last.
Result<void> check_access(const SplitDraft& draft) {
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    for (const Action& closes : draft.pieces[i].analysis.actions) {
      if (!closes.is<op::Restrict>()) continue;
      const ObjectName& its = closes.table();
      const bool of_many = its.name.empty() || its.kind == ObjectKind::kSchema || its.kind == ObjectKind::kRole ||
                           its.kind == ObjectKind::kDatabase;
      for (std::size_t j = 0; j < draft.pieces.size(); ++j) {
        const auto opens = [&](const Action& action) {
          const bool widens = action.is<op::Create>() || (action.is<op::AddColumn>() && closes.object.name.empty()) ||
                              action.is<op::Permit>();
          const ObjectName& opened = action.table();
          return widens && action.object.kind != ObjectKind::kPolicy && (of_many || related(opened, its));
        };
        if (draft.pieces[j].statement == draft.pieces[i].statement || draft.file_of(i) == draft.file_of(j)) continue;
        if (std::ranges::none_of(draft.pieces[j].analysis.actions, opens)) continue;
        return parted(draft, draft.pieces[i].statement, draft.pieces[j].statement, kLeftOpen);
      }
    }
  }
  return check_later_access(draft);
}

// A failed validation must leave the previous release's tables and columns in place.
Result<void> check_drops(const SplitDraft& draft) {
  const auto removes = [&](const Action& action) {
    const bool of_table = action.is<op::Drop>() || action.is<op::RenameObject>();
    if (of_table) return action.object.kind == ObjectKind::kTable;
    return action.is<op::DropColumn, op::RenameColumn>();
  };
  const auto validates = [](const Action& action) {
    return action.is<op::ValidateConstraint>() || constraint_kind(action) != ConstraintKind::kNone;
  };
  const Piece* removal = nullptr;
  for (const DraftFile& file : draft.files) {
    if (file.stage != Stage::kPostDeploy || draft.options.organize) continue;
    const Piece* in_earlier_file = removal;
    for (const std::size_t index : file.pieces) {
      const Piece& piece = draft.pieces[index];
      if (in_earlier_file != nullptr && !piece.is(Piece::Role::kConfirms) && (piece.outside() || piece.scans()) &&
          std::ranges::any_of(piece.analysis.actions, validates)) {
        return draft.refuse(
            piece.statement, "SPLIT_ORDER",
            "this statement can fail on existing rows, but may depend on " + draft.line(in_earlier_file->statement) +
                ", after which the previous release cannot run again",
            {edit_fix("move this statement above that one, with the names that exist there, or to a later migration")});
      }
      const bool is_scratch = piece.neutral() || !piece.drops.empty();
      if (removal == nullptr && !is_scratch && std::ranges::any_of(piece.analysis.actions, removes)) removal = &piece;
    }
  }
  return {};
}

// Whether the action removes something that exists, or takes its name away. Types have check_renamed_types().
bool removes_existing(const Action& action, const Schema& before) {
  if (action.is<op::RenameObject>()) return action.object.kind != ObjectKind::kType;
  return action.is<op::Drop>() && (!action.if_exists || before.may_exist(action));
}

// Whether `made` brings back what `gone` removes, by itself or with CASCADE.
bool restores(const Action& made, const Action& gone, const Schema& before) {
  if (!made.is<op::Create, op::CreateRestrictivePolicy, op::RenameObject>()) return false;
  if (!related(name_after(made), gone.object)) {
    return gone.cascade && !made.is<op::Rename, op::CreateIndex>() && !replaces(made) && !made.if_exists &&
           before.exists(made.object);
  }
  if (belongs_to_table(gone.object.kind)) return same_object(made.on, gone.on);
  const auto* const routine = made.as<op::CreateRoutine>();
  if (routine == nullptr || signature_of(gone).empty() || signature_of(gone) == routine->signature) return true;
  const Routine* old = before.routine(gone);
  return old != nullptr && Routine(*routine).accepts_calls_of(*old);
}

// The first piece that restores what an action of pieces[dropping] removes.
std::optional<std::size_t> restoring_piece(const SplitDraft& draft, std::size_t dropping, const Action& gone) {
  std::optional<std::size_t> first;
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    const Piece& piece = draft.pieces[i];
    if (!piece.principal() || piece.command <= draft.pieces[dropping].command) continue;
    if (first && draft.pieces[*first].command < piece.command) continue;
    const auto is_it = [&](const Action& made) { return restores(made, gone, draft.directory); };
    // After CASCADE, there may be several.
    const bool counts = !gone.cascade || draft.file_of(i) != draft.file_of(dropping);
    if (counts && std::ranges::any_of(piece.analysis.actions, is_it)) first = i;
  }
  return first;
}

// Whether pieces[index] only gives its name to an index that an earlier file has built, so the table never lacks one.
bool renames_built_index(const SplitDraft& draft, std::size_t index, std::size_t dropping) {
  const Action& rename = draft.pieces[index].subject();
  if (!rename.is<op::RenameObject>()) return false;
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    const Action& build = draft.pieces[i].subject();
    if (build.is<op::CreateIndex>() && same_object(build.object, rename.object))
      return draft.file_of(i) < draft.file_of(dropping);
  }
  return false;
}

// What the migration's transaction drops and creates again under its name is never missing at a commit.
Result<void> check_recreated(const SplitDraft& draft) {
  for (std::size_t i = 0; i < draft.pieces.size() && !draft.migration.up.no_transaction; ++i) {
    const Piece& piece = draft.pieces[i];
    for (const Action& gone : piece.analysis.actions) {
      if (!piece.principal() || !removes_existing(gone, draft.directory)) continue;
      const auto again = restoring_piece(draft, i, gone);
      if (!again || draft.file_of(*again) == draft.file_of(i) || renames_built_index(draft, *again, i)) continue;
      const std::string what(gone.cascade ? "dropped objects" : to_string(gone.object.kind));
      return parted(draft, draft.pieces[*again].statement, piece.statement,
                    "the " + what + " would be missing in between");
    }
  }
  return {};
}

Result<void> check_commit_groups(const SplitDraft& draft) {
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (draft.pieces[i].shares_commit_with(draft.pieces[j]) && draft.file_of(i) != draft.file_of(j)) {
        return parted(draft, draft.pieces[i].statement, draft.pieces[j].statement,
                      "the application could meet one change without the other in between");
      }
    }
  }
  return {};
}

// `action` belongs to the statement of pieces[index].
Result<void> check_temporary(const SplitDraft& draft, std::size_t index, const Action& action) {
  const std::size_t statement = draft.pieces[index].statement;
  for (std::size_t j = index + 1; is_temporary(action) && j < draft.pieces.size(); ++j) {
    const bool uses = std::ranges::count(draft.pieces[j].analysis.names, action.object.name, &ObjectName::name) > 0;
    if (uses && draft.file_of(j) != draft.file_of(index)) {
      return parted(draft, draft.pieces[j].statement, statement, "a temporary object does not outlive its migration");
    }
  }
  return {};
}

// `action` belongs to the statement of pieces[index].
Result<void> check_session_state(const SplitDraft& draft, std::size_t index, const Action& action) {
  const std::size_t statement = draft.pieces[index].statement;
  const bool local = is_set_local(action) && (sets(action, "search_path") || sets(action, "role"));
  const auto* const select = action.as<op::Select>();
  if (action.is<op::Savepoint>() && draft.files.size() > 1) {
    return draft.refuse(statement, "SPLIT_REFUSED", "a savepoint cannot span migrations",
                        {edit_fix("remove the savepoint, together with the statements that are rolled back")});
  }
  if (draft.pieces[index].setting() && select != nullptr && select->moves_sequence && draft.files.size() > 1) {
    return draft.refuse(
        statement, "SPLIT_REFUSED",
        "changes a setting, which each split file needs, and advances a sequence, which must happen only once",
        {edit_fix("use two separate statements")});
  }
  if (local && std::ranges::any_of(draft.files,
                                   [&](const DraftFile& file) { return file.outside && file.pieces.back() > index; })) {
    return draft.refuse(statement, "SPLIT_REFUSED",
                        "sets " + action.get<op::Set>().name +
                            " for its transaction, but a later statement must run outside a transaction",
                        {edit_fix("use SET without LOCAL")});
  }
  return {};
}

// Checks what else must stay within one transaction: savepoints, SET LOCAL, disabled triggers and temporary objects.
Result<void> check_transaction(const SplitDraft& draft) {
  const Lookahead lookahead(draft.effects, draft.migration.up.no_transaction);
  std::map<const Action*, std::size_t> off;  // restoring action -> the piece that it restores
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    const std::size_t statement = draft.pieces[i].statement;
    for (const Action& action : draft.effects[statement].actions) {
      const Action* again = action.is<op::Opaque>() ? lookahead.restored_by(action) : nullptr;
      if (again != nullptr) off.try_emplace(again, i);
      if (const auto by = off.find(&action); by != off.end() && draft.file_of(by->second) != draft.file_of(i)) {
        return parted(draft, statement, draft.pieces[by->second].statement,
                      "the triggers would be disabled for all sessions in between");
      }
      SYZYGY_TRY(check_temporary(draft, i, action));
      SYZYGY_TRY(check_session_state(draft, i, action));
    }
  }
  return {};
}

// A type change through a second column needs both types, under their names, until the deployment has finished.
Result<void> check_types(const SplitDraft& draft) {
  const Piece* swap = nullptr;
  for (const Piece& piece : draft.pieces) {
    if (piece.is(Piece::Role::kSwaps)) swap = &piece;
    for (const Action& action : draft.effects[piece.statement].actions) {
      const bool type = action.object.kind == ObjectKind::kType || action.object.kind == ObjectKind::kDomain;
      if (swap != nullptr && type && takes_away(action) && piece.stage == Stage::kPreDeploy) {
        return parted(draft, piece.statement, swap->statement, "the column would still need that type");
      }
    }
  }
  return {};
}

// Code casts to an enum by its name, so the type must get that name together with its columns.
Result<void> check_renamed_types(const SplitDraft& draft) {
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    if (!draft.pieces[i].is(Piece::Role::kSwaps)) continue;
    const ObjectName type = type_named(draft.pieces[i].analysis.actions.front().get<op::AlterColumnType>().type);
    const auto renames_type = [&](const Action& action) {
      return action.is<op::RenameObject>() && same_object(action.object, type);
    };
    for (std::size_t j = i + 1; j < draft.pieces.size(); ++j) {
      if (std::ranges::any_of(draft.pieces[j].analysis.actions, renames_type) && draft.file_of(i) != draft.file_of(j))
        return parted(draft, draft.pieces[j].statement, draft.pieces[i].statement,
                      "the column's type would have a temporary name in between");
    }
  }
  return {};
}

// A recreated view has no stage of its own, but it binds to the columns that exist when it is created.
bool may_bind_to_old_columns(const Piece& earlier, const Piece& later) {
  return later.analysis.actions.front().is<op::View>() &&
         std::ranges::any_of(earlier.analysis.actions, [](const Action& action) {
           return action.is<op::DropColumn, op::RenameColumn, op::AlterColumnType, op::Drop>();
         });
}

// In separate migrations, an object and the one that replaces it both exist during the deployment.
Fix way_to_reorder(const Action& earlier, const Action& later) {
  const ObjectKind kind = earlier.object.kind;
  const bool replaces_code = earlier.is<op::Drop>() && later.is<op::Create>() && later.object.kind == kind &&
                             (belongs_to_table(kind) || kind == ObjectKind::kFunction);
  const std::string condition = replaces_code ? "if both releases work while the old and the new " +
                                                    std::string(to_string(kind)) + " exist together"
                                              : "if that line does not depend on this one";
  return edit_fix(condition + ", move that line to a separate, earlier migration");
}

// Checks the pieces that would move after a later statement.
Result<void> check_order(const SplitDraft& draft) {
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    const Piece& earlier = draft.pieces[i];
    if (earlier.stage != Stage::kPostDeploy || earlier.is(Piece::Role::kRepeats) ||
        (earlier.neutral() && !made_room_for(draft.pieces, i)))
      continue;
    for (const Piece& later : draft.pieces) {
      if (later.command <= earlier.command || later.stage != Stage::kPreDeploy) continue;
      if (later.neutral() && !may_bind_to_old_columns(earlier, later)) continue;
      const std::string why = why_not_after(earlier, later, draft.schema);
      if (why.empty()) continue;
      if (earlier.statement == later.statement) {
        return draft.refuse(earlier.statement, "SPLIT_ORDER",
                            "this statement has a pre_deploy subcommand that may depend on a post_deploy one: " + why,
                            {edit_fix("move the pre_deploy subcommand to an earlier migration, or to a later release "
                                      "if that subcommand needs the other one")});
      }
      auto refusal =
          draft.refuse(earlier.statement, "SPLIT_ORDER",
                       "this statement is post_deploy and would have to move after " + draft.line(later.statement) +
                           ", which is pre_deploy, and that may be unsafe: " + why,
                       {way_to_reorder(earlier.subject(), later.subject()), unsplit_fix()});
      refusal.error().metadata["other_line"] = std::to_string(draft.up.statements[later.statement].place.line);
      return refusal;
    }
  }
  return {};
}

// A cleanup runs after the deployment, so it must not select rows that new code may have written.
Result<void> check_cleanups(const SplitDraft& draft) {
  if (draft.options.stages.data || draft.options.organize) return {};
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    if (draft.classified[i].whole.verdict != Verdict::kPostDeploy) continue;
    if (draft.options.unclear || draft.answer_for(i) == Stage::kPostDeploy) continue;
    for (const Action& change : draft.effects[i].actions) {
      const std::string problem = why_cleanup_is_broad(change, draft.up.statements[i].text, draft.effects, i);
      if (problem.empty()) continue;
      return draft.refuse(i, "SPLIT_STAGE_NEEDED", "this statement " + problem,
                          {edit_fix(std::string(kNarrowCleanup)),
                           stage_fix("if the statement may change those rows, and new code can read NULL until then, "
                                     "run the statement once old code has stopped",
                                     Stage::kPostDeploy)});
    }
  }
  return {};
}

Result<void> first_refusal(const SplitDraft& draft, std::initializer_list<Result<void> (*)(const SplitDraft&)> checks) {
  for (const auto check : checks) SYZYGY_TRY(check(draft));
  return {};
}

}  // namespace

Result<void> check_columns(const SplitDraft& draft) {
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    const Actions& actions = draft.effects[i].actions;
    for (const Action& dropped : actions) {
      const auto again = [&](const Action& added) {
        return added.is<op::AddColumn>() && added.object == dropped.object && added.part == dropped.part;
      };
      const auto is_here = [&](Stage stage) {
        return std::ranges::any_of(draft.pieces, [&](const Piece& piece) {
          return piece.statement == i && !piece.neutral() && piece.stage == stage;
        });
      };
      if (!dropped.is<op::DropColumn>() || std::ranges::none_of(actions, again)) continue;
      if (!is_here(Stage::kPreDeploy) || !is_here(Stage::kPostDeploy)) continue;
      return draft.refuse(i, "SPLIT_REFUSED",
                          "drops column " + dropped.part + " of " + describe(dropped.object) +
                              " and adds it again, but old code needs the old column and new code the new one",
                          {model_fix("give the new column another name")});
    }
  }
  return {};
}

Result<void> check_isolation(const SplitDraft& draft) {
  for (std::size_t i = draft.up.first; i < draft.up.last && !draft.migration.up.no_transaction; ++i) {
    if (!match_sql(draft.up.statements[i].text, "SET TRANSACTION ISOLATION LEVEL {level}")) continue;
    return draft.refuse(
        i, "SPLIT_REFUSED", "sets the isolation level, which separate files cannot share",
        {edit_fix(
            "keep the statements between BEGIN and COMMIT, and add -- syzygy:no-transaction and -- syzygy:stage")});
  }
  return {};
}

Result<void> check_stages(const SplitDraft& draft) {
  return first_refusal(draft, {check_order, check_ties, check_types, check_cleanups});
}

Result<void> check_files(const SplitDraft& draft) {
  return first_refusal(draft, {check_openings, check_access, check_drops, check_renamed_types, check_successors,
                               check_recreated, check_transaction, check_bridged_tables, check_commit_groups});
}

}  // namespace syzygy::migration
