// Renames: both names must work for the duration of a deployment.
#include <fmt/format.h>

#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/messages.h"

namespace syzygy {
namespace {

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

std::string granting(const std::string& body) {
  return "DO $syzygy$\nDECLARE\n  given record;\nBEGIN\n" + body + "END\n$syzygy$";
}

// PL/pgSQL that stops if the migrations were wrong about the type: copying back could then round or truncate values.
std::string require_same_type(const std::string& table, const std::string& column, const std::string& copy) {
  return fmt::format(R"(  IF (SELECT count(DISTINCT (atttypid, atttypmod)) FROM pg_attribute
      WHERE attrelid = {0}::regclass AND attname IN ({1}, {2})) <> 1 THEN
    RAISE EXCEPTION 'column % of % does not have the type that split expected', {1}, {0}
      USING HINT = 'Restore the original file and run syzygy split on it with --database.';
  END IF;
)",
                     as_sql_text(table), as_sql_text(column), as_sql_text(copy));
}

}  // namespace

Rewriter::Treated Rewriter::rename(const Action& action, const ClassifiedAction& classified) {
  if (is_pre(classified)) {  // a column that this migration adds
    if (!apart_.contains(apart_key(action.object, action.part))) return std::nullopt;
    return refuse("SPLIT_REFUSED",
                  "renames " + described(action) + ", which this migration adds; add it as " + action.new_name);
  }
  if (options_.bridge_renames && !begins_with("ALTER")) {
    return refuse("SPLIT_REFUSED", "a rename inside a DO block cannot be bridged. Write it as a statement of its own");
  }
  return action.part.empty() ? rename_table(action) : rename_column(action);
}

Rewriter::Treated Rewriter::rename_table(const Action& action) {
  if (!options_.bridge_renames) {
    return refuse("SPLIT_REFUSED",
                  "renames " + describe(action.object) + " to " + action.new_name +
                      ", but old code uses only the old name and new code only the new one. Recipe: keep the name and "
                      "change only what the code calls it; or pass --bridge-renames, which renames the table and keeps "
                      "a view under the old name until post-deploy");
  }
  const bool name_reused = any_later(action.object, [](const Action& later) {
    return later.kind == ActionKind::kCreate || later.kind == ActionKind::kReplace;
  });
  const bool retyped = any_later({action.object.kind, action.object.schema, action.new_name},
                                 [](const Action& later) { return later.kind == ActionKind::kAlterColumnType; });
  if (name_reused || retyped) {
    return refuse(
        "SPLIT_REFUSED",
        "renames " + describe(action.object) + ", and a view under the old name would keep the migration from " +
            (name_reused ? "reusing that name" : "changing a column's type") +
            ". Do that in a later release, or leave the file unsplit and give it a stage with -- syzygy:stage");
  }
  const std::string table = table_of(action);
  const std::string renamed = name_beside(action, action.new_name);
  const std::string view = "CREATE VIEW " + table + " AS SELECT * FROM " + renamed;
  const std::string of_table = as_sql_text(renamed) + "::regclass";
  const std::string privileges =
      granting(same_owner(table, renamed) + no_more_open(table, renamed) +
               copy_privileges("pg_class, aclexplode(relacl) AS acl WHERE pg_class.oid = " + of_table +
                                   " AND acl.grantee <> relowner",
                               as_sql_text("ON " + table) + "::text") +
               copy_privileges("pg_attribute, aclexplode(attacl) AS acl WHERE attrelid = " + of_table +
                                   " AND attnum > 0 AND NOT attisdropped",
                               "format('(%I) ON %s', attname, " + as_sql_text(table) + ")"));
  Pieces pieces{principal(pre(0, {})), pre(0, view, "DROP VIEW IF EXISTS " + table), pre(0, privileges)};
  pieces.back().acts_as = analysis_of(action);
  pieces.push_back(post(0, "DROP VIEW " + table, view + ";\n" + privileges));
  notes_.push_back(place_ +
                   ": the view under the old name forwards reads and writes, but LOCK TABLE, TRUNCATE and COPY ... "
                   "FROM do not work on it as on a table");
  return pieces;
}

