-- Part of entries.sql: finds the columns that may hold the last copy of a value, because the source of that value is gone.
--
-- A restore only overwrites values that its log has, and then restarts the log's retention. So a source that these rules miss costs no data, but
-- takes values out of the application's tables. A source that they suspect wrongly makes the restore skip rows (`source_dropped`).
-- moves.sql has the rules for a source that still exists.
--
-- A column or a table is lost (_lost) in these cases. The number 0 stands for a table's rows.
--
--   1. It was dropped, emptied or replaced, by this migration or since, and has not been restored.
--        ALTER TABLE pings DROP body;    TRUNCATE prices;
--   2. The migration changed it, and it has since been converted to a type that the old values may not fit.
--        UPDATE pings SET n = 0;    and later    ALTER TABLE pings ALTER n TYPE boolean USING n > 0;
--   3. The migration deleted its rows in a gap, or read it in one statement and overwrote it in a gap in another.
--        UPDATE pings SET n = amount FROM prices ...;    DELETE FROM prices;    if a price was too large to keep
--
-- A column to which the migration gave values other than NULL is derived (_derived) from a lost source in these cases. Its values vary unless several
-- rows all got the same one, which is taken for a constant.
--
--   4. A statement that names the column reads the source, also in a condition, a view or a function.
--        UPDATE pings SET raw = convert_to(body, 'UTF8');    UPDATE pings SET n = 0 WHERE body = '';
--   5. A statement names the column, and another one that can pass values on reads the source.
--        CREATE TEMP TABLE staged AS SELECT * FROM prices;    UPDATE pings SET n = amount FROM staged ...;
--   6. Its values vary, and such a statement may read what it does not name. Every lost source counts then.
--        UPDATE pings SET doc = to_jsonb(pings);    EXECUTE format(...);
--   7. Its values vary, and no statement names it. Every source that is read counts then, and any in a table that the migration changed.
--        UPDATE pings SET state = 'done';    if a trigger copies `body` to `raw`
--   8. Its values vary, and the log has no reads, as for Python code that could not be followed, or from version 0.6.0. Every lost source counts.
--
-- No column is derived from itself. Every UPDATE names its own table, so a column is derived from other rows of that table only if its values vary.
--
-- Rules 4 to 8 also trace two kinds of source that are not lost, for moves.sql: what a newer log has erased, and what was dropped and restored.
-- The results are in _traced, with the name of that log or copy.
declare
  has_reads boolean := not exists (select from {work}_reads where is_unknown);
begin
  -- Rules 1 and 2. The rename of `split` gives the name of its helper column to an older one.
  create unlogged table {work}_lost as
  with lost (relation, number, object, is_present, addition) as (
    select relation, case when heir is null then 0 else number end,
      concat_ws('.', nullif(schema, 'public'), "table", case when heir is not null then name end), attnum is not null,
      case when was_emptied and attnum is null and heir is not null then format('ALTER TABLE %s ADD COLUMN %I %s;', heir::regclass, name, type) end
    from {work}_heirs
    where heir is null or number > 0 and not is_inherited and name !~ '_syzygy_(new|state)$' and (attnum < number) is not true
      and (was_changed or is_itself is not true and loss is distinct from 'convert')
    union all
    select relation, number, object, case when number = 0 then to_regclass(table_sql) is not null
      else exists (select from pg_attribute where attrelid = relation and attname = name) end, null
    from {work}_losses where loss in ('drop', 'truncate') and not is_restored)
  select (row_number() over (order by relation, number))::int as source, *, false as is_unkept from (
    select distinct on (relation, number) relation, number, coalesce(l.object, lost.object) as object, copy, is_present, addition
    from lost left join (select * from {work}_losses where loss in ('drop', 'truncate') and not is_restored) l using (relation, number)
    order by relation, number) distinct_losses;

  -- Rule 3.
  insert into {work}_lost (source, relation, number, object, is_unkept)
  select (select count(*) from {work}_lost) + row_number() over (order by relation, number), relation, number, object, true from (
    select relation, 0, concat_ws('.', nullif(schema, 'public'), "table")
    from unnest(descriptions) about, jsonb_object_keys(about -> 'unkept_deletes') id
      join (select relation, schema, "table" from {work}_heirs where heir <> relation
            union select c.oid, nspname, relname from pg_class c join pg_namespace n on n.oid = relnamespace) tables on relation = id::oid
    union select relation, number, table_name || '.' || name from {work}_reads, concat_ws('.', nullif(schema, 'public'), "table") table_name
    where table_name in (select gap ->> 'table' from unnest(descriptions) about, jsonb_array_elements(about -> 'gaps') gap)
    group by 1, 2, 3 having bool_or(is_read) and not bool_and(is_read)) unkept (relation, number, object);

  -- The columns that the migration has changed. `first_filled` is the first entry that gave one a value other than NULL, and `last_erased` the last that
  -- replaced such a value.
  create unlogged table {work}_written as
  select relation, key::int as number, min(id) filter (where value <> 'null') as first_filled, max(id) filter (where before ->> key is not null) as last_erased,
    min(value::text collate "C") <> max(value::text collate "C") or count(*) = 1 as varies
  from {work}_entries, jsonb_each(after) where before -> key is distinct from value group by 1, 2;

  create unlogged table {work}_traced as
  with suspects (source, copy, relation, number, is_of_rows) as (
    select source, null, relation, number, is_unkept from {work}_lost
    union select null, log, relation, unnest(erased), true from {work}_later
    union select null, copy, relation, number, false from {work}_losses where loss in ('drop', 'truncate') and is_restored),
  filled as (
    select *, array(select statement from {work}_reads r where (r.relation, r.number) = (written.relation, written.number)) as naming
    from {work}_written written where first_filled is not null)
  select w.relation, w.number, source, copy, suspect.relation as source_relation, suspect.number as source_number
  from filled w join suspects suspect on (suspect.relation, suspect.number) <> (w.relation, w.number)
    and (varies or not is_of_rows or (suspect.relation, suspect.number) <> (w.relation, 0))
  where varies and not has_reads  -- rule 8
    or varies and naming = '{}' and suspect.relation in (select relation from {work}_periods)  -- rule 7
    or exists (
      select from {work}_reads r
      where (statement = any (naming) or feeds and naming <> '{}' or varies and naming = '{}')  -- rules 4, 5 and 7
        and (is_read and r.relation = suspect.relation and suspect.number in (0, r.number) or is_opaque and varies));  -- or rule 6

  create unlogged table {work}_derived as
  select distinct coalesce(heir, traced.relation) as relation, coalesce(attnum, traced.number)::text as number, source
  from {work}_traced traced left join {work}_heirs h on (h.relation, h.number) = (traced.relation, traced.number) and is_inherited
  where source is not null;
end
