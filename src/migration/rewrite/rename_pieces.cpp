// Renames: both names must work for the duration of a deployment.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/messages.h"
#include "migration/schema/table_indexes.h"

namespace syzygy::migration {
namespace {

constexpr const char* kThroughView =
    "A view can stand for the table, but these do not work on it: GROUP BY the primary key while selecting other "
    "columns, ON CONFLICT ON CONSTRAINT, system columns such as xmin, MERGE before PostgreSQL 17, TRUNCATE and COPY. "
    "If old code uses none of them, pass --stage pre_deploy; if new code uses none, pass --stage post_deploy";

// Inside a string literal that format() reads.
std::string doubled(std::string_view text) {
  std::string twice;
  for (const char c : text) {
    twice.push_back(c);
    if (c == '\'' || c == '%') twice.push_back(c);
  }
  return twice;
}

// The table's owner has no explicit privileges that could be copied, and needs none as the owner of the view.
std::string same_owner(const std::string& view, const std::string& table) {
  return fmt::format(R"(  FOR given IN
    SELECT relowner::regrole AS owner FROM pg_class WHERE oid = {1}::regclass AND pg_get_userbyid(relowner) <> current_user
  LOOP
    EXECUTE format('ALTER VIEW %s OWNER TO %s', {0}, given.owner);
  END LOOP;
)",
                     as_sql_text(view), as_sql_text(table));
}

// The view must not allow more than the table: revoke what default privileges granted, and apply row security for the
// caller instead of the owner.
std::string no_more_open(const std::string& view, const std::string& table) {
  return fmt::format(R"(  FOR given IN
    SELECT DISTINCT CASE WHEN acl.grantee = 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END AS who
      FROM pg_class, aclexplode(relacl) AS acl WHERE pg_class.oid = {0}::regclass AND acl.grantee <> relowner
  LOOP
    EXECUTE format('REVOKE ALL ON {1} FROM %s', given.who);
  END LOOP;
  IF (SELECT relrowsecurity FROM pg_class WHERE oid = {2}::regclass) THEN
    IF current_setting('server_version_num')::int < 150000 THEN
      RAISE EXCEPTION 'row level security of % does not hold through a view before PostgreSQL 15', {2}
        USING HINT = 'Keep the name of the table, or rename it while no code runs.';
    END IF;
    EXECUTE 'ALTER VIEW {1} SET (security_invoker = true)';
  END IF;
)",
                     as_sql_text(view), doubled(view), as_sql_text(table));
}

// A view's column takes its domain's default, which would hide the one that the table gives it.
std::string same_defaults(const std::string& view, const std::string& table) {
  return fmt::format(R"(  FOR given IN
    SELECT attname, pg_get_expr(adbin, adrelid) AS value FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid
      JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
      WHERE attrelid = {1}::regclass AND typdefault IS NOT NULL AND attgenerated = ''
  LOOP
    EXECUTE format('ALTER VIEW %s ALTER COLUMN %I SET DEFAULT %s', {0}, given.attname, given.value);
  END LOOP;
)",
                     as_sql_text(view), as_sql_text(table));
}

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

