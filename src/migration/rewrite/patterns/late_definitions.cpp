// ORMs add a new table's keys at the end of the file. If columns move into it, the triggers need those keys first.
#include <algorithm>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/rules/common/table_move.h"
#include "migration/rules/drops/declarations.h"

namespace syzygy::migration {
namespace {

Result<bool> define_before_copy(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  const auto copies_rows = [](const Action& action) { return action.is<op::Insert>() && reads_rows(action); };
  if (!any_action(statements, copies_rows) || std::ranges::any_of(draft.up.statements, drop_rule::declares_copy))
    return false;
  std::vector<Statement> texts;
  std::vector<Analysis> analyses;
  for (const Restated& one : statements) {
    texts.push_back(one.statement);
    analyses.push_back(one.analysis);
  }
  Schema schema = draft.schema;
  schema.begin_migration();
  std::vector<std::size_t> order;
  for (std::size_t i = 0; i < statements.size(); ++i) {
    // The rule copy-loses-writes says why a copy is no move.
    if (const auto move = table_move_at(texts, analyses, i, schema); move && *move)
      order.insert(order.end(), (*move)->late_definitions.begin(), (*move)->late_definitions.end());
    if (std::ranges::count(order, i) == 0) order.push_back(i);
    schema.apply(analyses[i]);
  }
  std::vector<Restated> result;
  result.reserve(order.size());
  for (const std::size_t i : order) result.push_back(std::move(statements[i]));
  statements = std::move(result);
  return !std::ranges::is_sorted(order);
}

}  // namespace

const Pattern kLateDefinitions{
    .purpose = "complete the new table before the copy", .apply = define_before_copy, .reorders = true};

}  // namespace syzygy::migration
