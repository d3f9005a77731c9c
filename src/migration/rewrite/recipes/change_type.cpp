// ALTER COLUMN ... TYPE, where PostgreSQL would rewrite the table: a converted copy is filled, and then swapped in.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "migration/rewrite/choose/column_defaults.h"
#include "migration/rewrite/patterns/enum_replacement.h"
#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/pieces/follower_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rules/common/large_numbers.h"
#include "migration/rules/common/late_changes.h"
#include "migration/rules/common/type_family.h"
#include "migration/rules/fails_release/text_to_enum.h"
#include "migration/schema/types.h"
#include "migration/source/orm_facts.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {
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

// Whether the action is all that its statement does, and all that the migration does to the column.
bool stands_alone(const Context& context, const Action& action) {
  const auto names_column = [&](const Statement& statement) {
    return has_any_name(statement.text, {&action.part, 1}) && has_any_name(statement.text, {&action.object.name, 1});
  };
  return context.analysis.actions.size() == 1 && std::ranges::count_if(context.statements, names_column) <= 1;
}

// The statements that replace the column with one under a new name. Nullopt if they would lose a part of its
// definition.
std::optional<std::string> new_column_sql(const Context& context, const Action& action) {
  const KnownColumn* old = context.schema.column(action.object, action.part);
  if (old == nullptr || old->owns_sequence || old->generated || !stands_alone(context, action) ||
      !context.schema.dependents_of(action.object, action.part).empty())
    return std::nullopt;
  const std::string table = context.table_of(action);
  const std::string column = sql_name(action.part);
  const std::string copy = sql_name(made_name({action.part, "new"}));
  const ColumnType type = type_of(context.statement, action.position).value_or(ColumnType{});
  std::string sql = fmt::format("ALTER TABLE {0} ADD COLUMN {1} {2}; UPDATE {0} SET {1} = {3}; ", table, copy,
                                type.name + type.collation, using_of(context.statement, action).value_or(column));
  if (old->has_default || old->took_default) {
    const std::string value = earlier_default(context.options, context.directory, action.object, action.part);
    if (value.empty()) return std::nullopt;
    sql += fmt::format("ALTER TABLE {} ALTER COLUMN {} SET DEFAULT {}; ", table, copy, value);
  }
  if (old->not_null) sql += fmt::format("ALTER TABLE {} ALTER COLUMN {} SET NOT NULL; ", table, copy);
  return sql + fmt::format("ALTER TABLE {} DROP COLUMN {};", table, column);
}

// A column with a new name suits both releases.
Fix new_column_fix(const Context& context, const Action& action) {
  const std::string advice = "use a new name; split then keeps both columns until old code has stopped. ";
  if (const auto sql = new_column_sql(context, action))
    return model_fix(advice + "Before you split again, replace the statement with", *sql);
  return model_fix(advice +
                   "Add the new column and an UPDATE that copies the values. Then repeat the old column's default, NOT "
                   "NULL, indexes and constraints for the new one, and drop the old column");
}

std::string converted_copy_of(const Action& action) { return made_name({action.part, "syzygy_new"}); }

std::unexpected<Error> ask_about_strings(const Context& context, const Action& action, std::string problem) {
  return context.ask(
      std::move(problem),
      "Which release can read " + action.object.name + "." + action.part + " both as a number and as a string?",
      {stage_fix("if new code accepts both, for example with Number(), convert after the deployment",
                 Stage::kPostDeploy),
       stage_fix("if old code accepts both, or a type parser returns numbers, convert before the deployment",
                 Stage::kPreDeploy)});
}

