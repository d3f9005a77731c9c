#include "migration/rewrite/pieces/column_fills.h"

#include <algorithm>
#include <set>
#include <utility>

#include "migration/effects/effects.h"
#include "migration/effects/operation_traits.h"
#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/derived_pieces.h"
#include "migration/rewrite/pieces/moved_pieces.h"
#include "migration/rewrite/pieces/required_fills.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/fails_release/stale_fill.h"
#include "migration/schema/types.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration::recipes {
namespace {

// What consecutive UPDATEs leave in a new column.
struct Fill {
  std::string value;        // an expression that holds for every row
  bool is_plain = false;    // it is that of a single UPDATE, for all rows or all NULLs
  bool reads_data = false;  // see fills_from_existing_data()
  std::set<const Action*> updates;
};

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
  if (has_unknown_effects(action)) return true;
  if (!same_object(action.object, added.object)) return false;
  if (action.is<op::Update>()) return columns_of(action).empty() || names_any(action, {&added.part, 1});
  return action.is<op::Insert>() ||
         (action.is<op::SetDefault, op::DropDefault, op::AlterColumnType>() && action.part == added.part);
}

// Whether every row still has the value that ADD COLUMN gave it, and a new row would get the same.
bool is_as_added(const Context& context, const Added& added) {
  const auto adds = [&](const Action& action) { return action == added.action; };
  const auto changes = [&](const Action& action) { return may_change_values(action, added.action); };
  for (std::size_t i = context.index; i-- > 0;) {
    if (std::ranges::any_of(context.migration[i].actions, changes)) return false;
    if (std::ranges::any_of(context.migration[i].actions, adds)) return true;
  }
  return false;
}

// Reads the current UPDATE, and those of the table that directly follow it. Nullopt if yet another one assigns the
// column.
std::optional<Fill> fill_of(const Context& context, const Added& added) {
  const ObjectName& table = added.action.object;
  const std::string& name = added.action.part;
  const std::string type = context.schema.stored_as(added.column().type);
  Fill fill;
  std::string so_far = added.expression.empty() ? "" : cast_without_limit(added.expression, type);
  for (std::size_t i = context.index; i < context.migration.size(); ++i) {
    const Action& action = context.migration[i].actions.front();
    const auto update =
        same_object(action.object, table) && action.is<op::Update>() ? separable_update(context, i) : std::nullopt;
    if (!update) break;
    const auto assignment = std::ranges::find(update->assignments, name, &UpdateText::Assignment::column);
    if (assignment == update->assignments.end()) {
      if (std::ranges::count(action.get<op::Update>().inputs, name) > 0) break;
      continue;
    }
    so_far = value_after(*update, cast_without_limit(assignment->value, type), so_far);
    fill.is_plain = fill.updates.empty() && update->condition.empty();
    fill.value = fill.is_plain ? assignment->value : so_far;
    fill.reads_data = fill.reads_data || fills_from_existing_data(action, context.schema);
    fill.updates.insert(&action);
  }
  const bool filled_again = context.any_later(table, [&](const Action& later) {
    return later.is<op::Update>() && names_any(later, {&name, 1}) && !fill.updates.contains(&later);
  });
  return filled_again || fill.updates.empty() ? std::nullopt : std::optional(std::move(fill));
}

// The trigger and the backfill assign every row, so they must know the value of those that the UPDATE skips.
// `restricted`: the UPDATE assigns only the rows in which the column is NULL.
bool may_assign_all_rows(const Context& context, const Added& added, const Fill& fill, bool restricted) {
  const bool knows_all_rows = (fill.is_plain && !restricted) || is_as_added(context, added);
  const bool replaces_default = !restricted && has_plain_default(added.action) && !added.expression.empty() &&
                                !context.schema.is_constrained_domain(added.column().type);
  return knows_all_rows && (added.starts_null() || replaces_default);
}

// A trigger computes the same values as the UPDATE only if the rest of the migration leaves its inputs alone.
bool can_derive(const Context& context, const Action& action, const Fill& fill, const Conversion& conversion) {
  const bool input_changes = context.any_later(action.object, [&](const Action& later) {
    const bool changes = later.is<op::Update, op::Rename, op::AlterColumnType>();
    // Dropping an input is fine: that waits until the trigger is gone.
    return (changes && names_any(later, conversion.columns)) ||
           ((changes || later.is<op::DropColumn>()) && names_any(later, columns_of(action)) &&
            !fill.updates.contains(&later));
  });
  const bool input_is_new = std::ranges::any_of(conversion.columns, [&](const std::string& column) {
    return context.added_column(action.object, column) != nullptr;
  });
  return conversion.problem.empty() && !input_changes && !input_is_new;
}

