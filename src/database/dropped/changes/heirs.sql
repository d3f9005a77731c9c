-- Part of entries.sql: finds what has become of the columns that the migration changed or read.
--
-- _heirs has a row for each of them, and one with the number 0 for each table that was read. `heir` and `attnum` are the table and the column that
-- stand in its place now. `is_inherited` says that this column has its values: it is the same one, was widened, or was dropped and brought back.
-- _named has the columns that the migration's statements name.
begin
  -- The copies that have been taken since. The number 0 is a whole table.
  create unlogged table {work}_losses as
  select * from jsonb_to_recordset(request -> 'losses')
    listed (relation oid, number int, name text, table_sql text, object text, copy text, loss text, is_restored boolean,
      copy_sql text, identity text[]);

  create unlogged table {work}_heirs as
  with kept as (
    select relation, layout ->> 'schema' as schema, layout ->> 'table' as "table", number::int, about ->> 0 as name, about ->> 1 as type
    from {work}_periods, jsonb_each(layout -> 'columns') listed (number, about)
    union select relation, schema, "table", number, name, type from {work}_reads where relation is not null),
  located as materialized (
    select row_number() over () as id, kept.*, heir, loss.loss, loss.is_restored, live.attnum, live.atthasmissing,
      format_type(live.atttypid, live.atttypmod) as live_type, heir = kept.relation and live.attnum = kept.number as is_itself
    from kept cross join lateral (
        select coalesce((select oid from pg_class where oid = kept.relation and relkind in ('r', 'p')), (
          select to_regclass(table_sql)::oid from {work}_losses l where (l.relation, l.number, l.loss) = (kept.relation, 0, 'drop') and is_restored limit 1))
      ) found (heir)
      left join lateral (
        select * from {work}_losses l where (l.relation, l.number) = (kept.relation, kept.number) and l.number > 0 order by is_restored limit 1) loss on true
      left join lateral (
        select * from pg_attribute where attrelid = heir and attnum > 0 and not attisdropped
          and (heir = kept.relation and attnum = kept.number or attname = coalesce(loss.name, kept.name))
        order by attnum = kept.number desc limit 1) live on true),
  -- The rule by which keep_dropped takes no copy. It also accepts a smaller integer, which the old values may not fit.
  widened as (
    with conversions (relation, number, survivor, source, target) as (
      select id, 0, 0, case when exists (select from pg_type where typtype = 'e' and format_type(oid, null) = type) then 'enum' else type end, live_type
      from located where type <> live_type
        and (array_position('{smallint, integer, bigint}', type) > array_position('{smallint, integer, bigint}', live_type)) is not true),
    changes (relation, number, kind) as (select 0::bigint, 0, '' where false),
    families as ({type families})
    {surviving columns})
  select relation, schema, "table", number, name, type, heir, attnum, live_type, is_itself, loss, changed.*, case
      when type <> live_type and id not in (select relation from widened) then false
      when heir <> relation or is_restored and loss = 'drop' then attnum is not null
      when is_itself then type = live_type or loss is null
      -- `split` replaces a column with a newer one to widen it. No copy is kept of a column that the migration has emptied.
      else attnum > number and loss is null and (type <> live_type or was_emptied and not atthasmissing) end is true as is_inherited
  from located cross join lateral (
    select count(*) > 0, bool_and(after ->> number::text is null) filter (where op = 'U') is true from {work}_entries entry
    where (is_itself and type = live_type) is not true and entry.relation = located.relation
      and (op = 'D' and before ? number::text or before -> number::text <> after -> number::text)) changed (was_changed, was_emptied);

  create unlogged table {work}_named as select distinct heir, attnum from {work}_reads join {work}_heirs using (relation, number) where attnum is not null;
end