std::string granting(const std::string& body) {
  return "DO $syzygy$\nDECLARE\n  given record;\nBEGIN\n" + body + "END\n$syzygy$";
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

// The table's own triggers know only the old name, so new code's value goes there first and is copied back last.
//
// A statement that gives both columns different values is resolved by the one that it changes, and otherwise rejected.
// An INSERT has no earlier values, and cannot tell a default in the original column from a given value. It therefore
// signals the value that it has copied: if its ON CONFLICT clause then names the original column, it had named both.
std::string rename_body(const Bridge& bridge, const Action& rename, const KnownColumn& known) {
  const std::string original = field_name(rename.part);
  const bool marks_omission = !bridge.column_default.empty();
  const auto changed = [](const std::string& column) { return differs_sql("NEW." + column, "OLD." + column); };
  const std::string token = "statement_timestamp() || ROW(NEW." + bridge.column + ")::text";
  const std::string has_value = "NEW." + bridge.column + " IS DISTINCT FROM NULL";
  // The copy lacks the original's default, so SET ... = DEFAULT would write NULL.
  const std::string no_default =
      marks_omission && known.has_default
          ? reject_write_sql(bridge.read_signal() + " = 'omitted'",
                             "column " + new_name_of(rename) + " has no default until its rename is complete",
                             "Write the value instead of DEFAULT.", "    ")
          : "";
  // Before the backfill, old code may upsert the NULL that it has read from the copy. That looks like an omission, and
  // so arrives here as the original's default.
  const std::string keeps_original =
      marks_omission ? changed(original)
                     : fmt::format("({} OR OLD.{} IS NOT DISTINCT FROM NULL AND OLD.{} IS DISTINCT FROM NULL)",
                                   changed(original), bridge.column, original);
  return fmt::format(
             R"(  IF TG_NARGS = 0 THEN
    NEW.{copy} := NEW.{original};
  ELSIF TG_ARGV[0] = 'named' THEN
    syzygy_conflict := {signal} = {token}
      OR NEW.{copy} IS NOT DISTINCT FROM NULL AND OLD.{copy} IS DISTINCT FROM NULL AND NEW.{original} IS DISTINCT FROM NULL;
  ELSIF TG_OP = 'UPDATE' THEN
{no_default}    IF {copy_changed} THEN
      syzygy_conflict := {keeps_original} AND {differ};
      NEW.{original} := NEW.{copy};
    END IF;
  ELSIF {differ} AND {given} THEN
    syzygy_conflict := NEW.{original} IS DISTINCT FROM NULL AND NOT EXISTS (SELECT FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid
      WHERE attrelid IN (TG_RELID, pg_partition_root(TG_RELID)) AND attname = {original_name}
        AND (atthasdef OR attidentity <> '' OR typdefault IS NOT NULL));
    IF syzygy_conflict AND NEW.{copy} IS NOT DISTINCT FROM NULL THEN  -- some ORMs insert NULL into every unused column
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
             fmt::arg("original_name", as_sql_text(rename.part)), fmt::arg("signal", bridge.read_signal()),
             fmt::arg("token", token), fmt::arg("no_default", no_default),
             fmt::arg("copy_changed", changed(bridge.column)), fmt::arg("keeps_original", keeps_original),
             fmt::arg("differ", differs_sql("NEW." + original, "NEW." + bridge.column)),
             fmt::arg("given", marks_omission ? "(" + has_value + " OR NOT " + bridge.was_omitted(bridge.column) + ")"
                                              : has_value),
             fmt::arg("set_token", bridge.set_signal(token)), fmt::arg("reset", bridge.set_signal("''"))) +
         reject_write_sql("syzygy_conflict",
                          "columns " + rename.part + " and " + new_name_of(rename) + " were given different values",
                          "They are the old and the new name of one column. Write only one of them.", "  ");
}

}  // namespace

Rewriter::Replacement Rewriter::rename(const Action& action, const ClassifiedAction& classified) {
  if (is_pre(classified)) {  // a column that this migration adds
    if (!apart_.contains(apart_key(action.object, action.part))) return std::nullopt;
    return refuse("SPLIT_REFUSED",
                  "renames " + described(action) + ", which this migration adds; add it as " + new_name_of(action));
  }
  if (options_.bridge_renames && !begins_with("ALTER")) {
    return refuse("SPLIT_REFUSED", "a rename inside a DO block cannot be bridged. Write it as a statement of its own");
  }
  return action.part.empty() ? rename_table(action) : rename_column(action);
}

