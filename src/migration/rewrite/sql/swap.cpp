#include "migration/rewrite/sql/swap.h"

#include <fmt/format.h>

#include "base/join.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

// The variable syzygy_plan holds what the swap has read. This adds the columns of a query's only row to it.
std::string add_to_plan(const std::string& query) {
  return fmt::format("  SELECT syzygy_plan || to_jsonb(result) INTO syzygy_plan FROM (\n    {}\n  ) AS result;\n",
                     query);
}

// A query on `col` for the statements that move the name of the column's NOT NULL to the copy. A partition that also
// declares NOT NULL itself keeps that name when its parent drops it, and can release it only afterwards. Other
// tables have the shorter query, because it is in the checksums of stored steps; see preconditions.cpp.
std::string move_not_null_name(const Swap& swap, const Preconditions& preconditions) {
  constexpr std::string_view kOfTable =
      R"(SELECT format('ALTER TABLE %s DROP CONSTRAINT %2$I, ADD CONSTRAINT %2$I NOT NULL %3$I', attrelid::regclass, conname, {0})
        FROM col JOIN pg_constraint ON conrelid = attrelid AND conkey = ARRAY[attnum]
        WHERE contype = 'n' AND attrelid = {1}::regclass)";
  constexpr std::string_view kOfPartitions =
      R"(SELECT string_agg(format('ALTER TABLE %s DROP CONSTRAINT %I;', relid, conname), '' ORDER BY level)
          || string_agg(format('ALTER TABLE %s ADD CONSTRAINT %I NOT NULL %I', relid, conname, {0}), ';' ORDER BY level DESC)
        FROM col JOIN pg_constraint ON conrelid = attrelid AND conkey = ARRAY[attnum] JOIN pg_partition_tree({1}::regclass) ON relid = attrelid
        WHERE contype = 'n' AND conislocal HAVING bool_or(level = 0))";
  const std::string copy = as_sql_text(swap.copy);
  const std::string table = as_sql_text(preconditions.table_sql);
  return swap.is_partitioned ? fmt::format(kOfPartitions, copy, table) : fmt::format(kOfTable, copy, table);
}

// Plans the statements that give the copy what ALTER COLUMN ... TYPE keeps of a column, in the table and in each
// partition. The option pg_attver is the server's own version of the column.
//
// An open session keeps the plans of a PL/pgSQL function, with the old type of NEW.column, until the function changes.
// Restating its cost is such a change, and keeps all its settings.
std::string plan_attributes(const Swap& swap, const Preconditions& preconditions) {
  return add_to_plan(fmt::format(
      R"({0}
    SELECT coalesce(string_agg(statement, ';'), '') AS attributes FROM (
      SELECT format('ALTER TABLE ONLY %s ALTER COLUMN %I SET %s', attrelid::regclass, {1}, setting)
        FROM col LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum,
          unnest(ARRAY['DEFAULT ' || pg_get_expr(adbin, adrelid), 'STATISTICS ' || nullif(attstattarget, -1),
            (SELECT '(' || string_agg(one, ', ') || ')' FROM unnest(attoptions) AS one WHERE one !~ '^pg_attver=')]) AS setting
        WHERE setting IS NOT NULL
      UNION ALL SELECT format('COMMENT ON COLUMN %s.%I IS %L', attrelid::regclass, {1}, col_description(attrelid, attnum))
        FROM col WHERE col_description(attrelid, attnum) IS NOT NULL
      -- PostgreSQL 18 gives NOT NULL a name, which the old column must release first.
      UNION ALL {2}
      UNION ALL SELECT format('GRANT %s (%I) ON %s TO %s %s', privilege_type, {1}, attrelid::regclass,
          CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END)
        FROM col, aclexplode(attacl)
      UNION ALL SELECT DISTINCT format('ALTER FUNCTION %s COST %s', pg_proc.oid::regprocedure, procost)
        FROM part JOIN pg_trigger ON tgrelid = part.id JOIN pg_proc ON pg_proc.oid = tgfoid JOIN pg_language ON pg_language.oid = prolang
        WHERE lanname = 'plpgsql' AND tgname !~ '^[!~]syzygy_' AND pg_has_role(proowner, 'USAGE')
    ) AS statements (statement))",
      with_column_sql(preconditions.table_sql, preconditions.column), as_sql_text(swap.copy),
      move_not_null_name(swap, preconditions)));
}

