// INSERT ... SELECT into a new table, of columns that the migration drops: triggers copy in both directions until then.
#include <algorithm>
#include <utility>

#include "base/join.h"
#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rewrite/sql/table_bridge.h"
#include "migration/rules/drops/declarations.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration::recipes {
namespace {

// An author who wants the copy after the deployment, or has declared that nothing writes the column, needs no triggers.
std::optional<TableMove> move_to_bridge(const Context& context) {
  const auto move = table_move_at(context.statements, context.migration, context.index, context.schema);
  if (!move || !*move || !(*move)->late_definitions.empty()) return std::nullopt;
  if (context.unclear == Stage::kPostDeploy || std::ranges::any_of(context.statements, drop_rule::declares_copy))
    return std::nullopt;
  return **move;
}

// The author's copy gives every parent a child, and the triggers do not. Neither they nor a second backfill can: new
// code's own INSERT would fail as a duplicate, and a child that it has deleted would come back.
Result<void> ask_about_childless_rows(const Context& context, const TableMove& move) {
  const auto is_required = [&](const std::string& name) { return context.schema.column(move.parent, name)->not_null; };
  if (!move.has_every_row || std::ranges::any_of(move.values.of_parent, is_required)) return {};
  const std::string childless = "a row that old code inserts without a value in " +
                                join_text(move.values.of_parent, " or ") + " gets no row in " + describe(move.child);
  if (context.answer) {
    context.note(childless);
    return {};
  }
  return context.ask(
      "copies every row of " + describe(move.parent) + ", but " + childless,
      "May the copy run before the deployment, although new code can then find a row of " + move.parent.name +
          " that has no row in " + move.child.name + "?",
      {edit_fix("if new code expects the row to exist, its UPDATE would change nothing and the write would be lost; "
                "first make "
                "new code read " +
                move.child.name +
                " with a LEFT JOIN, and write with INSERT ... ON CONFLICT DO UPDATE; then give the other answer"),
       stage_fix("if new code reads a missing row as empty, and inserts the missing row on a write, copy before the "
                 "deployment, and let triggers copy later writes",
                 Stage::kPreDeploy)});
}

Replacement move_to_table(const Context& context, const Action& copy, const ClassifiedAction&) {
  const std::optional<TableMove> found = move_to_bridge(context);
  if (!found) return std::nullopt;
  const TableMove& move = *found;
  const std::vector<std::string>& moved = move.values.of_parent;
  const std::string columns =
      (moved.size() == 1 ? "column " : "columns ") + join_text(moved, ", ") + " of " + describe(move.parent);
  const std::string both = columns + " and " + describe(move.child);
  const auto function = [&](std::string_view way) {
    return context.name_beside(copy, made_name({"syzygy", way, move.child.name}));
  };
  const auto trigger = [&](std::string_view way) { return sql_name(made_name({"!syzygy", way, move.child.name})); };
  Preconditions preconditions{.recipe = Preconditions::Recipe::kExport,
                              .table = move.parent,
                              .table_sql = context.name_of_table(move.parent),
                              .column = moved.front(),
                              .synchronized = moved};
  preconditions.updates_rows = false;
  const std::string guard = SYZYGY_TRY(
      guard_for(context, preconditions, "moves " + columns, {move_over_releases("another table, in this case,")}));
  const TableBridge bridge = table_bridge(move, {preconditions.table_sql, context.table_of(copy), function("copy_to"),
                                                 function("copy_from"), trigger("copy_to"), trigger("copy_from")});
  SYZYGY_TRY(ask_about_childless_rows(context, move));
  context.note("until the post-deploy stage, triggers copy between " + both +
               ". If both releases change one value at the same moment, one of them can get a deadlock error");
  for (const std::string& name : moved) context.memory.exported.insert(apart_key(move.parent, name));

  // To the rest of the migration, it is like any other bridge: a new column that depends on those that it copies.
  op::AddConstraint sources;
  sources.columns = moved;
  op::AddColumn column;
  column.parts.push_back(action_on(std::move(sources), {}, ""));
  const Action helper = action_on(std::move(column), move.parent, made_name({"syzygy", move.child.name}));

  Piece install = scaffolding_piece(StepKind::kTransaction, Stage::kPreDeploy, 0,
                                    guarded_block(guard + bridge.guard, bridge.install),
                                    removal(bridge.remove, Reliance::kNewRelease), bridge.remove);
  install.timing = Piece::Timing::kAfterAll;
  install.purpose = {"sync_" + move.child.name, "start copying between " + both};
  Piece backfill = backfill_piece(context, helper, moved.front(),
                                  {.table = preconditions.table_sql,
                                   .set = bridge.touch,
                                   .where = bridge.unfilled,
                                   .filled = Filled::kByNobody,
                                   .triggers = backfill_triggers(context, preconditions)},
                                  obstacle_in(copy));
  backfill.purpose = {"backfill_" + move.child.name, "backfill " + describe(move.child)};
  Piece verify = scaffolding_piece(StepKind::kTransaction, Stage::kPostDeploy, 2, bridge.verify, Undo{});
  verify.reads = Piece::Reads::kEveryRow;
  verify.purpose = {"verify_" + move.child.name, "verify every value in " + describe(move.child)};
  Piece stop = principal_piece(Stage::kPostDeploy, 3, bridge.remove);
  stop.role = Piece::Role::kEndsBridge;
  stop.bridged = moved;
  stop.purpose = {"stop_syncing_" + move.child.name, "stop copying between " + both};
  stop.undo = Undo{.obstacle = "stops copying between " + both};
  stop.down = {bridge.install, Piece::Down::Order::kAfterAuthors};
  Pieces pieces{std::move(install), std::move(backfill), std::move(verify), std::move(stop)};
  for (Piece& piece : pieces) piece.acts_as = context.analysis_of(helper);
  return pieces;
}

}  // namespace

const Recipe kMoveToTable{.applies = is_table_action<op::Insert>, .rewrite = move_to_table};

}  // namespace syzygy::migration::recipes
