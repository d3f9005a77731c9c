#include "migration/rewrite/pieces/lookup_triggers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/pieces/required_fills.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/schema/unique_keys.h"
#include "migration/sql/editing/row_lookup.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {
namespace {

// The function runs as the application. With row_security off, a policy raises an error instead of hiding a row.
constexpr std::string_view kLookupTrigger = R"(DO $syzygy$
BEGIN
CREATE OR REPLACE FUNCTION {function}() RETURNS trigger LANGUAGE plpgsql
  SET search_path FROM CURRENT SET row_security = off AS $syzygy_function$
#variable_conflict use_column
BEGIN
  IF num_nulls(NEW.{column}) = 1 THEN
    BEGIN
      {query}
        INTO STRICT NEW.{column};
    EXCEPTION WHEN OTHERS THEN
      NULL;  -- the row is filled after the deployment
    END;
  END IF;
  RETURN NEW;
END
$syzygy_function$;
CREATE TRIGGER {trigger} BEFORE INSERT ON {table} FOR EACH ROW EXECUTE FUNCTION {function}();
END
$syzygy$)";

// A value that violates one would fail old code's insert, outside the trigger's handler.
bool has_check_or_key(const Schema& schema, const ObjectName& table, const std::string& column) {
  const auto has_column = [&](const KnownIndex& key) {
    return std::ranges::count(key.columns, column) + std::ranges::count(key.computed_from, column) > 0;
  };
  return schema.check_on(table, column) != nullptr || std::ranges::any_of(unique_keys_of(schema, table), has_column);
}

// A later fill of the remaining NULLs does not compete.
bool has_competing_statement(const Context& context, const ObjectName& table, const std::string& column) {
  const auto assigns = [&](const Action& action) {
    return action.is<op::Update>() && same_object(action.object, table) && names_any(action, {&column, 1});
  };
  const auto competes = [&](const Action& later) {
    return later.is<op::RenameObject, op::SetSchema, op::Drop>() ||
           (assigns(later) && later.get<op::Update>().fills_nulls != column);
  };
  return context.any_later(table, competes) || std::ranges::any_of(context.earlier(), [&](const Analysis& earlier) {
           return std::ranges::any_of(earlier.actions, assigns);
         });
}

bool gets_early_constraint(const Context& context, const ObjectName& table, const std::string& column) {
  const auto constrains = [&](const Action& action) {
    const bool is_check = action.is<op::AddConstraint>() && action.other.name.empty();
    return (is_check || key_added_by(action)) && (same_object(action.object, table) || same_object(action.on, table));
  };
  for (std::size_t later = context.index + 1; later < context.migration.size(); ++later) {
    const Statement& statement = context.statements[later];
    if (context.options.stage_for(statement.place.line) != Stage::kPostDeploy &&
        std::ranges::any_of(context.migration[later].actions, constrains) && has_any_name(statement.text, {&column, 1}))
      return true;
  }
  return false;
}

bool needs_lookup_trigger(const Context& context, const ObjectName& table, const std::string& column) {
  const Added* added = context.added_column(table, column);
  const bool is_new = added != nullptr ? added->starts_null() : context.options.unreleased.is_null(table, column);
  // Only the next migration counts, because one in between could have to pass the trigger's removal.
  const auto next = context.options.later.first(context.options.later.empty() || !context.options.writes_steps ? 0 : 1);
  return is_new && becomes_required(context, table, column, next) && !has_check_or_key(context.schema, table, column) &&
         !gets_early_constraint(context, table, column) && !has_competing_statement(context, table, column);
}

void add_lookup_trigger(const Context& context, const std::string& column, const std::string& query, Pieces& pieces) {
  const Action& update = context.analysis.actions.front();
  const std::string function = context.name_beside(update, made_name({"syzygy", update.object.name, column, "lookup"}));
  const std::string trigger = trigger_name('~', update, column, "lookup");
  const std::string table = context.table_of(update);
  const SplitOptions& options = context.options;
  const std::string create =
      fmt::format(kLookupTrigger, fmt::arg("function", function), fmt::arg("column", field_name(column)),
                  fmt::arg("query", query), fmt::arg("trigger", trigger), fmt::arg("table", table));
  const std::string drop = fmt::format("DROP TRIGGER {} ON {};\nDROP FUNCTION {}()", trigger, table, function);
  Piece install = scaffolding_piece(StepKind::kTransaction, Stage::kPreDeploy, 0, create,
                                    removal(drop, Reliance::kNewRelease), drop);
  install.purpose = column_purpose("look_up", "look up {} for new rows", update.object, column);
  install.timing = Piece::Timing::kAfterAll;
  Piece remove =
      scaffolding_piece(StepKind::kTransaction, Stage::kPostDeploy, 1, drop, removal(create, Reliance::kNone), create);
  remove.purpose = column_purpose("stop_looking_up", "stop looking up {}", update.object, column);
  remove.role = Piece::Role::kRepeats;
  for (Piece* piece : {&install, &remove}) {
    piece->acts_as =
        context.analysis_of(action_on(op::AddColumn{}, update.object, made_name({"syzygy", column, "lookup"})));
    piece->command = pieces.front().command;
  }
  Piece& fill = *std::ranges::find_if(pieces, &Piece::principal);
  fill.step = 1;
  fill.reads = Piece::Reads::kEveryRow;
  pieces.insert(pieces.begin(), std::move(install));
  pieces.push_back(std::move(remove));
  context.memory.looked_up.insert(apart_key(update.object, column));
  context.memory.released_with =
      std::max(context.memory.released_with, options.unreleased.distance_to(update.object, column));
  context.note("a trigger looks up column " + column + " of " + describe(update.object) +
               " for the rows that old code inserts. If that fails or finds nothing, the column is NULL until the "
               "post-deploy stage");
}

}  // namespace

void add_lookup_triggers(const Context& context, Pieces& pieces) {
  const Action& update = context.analysis.actions.front();
  if (!update.is<op::Update>() || context.schema.use_of(update.object) != Use::kInUse || pieces.empty()) return;
  const Piece& fill = pieces.front();
  if (!fill.principal() || fill.stage != Stage::kPreDeploy || context.statement.contains(kGeneratedTag)) return;
  for (const std::string& column : columns_of(update)) {
    const std::optional<std::string> query = lookup_for_new_row(context.statement, column);
    if (query && needs_lookup_trigger(context, update.object, column))
      add_lookup_trigger(context, column, *query, pieces);
  }
}

}  // namespace syzygy::migration::recipes