// A WITH clause that defines dependent (name, definition, settings): the column's indexes and constraints. A definition
// omits casts, which change with the column's type. The settings are statements that restore the rest.
std::string with_dependents_sql(const Swap& swap, const Preconditions& preconditions) {
  return fmt::format(
      R"({},
    dependent AS (
      SELECT DISTINCT pg_describe_object(classid, objid, 0) AS name,
          regexp_replace(concat(pg_get_constraintdef(con.oid), pg_get_indexdef(indexrelid), indisvalid, reltablespace),
            '::("[^"]*"|[[:alnum:]_.]|[(][0-9,]+[)]|[[][]]| varying| precision| with(out)? time zone)+| NOT VALID|[()'' ]', '', 'g') AS definition,
          concat('COMMENT ON INDEX ' || indexrelid::regclass || ' IS ' || quote_literal(obj_description(indexrelid, 'pg_class')) || ';',
            'COMMENT ON CONSTRAINT ' || quote_ident(conname) || ' ON ' || conrelid::regclass
              || ' IS ' || quote_literal(obj_description(con.oid, 'pg_constraint')) || ';',
            CASE WHEN indisreplident THEN format('ALTER TABLE %s REPLICA IDENTITY USING INDEX %I;', indrelid::regclass, relname) END,
            CASE WHEN indisclustered THEN format('ALTER TABLE %s CLUSTER ON %I;', indrelid::regclass, relname) END) AS settings
        FROM col JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum
          LEFT JOIN pg_constraint AS con ON classid = 'pg_constraint'::regclass AND con.oid = objid
          LEFT JOIN pg_index ON indexrelid = CASE WHEN classid = 'pg_class'::regclass THEN objid WHEN contype IN ('p', 'u') THEN conindid END
          LEFT JOIN pg_class ON pg_class.oid = indexrelid
        WHERE indexrelid IS NOT NULL{} OR (contype <> 'n' AND conname <> {})))",
      with_column_sql(preconditions.table_sql, preconditions.column),
      swap.replaced.empty() ? "" : " AND relname NOT IN (" + join_text(swap.replaced, ", ", as_sql_text) + ")",
      as_sql_text(swap.verified_by));
}

std::string plan_dependents(const Swap& swap, const Preconditions& preconditions) {
  return add_to_plan(with_dependents_sql(swap, preconditions) + R"(
    SELECT coalesce(jsonb_object_agg(name, definition), '{}') AS definitions, coalesce(string_agg(settings, ''), '') AS settings FROM dependent)");
}

std::string compare_dependents(const Swap& swap, const Preconditions& preconditions) {
  return fmt::format(R"(  EXECUTE syzygy_settings;
  {}
  SELECT key INTO problem FROM jsonb_each_text(syzygy_plan -> 'definitions') LEFT JOIN dependent ON name = key WHERE definition IS DISTINCT FROM value;
  IF problem IS NOT NULL THEN
    RAISE EXCEPTION '%: % differs from its replacement', {}, problem
      USING HINT = 'Both columns are intact. Compare its definition with the one in these migrations, correct either, and rerun this migration.';
  END IF;
)",
                     with_dependents_sql(swap, preconditions),
                     as_sql_text("cannot drop column " + preconditions.column + " of " + preconditions.table_sql));
}

// RENAME COLUMN does not change what an index calls its own columns.
std::string rename_index_columns(const Swap& swap, const Preconditions& preconditions) {
  return fmt::format(R"(  FOR given IN
    SELECT indexrelid::regclass AS id FROM pg_index JOIN pg_attribute ON attrelid = indexrelid
      WHERE indrelid = {0}::regclass AND attname IN ({1}, {2}) GROUP BY 1 HAVING every(attname <> {2})
  LOOP
    EXECUTE format('ALTER TABLE %s RENAME COLUMN %I TO %I', given.id, {1}, {2});
  END LOOP;
)",
                     as_sql_text(preconditions.table_sql), as_sql_text(swap.copy), as_sql_text(preconditions.column));
}

