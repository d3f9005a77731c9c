// IF NOT EXISTS on a column or table that the history lacks. Without the condition, the other statements can treat it
// as new, and the step fails if the live database has it after all.
#include <algorithm>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

// A column that an UPDATE fills could be an old one, whose values must not be replaced. A key or CHECK in its
// definition needs a statement of its own, which could not share the condition.
bool must_be_new(const Action& added, const Schema& after, std::span<const Restated> later) {
  if (!added.is<op::AddColumn>() || after.use_of(added.object) != Use::kInUse) return false;
  const Use use = after.use_of_column(added.object, added.part);
  const auto scans = [](const Action& part) { return constraint_kind(part) != ConstraintKind::kForeignKey; };
  if (use != Use::kInUse && starts_null(added) && std::ranges::any_of(parts_of(added), scans))
    return after.table(added.object) != nullptr;
  return use == Use::kPerhapsNew && std::ranges::any_of(later, [&](const Restated& one) {
           const Action& update = one.analysis.actions.front();
           return update.is<op::Update>() && same_object(update.object, added.object) &&
                  names_any(update, {&added.part, 1});
         });
}

Result<bool> require_new_columns(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  const auto is_conditional = [](const Action& action) { return action.is<op::AddColumn>() && action.if_exists; };
  if (!any_action(statements, is_conditional)) return false;
  Schema schema = draft.schema;
  schema.begin_migration();
  bool changed = false;
  for (auto one = statements.begin(); one != statements.end(); ++one) {
    schema.apply(one->analysis);
    std::string text = one->statement.text;
    for (std::size_t i = one->analysis.actions.size(); i-- > 0 && !one->analysis.is_block;) {
      const Action& added = one->analysis.actions[i];
      if (!must_be_new(added, schema, {one + 1, statements.end()})) continue;
      const auto [begin, size] = extent_of(*one, added);
      auto parts = match_sql(text.substr(begin, size), "ADD COLUMN IF NOT EXISTS {column}");
      if (!parts) parts = match_sql(text.substr(begin, size), "ADD IF NOT EXISTS {column}");
      if (!parts) continue;
      text.replace(begin, size, "ADD COLUMN " + parts->at("column"));
      report.decisions.push_back("no migration has added " + described(added) + ", so the steps fail if it exists");
    }
    if (text == one->statement.text) continue;
    change_text(draft, *one, text);
    changed = true;
  }
  return changed;
}

// An old table would get its constraints too late for new code.
Result<bool> require_new_tables(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  bool changed = false;
  for (auto one = statements.begin(); one != statements.end(); ++one) {
    const Action& create = one->analysis.actions.front();
    if (!create.is<op::CreateTable>() || !create.if_exists) continue;
    const auto constrains_it = [&](const Restated& later) {
      return !later.analysis.is_block && any_action({&later, 1}, [&](const Action& action) {
        return action.is<op::AddConstraint>() && same_object(action.object, create.object);
      });
    };
    const auto parts = match_sql(one->statement.text, "CREATE TABLE IF NOT EXISTS {rest}");
    if (!parts || std::none_of(one + 1, statements.end(), constrains_it)) continue;
    if (draft.schema.may_exist(create.object)) {
      for (const Restated& later : std::span(one + 1, statements.end())) {
        if (constrains_it(later)) report.decline(later, "an earlier migration may have created it");
      }
      continue;
    }
    report.decisions.push_back("no migration has created " + describe(create.object) +
                               ", so the steps fail if it exists");
    change_text(draft, *one, "CREATE TABLE " + parts->at("rest"));
    changed = true;
  }
  return changed;
}

}  // namespace

const Pattern kConditionalColumns{.purpose = "treat the column as new", .apply = require_new_columns};
const Pattern kConditionalTables{.purpose = "treat the table as new", .apply = require_new_tables};

}  // namespace syzygy::migration
