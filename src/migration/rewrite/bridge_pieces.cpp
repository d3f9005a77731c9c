// New names and new types: where the old and the new have to stand side by side for the time of a deployment.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <ranges>
#include <utility>

#include "migration/rewrite/backfill.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/words.h"
#include "migration/sql/lexer.h"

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

// Gives whoever has rights on one object those on another one: `acl` is what a catalogue says of the one ("relacl FROM
// pg_class WHERE ..."), `rights` what stands between the right and TO ("ON people").
std::string granted_alike(const std::string& acl, const std::string& rights) {
  return fmt::format(R"(  FOR given IN
    SELECT CASE WHEN acl.grantee = 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END AS who, acl.privilege_type AS what,
        CASE WHEN acl.is_grantable THEN ' WITH GRANT OPTION' ELSE '' END AS how
      FROM {}
  LOOP
    EXECUTE format('GRANT %s {} TO %s%s', given.what, given.who, given.how);
  END LOOP;
)",
                     acl, doubled(rights));
}

// A view lets nobody do what the table does not: what default privileges gave is taken back, and row security asks who
// reads the view, not who owns it.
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

// Of a column; those on its table hold for every column.
std::string column_granted_alike(const std::string& table, const std::string& from, const std::string& to) {
  return granted_alike("pg_attribute, aclexplode(attacl) AS acl WHERE attrelid = " + as_sql_text(table) +
                           "::regclass AND attname = " + as_sql_text(from),
                       "(" + to + ") ON " + table);
}

std::string granting(const std::string& body) {
  return "DO $syzygy$\nDECLARE\n  given record;\nBEGIN\n" + body + "END\n$syzygy$";
}

// A BEFORE trigger's function. OR REPLACE: what an interrupted run left behind is no obstacle.
std::string trigger_function(const std::string& function, const std::string& body) {
  return "CREATE OR REPLACE FUNCTION " + function + "() RETURNS trigger LANGUAGE plpgsql AS $syzygy$\nBEGIN\n" + body +
         "  RETURN NEW;\nEND\n$syzygy$";
}

}  // namespace

// A new column, and what keeps it filled for as long as old code writes.
void Rewriter::append_kept_column(Pieces& pieces, const std::string& table, const std::string& definition,
                                  const std::string& column, const Keeper& keeper) {
  pieces.push_back(pre(0, "ALTER TABLE " + table + " ADD COLUMN " + definition,
                       "ALTER TABLE " + table + " DROP COLUMN IF EXISTS " + column));
  pieces.push_back(
      pre(0, trigger_function(keeper.function, keeper.body), "DROP FUNCTION IF EXISTS " + keeper.function + "()"));
  pieces.push_back(pre(0,
                       "CREATE TRIGGER " + keeper.trigger + " BEFORE INSERT OR UPDATE ON " + table +
                           " FOR EACH ROW EXECUTE FUNCTION " + keeper.function + "()",
                       "DROP TRIGGER IF EXISTS " + keeper.trigger + " ON " + table));
}

