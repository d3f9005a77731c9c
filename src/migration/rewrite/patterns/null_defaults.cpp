// Removes DEFAULT NULL from a new column that an UPDATE fills. Rails writes it for `default: nil`.
#include <algorithm>
#include <utility>

#include "migration/rewrite/choose/column_defaults.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/deparse.h"

namespace syzygy::migration {
namespace {

bool adds_null_default(const Restated& statement) {
  const auto* const column = statement.analysis.actions.front().as<op::AddColumn>();
  return column != nullptr && statement.analysis.actions.size() == 1 && !statement.analysis.is_block &&
         column->default_kind != DefaultKind::kNone && !column->fills_itself;
}

Result<bool> remove_null_defaults(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  if (std::ranges::none_of(statements, adds_null_default)) return false;
  Schema schema = draft.schema;
  ColumnChange change;
  change.drop_default = true;
  bool changed = false;
  for (Restated& statement : statements) {
    schema.apply(statement.analysis);
    const Action& added = statement.analysis.actions.front();
    const auto fills_it = [&](const Action& action) {
      return action.is<op::Update>() && same_object(action.object, added.object) && names_any(action, {&added.part, 1});
    };
    if (!adds_null_default(statement) || !any_action(statements, fills_it)) continue;
    if (!defaults_to_null(schema, added.get<op::AddColumn>().type)) continue;
    const auto text = change_added_column(statement.statement.text, 0, change);
    if (!text) continue;
    std::vector<Comment> comments = statement.statement.comments;
    change_text(draft, statement, *text);
    statement.statement.comments = std::move(comments);
    changed = true;
  }
  return changed;
}

}  // namespace

const Pattern kNullDefaults{.purpose = "leave out DEFAULT NULL", .apply = remove_null_defaults};

}  // namespace syzygy::migration