Rewriter::Replacement Rewriter::rename_table(const Action& action) {
  if (!options_.bridge_renames) {
    return refuse("SPLIT_REFUSED",
                  "renames " + describe(action.object) + " to " + new_name_of(action) +
                      ", but old code uses only the old name and new code only the new one. Recipe: keep the name and "
                      "change only what the code calls it; or pass --bridge-renames, with which a view serves one of "
                      "the names until post-deploy",
                  {{"flag", "--bridge-renames"}});
  }
  const bool name_reused = any_later(action.object, [](const Action& later) { return later.is<op::Create>(); });
  const bool retyped = any_later({action.object.kind, action.object.schema, new_name_of(action)},
                                 [](const Action& later) { return later.is<op::AlterColumnType>(); });
  if (name_reused || retyped) {
    return refuse(
        "SPLIT_REFUSED",
        "renames " + describe(action.object) + ", and a view under the old name would keep the migration from " +
            (name_reused ? "reusing that name" : "changing a column's type") +
            ". Do that in a later release, or leave the file unsplit and give it a stage with -- syzygy:stage");
  }
  if (!answer_) {
    return refuse("SPLIT_STAGE_NEEDED", "renames " + describe(action.object) + " to " + new_name_of(action) +
                                            ", so one release must use a view during the deployment. " + kThroughView);
  }
  const bool before = answer_ == Stage::kPreDeploy;
  const std::string view = name_beside(action, before ? action.object.name : new_name_of(action));
  const std::string table = name_beside(action, before ? new_name_of(action) : action.object.name);
  const std::string create = "CREATE VIEW " + view + " AS SELECT * FROM " + table;
  const std::string of_table = as_sql_text(table) + "::regclass";
  const std::string privileges =
      granting(same_defaults(view, table) + same_owner(view, table) + no_more_open(view, table) +
               copy_privileges("pg_class, aclexplode(relacl) AS acl WHERE pg_class.oid = " + of_table +
                                   " AND acl.grantee <> relowner",
                               as_sql_text("ON " + view) + "::text") +
               copy_privileges("pg_attribute, aclexplode(attacl) AS acl WHERE attrelid = " + of_table +
                                   " AND attnum > 0 AND NOT attisdropped",
                               "format('(%I) ON %s', attname, " + as_sql_text(view) + ")"));
  Pieces pieces{pre(0, create, "DROP VIEW IF EXISTS " + view), pre(0, privileges),
                post(0, "DROP VIEW " + view, create + ";\n" + privileges)};
  pieces[1].acts_as = analyze_statement(Dialect::kPostgres, create);
  pieces.back().down_last = !before;  // the author's down migration frees the name
  pieces.insert(before ? pieces.begin() : pieces.end(), principal(piece(*answer_, 0, {})));
  return pieces;
}

