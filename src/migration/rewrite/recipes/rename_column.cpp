// RENAME COLUMN: a copy under the new name is kept equal to the column for the duration of a deployment.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/pieces/follower_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/table_indexes.h"
#include "migration/schema/types.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration::recipes {
namespace {

bool is_in_unique_key(const Schema& schema, const ObjectName& name, const std::string& column) {
  const KnownTable* table = schema.find_table(name);
  if (table == nullptr) return false;
  const bool by_constraint = std::ranges::any_of(table->constraints, [&](const auto& named) {
    const KnownConstraint& key = named.second;
    return (key.kind == ConstraintKind::kUnique || key.kind == ConstraintKind::kPrimaryKey) &&
           std::ranges::count(key.columns, column) > 0;
  });
  return by_constraint || std::ranges::any_of(indexes_of(schema, *table), [&](const KnownIndex* index) {
           return index->unique && std::ranges::count(index->columns, column) > 0;
         });
}

// PL/pgSQL that stops if the migrations were wrong about the type: copying back could then round or truncate values.
std::string require_same_type(const std::string& table, const std::string& column, const std::string& copy) {
  return fmt::format(R"(  IF (SELECT count(DISTINCT (atttypid, atttypmod)) FROM pg_attribute
      WHERE attrelid = {0}::regclass AND attname IN ({1}, {2})) <> 1 THEN
    RAISE EXCEPTION 'column % of % does not have the type that split expected', {1}, {0}
      USING HINT = 'Split the original migration again with --database.';
  END IF;
)",
                     as_sql_text(table), as_sql_text(column), as_sql_text(copy));
}

// These two set syzygy_conflict if an INSERT has certainly given the original column a value. In the first, any value
// counts as the default of a column that has one.
std::string conflict_without_default(const std::string& column) {
  return fmt::format(
      R"(    syzygy_conflict := NEW.{original} IS DISTINCT FROM NULL AND NOT EXISTS (SELECT FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid
      WHERE attrelid IN (TG_RELID, pg_partition_root(TG_RELID)) AND attname = {original_name}
        AND (atthasdef OR attidentity <> '' OR typdefault IS NOT NULL));
)",
      fmt::arg("original", field_name(column)), fmt::arg("original_name", as_sql_text(column)));
}

// It reads the default from the catalog, because a later migration may change it. Evaluating an expression again could
// give another value, so it accepts only a literal that is valid input for the column's type.
std::string conflict_with_constant_default(const std::string& column) {
  return fmt::format(R"sql(    syzygy_conflict := NEW.{original} IS DISTINCT FROM NULL;
    FOR syzygy_default IN  -- the literal is NULL unless the default is a constant
      SELECT NEW.{original} AS syzygy_value, CASE
          WHEN syzygy_parts[2] IN (syzygy_type, 'text', 'character varying', 'integer', 'bigint') OR syzygy_parts[3] !~ '[.]'
            OR coalesce(syzygy_parts[2], 'numeric') = 'numeric' AND syzygy_type IN ('numeric', 'real', 'double precision')
          THEN coalesce(replace(syzygy_parts[1], repeat(chr(39), 2), chr(39)), syzygy_parts[3]) END AS syzygy_literal
        FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum,
          format_type(CASE typbasetype WHEN 0 THEN atttypid ELSE typbasetype END, -1) AS syzygy_type,
          regexp_match(coalesce(pg_get_expr(adbin, adrelid), typdefault), '^(?:''([^[.backslash.]]*)''::([^'']+)|([0-9.]+|true|false))$') AS syzygy_parts
        WHERE attrelid = ANY (TG_RELID || ARRAY(SELECT pg_partition_ancestors(TG_RELID)::oid)) AND attname = {original_name}
          AND (atthasdef OR attidentity <> '' OR typdefault IS NOT NULL)
    LOOP
      syzygy_default.syzygy_value := syzygy_default.syzygy_literal;
      syzygy_conflict := syzygy_conflict AND syzygy_default.syzygy_literal IS NOT NULL
        AND ROW(syzygy_default.syzygy_value)::text <> ROW(NEW.{original})::text;
    END LOOP;
)sql",
                     fmt::arg("original", field_name(column)), fmt::arg("original_name", as_sql_text(column)));
}