std::string plan_sequences(const Preconditions& preconditions) {
  return add_to_plan(with_column_sql(preconditions.table_sql, preconditions.column) + R"(
    SELECT coalesce(jsonb_agg(owned), '[]') AS sequences FROM (
      SELECT seqrelid::regclass AS id, attrelid::regclass AS owner, attidentity, seqtypid = 'int8'::regtype AS is_wide
        FROM col JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum
          JOIN pg_sequence ON classid = 'pg_class'::regclass AND seqrelid = objid) AS owned)");
}

// An identity cannot move to another column, so it is dropped here and created again with the settings. ALTER SEQUENCE
// blocks nextval() until the commit, and raises a limit that was the old type's.
std::string move_sequence(const Swap& swap, const Preconditions& preconditions) {
  return fmt::format(R"(  FOR given IN
    SELECT * FROM jsonb_to_recordset(syzygy_plan -> 'sequences') AS (id regclass, owner regclass, attidentity text, is_wide boolean)
  LOOP
    EXECUTE format('ALTER SEQUENCE %s AS %s', given.id, CASE WHEN given.is_wide THEN 'int8' ELSE {2} END);
    IF given.attidentity = '' THEN
      EXECUTE format('ALTER SEQUENCE %s OWNED BY %s.%I', given.id, given.owner, {1});
      CONTINUE;
    END IF;
    EXECUTE format('SELECT format(''SELECT setval(%%L, %%s, %%L);'', %L, last_value, is_called) FROM %1$s', given.id) INTO problem;
    SELECT concat(syzygy_settings,
        format('ALTER TABLE %s ALTER COLUMN %I ADD GENERATED %s AS IDENTITY (SEQUENCE NAME %s START %s INCREMENT %s MINVALUE %s MAXVALUE %s CACHE %s %s);',
          given.owner, {0}, CASE given.attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END, given.id,
          seqstart, seqincrement, seqmin, seqmax, seqcache, CASE WHEN seqcycle THEN 'CYCLE' END),
        problem, format('COMMENT ON SEQUENCE %s IS %L;', given.id, obj_description(seqrelid, 'pg_class')),
        (SELECT string_agg(format('REVOKE ALL ON %s FROM %s;', given.id, CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END), '')
          FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclobjtype = 'S' AND grantee <> relowner),
        (SELECT string_agg(format('GRANT %s ON %s TO %s %s;', privilege_type, given.id,
            CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END), '')
          FROM aclexplode(relacl) WHERE grantee <> relowner))
      INTO syzygy_settings FROM pg_sequence JOIN pg_class ON oid = seqrelid WHERE seqrelid = given.id;
    EXECUTE format('ALTER TABLE %s ALTER COLUMN %I DROP IDENTITY', given.owner, {0});
  END LOOP;
)",
                     as_sql_text(preconditions.column), as_sql_text(swap.copy), as_sql_text(swap.type));
}

std::string replace_column(const Swap& swap, const Bridge& bridge, const Preconditions& preconditions) {
  const std::string alter = "ALTER TABLE " + bridge.table;
  const std::string column = sql_name(preconditions.column);
  std::string sql = "  EXECUTE syzygy_plan ->> 'attributes';\n";
  if (swap.not_null && !preconditions.not_null) {
    // SET NOT NULL would name the constraint after the copy.
    const std::string name = sql_name(servers_name({preconditions.table.name, preconditions.column, "not_null"}));
    sql += "  IF current_setting('server_version_num')::int >= 180000 THEN\n    EXECUTE format('%s', " +
           as_sql_text(alter + " ADD CONSTRAINT " + name + " NOT NULL " + bridge.column) + ");\n  END IF;\n";
  }
  if (swap.not_null) sql += alter + " ALTER COLUMN " + bridge.column + " SET NOT NULL;\n";
  return sql + alter + " DROP CONSTRAINT " + bridge.constraint + ";\n" + alter + " DROP COLUMN " + column + ";\n" +
         alter + " RENAME COLUMN " + bridge.column + " TO " + column;
}

