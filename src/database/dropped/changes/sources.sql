-- Part of entries.sql: finds what has become of the columns that the migration changed or read.
--
-- A column that was widened, or dropped and brought back, has an heir. The entries and layouts are rewritten as if it had always been that one.
-- _lost has the columns and tables that are gone, and _derived the written columns whose values may have come from one of them.
-- _named has the columns that the migration's statements name, and _changed_sources the newer logs that have changed a source.
declare
  renewal record;
  has_reads boolean;
  descriptions jsonb[] := array(
    select substr(obj_description(log::regclass, 'pg_class'), length('syzygy:copy 1 ') + 1)::jsonb from jsonb_array_elements_text(request -> 'logs') log);
begin
  -- The copies that have been taken since. The number 0 is a whole table.
  create unlogged table {work}_losses as
  select * from jsonb_to_recordset(request -> 'losses')
    listed (relation oid, number int, name text, table_sql text, object text, copy text, loss text, is_restored boolean);

  -- See "note reads". Earlier versions did not record them.
  create unlogged table {work}_reads as
  select dense_rank() over (order by statement::text) as statement, statement -> 'feeds' = 'true' as feeds,
    statement -> 'is_opaque' = 'true' as is_opaque, statement is null as is_unknown, named.*
  from unnest(descriptions) about
    left join jsonb_array_elements(about -> 'reads') statement on true
    left join jsonb_to_recordset(statement -> 'columns') named (relation oid, schema text, "table" text, number int, name text, type text, is_read boolean)
      on true;
  has_reads := not exists (select from {work}_reads where is_unknown);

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

  -- A conversion keeps the information, unless the migration has changed the column, whose old values cannot return then.
  -- The rename of `split` gives the name of its helper column to an older one.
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

  -- A gap loses a source too: a table's deleted rows, or a column that one statement reads and another overwrites.
  insert into {work}_lost (source, relation, number, object, is_unkept)
  select (select count(*) from {work}_lost) + row_number() over (order by relation, number), relation, number, object, true from (
    select relation, 0, concat_ws('.', nullif(schema, 'public'), "table")
    from unnest(descriptions) about, jsonb_object_keys(about -> 'unkept_deletes') id
      join (select relation, schema, "table" from {work}_heirs where heir <> relation
            union select c.oid, nspname, relname from pg_class c join pg_namespace n on n.oid = relnamespace) tables on relation = id::oid
    union select relation, number, table_name || '.' || name from {work}_reads, concat_ws('.', nullif(schema, 'public'), "table") table_name
    where table_name in (select gap ->> 'table' from unnest(descriptions) about, jsonb_array_elements(about -> 'gaps') gap)
    group by 1, 2, 3 having bool_or(is_read) and not bool_and(is_read)) unkept (relation, number, object);

  -- What a newer log has overwritten or deleted is traced in the same way, but is no obstacle.
  create unlogged table {work}_suspects as select source, relation, number, is_unkept as is_of_rows, null::text as log from {work}_lost;
  for newer in select * from {work}_newer_logs loop
    execute format($suspects$insert into {work}_suspects
      select distinct null::int, relation, case op when 'D' then 0 else cells[i]::int end, true, $1
      from (select change.* from %s chunk cross join lateral (%s) change where chunk.entries ~ $2 offset 0) entry,
        generate_series(1, case op when 'D' then 1 when 'U' then cardinality(cells) - 2 end, 3) i
      where op = 'D' or cells[i + 1] is distinct from cells[i + 2]$suspects$, newer.log, $changes${logged changes}$changes$)
    using newer.name, (
      select format('%s[[]"[UD]",(%s),', chr(10), string_agg(distinct case when is_unknown or is_opaque then '[0-9]+' else relation::text end, '|'))
      from {work}_reads);
  end loop;

  -- A statement's text says what its values may come from. Where it does not, a value that all rows got is taken for a constant.
  -- Every UPDATE names its own table, so the text does not say whether it has read other rows of it.
  create unlogged table {work}_derived as
  with written as (
    select relation, key::int as number, min(value::text) <> max(value::text) or count(*) = 1 as varies
    from {work}_entries, jsonb_each(after) where exists (select from {work}_suspects) and before -> key is distinct from value
    group by 1, 2 having bool_or(value <> 'null')),
  explained as (
    select *, array(select statement from {work}_reads r where (r.relation, r.number) = (written.relation, written.number)) as naming from written)
  select distinct coalesce(heir, w.relation) as relation, coalesce(attnum, w.number)::text as number, source, log, lost.relation as origin
  from explained w join {work}_suspects lost on (lost.relation, lost.number) <> (w.relation, w.number)
      and (varies or not is_of_rows or (lost.relation, lost.number) <> (w.relation, 0))
    left join {work}_heirs h on (h.relation, h.number) = (w.relation, w.number) and is_inherited
  where varies and (not has_reads or naming = '{}' and lost.relation in (select relation from {work}_periods)) or exists (
    select from {work}_reads r where (statement = any (naming) or feeds and naming <> '{}' or varies and naming = '{}')
      and (is_read and r.relation = lost.relation and lost.number in (0, r.number) or is_opaque and varies));

  with kept as (delete from {work}_derived where log is not null returning log, origin)
  insert into {work}_changed_sources select log, string_agg(distinct concat_ws('.', nullif(nspname, 'public'), relname), ', ')
  from kept join pg_class c on c.oid = origin join pg_namespace n on n.oid = relnamespace group by log;

  -- An heir takes the place of a helper column that had its number. In a restored table, a column without one gets a number that none has.
  for renewal in
    select first_id, end_id, period.relation, heir, jsonb_object_agg(number, case when is_inherited then attnum else 2000 + number end)
        filter (where is_inherited and not is_itself or heir <> period.relation) as numbers,
      jsonb_object_agg(number, live_type) filter (where is_inherited and type <> live_type) as types
    from {work}_periods period join {work}_heirs h on h.relation = period.relation and layout -> 'columns' -> number::text = jsonb_build_array(name, type)
      and (layout ->> 'schema', layout ->> 'table') = (schema, "table")
    where heir <> period.relation or is_inherited and (not is_itself or type <> live_type)
    group by 1, 2, 3, 4
  loop
    update {work}_entries set relation = renewal.heir, part = case part when relation then renewal.heir else part end, (before, after) = (
      select jsonb_object_agg(number, cell) filter (where side = 1), jsonb_object_agg(number, cell) filter (where side = 2)
      from unnest(array[before, after]) with ordinality sides (cells, side), jsonb_each_text(cells), lateral (
        select coalesce(renewal.numbers ->> key, key), case
          when renewal.types ->> key = 'double precision' then value::real::float8::text
          when renewal.types ->> key ~ '^numeric[(].*[)]$' then round(value::numeric, substring(renewal.types ->> key from ',(-?\d+)')::int)::text
          else value end) renewed (number, cell)
      where renewal.numbers ? key or not exists (select from jsonb_each_text(renewal.numbers) taken where taken.value = number))
    where relation = renewal.relation and id >= renewal.first_id and id < renewal.end_id
      and (renewal.numbers is not null or renewal.types::text ~ 'numeric[(]|double precision');
    update {work}_periods set relation = renewal.heir, layout = layout || jsonb_build_object(
      'key', (select jsonb_agg(coalesce(renewal.numbers -> number::text, number)) from jsonb_path_query(layout, '$.key[*] ? (@ != null)') number),
      'columns', (
        select jsonb_object_agg(coalesce(renewal.numbers ->> number, number), array[about ->> 0, coalesce(renewal.types ->> number, about ->> 1)]
          order by renewal.numbers ? number)
        from jsonb_each(layout -> 'columns') listed (number, about)))
    where relation = renewal.relation and first_id = renewal.first_id;
  end loop;
  drop table {work}_losses, {work}_reads, {work}_heirs, {work}_suspects;
end