Rewriter::Replacement Rewriter::rename_column(const Action& action) {
  const std::string renames = "renames " + described(action);
  if (!options_.bridge_renames) {
    return refuse(
        "SPLIT_REFUSED",
        renames + " to " + new_name_of(action) +
            ", but old code uses only the old name and new code only the new one. Recipe (expand, contract): add the "
            "new column, have the code write both and read the new one, and drop the old one in a later release; or "
            "pass --bridge-renames, which adds the new column and keeps both in sync with a trigger until post-deploy",
        {{"flag", "--bridge-renames"}});
  }
  const KnownColumn* known = schema_.column(action.object, action.part);
  if (known == nullptr || known->type.empty() || known->type.contains("...")) {
    return refuse("SPLIT_REFUSED", renames +
                                       ", but the bridge needs its type, which no earlier migration defines; pass "
                                       "--database to read it from the catalog");
  }
  if (schema_.is_constrained_domain(known->type)) return refuse_domain(renames, known->type);
  const std::string ahead =
      directory_.attachments().function_ahead_of_rename(action.object, action.part, new_name_of(action));
  if (!ahead.empty()) {
    return refuse("SPLIT_REFUSED",
                  renames + ", but an earlier migration has already given trigger function " + ahead + " the name " +
                      new_name_of(action) +
                      ", where it would find an outdated value until the rename ends. Recipe: move that CREATE OR "
                      "REPLACE FUNCTION into this migration");
  }
  Preconditions preconditions{.recipe = Preconditions::Recipe::kRename,
                              .table = action.object,
                              .table_sql = table_of(action),
                              .column = action.part,
                              .helper = new_name_of(action)};
  const std::vector<Dependent> indexes = indexes_for_new_name(action);
  for (const Dependent& index : indexes) preconditions.handled.push_back(renamed_index_name(index));
  auto guard =
      SYZYGY_TRY(guard_for(preconditions, renames, "Keep the column's name, and change only what the code calls it"));
  if (!answer_ && is_in_unique_key(schema_, action.object, action.part) &&
      is_in_unique_key(initial_, action.object, action.part))
    return ask_about_renamed_key(action, std::ranges::any_of(indexes, &Dependent::is_unique));

  const std::string old_name = sql_name(action.part);
  const std::string collation = known->collation.value_or("");
  Bridge bridge = bridge_for(action, new_name_of(action), new_name_of(action),
                             type_sql(known->type) + (collation.empty() ? "" : " COLLATE " + sql_name(collation)));
  // DEFAULT NULL overrides the default of a domain, which would look like a value written by new code.
  bridge.type += " DEFAULT NULL";
  // Where NULL is a valid value, it does not show that the copy was omitted. A new NOT NULL waits for the deployment.
  const KnownColumn* initial = initial_.column(action.object, action.part);
  if (!known->not_null || (initial != nullptr && !initial->not_null))
    bridge.column_default = bridge.marked_default("NULL", type_sql(known->type));
  bridge.triggers.insert(bridge.triggers.begin(),
                         {{trigger_name('!', action, new_name_of(action), "named"), "UPDATE OF " + old_name, "named"},
                          {trigger_name('!', action, new_name_of(action), "sync"), "INSERT OR UPDATE", "first"}});
  bridge.declarations = "  syzygy_conflict boolean;\n";
  bridge.body = rename_body(bridge, action, *known);
  bridge.backfill = bridge.column + " = " + old_name;
  bridge.condition = same_value(bridge.column, old_name);
  bridge.repair = rename_repair(bridge.table, old_name, bridge.column);
  bridge.caveat = rename_caveat(old_name, bridge.column);

  // The old column keeps its constraints, indexes, default and privileges: it is the one that stays.
  std::string swap = guarded_block(
      drop_guard_sql(preconditions, new_name_of(action), constraint_name(action, new_name_of(action), "verify")),
      bridge.remove() + ";\n" + statement_);
  Pieces pieces = bridge_pieces(action, preconditions, guard, bridge, bridge.verification(), std::move(swap));
  pieces.front().purpose = column_purpose("add", "add {} as a copy", action.object, new_name_of(action));
  pieces.front().purpose->phrase += " of " + action.part;
  pieces.back().acts_as = analysis_of(action);

  const std::string limits =
      fmt::format("Until the post-deploy migrations, column {} is a copy of {} without its constraints and default.",
                  bridge.column, old_name);
  const std::string privileges =
      ";\n" +
      granting(require_same_type(bridge.table, action.part, new_name_of(action)) +
               copy_privileges("pg_attribute, aclexplode(attacl) AS acl WHERE attrelid = " + as_sql_text(bridge.table) +
                                   "::regclass AND attname = " + as_sql_text(action.part),
                               as_sql_text("(" + bridge.column + ") ON " + bridge.table) + "::text"));
  pieces.front().text = as_comment(limits) + pieces.front().text + privileges;
  pieces.back().down += privileges;
  add_indexes_for_new_name(pieces, action, indexes);
  const bool lacks_indexes = indexes.empty() && schema_.is_indexed(action.object, action.part);
  notes_.push_back(place_ + ": until the post-deploy migrations, " + new_name_of(action) + " lacks the " +
                   (lacks_indexes ? "indexes, " : "") + "constraints and default of " + action.part);
  notes_.push_back(place_ + ": a prepared SELECT * on " + describe(action.object) +
                   " fails after each stage, until it is prepared again");
  return pieces;
}

}  // namespace syzygy::migration
