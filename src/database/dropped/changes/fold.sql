-- Folds the entries of the logs into the net change of each row. It reads no table of the application. See blocks.h for the conventions.
--
-- Creates _forms, with each layout that a table had during the migration, and _nets. There, `before` and `after` map the numbers of the
-- key's columns and of the changed columns to their text. A deleted row has all of its columns, and no `after`.
-- _cascaded has the old values of each column that ON UPDATE CASCADE may bring back, _insertions the rows that the migration has added,
-- and _overlaps the rows that a newer log has too. _left lists the entries that are newly left to a trigger.
declare
  request jsonb := current_setting('syzygy.request');
  is_export boolean := request ->> 'mode' = 'export';
  reached oid[] := array(select distinct unnest(reaches) from {work}_triggers);
  sources oid[] := array(select source_relation from {work}_moves where copy is null and not is_in_row);
begin
  -- A partition numbers its columns differently from the root, which is the table that was logged.
  create unlogged table {work}_cascades as
  select distinct conrelid as child, child_number, logged.attrelid as parent, logged.attnum::text as parent_number
  from pg_constraint cross join unnest(conkey, confkey) pair (child_number, referenced_number)
    join pg_attribute referenced on referenced.attrelid = confrelid and referenced.attnum = referenced_number
    join pg_attribute logged on logged.attrelid in (confrelid, pg_partition_root(confrelid)::oid) and logged.attname = referenced.attname
  where confupdtype = 'c' and conparentid = 0;
  analyze {work}_cascades;

  -- This includes the parents that an earlier restore has returned.
  create unlogged table {work}_cascaded as
  select child, child_number, value from {work}_cascades join (
    select distinct parent, parent_number, before ->> parent_number as value
    from {work}_entries join (select distinct parent, parent_number from {work}_cascades) referenced on parent = relation
    where op = 'U' and before -> parent_number <> after -> parent_number) changed using (parent, parent_number);
  create index on {work}_cascaded using hash (value);
  analyze {work}_cascaded;

  -- A row that has returned matters only if a trigger can change it, if the restore of a newer log has, or if it may still lack the source of a move.
  delete from {work}_entries
  where earlier in {returned} and not is_export and relation <> all (reached) and relation not in (select relation from {work}_later)
    and not (earlier = 'partial' and relation = any (sources));

  -- What a trigger has updated, the restore's triggers update again. Writing the kept value as well would undo that change twice.
  create unlogged table {work}_left as
  with marked as (
    update {work}_entries set is_left = true where op = 'U' and depth > 1 and relation = any (reached) and not is_left and not is_export returning id)
  table marked;

  -- Without a key, a row is identified by the columns that the table had all the time. A newer column of the same name is a replacement,
  -- unless sources.sql has made it the heir. The rename of `split` gives the name to an older one.
  create unlogged table {work}_forms as
  with layouts as (
    select row_number() over (order by min(first_id))::int as form, relation, layout, coalesce(jsonb_typeof(layout -> 'key') = 'array', false) as has_key
    from {work}_periods group by relation, layout)
  select layouts.*, sorted.*, c.oid::regclass::text as target, case c.relkind when 'r' then 'only ' else '' end || c.oid::regclass::text as target_rows,
    concat_ws('.', nullif(coalesce(nspname, layout ->> 'schema'), 'public'), coalesce(relname, layout ->> 'table')) as table_name,
    not exists (select from layouts other where other.relation = layouts.relation and other.layout -> 'key' <> layouts.layout -> 'key') as has_one_identity
  from layouts left join pg_class c on c.oid = relation and c.relkind in ('r', 'p') and request -> 'has_original_oids' = 'true'
    left join pg_namespace on pg_namespace.oid = relnamespace
    cross join lateral (
      select coalesce(array_agg(number) filter (where identifies), '{}') as identity,
        coalesce(array_agg(number) filter (where not identifies), '{}') as others,
        coalesce(array_agg(number) filter (where attnum is null), '{}') as dropped,
        coalesce(array_agg(number) filter (where attidentity = 'a'), '{}') as read_only,
        coalesce(array_agg(number) filter (where format_type(atttypid, atttypmod) <> about ->> 1 or attnum is null and exists (
          select from pg_attribute newer where newer.attrelid = c.oid and newer.attname = about ->> 0 and newer.attnum > number::int)), '{}') as retyped
      from jsonb_each(layout -> 'columns') kept (number, about)
        left join pg_attribute on attrelid = c.oid and attnum = number::int and not attisdropped
        cross join lateral (select case when has_key then layout -> 'key' @> number::jsonb else not exists (
          select from layouts other where other.relation = layouts.relation and not other.has_key and not other.layout -> 'columns' ? number) end
        ) role (identifies)) sorted;
  analyze {work}_periods, {work}_forms;

  create view {work}_events as
  select entry.id, xact, entry.relation, part, depth, op, earlier, before, after, form, before - others as old_key, after - others as new_key,
    after ?& others as is_whole, cardinality(identity) as key_width, coalesce(before, after) ?| retyped as is_retyped, is_left
  from {work}_entries entry
    join (select relation, first_id, end_id, form, identity, others, retyped from {work}_periods join {work}_forms using (relation, layout) offset 0) period
      on period.relation = entry.relation and entry.id > first_id and entry.id < end_id
  where op <> 'L';

  -- Links each entry to the previous one of its row. A move to another partition is logged as a DELETE and an INSERT. They count as
  -- one row if they share a part of the key or, if that has only one column, half of the other values.
  create unlogged table {work}_links as
  select id, previous from (
    select id, op, after, new_key, key_width, lag(id) over log as previous, lag(before) over log as deleted,
      lag(op) over log = 'D' and lag(xact) over log = xact and lag(part) over log <> part as follows_delete,
      lag(op, 2) over log = 'D' and lead(op) over log = 'I' as is_between_statements
    from {work}_events where part <> relation window log as (partition by relation, earlier, depth order by id)) entry
  where op = 'I' and follows_delete and is_between_statements is not true
    and (exists (select from jsonb_each(new_key) cell where deleted -> cell.key = cell.value)
      or key_width = 1 and (select 2 * count(*) filter (where deleted -> cell.key = cell.value) >= count(*) - 1 from jsonb_each(after) cell));
  analyze {work}_links;

  -- Most rows have one entry, and need none of the sorting below.
  create unlogged table {work}_repeated as
  select distinct id from (
    select id, count(*) over (partition by jsonb_hash_extended(key, relation::bigint)) as uses
    from (select id, relation, unnest(array[old_key, nullif(new_key, old_key)]) as key from {work}_events) touched where key is not null) counted
  where uses > 1;
  analyze {work}_repeated;

  -- An entry takes a row from one key and leaves it at another, or as deleted. Equal rows without a key pair up as brackets do.
  insert into {work}_links
  with ends as (
    select id, relation, earlier, is_deleted, key::text collate "C" as key, step
    from {work}_events join {work}_repeated using (id)
      left join (select id, -1 from {work}_links union all select previous, 1 from {work}_links) moved (id, linked_step) using (id)
      cross join lateral (values (op = 'I', coalesce(old_key, new_key), -1), (op = 'D', coalesce(new_key, old_key), 1)) side (is_deleted, key, step)
    where step is distinct from linked_step and (op <> 'I' or step = 1 or is_whole)),
  nested as (
    select *, sum(step) over (partition by key, relation, earlier, is_deleted order by id, step) - least(step, 0) as level from ends)
  select id, previous from (
    select id, step, lag(id) over (partition by key, relation, earlier, is_deleted, level order by id, step) as previous from nested) paired
  where step = -1 and previous is not null;
  create index on {work}_links (previous);
  analyze {work}_links;

  create unlogged table {work}_chains as
  with recursive chain (id, head) as (
    select previous, previous from {work}_links link where not exists (select from {work}_links other where other.id = link.previous)
    union all select (select link.id from {work}_links link where previous = chain.id), head from chain where id is not null)
  select * from chain where id is not null;
  analyze {work}_chains;

  -- A value that the migration both wrote and replaced cancels out, in whichever order nested triggers were logged. If several remain, the
  -- application has written between two steps, and the latest counts. An updated row omits the columns that are left to a trigger.
  create unlogged table {work}_nets as
  with chained as (
    select max(id) as id, array_agg(id) as entries, (array_agg(form order by id desc))[1] as form, min(depth) as depth, min(earlier) as earlier,
      bool_or(is_retyped) as is_retyped, bool_and(is_left) as is_left, array_agg(before) filter (where not is_left) as own_changes,
      (array_agg(old_key) filter (where id = head))[1] as first_key,
      (array_agg(new_key order by id desc))[1] as last_key, array_agg(before) as befores, array_agg(after) as afters
    from {work}_events join {work}_chains using (id) group by head),
  nets as (
    select id, array[id] as entries, form, depth, earlier, is_retyped, is_left, before, after from {work}_events event
    where not exists (select from {work}_chains chain where chain.id = event.id)
    union all
    select id, entries, form, depth, earlier, is_retyped, is_left, coalesce(taken, '{}') || first_key, coalesce(given, '{}') || last_key
    from chained cross join lateral (
      select jsonb_object_agg(key, value order by latest) filter (where balance > 0), jsonb_object_agg(key, value order by latest) filter (where balance < 0)
      from (select key, value, sum(sign) as balance, max(entry.id) as latest
            from unnest(entries, befores, afters) entry (id, before, after) cross join lateral (values (before, 1), (after, -1)) side (cells, sign)
              cross join jsonb_each(cells) group by key, value) balances
      where is_left or first_key is null or last_key is null or exists (select from unnest(own_changes) own where own ? key)) remaining (taken, given)
    where coalesce(first_key, last_key) is not null)
  select id, entries, form, form * 2 + (after is null)::int as job, depth, is_left, false as is_detached, before, after, earlier, case
      when target is null then 'table_dropped'
      when is_retyped or has_key and identity && dropped or identity <@ dropped or dropped <> '{}' and after @> (before - dropped) then 'column_changed'
      when read_only <> '{}' and exists (select from unnest(read_only) number where before -> number <> after -> number) then 'rejected' end as verdict
  from nets join {work}_forms using (form) where (after @> before) is not true;

  -- After a dump, the old values are all that the logs are read for.
  create unlogged table {work}_insertions as
  select id, form, after as cells from {work}_nets where before is null and request -> 'has_original_oids' = 'true';
  delete from {work}_nets where before is null;

  -- An AFTER INSERT trigger that updates its own row is logged before the INSERT.
  create unlogged table {work}_inserted as
  select id, form, new_key from {work}_events event join {work}_repeated using (id) join {work}_forms using (form)
  where op = 'I' and has_key and not exists (select from {work}_links link where link.id = event.id);
  create index on {work}_inserted using hash (new_key);
  analyze {work}_inserted;
  if exists (select from {work}_inserted) then
    analyze {work}_nets (id, form);
    delete from {work}_nets net using {work}_forms forms, {work}_inserted inserted
    where forms.form = net.form and inserted.form = net.form and inserted.new_key = after - others and inserted.id > net.id;
  end if;

  -- The restore of a newer log may have brought the migration's values back, so those rows are judged again.
  create unlogged table {work}_overlaps as
  with later as materialized (
    select distinct log, form, is_written, erased, (select jsonb_object_agg(number, before -> number) from unnest(identity) number) as key
    from {work}_later join {work}_forms using (relation))
  select log, id, is_written, erased
  from later join (select id, form, coalesce(after, before) - others as key from {work}_nets join {work}_forms using (form)) net using (form, key);
  update {work}_nets set earlier = null where request -> 'pass' = '0' and earlier in {provisional} and id in (select id from {work}_overlaps where is_written);
  delete from {work}_nets net where earlier in {returned} and not is_export
    and not (after is null and form in (select form from {work}_forms where relation = any (reached)))
    and not (earlier = 'partial' and form in (select form from {work}_forms where relation = any (sources)));
  update {work}_nets set verdict = earlier where earlier is not null;
  create index on {work}_nets (job, id);
  analyze {work}_nets (id, job, form, verdict);

  drop view {work}_events;
  drop table {work}_cascades, {work}_entries, {work}_periods, {work}_later, {work}_links, {work}_repeated, {work}_chains, {work}_inserted;
end