// One column serves both releases, so one of them meets the other's type. Old code survives a wider type of the same
// family, unless its driver returns that as a string. Whether new code survives the old type, only the author knows.
Result<Stage> stage_of_swap(const Context& context, const Action& action) {
  const auto& changed = action.get<op::AlterColumnType>();
  if (context.answer == Stage::kPostDeploy || replaces_enum(changed)) return Stage::kPostDeploy;
  const KnownColumn* known = context.schema.column(action.object, action.part);
  const std::string from = known != nullptr ? known->type : "";
  const std::string strings = string_warning(context.options.orm, context.schema, from, changed.type);
  const bool is_wider = !changed.converts && is_wider_in_family(context.schema, from, changed.type);
  if (is_wider && strings.empty()) return Stage::kPreDeploy;
  const bool keeps_values = !changed.converts && !type_change(context.schema, from, changed.type).narrows;
  if (keeps_values && context.answer == Stage::kPreDeploy) return Stage::kPreDeploy;

  const std::string changes =
      "changes the type of " + described(action) + (from.empty() ? "" : " from " + from) + " to " + changed.type;
  if (is_wider) return ask_about_strings(context, action, changes + strings);
  // 950 cents fit a column of euros, so new code's statements would succeed, and USING would make them 95,000.
  if (changed.converts) {
    return context.ask(
        changes + ", and computes other values with USING",
        "Does new code read and write the converted values in " + action.part + " from the start?",
        {with_condition("if new code uses the converted values", new_column_fix(context, action)),
         stage_fix("if new code keeps to the old type and values until the post-deploy stage, convert every row then",
                   Stage::kPostDeploy)});
  }
  std::vector<Fix> fixes{
      stage_fix("if new code works with the old type, convert after the deployment", Stage::kPostDeploy)};
  if (keeps_values)
    fixes.push_back(stage_fix("if old code works with the new type, convert before the deployment", Stage::kPreDeploy));
  fixes.push_back(with_condition("if each release needs its own type", new_column_fix(context, action)));
  if (from.empty()) fixes.push_back(database_fix());
  return context.ask(changes + strings,
                     "Which type can " + action.part + " have while old and new code both use the column?",
                     std::move(fixes));
}

// Joins the question about unique keys to that about the stage, since --stage answers both.
Result<void> ask_about_swap(const Context& context, const Action& action, const Followers& followers,
                            const Result<Stage>& stage) {
  if (context.answer || followers.contested_key.empty()) return stage ? Result<void>() : std::unexpected(stage.error());
  const std::string race = "While a second index for " + followers.contested_key + " exists, " + kUpsertRace;
  if (!stage) {
    Diagnostic both = diagnostic_of(stage.error());
    both.notes.push_back(race + ". --stage accepts that too.");
    return std::unexpected(error_with(stage.error().reason, both));
  }
  return context.ask("changes the type of " + described(action) + ", which is part of a unique key. " + race,
                     "Can the application accept a rare unique violation from INSERT ... ON CONFLICT on " +
                         describe(action.object) + "?",
                     {stage_fix("if the application never inserts one key twice at the same moment, or retries, "
                                "convert the column while the application runs",
                                *stage),
                      with_condition("if no such insert may fail", maintenance_fix())});
}

// Whether the rows may not convert before the deployment: an earlier statement is yet to change them, or old code is
// still writing the values that an enum loses.
bool copies_after_deployment(const Context& context, const Action& action) {
  const auto changes_rows = [&](const Action& earlier) {
    return earlier.is<op::ChangeRows>() && same_object(earlier.object, action.object);
  };
  return replaces_enum(action.get<op::AlterColumnType>()) ||
         std::ranges::any_of(context.earlier(), [&](const Analysis& earlier) {
           return std::ranges::any_of(earlier.actions, changes_rows);
         });
}

Result<void> check_column_users(const Context& context, const Action& action, const Preconditions& preconditions) {
  const auto refuse_for = [&](const ColumnUser& user, std::vector<Fix> fixes) {
    return context.refuse("changes the type of " + described(action) + ", which split cannot do safely because " +
                              user.description() + " depends on the column",
                          std::move(fixes));
  };
  const std::vector<ColumnUser> users = current_attachments(context).users_of(action.object, action.part);
  if (!users.empty()) {
    const ObjectKind kind = users.front().object.kind;
    if (kind == ObjectKind::kView)
      return refuse_for(
          users.front(),
          {edit_fix("in this migration, drop the view above this statement, and create the view again below")});
    return refuse_for(users.front(),
                      kind == ObjectKind::kPolicy ? std::vector{maintenance_fix()} : fixes_for_dependent());
  }
  if (copies_after_deployment(context, action)) return {};
  for (const ColumnUser& user : context.directory.attachments().users_of(action.object, action.part)) {
    const bool is_dropped = is_relation(user.object.kind) && context.schema.was_dropped(user.object);
    if (is_dropped && std::ranges::count(preconditions.recreated_views, user.object.name) == 0)
      return refuse_for(user, {edit_fix("its DROP waits for the deployment; move that to an earlier release")});
  }
  return {};
}