Rewriter::Treated Rewriter::rename_column(const Action& action) {
  const std::string renames = "renames " + described(action);
  if (!options_.bridge_renames) {
    return refuse(
        "SPLIT_REFUSED",
        renames + " to " + action.new_name +
            ", but old code uses only the old name and new code only the new one. Recipe (expand, contract): add the "
            "new column, have the code write both and read the new one, and drop the old one in a later release; or "
            "pass --bridge-renames, which adds the new column and keeps both in sync with a trigger until post-deploy");
  }
  const KnownColumn* known = schema_.column(action.object, action.part);
  if (known == nullptr || known->type.empty() || known->type.contains("...")) {
    return refuse("SPLIT_REFUSED", renames +
                                       ", but the bridge needs its type, which no earlier migration defines; pass "
                                       "--database to read it from the catalog");
  }
  if (schema_.is_constrained_domain(known->type)) return refuse_domain(renames, known->type);
  const Preconditions preconditions{.recipe = Preconditions::Recipe::kRename,
                                    .table = action.object,
                                    .table_sql = table_of(action),
                                    .column = action.part};
  auto guard = guard_for(preconditions, renames, "Keep the column's name, and change only what the code calls it");
  if (!guard) return std::unexpected(guard.error());

  const std::string old_name = sql_name(action.part);
  const std::string collation = known->collation.value_or("");
  // DEFAULT NULL overrides the default of a domain, which would look like a value written by new code.
  Bridge bridge = bridge_for(
      action, action.new_name, action.new_name,
      type_sql(known->type) + (collation.empty() ? "" : " COLLATE " + sql_name(collation)) + " DEFAULT NULL");
  bridge.first_trigger = trigger_name('!', action, action.new_name);
  bridge.first_event = "INSERT OR UPDATE";
  // The table's own triggers know only the old name, so new code's value goes there first and is copied back last.
  bridge.body = fmt::format(R"(  IF TG_NARGS = 0 THEN
    NEW.{1} := NEW.{0};
  ELSIF TG_OP = 'INSERT' THEN
    IF NEW.{1} IS DISTINCT FROM NULL THEN NEW.{0} := NEW.{1}; END IF;
  ELSIF record_image_ne(ROW(NEW.{1}), ROW(OLD.{1})) THEN
    NEW.{0} := NEW.{1};
  END IF;
)",
                            old_name, bridge.column);
  bridge.backfill = bridge.column + " = " + old_name;
  bridge.condition = same_value(bridge.column, old_name);
  bridge.repair = rename_repair(bridge.table, old_name, bridge.column);
  bridge.caveat = rename_caveat(old_name, bridge.column);

  // The old column keeps its constraints, indexes, default and privileges: it is the one that stays.
  std::string swap =
      guarded_block(drop_guard_sql(preconditions, action.new_name, constraint_name(action, action.new_name, "verify")),
                    bridge.remove() + ";\n" + statement_);
  Pieces pieces = bridge_pieces(action, preconditions, *guard, bridge, bridge.verification(), std::move(swap));
  pieces.back().acts_as = analysis_of(action);

  const std::string limits = fmt::format(
      "Until the post-deploy migrations, column {1} is a copy of {0} without its indexes, constraints and default.\n"
      "Searching by {1} can be slow, and ON CONFLICT ({1}) fails.\n"
      "An INSERT with an explicit NULL for {1} stores the default of {0}, if it has one.\n"
      "SET {1} = DEFAULT writes NULL.",
      old_name, bridge.column);
  const std::string privileges =
      ";\n" +
      granting(require_same_type(bridge.table, action.part, action.new_name) +
               copy_privileges("pg_attribute, aclexplode(attacl) AS acl WHERE attrelid = " + as_sql_text(bridge.table) +
                                   "::regclass AND attname = " + as_sql_text(action.part),
                               as_sql_text("(" + bridge.column + ") ON " + bridge.table) + "::text"));
  pieces.front().text = as_comment(limits) + pieces.front().text + privileges;
  pieces.back().down += privileges;
  notes_.push_back(place_ + ": until the post-deploy migrations, " + action.new_name + " lacks the indexes, " +
                   "constraints and default of " + action.part +
                   ": searches can be slow, ON CONFLICT on it fails, and an explicit NULL in an INSERT gets the "
                   "default; a prepared SELECT * fails after each stage until it is prepared again");
  return pieces;
}

}  // namespace syzygy
