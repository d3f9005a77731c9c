// Moves a column's rename behind the statements that use its new name.
//
// A bridged column keeps its old name until after the deployment, so its new indexes, constraints and defaults must be
// written for that name.
#include <fmt/format.h>

#include <algorithm>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/sql/editing/column_substitution.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool mentions(std::string_view statement, const std::string& name) { return has_any_name(statement, {&name, 1}); }

// Whether it can run before the rename as it is.
bool commutes_with(const SplitDraft& draft, const Restated& later, const Restated& rename) {
  const Action& renamed = rename.analysis.actions.front();
  const auto names_no_column = [](const Action& action) {
    return action.is<op::DropConstraint, op::RenameConstraint>() ||
           (action.is<op::Drop, op::RenameObject>() && action.object.kind == ObjectKind::kIndex);
  };
  if (later.piece || std::ranges::all_of(later.analysis.actions, names_no_column)) return true;
  if (const Action& other = later.analysis.actions.front();
      other.is<op::RenameColumn>() && same_object(other.object, renamed.object))
    return !mentions(later.statement.text, renamed.part) && !mentions(later.statement.text, new_name_of(renamed));
  const auto footprint = [&](const Restated& one) {
    return footprint_of(Dialect::kPostgres, {one.statement}, {one.analysis}, draft.directory);
  };
  return why_in_order(footprint(rename), footprint(later)).empty();
}

// The server derives the name of an unnamed index or constraint from its columns.
std::optional<std::string> command_with_old_name(const SplitDraft& draft, const Restated& later, const Action& rename) {
  const Action& action = later.analysis.actions.front();
  if (!same_object(action.table(), rename.object) || same_object(action.other, rename.object)) return std::nullopt;
  const bool is_named_key = action.is<op::AddConstraint>() && constraint_kind(action) != ConstraintKind::kExclude &&
                            (!action.part.empty() || constraint_kind(action) == ConstraintKind::kPrimaryKey);
  if (!is_named_key && !action.is<op::CreateIndex, op::SetDefault, op::DropDefault, op::SetNotNull, op::DropNotNull>())
    return std::nullopt;
  if (action.is<op::AddIdentity, op::SetExpression>()) return std::nullopt;
  std::string text = later.statement.text;
  if (action.is<op::CreateIndex>() && action.object.name.empty()) {
    const std::string name = servers_index_name(action, [&](const std::string& taken) {
      return draft.schema.exists({ObjectKind::kIndex, action.on.schema, taken});
    });
    text.insert(find_keyword(Dialect::kPostgres, text, "ON"), sql_name(name) + " ");
  }
  return substitute_column(text, new_name_of(rename), rename.part);
}

// The statement as it would be written before the rename.
std::optional<std::string> with_old_name(const SplitDraft& draft, const Restated& later, const Restated& rename) {
  const Actions& actions = later.analysis.actions;
  const Action& renamed = rename.analysis.actions.front();
  if (later.analysis.is_block) return std::nullopt;
  if (actions.size() == 1) return command_with_old_name(draft, later, renamed);
  if (command_count(later.statement.text) != actions.size()) return std::nullopt;
  const std::size_t head = extent_of(later, actions.front()).first;
  std::string text = later.statement.text;
  for (std::size_t i = actions.size(); i-- > 0;) {
    const Restated alone = restated_alone(draft, later, actions[i]);
    if (commutes_with(draft, alone, rename)) continue;
    const auto changed = command_with_old_name(draft, alone, renamed);
    if (!changed) return std::nullopt;
    const auto [begin, size] = extent_of(later, actions[i]);
    text.replace(begin, size, changed->substr(head));
  }
  return text;
}

bool makes_required(const Restated& statement, const Action& rename) {
  return std::ranges::any_of(statement.analysis.actions, [&](const Action& action) {
    if (action.is<op::SetNotNull>()) return action.part == rename.part;
    return constraint_kind(action) == ConstraintKind::kPrimaryKey &&
           std::ranges::count(columns_of(action), rename.part) > 0;
  });
}

