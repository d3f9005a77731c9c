-- Part of entries.sql: finds the moves (_moves). A move is a column that the migration filled from a source whose old values have been erased
-- since. Overwriting that column is only harmless if the source returns, which holds.sql checks. sources.sql has the sources that are gone.
--
-- A source is a column, or a table's rows, which have the number 0. `copy` says what has erased it:
--
--   NULL          This migration.       UPDATE badges SET phone = tel FROM guests ...;    UPDATE guests SET tel = NULL;
--   a newer log   A later migration.    The same statements, in two migrations.
--   another copy  A drop, whose restore has left rows or values out.
--
-- A move that `is_shown` makes a restore refuse, so these rules are narrower than those of sources.sql. The recorded reads show one in these cases:
--
--   1. The source is in the column's own assignment, or in that statement's FROM or WHERE.
--        UPDATE guests SET phone = prefs ->> 'tel', prefs = prefs - 'tel';    but not    UPDATE guests SET n = n * 10, name = upper(name);
--   2. The assignments are not recorded, but a statement names the column and reads the source. If it also reads the column, the values must vary.
--        WITH gone AS (DELETE FROM cards RETURNING *) UPDATE guests SET phone = tel FROM gone ...;
--   3. The column's values vary, and a statement that can pass values on reads the source.
--        CREATE TEMP TABLE staged AS TABLE cards;    UPDATE guests SET phone = tel FROM staged ...;
--   4. The column's values vary, and such a statement may read the whole rows of the source's table.
--        UPDATE badges SET doc = to_jsonb(guests) FROM guests ...;
--   5. sources.sql has traced the column to a source that was dropped and restored. That stopped the restore until then, too.
--
-- There are three exceptions:
--
--   6. Within one table, a move `is_in_row`. It also crosses rows only if the values vary, and the statement reads the table a second time.
--        UPDATE guests SET phone = twin.phone FROM guests twin ...;    DELETE FROM guests WHERE ...;
--   7. A foreign key takes no value from its parent's deleted rows. A row whose old parent is missing is skipped anyway.
--        UPDATE posts SET author = ... FROM users ...;    DELETE FROM users WHERE ...;
--   8. A statement that ran after the source was erased has only read its new values.
--        DELETE FROM comments WHERE ...;    UPDATE posts SET n = (SELECT count(*) FROM comments ...);
--
-- The words of a Python function show no move. If sources.sql traces such a column to what a newer log has erased, the restore only names that log.
declare
  returned record;
  missing_rows bigint;
