// ADD UNIQUE and ADD PRIMARY KEY: the index is built CONCURRENTLY, and the constraint then takes it.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

// The table loses its replica identity with the old key, and a published one would then reject every UPDATE.
std::string keep_replica_identity(const Context& context, const Action& key, const std::string& name) {
  const auto is_required = [&](const std::string& column) {
    const KnownColumn* known = context.initial.column(key.object, column);
    return known != nullptr && known->not_null;
  };
  const KnownConstraint* old = context.initial.constraint(key.object, name);
  if (old == nullptr || old->kind != ConstraintKind::kUnique || key.get<op::AddConstraint>().deferrable ||
      !std::ranges::all_of(old->columns, is_required) || !std::ranges::all_of(columns_of(key), is_required)) {
    return {};
  }
  return fmt::format(R"(;
DO $syzygy$
BEGIN
  IF (SELECT relreplident = 'i' FROM pg_class WHERE oid = {0}::regclass)
      AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = {0}::regclass AND indisreplident) THEN
    ALTER TABLE {1} REPLICA IDENTITY USING INDEX {2};
  END IF;
END
$syzygy$)",
                     as_sql_text(context.table_of(key)), context.table_of(key), sql_name(name));
}

// The constraint may have to wait for the drop of the one that it replaces, but ON CONFLICT needs only its index. The
// author asks for that with the statement's own answer.
bool is_index_wanted_early(const Context& context, const ClassifiedAction& classified) {
  const auto answer = context.options.answers.find(context.line());
  return !classified.prepared && answer != context.options.answers.end() && answer->second.settles_keys &&
         context.answer == Stage::kPreDeploy;
}

// A concurrent index, and the constraint that takes it.
Replacement add_key(const Context& context, const Action& action, Stage stage, bool has_early_index) {
  if (context.is_partitioned(action.object)) {
    context.note(
        "an index on a partitioned table cannot be built CONCURRENTLY, so the constraint is unchanged "
        "and its index build blocks writes; apply it when traffic is low");
    return std::nullopt;
  }
  const std::string name = name_for(context, action);
  const auto replaced = context.memory.dropped_constraints.find(apart_key(action.object, name));
  const bool replaces = replaced != context.memory.dropped_constraints.end();
  const bool is_name_taken = replaces || context.options.swapped.contains(context.line());
  if (replaces && replaced->second) stage = Stage::kPostDeploy;  // old code may name the old one in ON CONFLICT
  // The index of a replaced constraint still has the name while the new one is built.
  const auto apart = unique_apart(context.statement, action.position, context.table_of(action), name,
                                  is_name_taken ? constraint_name(action, name, "pending") : "");
  if (!apart && command_count(context.statement) == 0) return context.not_taken_apart();
  if (!apart) {
    context.note(
        "split cannot build the index of a key with WITHOUT OVERLAPS or storage parameters CONCURRENTLY, so the "
        "constraint is unchanged and its index build blocks writes; apply it when traffic is low");
    return std::nullopt;
  }
  Pieces pieces{key_index_piece(context, has_early_index ? Stage::kPreDeploy : stage, 0, action, *apart),
                principal_piece(stage, 1, apart->constraint)};
  if (is_name_taken) {
    pieces.front().rank = Piece::Rank::kScaffolding;
    pieces.back().text += keep_replica_identity(context, action, name);
  }
  Action named = action;  // USING INDEX does not show which columns the constraint needs
  named.part = name;
  pieces.back().acts_as = context.analysis_of(named);
  return pieces;
}

// USING INDEX scans the table unless the columns are NOT NULL by then.
Replacement add_primary_key(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const auto is_not_null = [&](const Schema& schema, const std::string& name) {
    const KnownColumn* column = schema.column(action.object, name);
    return column != nullptr && column->not_null;
  };
  const KnownConstraint* replaced = context.initial.primary_key_of(action.object);
  const bool has_required_columns = std::ranges::all_of(
      columns_of(action), [&](const std::string& name) { return is_not_null(context.initial, name); });
  const bool waits = replaced != nullptr || !has_required_columns;
  auto key = add_key(context, action, waits ? Stage::kPostDeploy : stage_of_unique(context, classified),
                     has_required_columns && is_index_wanted_early(context, classified));
  if (!key || (!*key && replaced == nullptr)) return key;
  Pieces pieces;
  const bool uses_index = key->has_value();
  if (!uses_index) {
    auto unchanged = context.as_written(Stage::kPostDeploy, action);
    if (!unchanged) return context.not_taken_apart();
    unchanged->acts_as = context.analysis_of(action);
    *key = Pieces{std::move(*unchanged)};
  }
  for (const std::string& name : columns_of(action)) {
    if (!uses_index || is_not_null(context.schema, name)) continue;
    Action column = action;
    column.part = name;
    append_not_null(context, pieces, column);
  }
  if (!pieces.empty()) ++(*key)->back().step;
  std::ranges::move(**key, std::back_inserter(pieces));
  return pieces;
}

bool adds_key_with_index(const Context& context, const Action& action, const ClassifiedAction& classified) {
  return is_table_action<op::AddConstraint>(context, action, classified) &&
         action.get<op::AddConstraint>().using_index.empty() &&
         (constraint_kind(action) == ConstraintKind::kUnique || constraint_kind(action) == ConstraintKind::kPrimaryKey);
}

Replacement add_unique_or_primary_key(const Context& context, const Action& action,
                                      const ClassifiedAction& classified) {
  if (constraint_kind(action) == ConstraintKind::kPrimaryKey) return add_primary_key(context, action, classified);
  return add_key(context, action, stage_of_unique(context, classified), is_index_wanted_early(context, classified));
}

}  // namespace

const Recipe kAddKey{.applies = adds_key_with_index, .rewrite = add_unique_or_primary_key};

}  // namespace syzygy::migration::recipes