Rewriter::Treated Rewriter::rename(const Action& action, const JudgedAction& judged) {
  const std::string table = table_of(action);
  if (is_pre(judged)) {  // a column that is new here
    if (!apart_.contains(apart_key(action.object, action.part))) return std::nullopt;
    return refuse("SPLIT_REFUSED",
                  "renames " + described(action) + ", which this migration adds; add it as " + action.new_name);
  }
  if (action.part.empty()) {
    const std::string renamed = name_beside(action, action.new_name);
    if (!options_.bridge_renames) {
      return refuse("SPLIT_REFUSED",
                    "renames " + describe(action.object) + " to " + action.new_name +
                        ": old code knows only the old name, new code only the new one. Recipe: keep the name and "
                        "change only what the code calls it; or let both names work for a release: --bridge-renames "
                        "renames it and puts a view under the old name, which the post-deploy half drops");
    }
    Pieces pieces;
    pieces.push_back(pre(0, statement_));
    pieces.back().text.clear();
    pieces.back().principal = true;
    pieces.push_back(pre(0, "CREATE VIEW " + table + " AS SELECT * FROM " + renamed, "DROP VIEW IF EXISTS " + table));
    pieces.push_back(pre(0, granting(no_more_open(table, renamed) +
                                     granted_alike("pg_class, aclexplode(relacl) AS acl WHERE pg_class.oid = " +
                                                       as_sql_text(renamed) + "::regclass AND acl.grantee <> relowner",
                                                   "ON " + table))));
    pieces.push_back(post(0, "DROP VIEW " + table, "CREATE VIEW " + table + " AS SELECT * FROM " + renamed));
    notes_.push_back(place_ +
                     ": the view under the old name passes reads and writes on; LOCK TABLE, "
                     "TRUNCATE and COPY ... FROM through the old name do not work as on a table");
    return pieces;
  }

  if (!options_.bridge_renames) {
    return refuse("SPLIT_REFUSED",
                  "renames " + described(action) + " to " + action.new_name +
                      ": old code knows only the old name, new code only the new one. Recipe (expand, contract): add "
                      "the new column, let the code write both and read the new one, and drop the old one a release "
                      "later; or let the database keep both equal for a release: --bridge-renames adds the new column "
                      "with a trigger, and the post-deploy half drops both and renames");
  }
  const KnownColumn* known = schema_.column(action.object, action.part);
  if (known == nullptr || known->type.empty()) {
    return refuse("SPLIT_REFUSED",
                  "renames " + described(action) +
                      ", whose type is not known from the migrations before it, and the bridge needs it; give "
                      "--database, whose catalogue says it");
  }
  const std::string old_name = sql_name(action.part);
  const std::string new_name = sql_name(action.new_name);
  const std::string plain = made_name({"syzygy", action.object.name, action.new_name, "sync"});
  const std::string function = name_beside(action, plain);
  const std::string trigger = sql_name(plain);
  const std::string body = fmt::format(
      R"(  IF TG_OP = 'INSERT' THEN
    IF NEW.{1} IS NOT NULL THEN NEW.{0} := NEW.{1}; ELSE NEW.{1} := NEW.{0}; END IF;
  ELSIF NEW.{1} IS DISTINCT FROM OLD.{1} THEN
    NEW.{0} := NEW.{1};
  ELSE
    NEW.{1} := NEW.{0};
  END IF;
)",
      old_name, new_name);
  Pieces pieces;
  append_kept_column(pieces, table, new_name + " " + known->type, new_name, {trigger, function, body});
  pieces.push_back(pre(0, granting(column_granted_alike(table, action.part, new_name))));
  std::string again;  // both names work again, once what the author wrote has renamed it back
  for (const Piece& one : pieces) again += one.text + ";\n";
  pieces.push_back(outside(pre(1, backfill_sql({table, new_name + " = " + old_name,
                                                new_name + " IS DISTINCT FROM " + old_name, Filled::kByTrigger}))));
  // The old column keeps its constraints, indexes, default and grants: it is the one that stays.
  pieces.push_back(post(0, "DROP TRIGGER " + trigger + " ON " + table,
                        again + "UPDATE " + table + " SET " + new_name + " = " + old_name));
  pieces.back().down_last = true;
  pieces.push_back(post(0, "DROP FUNCTION " + function + "()"));
  pieces.push_back(post(0, "ALTER TABLE " + table + " DROP COLUMN " + new_name));
  Piece last = principal(post(0, {}));
  pieces.push_back(std::move(last));
  notes_.push_back(place_ + ": until the post-deploy half " + action.new_name +
                   " has neither the constraints nor the indexes of " + action.part +
                   "; a query of new code that needs an index on it is slow until then");
  return pieces;
}

// The CHECK as the migrations before this one wrote it, and as the schema has it still.
std::optional<std::string> Rewriter::written_check(const Action& action, const std::string& constraint) const {
  const KnownConstraint* known = directory_.constraint(action.object, constraint);
  if (known == nullptr || known->check.empty()) return std::nullopt;
  const std::function<bool(const Action&)> has_it = [&](const Action& one) {
    return one.check == known->check || std::ranges::any_of(one.parts, has_it);
  };
  for (const Migration& migration : options_.earlier | std::views::reverse) {
    const auto statements = statements_of(options_.dialect, migration.up);
    if (!statements) continue;
    for (const Statement& statement : *statements) {
      if (std::ranges::none_of(read_meaning(options_.dialect, statement.text).actions, has_it)) continue;
      for (const std::string& text : checks_of(statement.text)) {
        if (has_it(read_meaning(options_.dialect, "ALTER TABLE t ADD " + text).actions.front())) return text;
      }
    }
  }
  return std::nullopt;
}