begin
  -- A statement may name a partition, whose changes are logged as those of its root.
  update {work}_reads named set relation = pg_partition_root(relation),
    number = coalesce((select attnum from pg_attribute where attrelid = pg_partition_root(named.relation) and attname = named.name), 0)
  where pg_partition_root(relation) <> relation and (number = 0 or name in (select attname from pg_attribute where attrelid = named.relation));

  create unlogged table {work}_shown as
  with erased (relation, number, copy, last_erased) as (
    select relation, number, null, last_erased from {work}_written where last_erased is not null
    union select relation, 0, null, max(id) from {work}_entries where op = 'D' group by relation
    union select relation, unnest(erased), log, null from {work}_later),
  -- A statement whose assignments lack the column only reads it, unless it writes through a view or a function.
  writers as (
    select named.*, first_filled, varies, coalesce(inputs ? "table", false) as reads_own_table
    from {work}_written join {work}_reads named using (relation, number)
    where first_filled is not null and not is_code and (inputs is not null or not has_inputs or not exists (
      select from {work}_reads other where (other.relation, other.number) = (named.relation, named.number) and (inputs is not null or not has_inputs))))
  select distinct w.relation, w.number, source.relation as source_relation, source.number as source_number, copy, is_in_row
  from writers w
    join {work}_reads r on r.is_read and (r.statement = w.statement or r.feeds and varies and w.has_from is not false)
    join erased source on source.relation = r.relation and (r.number = 0 and r.is_opaque and varies  -- rule 4
      or source.number = r.number and case
        when r.statement <> w.statement then true  -- rule 3
        when w.inputs is not null then w.inputs ? coalesce(r.name, r."table")  -- rule 1
        else varies or not w.is_read end)  -- rule 2
    cross join unnest(array[true, false]) is_in_row
  where case  -- rule 6
      when source.relation <> w.relation then not is_in_row
      when is_in_row then source.number not in (0, w.number)
      when source.number = 0 then varies and (reads_own_table or r.feeds)
      else varies and reads_own_table and (copy is null or source.number <> w.number) end
    and not (source.number = 0 and exists (  -- rule 7
      select from pg_constraint where conrelid = w.relation and confrelid = source.relation and w.number = any (conkey)))
    -- Rule 8. One UPDATE can move values between the rows of its table, in any order.
    and (last_erased < first_filled and not r.feeds and (is_in_row or source.relation <> w.relation or source.number = 0)) is not true;

  -- The numbers become those of the heirs, as in renumber.sql. A source without one is lost.
  insert into {work}_moves
  with pairs as (
    select *, true as is_shown from {work}_shown
    union all
    select relation, number, source_relation, source_number, copy, false, is_restored  -- rule 5
    from {work}_traced traced cross join lateral (select copy in (select copy from {work}_losses)) kind (is_restored)
    where copy is not null and case when is_restored then (source_relation, source_number) <> (relation, 0)
      else (relation, number, source_relation, source_number) not in (select relation, number, source_relation, source_number from {work}_shown)
        and not exists (select from {work}_reads r where (r.relation, r.number) = (traced.relation, traced.number) and inputs is not null and not is_opaque)
    end),
  columns as materialized (
    select logged.*, c.oid as live_relation, coalesce(attnum, 0)::text as live_number, concat_ws('.', nullif(nspname, 'public'), relname, attname) as object
    from (select relation, number from pairs union select source_relation, source_number from pairs) logged
      join pg_class c on c.oid = coalesce((select min(heir) from {work}_heirs h where h.relation = logged.relation), relation)
      join pg_namespace n on n.oid = relnamespace
      left join pg_attribute on attrelid = c.oid and not attisdropped
        and attnum = coalesce(
          (select min(h.attnum) from {work}_heirs h where (h.relation, h.number) = (logged.relation, logged.number) and is_inherited), number)
    where number = 0 or attnum is not null)
  select filled.live_relation, filled.live_number, filled.object, source.live_relation, source.live_number, source.object, source_number,
    copy, is_in_row, is_shown, (
      select count(*) from {work}_later later
      where log = pairs.copy and later.relation = source_relation and source_number = any (erased) and not is_in_row)
  from pairs join columns filled using (relation, number) join columns source on (source.relation, source.number) = (source_relation, source_number);

  -- What a restored copy lacks is counted in the table, so that it does not matter which version has restored it. A value whose row the application has
  -- deleted does not count. Neither does a table that the restore of a log has written since, because that differs from the copy on purpose.
  for returned in
    select copy, number, name, copy_sql, live, string_agg(format('%I::text collate "C"', part), ', ') as identity
    from (select distinct l.*, source_relation::regclass as live from {work}_losses l join {work}_moves using (copy) where l.number = logged_number) restored,
      unnest(identity) part
    where not exists (select from {work}_entries where relation = restored.relation and op = 'U' and earlier in {due})
      and not exists (select from {work}_later where relation = restored.relation and before is not null and is_written)
    group by copy, number, name, copy_sql, live
  loop
    begin
      execute format(case when returned.number = 0
          then 'select /* syzygy */ count(*) from (select %1$s from %2$s except all select %1$s from %3$s) missing'
          else 'select /* syzygy */ count(*) from (select array[%1$s], %4$I::text collate "C" from %2$s) kept (key, value)
            join (select array[%1$s], %4$I::text collate "C" from %3$s) live (key, value) using (key)
            where kept.value is not null and kept.value is distinct from live.value'
        end, returned.identity, returned.copy_sql, returned.live, returned.name) into missing_rows;
      update {work}_moves set missing = missing_rows where (copy, logged_number) = (returned.copy, returned.number);
    exception when undefined_column or undefined_table or insufficient_privilege then
      null;  -- renamed since, purged just now, or another role's
    end;
  end loop;
  delete from {work}_moves where copy is not null and not is_in_row and missing = 0;
  drop table {work}_shown;
end