// PostgreSQL 18 names a NOT NULL after its column, which had the old name at the time.
Restated rename_not_null(const SplitDraft& draft, const Restated& rename) {
  const Action& action = rename.analysis.actions.front();
  const ObjectName& table = action.object;
  const std::string table_sql = name_beside(draft, table, table.name);
  const std::string old_name = servers_name({table.name, action.part, "not_null"});
  Restated made = restated_as(draft, rename,
                              fmt::format(R"(DO $syzygy$
BEGIN
  IF EXISTS (SELECT FROM pg_constraint WHERE conrelid = {}::regclass AND conname = {} AND contype = 'n') THEN
    ALTER TABLE {} RENAME CONSTRAINT {} TO {};
  END IF;
END
$syzygy$)",
                                          as_sql_text(table_sql), as_sql_text(old_name), table_sql, sql_name(old_name),
                                          sql_name(servers_name({table.name, new_name_of(action), "not_null"}))));
  Piece& piece = made.piece.emplace();
  piece.stage = Stage::kPostDeploy;
  piece.rank = Piece::Rank::kAuxiliary;
  piece.undo = obstacle_in_block();
  piece.timing = Piece::Timing::kAfterAll;
  piece.purpose = column_purpose("name_not_null", "name the NOT NULL of {}", table, new_name_of(action));
  return made;
}

// Each down statement goes with the up statement that it reverts, which would then meet the old name.
bool down_uses_new_name(const SplitDraft& draft, const Action& rename) {
  if (!draft.migration.down) return false;
  const auto down = read_half(Dialect::kPostgres, *draft.migration.down);
  if (!down) return true;
  for (std::size_t i = 0; i < down->statements.size(); ++i) {
    if (!down->analyses[i].actions.front().is<op::Rename>() && mentions(down->statements[i].text, new_name_of(rename)))
      return true;
  }
  return false;
}

// Nullptr if it can move. REQUIRES: its table is known.
const char* why_rename_stays(const SplitDraft& draft, const Action& rename) {
  if (down_uses_new_name(draft, rename)) return "the down migration uses that name";
  return draft.schema.find_table(rename.object)->partitioned ? "the partitions name their own indexes" : nullptr;
}

// Moves statements[index] behind the last statement that it can pass and that needs it to. The routines in between that
// need the rename stay behind it.
bool postpone_rename(const SplitDraft& draft, std::vector<Restated>& statements, std::size_t index,
                     PatternReport& report) {
  const Restated rename = statements[index];
  const Action& action = rename.analysis.actions.front();
  if (!action.is<op::RenameColumn>() || rename.analysis.is_block) return false;
  const KnownColumn* column = draft.schema.column(action.object, action.part);
  if (column == nullptr) return false;
  if (const char* why = why_rename_stays(draft, action)) {
    if (index + 1 < statements.size()) report.decline(rename, why);
    return false;
  }
  std::size_t last = index;
  bool becomes_required = false;
  std::vector<std::size_t> routines;
  for (std::size_t i = index + 1; i < statements.size(); ++i) {
    const auto is_used = [&](std::size_t routine) {
      return mentions(statements[i].statement.text, statements[routine].analysis.actions.front().object.name);
    };
    if (std::ranges::any_of(routines, is_used)) break;
    if (commutes_with(draft, statements[i], rename)) continue;
    if (statements[i].analysis.actions.front().is<op::CreateRoutine>()) {
      routines.push_back(i);
      continue;
    }
    const auto text = with_old_name(draft, statements[i], rename);
    if (!text) {
      report.decline(rename, line_of(statements[i]) + " cannot be written for the old name");
      break;
    }
    change_text(draft, statements[i], *text);
    becomes_required = becomes_required || (!column->not_null && makes_required(statements[i], action));
    last = i;
  }
  const auto end = statements.begin() + static_cast<std::ptrdiff_t>(last) + 1;
  std::erase_if(routines, [&](std::size_t routine) { return routine > last; });
  routines.insert(routines.begin(), index);
  for (std::size_t moved = 0; moved < routines.size(); ++moved) {
    const auto next = statements.begin() + static_cast<std::ptrdiff_t>(routines[moved] - moved);
    std::rotate(next, next + 1, end);
  }
  if (becomes_required) statements.insert(end, rename_not_null(draft, rename));
  return last != index;
}

Result<bool> postpone_renames(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  if (!draft.options.bridge_renames) return false;
  bool changed = false;
  for (std::size_t i = statements.size(); i-- > 0;) changed = postpone_rename(draft, statements, i, report) || changed;
  return changed;
}

}  // namespace

const Pattern kPostponedRenames{.purpose = "move the rename behind the statements that use the new name",
                                .apply = postpone_renames,
                                .reorders = true};

}  // namespace syzygy::migration