bool may_have_default(const Context& context, const KnownColumn& known) {
  const bool is_domain = context.schema.stored_as(known.type) != known.type;
  return known.has_default || is_domain;
}

// For SET copy = DEFAULT. The copy cannot have the real default, which in old code's inserts would look like a value
// from new code. So its own default only leaves a mark, and this evaluates the original's.
std::string assign_default(const Bridge& bridge, const std::string& original) {
  return fmt::format(R"sql(    IF {marked} AND NEW.{copy} IS NOT DISTINCT FROM NULL THEN
      PERFORM {reset};
      EXECUTE (SELECT 'SELECT ' || coalesce(pg_get_expr(adbin, adrelid), pg_get_expr(typdefaultbin, 0), 'NULL')
        FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
        WHERE attrelid = coalesce(pg_partition_root(TG_RELID), TG_RELID) AND attname = {original_name}) INTO NEW.{copy};
    END IF;
)sql",
                     fmt::arg("marked", bridge.is_marked()), fmt::arg("copy", bridge.column),
                     fmt::arg("reset", bridge.set_signal("''")), fmt::arg("original_name", as_sql_text(original)));
}

// An UPDATE evaluates DEFAULT before it waits for a row's writer. If it then skips the row, no trigger takes the mark,
// and the transaction's next statement would get a default that it has not asked for.
void clear_stale_marks(Bridge& bridge, const std::string& trigger) {
  bridge.triggers.insert(
      bridge.triggers.begin(),
      Bridge::Trigger{.name = trigger, .event = "INSERT OR UPDATE", .argument = "", .clears_mark = true});
  bridge.body.insert(0, "  IF TG_LEVEL = 'STATEMENT' THEN\n    PERFORM " + bridge.set_signal("''") +
                            ";\n    RETURN NEW;\n  END IF;\n");
}

// The table's own triggers know only the old name, so new code's value goes there first and is copied back last.
//
// A statement that gives both columns different values is resolved by the one that it changes, and otherwise rejected.
// An INSERT has no earlier values, and cannot tell a default in the original column from the same value given. It
// therefore signals the value that it has copied: if its ON CONFLICT clause then names the original column, it had
// named both.
std::string rename_body(const Bridge& bridge, const Action& rename, bool accepts_null, const std::string& on_default,
                        const std::string& insert_conflict) {
  const std::string original = field_name(rename.part);
  const auto changed = [](const std::string& column) { return differs_sql("NEW." + column, "OLD." + column); };
  const std::string token = "statement_timestamp() || ROW(NEW." + bridge.column + ")::text";
  const std::string has_value = "NEW." + bridge.column + " IS DISTINCT FROM NULL";
  // Before the backfill, old code may upsert the NULL that it has read from the copy. That looks like an omission, and
  // so arrives here as the original's default.
  const std::string keeps_original =
      accepts_null ? changed(original)
                   : fmt::format("({} OR OLD.{} IS NOT DISTINCT FROM NULL AND OLD.{} IS DISTINCT FROM NULL)",
                                 changed(original), bridge.column, original);
  return fmt::format(
             R"(  IF TG_NARGS = 0 THEN
    NEW.{copy} := NEW.{original};
  ELSIF TG_ARGV[0] = 'named' THEN
    syzygy_conflict := {signal} = {token}
      OR NEW.{copy} IS NOT DISTINCT FROM NULL AND OLD.{copy} IS DISTINCT FROM NULL AND NEW.{original} IS DISTINCT FROM NULL;
  ELSIF TG_OP = 'UPDATE' THEN
{on_default}    IF {copy_changed} THEN
      syzygy_conflict := {keeps_original} AND {differ};
      NEW.{original} := NEW.{copy};
    END IF;
  ELSIF {differ} AND {given} THEN
{insert_conflict}    IF syzygy_conflict AND NEW.{copy} IS NOT DISTINCT FROM NULL THEN  -- some ORMs insert NULL into every unused column
      syzygy_conflict := false;
      NEW.{copy} := NEW.{original};
    END IF;
    NEW.{original} := NEW.{copy};
    PERFORM {set_token};
  ELSE
    PERFORM {reset};
  END IF;
)",
             fmt::arg("copy", bridge.column), fmt::arg("original", original),
             fmt::arg("insert_conflict", insert_conflict), fmt::arg("signal", bridge.read_signal()),
             fmt::arg("token", token), fmt::arg("on_default", on_default),
             fmt::arg("copy_changed", changed(bridge.column)), fmt::arg("keeps_original", keeps_original),
             fmt::arg("differ", differs_sql("NEW." + original, "NEW." + bridge.column)),
             fmt::arg("given", accepts_null ? "(" + has_value + " OR NOT " + bridge.was_omitted(bridge.column) + ")"
                                            : has_value),
             fmt::arg("set_token", bridge.set_signal(token)), fmt::arg("reset", bridge.set_signal("''"))) +
         reject_write_sql("syzygy_conflict",
                          "columns " + rename.part + " and " + new_name_of(rename) + " were given different values",
                          "They are the old and the new name of one column. Write only one of them.", "  ");
}

