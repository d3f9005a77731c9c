#include "migration/rewrite/pieces/constraint_pieces.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "migration/rewrite/sql/action_undo.h"

namespace syzygy::migration::recipes {
namespace {

// Whether another constraint has that name until the migration drops or renames it.
bool reuses_name(const Context& context, const Action& action, const std::string& name) {
  return context.initial.constraint(action.object, name) != nullptr ||
         context.memory.dropped_constraints.contains(apart_key(action.object, name));
}

// Adds the foreign key under its final name, and validates it.
Piece named_key_piece(const Context& context, Stage stage, const Action& action, const Apart& key,
                      Validation validation) {
  validation.name = sql_name(key.name);
  Piece piece = verification_piece(stage, 0, validation);
  piece.undo = constraint_removal(action.object, key.name, key.kind);
  piece.purpose = {"add_" + key.name, "add and validate constraint " + key.name + " of " + describe(action.object)};
  piece.rank = Piece::Rank::kAuxiliary;
  if (action.is<op::AddConstraint>()) {
    Action named = action;
    named.part = key.name;
    piece.acts_as = context.analysis_of(named);
    piece.rank = Piece::Rank::kPrincipal;
    piece.down = {};  // the author's down migration drops the key
  }
  return piece;
}

}  // namespace

std::string name_for(const Context& context, const Action& constraint, std::span<const std::string> also_taken) {
  if (!constraint.part.empty()) return constraint.part;
  const bool has_index = constraint_kind(constraint) == ConstraintKind::kUnique ||
                         constraint_kind(constraint) == ConstraintKind::kPrimaryKey;
  const auto is_taken = [&](const std::string& name) {
    return context.schema.constraint(constraint.object, name) != nullptr || std::ranges::count(also_taken, name) > 0 ||
           (has_index && context.schema.exists({ObjectKind::kIndex, constraint.object.schema, name}));
  };
  std::string name = servers_name(constraint);
  for (int i = 1; is_taken(name); ++i) name = servers_name(constraint) + std::to_string(i);
  return name;
}

std::string constraint_name(const Action& action, const std::string& subject, std::string_view purpose) {
  return made_name({"syzygy", action.object.name, subject, purpose});
}

// The author may know that new code needs the index, unless a cleanup shows that old code violates it.
Stage stage_of_unique(const Context& context, const ClassifiedAction& classified) {
  if (is_pre(classified)) return Stage::kPreDeploy;
  return classified.prepared ? Stage::kPostDeploy : context.unclear.value_or(Stage::kPostDeploy);
}

bool is_foreign_key_wanted_early(const Context& context, const Action& key) {
  return constraint_kind(key) == ConstraintKind::kForeignKey && context.answer == Stage::kPreDeploy;
}

std::unexpected<Error> refuse_recreated(const Context& context, const Action& index) {
  return context.refuse("drops " + describe(index.object) +
                            " and recreates it under the same name, which leaves the table without it in between",
                        {model_fix("give the new index another name")});
}

Piece verification_piece(Stage stage, std::size_t step, const Validation& validation) {
  Piece made = scaffolding_piece(kind_of(validation), stage, step, validation_sql(validation),
                                 removal(validation.drop(), Reliance::kNone), validation.drop());
  made.work = validation;
  return made;
}

Piece validate_piece(const Context& context, Stage stage, std::size_t step, const Action& action,
                     const std::string& name) {
  return auxiliary_piece(stage, step,
                         "ALTER TABLE " + context.table_of(action) + " VALIDATE CONSTRAINT " + sql_name(name), Undo{});
}

Piece key_index_piece(const Context& context, Stage stage, std::size_t step, const Action& action,
                      const UniqueApart& key) {
  Piece index =
      auxiliary_piece(stage, step, key.index,
                      index_removal({ObjectKind::kIndex, action.object.schema, key.name}, ConstraintKind::kUnique),
                      "DROP INDEX CONCURRENTLY IF EXISTS " + context.name_beside(action, key.name));
  index.kind = StepKind::kCreateIndex;
  return index;
}

void append_verified(const Context& context, Pieces& pieces, Stage stage, const Action& action, const Apart& check) {
  const std::string name = sql_name(check.name);
  const std::string pending = constraint_name(action, check.name, "pending");
  const bool is_key = check.kind == ConstraintKind::kForeignKey;
  const Validation validation{.table = check.check->table,
                              .name = sql_name(pending),
                              .check = check.check->condition,
                              .hint = "Constraint " + name + " was not added to " + context.table_of(action) +
                                      ", and the application can still write. Correct the rows that violate it, then "
                                      "rerun the migration.",
                              .is_foreign_key = is_key,
                              .replaces = !is_key};
  if (is_key && !reuses_name(context, action, check.name)) {
    pieces.push_back(named_key_piece(context, stage, action, check, validation));
    return;
  }
  const std::string subject = "constraint " + check.name + " of " + describe(action.object);
  pieces.push_back(verification_piece(stage, 0, validation));
  pieces.back().purpose = {"validate_" + check.name, "validate " + subject + " under a temporary name"};
  const std::string rename = "ALTER TABLE " + context.table_of(action) + " RENAME CONSTRAINT ";
  const std::string give_name = rename + validation.name + " TO " + name;
  if (action.is<op::AddConstraint>()) {
    Action named = action;
    named.part = check.name;
    pieces.push_back(principal_piece(stage, 1, give_name));
    pieces.back().acts_as = context.analysis_of(named);
    // The author's down migration drops the constraint under its final name.
    pieces.back().down = {validation.add(), Piece::Down::Order::kAfterAuthors};
  } else {
    pieces.push_back(auxiliary_piece(stage, 1, give_name,
                                     obstacle_in(action_on(op::RenameConstraint{{check.name}}, action.object, pending)),
                                     rename + name + " TO " + validation.name));
  }
  pieces.back().purpose = {"name_" + check.name, "give " + subject + " its name"};
}

void append_not_null(const Context& context, Pieces& pieces, const Action& action) {
  const std::string column = sql_name(action.part);
  const Validation proof{.table = (context.table_clause.only ? "ONLY " : "") + context.table_of(action),
                         .name = sql_name(constraint_name(action, action.part, "not_null")),
                         .check = "(" + column + " IS NOT NULL)" + (context.table_clause.only ? " NO INHERIT" : ""),
                         .hint = "Column " + column + " of " + context.table_of(action) +
                                 " is still nullable, and the application can still write. Fill the rows where it is "
                                 "NULL, then rerun the migration."};
  pieces.push_back(verification_piece(Stage::kPostDeploy, 0, proof));
  pieces.back().purpose = column_purpose("verify", "verify that {} has no NULL", action.object, action.part);
  pieces.back().role = Piece::Role::kProvesNotNull;
  const std::string drop_proof = "ALTER TABLE " + proof.table + " DROP CONSTRAINT " + proof.name;
  const auto* const named = action.as<op::SetNotNull>();
  const auto written = named != nullptr && !named->constraint_name.empty()
                           ? only_command(context.statement, action.position)
                           : std::nullopt;
  const std::string requirement = written.value_or(context.alter_column(action) + " SET NOT NULL");
  const Action requires_value = action_on(op::SetNotNull{}, action.object, action.part);
  Piece set = auxiliary_piece(
      Stage::kPostDeploy, 1, requirement + ";\n" + drop_proof, reversal_of(requires_value, context.initial),
      proof.add() + ";\n" + proof.validate() + ";\n" + context.alter_column(action) + " DROP NOT NULL");
  // For a new column, the author's down migration belongs to ADD COLUMN.
  if (action.is<op::SetNotNull>()) set.rank = Piece::Rank::kPrincipal;
  set.acts_as = context.analysis_of(requires_value);
  pieces.push_back(std::move(set));
}

}  // namespace syzygy::migration::recipes
