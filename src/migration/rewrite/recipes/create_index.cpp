// CREATE INDEX: built CONCURRENTLY, or partition by partition.
#include <utility>

#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration::recipes {
namespace {

// PostgreSQL has no CONCURRENTLY here. Outside a transaction, the applier builds the index on each partition first.
Replacement create_partitioned_index(const Context& context, const Action& action, Stage stage) {
  if (action.only) return std::nullopt;
  if (!context.begins_with("CREATE")) return context.not_taken_apart();
  Piece index = principal_piece(stage, 0, context.no_transaction ? "" : context.statement);
  index.kind = StepKind::kCreateIndex;
  context.note(
      "syzygy migrate builds the index CONCURRENTLY on each partition before it runs this statement; another tool "
      "blocks writes during the build");
  return Pieces{std::move(index)};
}

// The key that it replaces keeps its name until this one is built. Nullopt if the index has no name of its own.
std::optional<Pieces> build_aside(const Context& context, const Action& action, Stage stage) {
  const auto parts = match_sql(context.statement, "CREATE UNIQUE INDEX {name} ON {rest}");
  if (!parts || action.object.name.empty() || action.if_exists) return std::nullopt;
  const std::string temporary = made_name({"syzygy_new", action.object.name});
  const UniqueApart aside{
      "CREATE UNIQUE INDEX CONCURRENTLY " + sql_name(temporary) + " ON " + parts->at("rest"),
      "ALTER INDEX " + context.name_beside(action, temporary) + " RENAME TO " + sql_name(action.object.name),
      temporary};
  Pieces pieces{key_index_piece(context, stage, 0, action, aside), principal_piece(stage, 1, aside.constraint)};
  pieces.front().rank = Piece::Rank::kScaffolding;
  pieces.back().acts_as = context.analysis_of(action);
  pieces.back().purpose = {"name_" + action.object.name, "give " + describe(action.object) + " its name"};
  return pieces;
}

Replacement create_index(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (action.concurrently) return std::nullopt;
  if (classified.recreated) return refuse_recreated(context, action);
  const Stage stage =
      constraint_kind(action) == ConstraintKind::kUnique ? stage_of_unique(context, classified) : Stage::kPreDeploy;
  if (context.is_partitioned(action.on)) return create_partitioned_index(context, action, stage);
  if (auto aside =
          context.options.swapped.contains(context.line()) ? build_aside(context, action, stage) : std::nullopt)
    return aside;
  const auto apart = concurrently(context.statement, 0, [&](const std::string& name) {
    return context.schema.exists({ObjectKind::kIndex, action.on.schema, name});
  });
  if (!apart) return context.not_taken_apart();
  Piece index = principal_piece(stage, 0, apart->sql);
  index.kind = StepKind::kCreateIndex;
  return Pieces{std::move(index)};
}

}  // namespace

const Recipe kCreateIndex{.applies = is_action<op::CreateIndex>, .rewrite = create_index};

}  // namespace syzygy::migration::recipes