Bridge renaming_bridge(const Context& context, const Action& action) {
  const KnownColumn* known = context.schema.column(action.object, action.part);
  const std::string old_name = sql_name(action.part);
  const std::string collation = known->collation.value_or("");
  Bridge bridge = bridge_for(context, action, new_name_of(action), new_name_of(action),
                             type_sql(known->type) + (collation.empty() ? "" : " COLLATE " + sql_name(collation)));
  // DEFAULT NULL overrides the default of a domain, which would look like a value written by new code.
  bridge.type += " DEFAULT NULL";
  // Where NULL is a valid value, it does not show that the copy was omitted. A new NOT NULL waits for the deployment.
  const KnownColumn* initial = context.initial.column(action.object, action.part);
  const bool accepts_null = !known->not_null || (initial != nullptr && !initial->not_null);
  const std::string unmark = trigger_name('!', action, new_name_of(action), "unmark");
  const bool assigns_default = may_have_default(context, *known);
  if (accepts_null || assigns_default) bridge.column_default = bridge.marked_default("NULL", type_sql(known->type));
  bridge.triggers.insert(bridge.triggers.begin(),
                         {{trigger_name('!', action, new_name_of(action), "named"), "UPDATE OF " + old_name, "named"},
                          {trigger_name('!', action, new_name_of(action), "sync"), "INSERT OR UPDATE", "first"}});
  bridge.declarations = "  syzygy_conflict boolean;\n";
  if (assigns_default) bridge.declarations += "  syzygy_default record;\n";
  bridge.body = assigns_default ? rename_body(bridge, action, accepts_null, assign_default(bridge, action.part),
                                              conflict_with_constant_default(action.part))
                                : rename_body(bridge, action, accepts_null, "", conflict_without_default(action.part));
  if (assigns_default) clear_stale_marks(bridge, unmark);
  bridge.backfill = bridge.column + " = " + old_name;
  bridge.condition = same_value(bridge.column, old_name);
  bridge.repair = rename_repair(bridge.table, old_name, bridge.column);
  bridge.caveat = rename_caveat(old_name, bridge.column);
  return bridge;
}

std::string renamed_index_name(const Dependent& index) { return made_name({"syzygy", index.name, "copy"}); }

// The column's indexes that new code gets on the new name.
std::vector<Dependent> indexes_for_new_name(const Context& context, const Action& rename) {
  std::vector<Dependent> indexes = context.schema.dependents_of(rename.object, rename.part);
  std::erase_if(indexes, [&](const Dependent& one) {
    return !one.is_index() || context.is_partitioned(one.table) || one.deferrable ||
           !one.body_with(rename.part, new_name_of(rename));
  });
  return indexes;
}