// Returns the guard of the first file.
Result<std::string> check_conversion(const Context& context, const Action& action, const Preconditions& preconditions) {
  const std::string changes = "changes the type of " + described(action);
  const KnownColumn* old = context.schema.column(action.object, action.part);
  if (facts_of(context.options.orm).casts_to_enum && old != nullptr &&
      is_text_to_enum(context.schema, old->type, action.get<op::AlterColumnType>().type)) {
    return context.refuse(changes + " from text to an enum: " + kPrismaCastsToEnum, {model_fix(kEnumUnderNewName)});
  }
  SYZYGY_TRY(check_column_users(context, action, preconditions));
  const KnownTable* table = context.schema.find_table(action.object);
  const bool hides_rows = table != nullptr && table->forces_row_security;
  auto guard = SYZYGY_TRY(
      guard_for(context, preconditions, changes, hides_rows ? std::vector{maintenance_fix()} : fixes_for_dependent()));
  if (!preconditions.conversion.problem.empty()) {
    std::vector fixes{edit_fix(
        "write a USING expression that depends only on the row, for example with AT TIME ZONE 'UTC' or to_date()")};
    if (context.schema.column(action.object, action.part) == nullptr) fixes.push_back(database_fix());
    return context.refuse(changes + ", and the conversion " + preconditions.conversion.problem +
                              ", so a trigger could compute other values",
                          std::move(fixes));
  }
  const std::string& type = action.get<op::AlterColumnType>().type;
  if (context.schema.is_constrained_domain(type)) return refuse_domain(context, changes, type);
  return guard;
}

Bridge converting_bridge(const Context& context, const Action& action, const std::string& copy, const ColumnType& type,
                         const std::string& value, const Conversion& conversion) {
  Bridge bridge = bridge_for(context, action, action.part, copy, type.name + type.collation);
  // Old code must not fail on a value that does not convert. Verification finds the row, and the migration stops.
  const auto assign = [&](const std::string& copied) { return "    NEW." + bridge.column + " := " + copied + ";\n"; };
  bridge.body =
      with_handler(conversion, assign(over_new_row(value, conversion, sql_name(action.object.name))), assign("NULL"));
  bridge.backfill = bridge.column + " = " + value;
  bridge.condition = same_value(bridge.column, "(" + value + ")::" + type.name);
  if (const std::string stored = context.schema.stored_as(action.get<op::AlterColumnType>().type);
      has_length_limit(stored)) {
    bridge.condition += " AND " + not_truncated(bridge.column, value, stored.ends_with("[]"));
  }
  return bridge;
}

// Proving a later SET NOT NULL with the copy saves a scan, and a NULL then stops the migration before the swap.
bool becomes_not_null(const Context& context, const Action& action) {
  const auto sets_not_null = [&](const Action& other) {
    return other.is<op::SetNotNull>() && other.part == action.part;
  };
  return std::ranges::any_of(context.analysis.actions, sets_not_null) ||
         (!context.changes_rows_later(action.object) && context.is_required_later(action.object, action.part));
}

// Those that the migration has dropped by now, and creates again.
std::vector<std::string> recreated_views(const Context& context) {
  const auto was_dropped = [&](const ObjectName& view) {
    const auto drops_it = [&](const Action& action) {
      return action.is<op::Drop>() && same_object(action.object, view);
    };
    return std::ranges::any_of(context.earlier(),
                               [&](const Analysis& earlier) { return std::ranges::any_of(earlier.actions, drops_it); });
  };
  std::vector<std::string> names;
  for (const Analysis& later : context.migration.subspan(context.index)) {
    const Action& action = later.actions.front();
    if (action.is<op::CreateView>() && was_dropped(action.object)) names.push_back(action.object.name);
  }
  return names;
}

void note_swap(const Context& context, const Action& action, Stage stage) {
  context.note(described(action) + " becomes the last column of the table, and " +
               (stage == Stage::kPostDeploy
                    ? with_late_effect("keeps its old type until the post-deploy migrations", late_effect(action))
                    : "gets its new type before the deployment. Old code may notice that in functions that take "
                      "the old type, in values that are no longer rounded, and in drivers that map types strictly"));
  if (!facts_of(context.options.orm).survives_new_result_type) {
    context.note("prepared statements that return " + described(action) +
                 " fail after the swap, and a prepared SELECT * also after the first step, unless the driver prepares "
                 "them again; behind PgBouncer, run RECONNECT");
  }
  const KnownColumn* known = context.schema.column(action.object, action.part);
  if (facts_of(context.options.orm).large_numbers != LargeNumbers::kAsNumbers &&
      becomes_string_in_node(context.schema, known != nullptr ? known->type : "",
                             action.get<op::AlterColumnType>().type)) {
    context.note("node-postgres and postgres.js return a bigint or a numeric as a string, so " + described(action) +
                 " changes from a number to a string for code that uses them");
  }
}