bool has_followers(const Preconditions& preconditions) {
  return !preconditions.handled.empty() || preconditions.moves_sequence;
}

// The lock keeps indexes, constraints, defaults and triggers as they were read. It admits a new view, but then the
// server refuses to drop the column. An obstacle that an earlier swap of the transaction removes must not fail a
// preparation, so that is left to the swap itself.
std::string read_catalog_sql(const Swap& swap, const Bridge& bridge, const Preconditions& preconditions) {
  std::string tables = bridge.table;
  for (const std::string& table : swap.other_tables) tables += ", " + table;
  std::string plans = plan_attributes(swap, preconditions);
  if (has_followers(preconditions)) plans += plan_dependents(swap, preconditions);
  if (preconditions.moves_sequence) plans += plan_sequences(preconditions);
  return fmt::format(R"(DECLARE
  syzygy_prepares boolean := current_setting('{setting}', true) = 'on';
  syzygy_plan jsonb := coalesce(nullif({saved}, ''), '{{}}');
  syzygy_settings text;
BEGIN
-- Read the catalog without blocking reads or writes. syzygy migrate does this part first, before any exclusive lock.
IF syzygy_plan = '{{}}' THEN
  LOCK TABLE {tables} IN SHARE UPDATE EXCLUSIVE MODE;
  BEGIN
{guard}  EXCEPTION WHEN raise_exception THEN
    IF syzygy_prepares THEN RETURN; END IF;
    RAISE;
  END;
{plans}END IF;
IF syzygy_prepares THEN
  PERFORM {save};
  RETURN;
END IF;)",
                     fmt::arg("setting", kPrepareSwapSetting), fmt::arg("saved", bridge.read_signal()),
                     fmt::arg("tables", tables),
                     fmt::arg("guard", drop_guard_sql(preconditions, preconditions.column, swap.verified_by)),
                     fmt::arg("plans", plans), fmt::arg("save", bridge.set_signal("syzygy_plan::text")));
}

}  // namespace

std::string swap_sql(const Swap& swap, const Bridge& bridge, const Preconditions& preconditions) {
  const std::string reading = read_catalog_sql(swap, bridge, preconditions);
  std::string sql = bridge.drop_triggers() + ";\n";  // locks the table
  if (!has_followers(preconditions))
    return guarded_block(reading, sql + replace_column(swap, bridge, preconditions) + ";\nEND");

  sql += "  syzygy_settings := syzygy_plan ->> 'settings';\n";
  if (preconditions.moves_sequence) sql += move_sequence(swap, preconditions);
  for (const std::string& statement : swap.releases) sql += statement + ";\n";
  sql += replace_column(swap, bridge, preconditions) + ";\n";
  for (const std::string& statement : swap.restores) sql += statement + ";\n";
  sql += rename_index_columns(swap, preconditions);
  return guarded_block(reading, sql + compare_dependents(swap, preconditions) + "END");
}

bool is_preparable_swap(std::string_view statement) {
  return statement.contains(kPrepareSwapSetting) && is_split_block(statement);
}

bool is_preparable_guard(std::string_view statement) {
  return statement.contains(kGuardSettingPrefix) && is_preparable_swap(statement);
}

std::string restore_sequence_sql(const Preconditions& preconditions) {
  return guarded_block("", fmt::format(R"(  {}
  SELECT format('ALTER SEQUENCE %s AS %s', seqrelid::regclass, atttypid::regtype) INTO problem
    FROM col JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum
      JOIN pg_sequence ON classid = 'pg_class'::regclass AND seqrelid = objid
    WHERE atttypid IN ('int2'::regtype, 'int4'::regtype);
  EXECUTE coalesce(problem, ''))",
                                       with_column_sql(preconditions.table_sql, preconditions.column)));
}

}  // namespace syzygy::migration
