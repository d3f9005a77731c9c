#include "migration/rewrite/choose/early_fills.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "migration/rewrite/piece.h"
#include "migration/sql/analysis/readers.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// Not so SET state = 'new' WHERE state = 'open', or SET name = lower(name).
bool can_fill_null(const UpdateText& text, const Action& update, const std::string& column) {
  const auto assignment = std::ranges::find(text.assignments, column, &UpdateText::Assignment::column);
  if (assignment == text.assignments.end() || to_lower(assignment->value) == "null") return false;
  if (may_read_other_rows(update)) return true;  // the column's name may be that of another table's
  const auto has = [&](std::string_view keyword) {
    return find_keyword(Dialect::kPostgres, assignment->value, keyword) != std::string::npos;
  };
  const bool handles_null = has("COALESCE") || has("CASE");
  const bool needs_value = assignment->reads_assigned && !handles_null;
  return !needs_value && (!text.condition_reads_assigned || update.get<op::Update>().fills_nulls == column);
}

// As SET slug = lower(slug) does. A repeat of the earlier fills alone would store an intermediate value.
bool reworks_values(const UpdateText& text, const Action& update, const std::string& column) {
  if (update.get<op::Update>().fills_nulls == column) return false;
  const auto reworks = [&](const UpdateText::Assignment& assignment) {
    return assignment.column == column && assignment.reads_assigned && assignment.wrapper != "coalesce";
  };
  return text.condition_reads_assigned || std::ranges::any_of(text.assignments, reworks);
}

bool changes_meaning_of(const Action& action, const EarlyFill& fill) {
  if (!has_any_name(fill.statement, {&action.object.name, 1}, 1)) return false;
  if (action.is<op::Drop, op::RenameObject, op::SetSchema, op::Truncate>()) return true;
  const auto is_input = [&](const std::string& column) {
    const bool is_filled = column == fill.column && same_object(action.object, fill.table);
    return !is_filled && has_any_name(fill.statement, {&column, 1});
  };
  if (action.is<op::Update>()) return std::ranges::any_of(columns_of(action), is_input);
  const bool converts = action.is<op::AlterColumnType>() && action.get<op::AlterColumnType>().converts;
  return (converts || action.is<op::DropColumn, op::RenameColumn>()) && has_any_name(fill.statement, {&action.part, 1});
}

}  // namespace

void EarlyFills::add(EarlyFill fill, const Action& update, const Schema& schema) {
  const std::optional<UpdateText> text = read_update_text(fill.statement);
  if (schema.finds_one(fill.table, update.get<op::Update>().found_by)) return;
  if (text && reworks_values(*text, update, fill.column)) {
    for (EarlyFill& earlier : fills_) {
      if (earlier.column == fill.column && same_object(earlier.table, fill.table)) earlier.can_repeat = false;
    }
  }
  if (text && !can_fill_null(*text, update, fill.column)) return;
  // Its own migration repeats the settings in each step.
  fill.can_repeat = (text || columns_of(update).size() == 1) && (!has_session_state_ || fill.distance == 0);
  fills_.push_back(std::move(fill));
}

void EarlyFills::follow(const Analysis& analysis) {
  for (const Action& action : analysis.actions) {
    if (action.temporary || (action.is<op::Set>() && !sets_timeout(action))) has_session_state_ = true;
    std::erase_if(fills_, [&](const EarlyFill& fill) {
      return action.is<op::DropColumn, op::RenameColumn>() && action.part == fill.column &&
             same_object(action.object, fill.table);
    });
    for (EarlyFill& fill : fills_) {
      if (changes_meaning_of(action, fill)) fill.can_repeat = false;
    }
  }
}

std::vector<EarlyFill> EarlyFills::of(const ObjectName& table, const std::string& column) const {
  std::vector<EarlyFill> found;
  std::ranges::copy_if(fills_, std::back_inserter(found),
                       [&](const EarlyFill& fill) { return fill.column == column && same_object(fill.table, table); });
  return found;
}

}  // namespace syzygy::migration