// `pieces` are those of bridge_pieces(). The indexes are dropped with the copy.
void add_indexes_for_new_name(const Context& context, Pieces& pieces, const Action& rename,
                              const std::vector<Dependent>& indexes) {
  const Piece backfill = pieces[kBackfillPiece];
  Pieces added;
  for (const Dependent& one : indexes) {
    // The last rename among its columns builds it, with all the new names.
    const auto renames_another = [&](const Action& later) {
      return later.is<op::RenameColumn>() && std::ranges::count(one.columns, later.part) > 0;
    };
    if (context.any_later(rename.object, renames_another)) continue;
    Dependent index = one;
    index.body = one.body_with(rename.part, new_name_of(rename));
    index.name = renamed_index_name(one);
    if (context.answer != Stage::kPreDeploy || !context.initial.dependent(one.table, one.name))
      index.kind = ConstraintKind::kNone;
    std::vector<std::string> needs = one.columns;
    const bool needs_copies = std::erase_if(needs, [&](const std::string& column) {
                                return context.memory.copies.contains(apart_key(one.table, column));
                              }) > 0;
    added.push_back(index_of_copy(context, index, one, backfill, needs));
    if (needs_copies) added.back().timing = Piece::Timing::kAfterAll;
    if (!needs_copies) pieces.back().down.sql += ";\n" + create_index_sql(index, context.table_of(rename), false);
  }
  if (!indexes.empty())
    added.push_back(statistics_of_copy(context, rename, new_name_of(rename), new_name_of(rename), backfill));
  pieces.insert(pieces.begin() + kBackfillPiece + 1, added.begin(), added.end());
  context.memory.copies.insert(apart_key(rename.object, new_name_of(rename)));
}

bool renames_key(const Context& context, const Action& rename) {
  return is_in_unique_key(context.schema, rename.object, rename.part) &&
         is_in_unique_key(context.initial, rename.object, rename.part);
}

std::unexpected<Error> ask_about_renamed_key(const Context& context, const Action& rename) {
  std::vector<Fix> answers{stage_fix(
      "if new code never uses INSERT ... ON CONFLICT on the new name, move the key there after the deployment",
      Stage::kPostDeploy)};
  if (std::ranges::any_of(indexes_for_new_name(context, rename), &Dependent::is_unique))
    answers.push_back(stage_fix(std::string("if new code uses ON CONFLICT on the new name, give both names a unique "
                                            "index before the deployment; while both indexes exist, ") +
                                    kUpsertRace,
                                Stage::kPreDeploy));
  return ask_about_bridge(context, "renames " + described(rename) + ", which is part of a unique key",
                          "Should " + rename.object.name + "." + new_name_of(rename) +
                              " get its unique key before or after the deployment?",
                          std::move(answers));
}

Result<void> check_column_rename(const Context& context, const Action& action, const std::string& renames) {
  if (!context.options.bridge_renames) {
    if (renames_key(context, action)) return ask_about_renamed_key(context, action);
    return context.refuse(
        {.problem = renames + " to " + new_name_of(action) +
                    ", but old code uses only the old name and new code only the new one",
         .fixes = {split_fix("keep both names in sync until post-deploy", "--bridge-renames"), keep_name_fix()},
         .metadata = {{"flag", "--bridge-renames"}, {"implied_by_steps", "true"}}});
  }
  const KnownColumn* known = context.schema.column(action.object, action.part);
  if (known == nullptr || known->type.empty() || known->type.contains("...")) {
    return context.refuse(renames + ", but the bridge needs its type, which no earlier migration defines",
                          {database_fix()});
  }
  if (context.schema.is_constrained_domain(known->type)) return refuse_domain(context, renames, known->type);
  const std::string ahead =
      context.directory.triggers().function_ahead_of_rename(action.object, action.part, new_name_of(action));
  if (!ahead.empty()) {
    return context.refuse(renames + ", but an earlier migration has already given trigger function " + ahead +
                              " the name " + new_name_of(action) +
                              ", where it would find an outdated value until the rename ends",
                          {edit_fix("move that CREATE OR REPLACE FUNCTION into this migration")});
  }
  return {};
}