// The rows stay as they are, and may have to be read all the same.
Rewriter::Treated Rewriter::change_type_without_rewrite(const Action& action, const JudgedAction& judged,
                                                        TypeWork work) {
  const KnownColumn* known = schema_.column(action.object, action.part);
  const TypeChange change = type_change(schema_, known->type, action.type);
  const bool told = judged.judgement.verdict != Verdict::kAmbiguous;
  const std::string changes = "changes the type of " + described(action);
  if (work == TypeWork::kNone) {
    if (told || !change.alike || command_count(statement_) > 1) return std::nullopt;
    Piece same;  // only the catalogue knows the old type: the file has to say the stage
    same.stage = change.narrows ? Stage::kPostDeploy : Stage::kPreDeploy;
    same.needs_marker = true;
    return Pieces{std::move(same)};
  }
  if (work == TypeWork::kPartitions) {
    return refuse(
        "SPLIT_REFUSED",
        changes +
            ", for which PostgreSQL reads its partitions while everything waits. Recipe: drop the indexes and CHECKs "
            "on it in a migration before it, and make them again behind it, partition by partition");
  }
  if (work != TypeWork::kChecks) {
    return refuse("SPLIT_REFUSED",
                  changes +
                      ", for which PostgreSQL builds its indexes anew while everything waits. Recipe: drop them in a "
                      "migration before it (DROP INDEX CONCURRENTLY), and build them again in one behind it (CREATE "
                      "INDEX CONCURRENTLY)");
  }
  std::optional<Stage> stage = options_.unclear;
  if (told) stage = is_pre(judged) ? Stage::kPreDeploy : Stage::kPostDeploy;
  if (!told && change.alike) stage = change.narrows ? Stage::kPostDeploy : Stage::kPreDeploy;
  if (!stage) {
    return refuse("SPLIT_STAGE_NEEDED", "\"" + excerpt(options_.dialect, statement_, 60) + "\" " +
                                            judged.judgement.why +
                                            ". Say its stage: --stage pre_deploy or --stage post_deploy");
  }
  auto changed = as_written(*stage, action);
  if (!changed) return not_taken_apart();
  // Added again in the same transaction, a CHECK holds for whatever is written at any time; what was there has kept it.
  const std::string table = "ALTER TABLE " + table_of(action);
  const bool later = *stage == Stage::kPreDeploy && options_.stages.new_constraint == Stage::kPostDeploy;
  Pieces pieces;
  Pieces added;
  Pieces validated;
  Action on_it;
  on_it.object = action.object;
  on_it.columns = {action.part};
  for (const KnownConstraint* check : schema_.lived_with(on_it)) {
    if (schema_.constraint(action.object, check->name) != check) continue;  // it is gone already
    if (check->kind != ConstraintKind::kCheck || !check->valid) continue;
    const std::string name = sql_name(check->name);
    const auto written = written_check(action, check->name);
    if (!written) {
      return refuse(
          "SPLIT_REFUSED",
          changes + ", for which PostgreSQL checks " + check->name +
              " for every row again while everything waits, and what that says is not known from the "
              "migrations before it. Recipe: in one migration drop it, change the type, and add it again with "
              "NOT VALID; then VALIDATE CONSTRAINT in a migration of its own");
    }
    pieces.push_back(piece(*stage, 0, table + " DROP CONSTRAINT " + name));
    added.push_back(piece(*stage, 0, table + " ADD CONSTRAINT " + name + " " + *written + " NOT VALID"));
    validated.push_back(
        piece(later ? Stage::kPostDeploy : *stage, later ? 0 : 1, table + " VALIDATE CONSTRAINT " + name));
  }
  if (pieces.empty()) return std::nullopt;  // new here, and so validated behind it
  pieces.push_back(std::move(*changed));
  std::ranges::move(added, std::back_inserter(pieces));
  std::ranges::move(validated, std::back_inserter(pieces));
  return pieces;
}