// drizzle-kit writes such a type when a key is widened.
Result<void> check_not_serial(const Context& context, const Action& action) {
  const std::string& type = action.get<op::AlterColumnType>().type;
  for (const auto& [serial, alias, integer] :
       {std::array{"smallserial", "serial2", "smallint"}, std::array{"serial", "serial4", "integer"},
        std::array{"bigserial", "serial8", "bigint"}}) {
    if (type != serial && type != alias) continue;
    return context.refuse(
        "changes the type of " + described(action) + " to " + type + ", which PostgreSQL accepts only for a new column",
        {edit_fix(std::string("write TYPE ") + integer + " instead; a column that has a sequence keeps it")});
  }
  return {};
}

Replacement change_type(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const KnownColumn* known = context.schema.column(action.object, action.part);
  const auto type = type_of(context.statement, action.position);
  if (!type) return context.not_taken_apart();
  SYZYGY_TRY(check_not_serial(context, action));
  const std::string value = using_of(context.statement, action).value_or(sql_name(action.part));
  const bool is_unused =
      is_pre(classified) && !context.answer && context.options.unreleased.distance_to(action.object, action.part) > 0;
  const Result<Stage> stage = is_unused ? Stage::kPreDeploy : stage_of_swap(context, action);
  const bool late = stage.value_or(Stage::kPostDeploy) == Stage::kPostDeploy;
  const std::string copy = converted_copy_of(action);
  const auto followers = SYZYGY_TRY(followers_of(context, action, copy, late));

  // An earlier SET NOT NULL of this migration waits for the deployment.
  const KnownColumn* initial = context.initial.column(action.object, action.part);
  const Preconditions preconditions{
      .recipe = Preconditions::Recipe::kConvert,
      .table = action.object,
      .table_sql = context.table_of(action),
      .column = action.part,
      .conversion = analyze_conversion(context.schema, action.object, value, action.get<op::AlterColumnType>().type),
      .not_null = known != nullptr && known->not_null && (late || initial == nullptr || initial->not_null),
      .handled = followers.names,
      .moves_sequence = followers.has_sequence,
      .recreated_views = recreated_views(context),
      .helper = copy};
  const auto guard = SYZYGY_TRY(check_conversion(context, action, preconditions));
  // The questions come last, because no answer overcomes the refusals above.
  SYZYGY_TRY(ask_about_swap(context, action, followers, stage));

  const Bridge bridge = converting_bridge(context, action, copy, *type, value, preconditions.conversion);
  Swap swap = swap_with(context, followers, action);
  swap.copy = copy;
  swap.verified_by = constraint_name(action, action.part, "verify");
  swap.not_null = preconditions.not_null || (late && becomes_not_null(context, action));
  swap.is_partitioned = context.is_partitioned(action.object);
  swap.type = type->name;
  if (swap.not_null) context.memory.proved_not_null.insert(apart_key(action.object, action.part));
  std::vector<std::string> required = followers.conditions;
  if (swap.not_null) required.push_back(bridge.column + " IS NOT NULL");
  const Validation verification = bridge.verification(fmt::format("{}", fmt::join(required, " AND ")));
  const char* lossless = late && is_lossless(context, action)
                             ? "-- syzygy:ignore dropped-data because the copy has the same values\n"
                             : "";
  Pieces pieces = bridge_pieces(context, action, preconditions, guard, bridge, verification,
                                lossless + swap_sql(swap, bridge, preconditions), *stage);
  Piece& last = pieces.back();
  last.role = Piece::Role::kSwaps;
  if (followers.has_sequence && is_serial(*known, context.migration))
    last.down.sql += ";\n" + restore_sequence_sql(preconditions);
  last.acts_as = context.analysis_of(action);
  // The original statement converts the rows as they are at this point of the migration: an earlier UPDATE may remove
  // values that do not convert, and a later one may change the other columns that USING reads.
  Action reads(op::ReadInBody{{}, preconditions.conversion.columns}, action.object);
  if (preconditions.conversion.columns != std::vector{action.part}) last.acts_as.value().actions.push_back(reads);
  pieces[kBackfillPiece].acts_as.value().actions.push_back(std::move(reads));
  if (late && copies_after_deployment(context, action)) {
    for (Piece& piece : pieces) piece.stage = Stage::kPostDeploy;
  }
  note_swap(context, action, *stage);
  add_follower_pieces(context, pieces, action, copy, followers);
  return pieces;
}

}  // namespace

const Recipe kChangeType{.applies = is_table_action<op::AlterColumnType>, .rewrite = change_type};

}  // namespace syzygy::migration::recipes