Replacement rename_column(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const std::string renames = "renames " + described(action);
  if (is_pre(classified)) {  // a column that this migration adds
    if (!context.memory.apart.contains(apart_key(action.object, action.part))) return std::nullopt;
    return context.refuse(renames + ", which this migration adds",
                          {edit_fix("add the column as " + new_name_of(action))});
  }
  SYZYGY_TRY(check_rename_is_statement(context));
  SYZYGY_TRY(check_column_rename(context, action, renames));
  Preconditions preconditions{.recipe = Preconditions::Recipe::kRename,
                              .table = action.object,
                              .table_sql = context.table_of(action),
                              .column = action.part,
                              .helper = new_name_of(action)};
  const std::vector<Dependent> indexes = indexes_for_new_name(context, action);
  for (const Dependent& index : indexes) preconditions.handled.push_back(renamed_index_name(index));
  auto guard = SYZYGY_TRY(guard_for(context, preconditions, renames, {keep_name_fix()}));
  if (!context.answer && renames_key(context, action)) return ask_about_renamed_key(context, action);

  const Bridge bridge = renaming_bridge(context, action);
  const auto watch = PrivilegeWatch::of_column(bridge.table, action.part, new_name_of(action), bridge.function);
  // The old column keeps its constraints, indexes, default and privileges: it is the one that stays.
  std::string swap =
      guarded_block(drop_guard_sql(preconditions, new_name_of(action),
                                   constraint_name(action, new_name_of(action), "verify"), watch.lost_changes()),
                    bridge.remove() + ";\n" + context.statement);
  Pieces pieces = bridge_pieces(context, action, preconditions, guard, bridge, bridge.verification(), std::move(swap));
  pieces.front().purpose = column_purpose("add", "add {} as a copy", action.object, new_name_of(action));
  pieces.front().purpose->phrase += " of " + action.part;
  pieces.back().acts_as = context.analysis_of(action);

  const std::string limits =
      fmt::format("Until the post-deploy migrations, column {} is a copy of {} without its constraints and default.",
                  bridge.column, sql_name(action.part));
  const std::string privileges =
      ";\n" + granting_block(require_same_type(bridge.table, action.part, new_name_of(action)) +
                             copy_privileges("pg_attribute, aclexplode(attacl) AS acl WHERE attrelid = " +
                                                 as_sql_text(bridge.table) +
                                                 "::regclass AND attname = " + as_sql_text(action.part),
                                             as_sql_text("(" + bridge.column + ") ON " + bridge.table) + "::text") +
                             watch.record());
  pieces.front().text = as_comment(limits) + pieces.front().text + privileges;
  pieces.back().down.sql += privileges;
  add_indexes_for_new_name(context, pieces, action, indexes);
  const bool lacks_indexes = indexes.empty() && context.schema.is_indexed(action.object, action.part);
  context.note("until the post-deploy migrations, " + new_name_of(action) + " lacks the " +
               (lacks_indexes ? "indexes and " : "") + "constraints of " + action.part);
  // A library that reads the catalog needs the column list for a rename, and then names its columns.
  if (const OrmFacts facts = facts_of(context.options.orm); !facts.survives_new_result_type && !facts.reads_catalog) {
    context.note("a prepared SELECT * on " + describe(action.object) +
                 " fails after each stage, until it is prepared again");
  }
  return pieces;
}

}  // namespace

const Recipe kRenameColumn{.applies = is_table_action<op::RenameColumn>, .rewrite = rename_column};

}  // namespace syzygy::migration::recipes
