// ALTER COLUMN ... TYPE, without rewriting or scanning the table under an exclusive lock.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/enum_replacement.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/type_family.h"

namespace syzygy::migration {
namespace {

bool has_length_limit(std::string_view type) {
  const std::string name = type_named(type).name;
  return type.contains('(') && (name == "varchar" || name == "bpchar" || name == "bit" || name == "varbit");
}

// Whether the column's sequence still has the type of a serial column, which ALTER COLUMN ... TYPE does not change.
bool is_serial(const KnownColumn& column, std::span<const Analysis> migration) {
  const auto alters_sequence = [](const Analysis& statement) {
    return std::ranges::any_of(statement.actions, [](const Action& action) { return action.is<op::AlterSequence>(); });
  };
  return column.type.contains("serial") && std::ranges::none_of(migration, alters_sequence);
}

// Whether PostgreSQL would rewrite the table or rebuild an index, for a change that has an effect.
bool needs_copy(TypeWork work, const KnownColumn& known, const op::AlterColumnType& changed) {
  if (work == TypeWork::kComputedIndexes) return known.type != changed.type;
  return work == TypeWork::kRewrite || work == TypeWork::kSortedIndexes || work == TypeWork::kIndexes;
}

constexpr const char* kApplyUnsplit = "Apply the statement unsplit during a maintenance window";
constexpr const char* kRecreateView =
    "Recipe: in this migration, drop the view above this statement, and create it again below";

}  // namespace

// The CHECK's text from an earlier migration, if it still matches the schema.
std::optional<std::string> Rewriter::written_check(const Action& action, const std::string& constraint) const {
  const KnownConstraint* known = directory_.constraint(action.object, constraint);
  const auto written = directory_.dependent(action.object, constraint);
  if (known == nullptr || !written || !written->body) return std::nullopt;
  const std::string text = "CHECK " + *written->body;
  const Action added = analyze_statement(options_.dialect, "ALTER TABLE t ADD " + text).actions.front();
  const auto* const check = added.as<op::Constraint>();
  return check != nullptr && check->check == known->check ? std::optional(text) : std::nullopt;
}

// The table is not rewritten, but may still be scanned.
Rewriter::Replacement Rewriter::change_type_without_rewrite(const Action& action, const ClassifiedAction& classified,
                                                            TypeWork work) {
  const KnownColumn* known = schema_.column(action.object, action.part);
  const TypeChange change = type_change(schema_, known->type, action.get<op::AlterColumnType>().type);
  const bool has_stage = classified.classification.verdict != Verdict::kAmbiguous;
  const std::string changes = "changes the type of " + described(action);
  if (work == TypeWork::kNone) {
    if (has_stage || !change.alike || command_count(statement_) > 1) return std::nullopt;
    Piece same;  // only the catalog knows the old type, so the file needs a stage marker
    same.stage = change.narrows ? Stage::kPostDeploy : Stage::kPreDeploy;
    same.needs_marker = true;
    return Pieces{std::move(same)};
  }
  if (work == TypeWork::kPartitions) {
    return refuse(
        "SPLIT_REFUSED",
        changes +
            ", which makes PostgreSQL scan its partitions while blocking reads and writes. Recipe: apply the "
            "statement unsplit during a maintenance window; or, if the application is safe without them, drop "
            "the column's indexes and CHECKs in an earlier migration, and recreate them partition by "
            "partition in a later one");
  }
  if (work != TypeWork::kChecks) {
    return refuse("SPLIT_REFUSED", "restates the type of " + described(action) +
                                       ", which makes PostgreSQL rebuild its indexes while blocking reads and writes. "
                                       "Recipe: remove that part of the migration, which changes nothing");
  }
  std::optional<Stage> stage = options_.unclear;
  if (has_stage) stage = is_pre(classified) ? Stage::kPreDeploy : Stage::kPostDeploy;
  if (!has_stage && change.alike) stage = change.narrows ? Stage::kPostDeploy : Stage::kPreDeploy;
  if (!stage) {
    return refuse("SPLIT_STAGE_NEEDED", "\"" + excerpt(options_.dialect, statement_, 60) + "\" " +
                                            classified.classification.why +
                                            ". Pass --stage pre_deploy or --stage post_deploy");
  }
  auto changed = as_written(*stage, action);
  if (!changed) return not_taken_apart();
  // A CHECK that is re-added in the same transaction is enforced throughout, and existing rows already satisfy it.
  const std::string table = "ALTER TABLE " + table_of(action);
  const bool later = *stage == Stage::kPreDeploy && options_.stages.new_constraint == Stage::kPostDeploy;
  Pieces pieces;
  Pieces added;
  Pieces validated;
  for (const KnownConstraint* check : schema_.lived_with(action.object, "", {action.part})) {
    if (schema_.constraint(action.object, check->name) != check) continue;  // already dropped
    if (check->kind != ConstraintKind::kCheck || !check->valid) continue;
    const std::string name = sql_name(check->name);
    const auto written = written_check(action, check->name);
    if (!written) {
      return refuse("SPLIT_REFUSED",
                    changes + ", which makes PostgreSQL recheck " + check->name +
                        " for every row while blocking reads and writes, and no earlier migration defines that "
                        "constraint. Recipe: in one migration drop it, change the type, and add it again NOT VALID; "
                        "then run VALIDATE CONSTRAINT in a separate migration");
    }
    pieces.push_back(piece(*stage, 0, table + " DROP CONSTRAINT " + name));
    added.push_back(piece(*stage, 0, table + " ADD CONSTRAINT " + name + " " + *written + " NOT VALID"));
    validated.push_back(
        piece(later ? Stage::kPostDeploy : *stage, later ? 0 : 1, table + " VALIDATE CONSTRAINT " + name));
  }
  if (pieces.empty()) return std::nullopt;  // the CHECKs are new, and validated later
  pieces.push_back(std::move(*changed));
  std::ranges::move(added, std::back_inserter(pieces));
  std::ranges::move(validated, std::back_inserter(pieces));
  return pieces;
}

// One column serves both releases, so one of them meets the other's type. Old code survives a wider type of the same
// family. Whether new code survives the old type, only the author knows.
Result<Stage> Rewriter::stage_of_swap(const Action& action) const {
  const auto& changed = action.get<op::AlterColumnType>();
  if (answer_ == Stage::kPostDeploy || replaces_enum(changed)) return Stage::kPostDeploy;
  const KnownColumn* known = schema_.column(action.object, action.part);
  const std::string from = known != nullptr ? known->type : "";
  if (!changed.converts && is_wider_in_family(schema_, from, changed.type)) return Stage::kPreDeploy;
  const bool keeps_values = !changed.converts && !type_change(schema_, from, changed.type).narrows;
  if (keeps_values && answer_ == Stage::kPreDeploy) return Stage::kPreDeploy;

  const std::string alter = "ALTER TABLE " + table_of(action);
  const std::string column = sql_name(action.part);
  const std::string other = sql_name(made_name({action.part, "new"}));
  const std::string type = type_of(statement_, action.position).value_or(ColumnType{}).name;
  const std::string value = using_of(statement_, action).value_or(column);
  return refuse(
      "SPLIT_STAGE_NEEDED",
      fmt::format("changes the type of {0}{1} to {2}. Does new code work with the old type? If so, pass --stage "
                  "post_deploy: the column keeps its type until then, and everything that new code has written is "
                  "converted like the old values.{3} A column with a new name suits both releases; write this instead, "
                  "and split it: {4} ADD COLUMN {5} {6}; UPDATE {7} SET {5} = {8}; {4} DROP COLUMN {9};{10}",
                  described(action), from.empty() ? "" : " from " + from, changed.type,
                  keeps_values ? " If old code works with the new type, pass --stage pre_deploy." : "", alter, other,
                  type, table_of(action), value, column,
                  from.empty() ? " The old type is unknown; with --database, split can recognise a wider type." : ""));
}

// Whether the original values can be computed from the converted ones.
bool Rewriter::is_lossless(const Action& action) const {
  const auto& changed = action.get<op::AlterColumnType>();
  const KnownColumn* known = schema_.column(action.object, action.part);
  if (known == nullptr || changed.converts) return false;
  if (replaces_enum(changed)) return true;
  const auto keeps = [&](const std::string& type) {
    return is_wider_in_family(schema_, known->type, type) || (is_integer(known->type) && is_integer(type));
  };
  return keeps(changed.type) && std::ranges::all_of(changed.casts, keeps);
}

Result<void> Rewriter::check_column_users(const Action& action, const Preconditions& preconditions) {
  const auto refuse_for = [&](const ColumnUser& user, const std::string& advice) {
    return refuse("SPLIT_REFUSED", "changes the type of " + described(action) +
                                       ", which split cannot do safely because " + user.description() +
                                       " depends on the column. " + advice);
  };
  const std::vector<ColumnUser> users = current_attachments().users_of(action.object, action.part);
  if (!users.empty()) {
    const ObjectKind kind = users.front().object.kind;
    const char* advice = kind == ObjectKind::kPolicy ? kApplyUnsplit : kRemoveDependent;
    return refuse_for(users.front(), kind == ObjectKind::kView ? kRecreateView : advice);
  }
  if (copies_after_deployment(action)) return {};
  for (const ColumnUser& user : directory_.attachments().users_of(action.object, action.part)) {
    const bool is_dropped = is_relation(user.object.kind) && schema_.was_dropped(user.object);
    if (is_dropped && std::ranges::count(preconditions.recreated_views, user.object.name) == 0)
      return refuse_for(user, "Its DROP waits for the deployment; move that to an earlier release");
  }
  return {};
}

// Returns the guard of the first file.
Result<std::string> Rewriter::check_conversion(const Action& action, const Preconditions& preconditions) {
  const std::string changes = "changes the type of " + described(action);
  SYZYGY_TRY(check_column_users(action, preconditions));
  const KnownTable* table = schema_.find_table(action.object);
  const bool hides_rows = table != nullptr && table->forces_row_security;
  auto guard = SYZYGY_TRY(guard_for(preconditions, changes, hides_rows ? kApplyUnsplit : kRemoveDependent));
  if (!preconditions.conversion.problem.empty()) {
    const bool known = schema_.column(action.object, action.part) != nullptr;
    return refuse("SPLIT_REFUSED",
                  changes + ", and the conversion " + preconditions.conversion.problem +
                      ". A trigger would evaluate it in the application's sessions and could get other values. Write "
                      "a USING expression that depends only on the row, for example with AT TIME ZONE 'UTC' or "
                      "to_date()" +
                      (known ? "" : "; if it already does, pass --database so that the column's type is known"));
  }
  const std::string& type = action.get<op::AlterColumnType>().type;
  if (schema_.is_constrained_domain(type)) return refuse_domain(changes, type);
  return guard;
}

Bridge Rewriter::converting_bridge(const Action& action, const std::string& copy, const ColumnType& type,
                                   const std::string& value, const Conversion& conversion) const {
  Bridge bridge = bridge_for(action, action.part, copy, type.name + type.collation);
  // Old code must not fail on a value that does not convert. Verification finds the row, and the migration stops.
  const auto assign = [&](const std::string& copied) { return "    NEW." + bridge.column + " := " + copied + ";\n"; };
  bridge.body =
      with_handler(conversion, assign(over_new_row(value, conversion, sql_name(action.object.name))), assign("NULL"));
  bridge.backfill = bridge.column + " = " + value;
  bridge.condition = same_value(bridge.column, "(" + value + ")::" + type.name);
  if (const std::string stored = schema_.stored_as(action.get<op::AlterColumnType>().type); has_length_limit(stored)) {
    bridge.condition += " AND " + not_truncated(bridge.column, value, stored.ends_with("[]"));
  }
  return bridge;
}

// Proving a later SET NOT NULL with the copy saves a scan, and a NULL then stops the migration before the swap.
bool Rewriter::becomes_not_null(const Action& action) const {
  const auto sets_not_null = [&](const Action& other) {
    return other.is<op::SetNotNull>() && other.part == action.part;
  };
  return std::ranges::any_of(analysis_->actions, sets_not_null) ||
         (!changes_rows_later(action.object) && is_required_later(action.object, action.part));
}

// Whether the rows may not convert before the deployment: an earlier statement is yet to change them, or old code is
// still writing the values that an enum loses.
bool Rewriter::copies_after_deployment(const Action& action) const {
  const auto changes_rows = [&](const Action& earlier) {
    return earlier.is<op::ChangeRows>() && same_object(earlier.object, action.object);
  };
  return replaces_enum(action.get<op::AlterColumnType>()) ||
         std::any_of(migration_.data(), analysis_,
                     [&](const Analysis& earlier) { return std::ranges::any_of(earlier.actions, changes_rows); });
}

// Those that the migration has dropped by now, and creates again.
std::vector<std::string> Rewriter::recreated_views() const {
  const auto was_dropped = [&](const ObjectName& view) {
    const auto drops_it = [&](const Action& action) {
      return action.is<op::Drop>() && same_object(action.object, view);
    };
    return std::any_of(migration_.data(), analysis_,
                       [&](const Analysis& earlier) { return std::ranges::any_of(earlier.actions, drops_it); });
  };
  std::vector<std::string> names;
  for (const Analysis& later : std::span(analysis_, migration_.data() + migration_.size())) {
    const Action& action = later.actions.front();
    if (action.is<op::CreateView>() && was_dropped(action.object)) names.push_back(action.object.name);
  }
  return names;
}

void Rewriter::note_swap(const Action& action, Stage stage) {
  notes_.push_back(
      place_ + ": " + described(action) + " becomes the last column of the table, and " +
      (stage == Stage::kPostDeploy
           ? "keeps its old type until the post-deploy migrations"
           : "gets its new type before the deployment. Old code may notice that in functions that take "
             "the old type, in values that are no longer rounded, and in drivers that map types strictly"));
  notes_.push_back(place_ + ": prepared statements that return " + described(action) +
                   " fail after the swap, and a prepared SELECT * also once the copy is added (\"cached plan must not "
                   "change result type\"); reconnect the application then, unless its driver prepares them again. "
                   "PgBouncer keeps such statements even when the application restarts: run RECONNECT on its console");
  const KnownColumn* known = schema_.column(action.object, action.part);
  if (action.get<op::AlterColumnType>().type == "int8" && (known == nullptr || is_integer(known->type))) {
    notes_.push_back(place_ + ": node-postgres and postgres.js return a bigint as a string, so " + described(action) +
                     " changes from a number to a string for code that uses them");
  }
}

Rewriter::Replacement Rewriter::change_type(const Action& action, const ClassifiedAction& classified) {
  const KnownColumn* known = schema_.column(action.object, action.part);
  const TypeWork work = type_work(schema_, action, utc_);
  if (known != nullptr && !needs_copy(work, *known, action.get<op::AlterColumnType>()))
    return change_type_without_rewrite(action, classified, work);
  const auto type = type_of(statement_, action.position);
  if (!type) return not_taken_apart();
  const std::string value = using_of(statement_, action).value_or(sql_name(action.part));
  const Result<Stage> stage = stage_of_swap(action);
  const bool late = stage.value_or(Stage::kPostDeploy) == Stage::kPostDeploy;
  const std::string copy = made_name({action.part, "syzygy_new"});
  const auto followers = SYZYGY_TRY(followers_of(action, copy, late));

  // An earlier SET NOT NULL of this migration waits for the deployment.
  const KnownColumn* initial = initial_.column(action.object, action.part);
  const Preconditions preconditions{
      .recipe = Preconditions::Recipe::kConvert,
      .table = action.object,
      .table_sql = table_of(action),
      .column = action.part,
      .conversion = analyze_conversion(schema_, action.object, value, action.get<op::AlterColumnType>().type),
      .not_null = known != nullptr && known->not_null && (late || initial == nullptr || initial->not_null),
      .handled = followers.names,
      .moves_sequence = followers.has_sequence,
      .recreated_views = recreated_views(),
      .helper = copy};
  const auto guard = SYZYGY_TRY(check_conversion(action, preconditions));
  // The questions come last, because no answer overcomes the refusals above.
  SYZYGY_TRY(ask_about_swap(action, followers, stage));

  const Bridge bridge = converting_bridge(action, copy, *type, value, preconditions.conversion);
  Swap swap = swap_with(followers, action);
  swap.copy = copy;
  swap.verified_by = constraint_name(action, action.part, "verify");
  swap.not_null = preconditions.not_null || (late && becomes_not_null(action));
  swap.type = type->name;
  if (swap.not_null) proved_not_null_.insert(apart_key(action.object, action.part));
  std::vector<std::string> required = followers.conditions;
  if (swap.not_null) required.push_back(bridge.column + " IS NOT NULL");
  const Validation verification = bridge.verification(fmt::format("{}", fmt::join(required, " AND ")));
  const char* lossless =
      late && is_lossless(action) ? "-- syzygy:ignore dropped-data because the copy has the same values\n" : "";
  Pieces pieces = bridge_pieces(action, preconditions, guard, bridge, verification,
                                lossless + swap_sql(swap, bridge, preconditions), *stage);
  Piece& last = pieces.back();
  last.swaps = true;
  if (followers.has_sequence && is_serial(*known, migration_)) last.down += ";\n" + restore_sequence_sql(preconditions);
  last.acts_as = analysis_of(action);
  // The original statement converts the rows as they are at this point of the migration: an earlier UPDATE may remove
  // values that do not convert, and a later one may change the other columns that USING reads.
  Action reads(op::ReadInBody{{}, preconditions.conversion.columns}, action.object);
  if (preconditions.conversion.columns != std::vector{action.part}) last.acts_as.value().actions.push_back(reads);
  pieces[kBackfillPiece].acts_as.value().actions.push_back(std::move(reads));
  if (late && copies_after_deployment(action)) {
    for (Piece& piece : pieces) piece.stage = Stage::kPostDeploy;
  }
  note_swap(action, *stage);
  add_follower_pieces(pieces, action, copy, followers);
  return pieces;
}

}  // namespace syzygy::migration
