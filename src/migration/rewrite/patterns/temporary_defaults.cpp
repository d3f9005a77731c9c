// Moves a change of a new column's default below the UPDATEs that fill the column, which do not use the default.
//
// Django drops a field's default right after ADD COLUMN, although old code's inserts need it until the deployment. To
// make a filled column required, it sets that default just above a second UPDATE.
#include <algorithm>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool fills_column_of(const Action& action, const Action& change) {
  return action.is<op::Update>() && same_object(action.object, change.object) && names_any(action, {&change.part, 1});
}

bool is_temporary_default(const Restated& statement, std::span<const Restated> earlier) {
  const Action& change = statement.analysis.actions.front();
  if (statement.analysis.actions.size() > 1 || statement.analysis.is_block) return false;
  if (!change.is<op::DropDefault, op::SetDefault>() || change.is<op::AddIdentity, op::SetExpression>()) return false;
  const bool is_new = any_action(earlier, [&](const Action& action) {
    const auto* const added = action.as<op::AddColumn>();
    return added != nullptr && !added->generated && !added->identity && action.part == change.part &&
           same_object(action.object, change.object);
  });
  const auto fills_it = [&](const Action& action) { return fills_column_of(action, change); };
  return is_new && (change.is<op::DropDefault>() || any_action(earlier, fills_it));
}

bool is_indifferent_to_default(const Restated& statement, const Action& change) {
  return !statement.analysis.is_block && std::ranges::all_of(statement.analysis.actions, [&](const Action& action) {
    if (action.is<op::Update>())
      return find_keyword(Dialect::kPostgres, statement.statement.text, "DEFAULT") == std::string::npos;
    if (action.is<op::AddColumn, op::SetDefault, op::DropDefault, op::AlterColumnType, op::DropColumn>())
      return action.part != change.part || !same_object(action.object, change.object);
    return action
        .is<op::CreateIndex, op::AddConstraint, op::SetNotNull, op::DropNotNull, op::CommentOnColumn, op::Session>();
  });
}

// How many of the statements the change should pass. Consecutive UPDATEs stay together, since they may form one fill.
std::ptrdiff_t length_of_fill(std::span<const Restated> later, const Action& change) {
  std::ptrdiff_t length = 0;
  std::ptrdiff_t passed = 0;
  for (const Restated& statement : later) {
    if (!is_indifferent_to_default(statement, change)) break;
    const Action& action = statement.analysis.actions.front();
    const bool continues_fill = length > 0 && length == passed && action.is<op::Update>();
    ++passed;
    if (continues_fill || fills_column_of(action, change)) length = passed;
  }
  return length;
}

Result<bool> move_defaults_below_fills(const SplitDraft&, std::vector<Restated>& statements, PatternReport&) {
  bool changed = false;
  for (auto statement = statements.end(); statement != statements.begin();) {
    --statement;
    if (!is_temporary_default(*statement, {statements.begin(), statement})) continue;
    const auto next = statement + 1;
    const std::ptrdiff_t length = length_of_fill({next, statements.end()}, statement->analysis.actions.front());
    std::rotate(statement, next, next + length);
    changed = changed || length > 0;
  }
  return changed;
}

}  // namespace

const Pattern kTemporaryDefaults{
    .purpose = "move the change of the default below the UPDATE", .apply = move_defaults_below_fills, .reorders = true};

}  // namespace syzygy::migration