Rewriter::Treated Rewriter::change_type(const Action& action, const JudgedAction& judged) {
  const KnownTable* known_table = schema_.table(action.object);
  const KnownColumn* known = schema_.column(action.object, action.part);
  const TypeWork work = type_work(schema_, action, utc_);
  if (known != nullptr && work != TypeWork::kRewrite) return change_type_without_rewrite(action, judged, work);
  std::string tied;
  if (known_table != nullptr) {
    for (const auto& [name, constraint] : known_table->constraints) {
      if (std::ranges::find(constraint.columns, action.part) == constraint.columns.end()) continue;
      tied += (tied.empty() ? "constraint " : ", constraint ") + name;
    }
  }
  if (!tied.empty()) {
    return refuse(
        "SPLIT_REFUSED",
        "changes the type of " + described(action) + ", which rewrites the table, and " + tied +
            " depends on it, which a new column would not have. Recipe: drop what depends on it in a release "
            "before, split the change of type, and create it anew afterwards; for a key: a new column beside "
            "it, filled by a trigger, with a unique index CONCURRENTLY, that becomes the key (ADD PRIMARY KEY "
            "USING INDEX) when all code uses it");
  }
  const auto type = type_of(statement_, action.position);
  if (!type) return not_taken_apart();
  const std::string table = table_of(action);
  const std::string column = sql_name(action.part);
  const std::string plain_new = made_name({action.part, "syzygy_new"});
  const std::string fresh = sql_name(plain_new);
  const std::string plain = made_name({"syzygy", action.object.name, action.part, "sync"});
  const std::string function = name_beside(action, plain);
  const std::string trigger = sql_name(plain);
  const auto with = using_of(statement_, action.position);
  const std::string converted = with ? *with : column + "::" + *type;
  // The row under the table's own name, so that what USING says means the same.
  const std::string body = "  NEW." + fresh + " := (SELECT " + converted + " FROM (SELECT NEW.*) AS " +
                           sql_name(action.object.name) + ");\n";
  Pieces pieces;
  // What would go with the old column is looked for where it costs nothing yet.
  pieces.push_back(pre(0, fmt::format(R"(DO $syzygy$
DECLARE
  tied text;
BEGIN
  SELECT pg_describe_object(d.classid, d.objid, d.objsubid) INTO tied
    FROM pg_attribute AS a JOIN pg_depend AS d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = a.attrelid AND d.refobjsubid = a.attnum
      LEFT JOIN pg_attrdef AS its ON its.adrelid = a.attrelid AND its.adnum = a.attnum
    WHERE a.attrelid = {0}::regclass AND a.attname = {1} AND NOT (d.classid = 'pg_attrdef'::regclass AND d.objid IS NOT DISTINCT FROM its.oid)
    LIMIT 1;
  IF tied IS NOT NULL THEN
    RAISE EXCEPTION '% depends on column % of %, and would be lost with it', tied, {1}, {0}
      USING HINT = 'Drop it in a release before, and create it anew after the change of type.';
  END IF;
END
$syzygy$)",
                                      as_sql_text(table), as_sql_text(action.part))));
  const std::size_t kept = pieces.size();
  append_kept_column(pieces, table, fresh + " " + *type, fresh, {trigger, function, body});
  std::string again;  // on the way back, once what the author wrote has changed the type back
  for (std::size_t i = kept; i < pieces.size(); ++i) again += pieces[i].text + ";\n";
  pieces.push_back(
      outside(pre(1, backfill_sql({table, fresh + " = " + converted, fresh + " IS NULL AND " + column + " IS NOT NULL",
                                   Filled::kByTrigger}))));
  std::size_t step = 0;
  const bool not_null = known == nullptr ? false : known->not_null;
  if (not_null) {
    Action of_new = action;
    of_new.part = plain_new;
    append_not_null(pieces, Stage::kPostDeploy, 0, of_new);
    for (Piece& one : pieces) one.principal = false;
    step = 2;
  }
  // What the old column has besides its values.
  pieces.push_back(post(
      step, fmt::format(R"(DO $syzygy$
DECLARE
  expression text;
  said text;
  given record;
BEGIN
  SELECT pg_get_expr(adbin, adrelid), col_description(attrelid, attnum) INTO expression, said
    FROM pg_attribute LEFT JOIN pg_attrdef ON attrelid = adrelid AND attnum = adnum
    WHERE attrelid = {}::regclass AND attname = {};
  IF expression IS NOT NULL THEN
    EXECUTE format('ALTER TABLE {} ALTER COLUMN {} SET DEFAULT (%s)::{}', expression);
  END IF;
  IF said IS NOT NULL THEN
    EXECUTE format('COMMENT ON COLUMN {}.{} IS %L', said);
  END IF;
{}END
$syzygy$)",
                        as_sql_text(table), as_sql_text(action.part), doubled(table), doubled(fresh), doubled(*type),
                        doubled(table), doubled(fresh), column_granted_alike(table, action.part, fresh))));
  pieces.push_back(post(step, "DROP TRIGGER " + trigger + " ON " + table,
                        again + "UPDATE " + table + " SET " + fresh + " = " + converted));
  pieces.back().down_last = true;
  pieces.push_back(post(step, "DROP FUNCTION " + function + "()"));
  pieces.push_back(principal(post(step, "ALTER TABLE " + table + " DROP COLUMN " + column)));
  pieces.push_back(post(step, "ALTER TABLE " + table + " RENAME COLUMN " + fresh + " TO " + column));
  if (known == nullptr) {
    notes_.push_back(place_ + ": nothing is known of " + described(action) +
                     ": if it is NOT NULL, the new one will not be (give --database, whose catalogue says it)");
  }
  notes_.push_back(place_ +
                   ": the column stands last in the table afterwards, what ALTER COLUMN ... SET (STATISTICS, "
                   "STORAGE) gave it is not carried over, and until the post-deploy half it takes only what the old "
                   "type takes");
  return pieces;
}

}  // namespace syzygy