// The clock may date a change of an input that is dropped, as when is_deleted becomes deleted_at.
Conversion conversion_of(const Context& context, const Added& added, const std::string& value) {
  const ObjectName& table = added.action.object;
  Conversion conversion = analyze_conversion(context.schema, table, value, added.column().type);
  const auto is_dropped = [&](const std::string& input) { return context.is_dropped_later(table, input); };
  if (!conversion.varies || std::ranges::none_of(conversion.columns, is_dropped)) return conversion;
  return analyze_conversion(context.schema, table, value, added.column().type, ClockUse::kAccepted);
}

// `is_whole`: the fill is the author's statement as it is written.
Replacement derive_fill(const Context& context, const Action& action, const Fill& fill, const Conversion& conversion,
                        bool is_whole) {
  if (!can_derive(context, action, fill, conversion)) return std::nullopt;
  Replacement derived = SYZYGY_TRY(move_column(context, action, fill.value, conversion));
  if (!*derived) derived = derive_column(context, action, fill.value, conversion);
  if (!derived) {
    const bool asks_for_flag = derived.error().metadata.contains("flag");
    const bool uses_stage = is_whole ? context.unclear == Stage::kPostDeploy : context.unclear || !asks_for_flag;
    if (uses_stage && derived.error().reason != "SPLIT_FILL_NEEDED") return std::nullopt;
    return derived;
  }
  const std::string& name = columns_of(action).front();
  context.memory.filled[apart_key(action.object, name)] = Stage::kPostDeploy;
  for (const Action* update : fill.updates) context.memory.derived.emplace(update, name);
  return derived;
}

// A default gives the value to the rows that old code inserts. It also reaches those of new code, so it is right only
// if new code gets the same default anyway, or cannot omit the column. Nullopt otherwise. `sql` is as Piece::text.
std::optional<Pieces> fill_with_constant(const Context& context, const Action& action, const std::string& value,
                                         const std::string& sql) {
  const std::string& name = columns_of(action).front();
  const std::optional<std::string> final_default = context.later_default(action.object, name);
  const bool is_final = final_default && match_sql(value + ";" + *final_default, "{value};{value}");
  if (final_default ? !is_final : !context.is_required_later(action.object, name)) return std::nullopt;
  if (value.contains('(') && drops_sequence_or_function(context.migration)) return std::nullopt;

  const Action& added = context.added_column(action.object, name)->action;
  Piece update = principal_piece(Stage::kPreDeploy, 1, sql);
  update.reads = Piece::Reads::kEveryRow;
  if (unsupported_feature(context.schema, {.table = action.object, .table_sql = {}, .column = name}).empty()) {
    const std::string column = sql_name(name);
    update = backfill_piece(context, action, name,
                            {context.table_of(action), column + " = " + value, column + " IS NULL", Filled::kByNobody},
                            obstacle_in(action));
    update.rank = Piece::Rank::kPrincipal;
    update.acts_as = context.analysis_of(action);
    // The constant is a lookup's fallback. As a default, it would keep old code's inserts from being looked up.
    if (context.memory.looked_up.contains(apart_key(action.object, name)))
      return Pieces{std::move(update), fill_nulls_late(context, action.object, name, value)};
  }
  Pieces pieces{set_default_piece(context, Stage::kPreDeploy, added, value), std::move(update)};
  context.memory.filled[apart_key(action.object, name)] = is_final ? Stage::kPreDeploy : Stage::kPostDeploy;
  if (!is_final) pieces.push_back(drop_default_piece(context, added, value));
  return pieces;
}

}  // namespace

std::optional<UpdateText> separable_update(const Context& context, std::size_t statement) {
  if (context.migration[statement].actions.size() > 1) return std::nullopt;
  auto update = read_update_text(context.statements[statement].text);
  return update && update->is_simple && update->is_separable() ? update : std::nullopt;
}

Replacement fill_column(const Context& context, const Action& action, const UpdateText& update,
                        const UpdateText::Assignment& assignment) {
  const std::string key = apart_key(action.object, assignment.column);
  const Added* added = context.added_column(action.object, assignment.column);
  const std::optional<Fill> fill = added != nullptr ? fill_of(context, *added) : std::nullopt;
  if (!fill) return std::nullopt;
  const bool is_alone = update.assignments.size() == 1;
  const bool first = !context.memory.filled.contains(key);
  const bool restricted = !update.null_columns.empty();
  if (fill->is_plain && added->has_default(fill->value)) {
    const bool changes_nothing = !is_alone && has_plain_default(added->action) && is_as_added(context, *added);
    return changes_nothing ? std::optional(Pieces{}) : std::nullopt;
  }
  const Conversion conversion = conversion_of(context, *added, fill->value);
  if (conversion.columns.empty() && !conversion.has_subquery) {
    if (!context.staged || !fill->is_plain || !added->starts_null() || !(first || restricted)) return std::nullopt;
    return fill_with_constant(context, action, fill->value, is_alone ? "" : update.with_only({&assignment, 1}));
  }
  if (!fill->reads_data || !first || !may_assign_all_rows(context, *added, *fill, restricted)) return std::nullopt;
  return derive_fill(context, action, *fill, conversion, is_alone && fill->is_plain);
}

}  // namespace syzygy::migration::recipes
