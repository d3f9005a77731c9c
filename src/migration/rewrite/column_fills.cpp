// The fills of a new column that need no question: a trigger or a default covers what old code writes afterwards.
#include <algorithm>
#include <utility>

#include "migration/effects/effects.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/messages.h"
#include "migration/rules/stale_fill.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

// Whether the rows that exist get the default without a backfill.
bool has_plain_default(const Action& added) {
  return added.get<op::AddColumn>().fills_itself && !at_least(effects(added, Dialect::kPostgres)).rewrites();
}

// A default that uses the sequence or function would prevent its drop.
bool drops_sequence_or_function(std::span<const Analysis> migration) {
  return std::ranges::any_of(migration, [](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [](const Action& action) {
      return drops(action, ObjectKind::kSequence) || drops(action, ObjectKind::kFunction);
    });
  });
}

// The branches of a CASE need the column's type. A cast to varchar(n) would truncate what an assignment rejects.
std::string cast_without_limit(const std::string& value, std::string type) {
  if (const std::size_t open = type.find('('); open != std::string::npos) type.erase(open, type.find(')') + 1 - open);
  if (type == "bit" || type == "bit[]") type.insert(0, "var");
  return "(" + value + ")::" + type_sql(type);
}

// The value of a column after the UPDATE. `before` is its value until then; empty for NULL.
std::string value_after(const UpdateText& update, std::string value, const std::string& before) {
  const bool only_nulls = !update.null_columns.empty();
  if (!update.condition.empty()) {
    const std::string otherwise = only_nulls || before.empty() ? "" : " ELSE " + before;
    value = "CASE WHEN " + update.condition + " THEN " + value + otherwise + " END";
  }
  return only_nulls && !before.empty() ? "coalesce(" + before + ", " + value + ")" : value;
}

bool may_change_values(const Action& action, const Action& added) {
  if (action.is<op::Opaque, op::Unknown>()) return true;
  if (!same_object(action.object, added.object)) return false;
  if (action.is<op::Update>()) return columns_of(action).empty() || names_any(action, {&added.part, 1});
  return action.is<op::Insert>() ||
         (action.is<op::SetDefault, op::DropDefault, op::AlterColumnType>() && action.part == added.part);
}

}  // namespace

std::optional<UpdateText> Rewriter::separable_update(std::size_t statement) const {
  if (migration_[statement].actions.size() > 1) return std::nullopt;
  auto update = read_update_text(statements_[statement].text);
  return update && update->is_simple && update->is_separable() ? update : std::nullopt;
}

// Whether every row still has the value that ADD COLUMN gave it, and a new row would get the same.
bool Rewriter::is_as_added(const Added& added) const {
  const auto adds = [&](const Action& action) { return action == added.action; };
  const auto changes = [&](const Action& action) { return may_change_values(action, added.action); };
  for (std::size_t i = current_statement(); i-- > 0;) {
    if (std::ranges::any_of(migration_[i].actions, changes)) return false;
    if (std::ranges::any_of(migration_[i].actions, adds)) return true;
  }
  return false;
}

// Reads the current UPDATE, and those of the table that directly follow it. Nullopt if yet another one assigns the
// column.
std::optional<Rewriter::Fill> Rewriter::fill_of(const Added& added) const {
  const ObjectName& table = added.action.object;
  const std::string& name = added.action.part;
  const std::string type = schema_.stored_as(added.column().type);
  Fill fill;
  std::string so_far = added.expression.empty() ? "" : cast_without_limit(added.expression, type);
  for (std::size_t i = current_statement(); i < migration_.size(); ++i) {
    const Action& action = migration_[i].actions.front();
    const auto update =
        same_object(action.object, table) && action.is<op::Update>() ? separable_update(i) : std::nullopt;
    if (!update) break;
    const auto assignment = std::ranges::find(update->assignments, name, &UpdateText::Assignment::column);
    if (assignment == update->assignments.end()) {
      if (std::ranges::count(action.get<op::Update>().inputs, name) > 0) break;
      continue;
    }
    so_far = value_after(*update, cast_without_limit(assignment->value, type), so_far);
    fill.is_plain = fill.updates.empty() && update->condition.empty();
    fill.value = fill.is_plain ? assignment->value : so_far;
    fill.reads_data = fill.reads_data || fills_from_existing_data(action, schema_);
    fill.updates.insert(&action);
  }
  const bool filled_again = any_later(table, [&](const Action& later) {
    return later.is<op::Update>() && names_any(later, {&name, 1}) && !fill.updates.contains(&later);
  });
  return filled_again || fill.updates.empty() ? std::nullopt : std::optional(std::move(fill));
}

// `action` assigns only that column. Nullopt if its fill needs the author's decision.
Rewriter::Replacement Rewriter::fill_column(const Action& action, const UpdateText& update,
                                            const UpdateText::Assignment& assignment) {
  const std::string key = apart_key(action.object, assignment.column);
  const Added* added = added_column(action.object, assignment.column);
  const std::optional<Fill> fill = added != nullptr ? fill_of(*added) : std::nullopt;
  if (!fill) return std::nullopt;
  const bool is_alone = update.assignments.size() == 1;
  const bool first = !filled_.contains(key);
  const bool restricted = !update.null_columns.empty();
  if (fill->is_plain && added->has_default(fill->value)) {
    const bool changes_nothing = !is_alone && has_plain_default(added->action) && is_as_added(*added);
    return changes_nothing ? std::optional(Pieces{}) : std::nullopt;
  }
  const Conversion conversion = analyze_conversion(schema_, action.object, fill->value, added->column().type);
  if (conversion.columns.empty() && !conversion.has_subquery) {
    if (!staged_ || !fill->is_plain || !added->starts_null() || !(first || restricted)) return std::nullopt;
    return fill_with_constant(action, fill->value, is_alone ? "" : update.with_only({&assignment, 1}));
  }
  // The trigger and the backfill assign every row, so they must know the value of those that the UPDATE skips.
  const bool knows_all_rows = first && ((fill->is_plain && !restricted) || is_as_added(*added));
  const bool replaces_default = !restricted && has_plain_default(added->action) && !added->expression.empty() &&
                                !schema_.is_constrained_domain(added->column().type);
  if (!fill->reads_data || !knows_all_rows || !(added->starts_null() || replaces_default)) return std::nullopt;
  return derive_fill(action, *fill, conversion, is_alone && fill->is_plain);
}

// `is_whole`: the fill is the author's statement as it is written.
Rewriter::Replacement Rewriter::derive_fill(const Action& action, const Fill& fill, const Conversion& conversion,
                                            bool is_whole) {
  if (!can_derive(action, fill, conversion)) return std::nullopt;
  Replacement derived = derive_column(action, fill.value, conversion);
  if (!derived) {
    const bool asks_for_flag = derived.error().metadata.contains("flag");
    const bool uses_stage = is_whole ? options_.unclear == Stage::kPostDeploy : options_.unclear || !asks_for_flag;
    if (uses_stage) return std::nullopt;
    return derived;
  }
  const std::string& name = columns_of(action).front();
  filled_[apart_key(action.object, name)] = Stage::kPostDeploy;
  for (const Action* update : fill.updates) derived_.emplace(update, name);
  return derived;
}

// A default gives the value to the rows that old code inserts. It also reaches those of new code, so it is right only
// if new code gets the same default anyway, or cannot omit the column. Nullopt otherwise. `sql` is as Piece::text.
std::optional<std::vector<Piece>> Rewriter::fill_with_constant(const Action& action, const std::string& value,
                                                               const std::string& sql) {
  const std::string& name = columns_of(action).front();
  const std::optional<std::string> final_default = later_default(action.object, name);
  const bool is_final = final_default && match_sql(value + ";" + *final_default, "{value};{value}");
  if (final_default ? !is_final : !is_required_later(action.object, name)) return std::nullopt;
  if (value.contains('(') && drops_sequence_or_function(migration_)) return std::nullopt;

  const std::string alter = alter_column(added_column(action.object, name)->action);
  const std::string bridging = alter + " SET DEFAULT " + value;
  Piece update = pre(1, sql);
  update.scans = true;
  if (unsupported_feature(schema_, {.table = action.object, .table_sql = {}, .column = name}).empty()) {
    const std::string column = sql_name(name);
    update = backfill_piece(action, name,
                            {table_of(action), column + " = " + value, column + " IS NULL", Filled::kByNobody});
    update.acts_as = analysis_of(action);
  }
  Pieces pieces{pre(0, bridging), principal(std::move(update))};
  filled_[apart_key(action.object, name)] = is_final ? Stage::kPreDeploy : Stage::kPostDeploy;
  if (!is_final) pieces.push_back(post(0, alter + " DROP DEFAULT", bridging));
  return pieces;
}

bool Rewriter::Added::has_default(const std::string& value) const {
  return match_sql(value + ";" + expression, "{value};{value}").has_value();
}

}  // namespace syzygy::migration
