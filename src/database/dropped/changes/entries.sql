-- Reads the logs and their journals. Of the application's tables, it reads only a restored source (moves.sql). See blocks.h for the conventions.
--
-- Creates _entries, in which `earlier` is the journal's outcome, and _periods, with the layout that a table had for a range of them.
-- _later has the entries of newer logs for the tables that the migration changed or read, and _triggers the triggers that the restore may fire.
declare
  request jsonb := current_setting('syzygy.request');
  is_live boolean := request -> 'has_original_oids' = 'true';
  descriptions jsonb[] := array(
    select substr(obj_description(log::regclass, 'pg_class'), length('syzygy:copy 1 ') + 1)::jsonb from jsonb_array_elements_text(request -> 'logs') log);
  journal record;
  newer record;
begin
  -- An entry's ID is its number in its log, with the log's position in the request above it.
  create unlogged table {work}_journaled (id bigint, outcome text);
  for journal in
    select to_regclass(name) as name, place from jsonb_array_elements_text(request -> 'journals') with ordinality listed (name, place)
  loop
    continue when journal.name is null;
    execute format('insert into {work}_journaled select ($1 << 48) + unnest(entries), outcome from %s', journal.name) using journal.place;
  end loop;
  analyze {work}_journaled;

  -- A row that was judged again has several outcomes, of which a final one counts.
  create unlogged table {work}_entries as
  select id, xact, relation, part, depth, op, earlier, was_left is true and request ->> 'mode' <> 'export' as is_left,
    case when op = 'L' then cells[1]::jsonb end as layout, before, after
  from (select (chunk.log << 48) + change.n as id, change.* from {chunks} chunk cross join lateral ({logged changes}) change offset 0) entry
    left join (
      select id, bool_or(outcome = 'left_to_trigger'), coalesce(min(outcome) filter (where outcome in {returned} and outcome not in {provisional}),
        min(outcome) filter (where outcome <> 'left_to_trigger'))
      from {work}_journaled group by id) settled (id, was_left, earlier) using (id)
    cross join lateral (
      select case when op <> 'I' then jsonb_object(array_agg(cells[i]), array_agg(cells[i + 1])) end,
        case when op <> 'D' then jsonb_object(array_agg(cells[i]), array_agg(cells[i + 2])) end
      from (select generate_series(1, cardinality(cells) - 2, 3)) triples (i)) sides (before, after);
  analyze {work}_entries (id, relation, op);

  create unlogged table {work}_periods as
  select relation, layout, id as first_id, lead(id, 1, 1::bigint << 62) over (partition by relation order by id) as end_id
  from (select id, relation, layout, lag(layout) over (partition by relation order by id) as previous from {work}_entries where op = 'L') logged
  where layout is distinct from previous;

  -- A row for each column that a statement names; see "note reads". Version 0.6.0 recorded none. In a log of 0.7.0, Python code can only be recognised
  -- by the ID of a Django migration, and by reading all that it names.
  create unlogged table {work}_reads as
  select dense_rank() over (order by statement::text) as statement, statement -> 'feeds' = 'true' as feeds,
    statement -> 'is_opaque' = 'true' as is_opaque, statement is null as is_unknown, statement -> 'has_from' = 'true' as has_from,
    coalesce(statement -> 'is_code' = 'true',
      about ->> 'migration' ~ '^[[:alpha:]_][[:alnum:]_]*[.]'
        and statement -> 'feeds' = 'false' and not statement -> 'columns' @> '[{"is_read": false}]') as is_code,
    statement ? 'inputs' as has_inputs, case when named."table" = statement ->> 'target' then statement -> 'inputs' -> named.name end as inputs, named.*
  from unnest(descriptions) about
    left join jsonb_array_elements(about -> 'reads') statement on true
    left join jsonb_to_recordset(statement -> 'columns') named (relation oid, schema text, "table" text, number int, name text, type text, is_read boolean)
      on true;
  analyze {work}_reads;

  -- `erased` has the columns whose old values, other than NULL, have not returned; for a deleted row, it has 0.
  create unlogged table {work}_later (log text, relation oid, before jsonb, is_written boolean, erased int[]);
  for newer in
    select name, to_regclass(log) as log, to_regclass(listed.journal) as journal
    from jsonb_to_recordset(request -> 'newer') listed (name text, log text, journal text)
    where is_live and (request -> 'pass' = '0' or request -> 'has_moves' = 'true')
      and has_table_privilege(to_regclass(log), 'select') and not row_security_active(to_regclass(log))
  loop
    execute format($later$insert into {work}_later
      select $1, relation, (
          select jsonb_object(array_agg(cells[i]), array_agg(cells[i + 1])) from generate_series(1, cardinality(cells) - 2, 3) i
          where relation in (select relation from {work}_periods)),
        is_written is true, case when is_whole then '{}' when op = 'D' then '{0}' else array(
          select cells[i]::int from generate_series(1, cardinality(cells) - 2, 3) i
          where cells[i + 1] is not null and cells[i + 1] is distinct from cells[i + 2]) end
      from (select change.* from %s chunk cross join lateral (%s) change where chunk.entries ~ (chr(10) || '[[]"[UD]",(' || $2 || '),') offset 0) entry
        left join (
          select n, bool_or(outcome in {due}), bool_or(outcome in {returned} and outcome <> 'partial') from %s journal, unnest(entries) n group by n
        ) settled (n, is_written, is_whole) using (n)
      where op in ('U', 'D') and relation::text ~ ('^(' || $2 || ')$')$later$,
      newer.log, $changes${logged changes}$changes$, coalesce(newer.journal::text, '(select null::text as outcome, null::bigint[] as entries)'))
    using newer.name, (select string_agg(pattern, '|') from (
      select relation::text from {work}_periods union select case when is_unknown or is_opaque then '[0-9]+' else relation::text end from {work}_reads
    ) tables (pattern));
  end loop;
  analyze {work}_later;

  create unlogged table {work}_moves (relation oid, number text, object text, source_relation oid, source_number text, source_object text,
    logged_number int, copy text, is_in_row boolean, is_shown boolean, missing bigint, needs_partial boolean);
  if is_live then
    {heirs};
    {sources};
    {moves};
    {renumber};
    drop table {work}_losses, {work}_heirs, {work}_written, {work}_traced;
  else
    create unlogged table {work}_derived (relation oid, number text, source int);
    create unlogged table {work}_named (heir oid, attnum int2);
    create unlogged table {work}_lost (source int, relation oid, number int, object text, copy text, is_present boolean, addition text, is_unkept boolean);
  end if;
  analyze {work}_moves;

  -- A trigger reaches the logged tables that its code names, directly or through the triggers of the tables that it names.
  create unlogged table {work}_triggers as
  with recursive fired as (
    select relation, t.oid, tgrelid, tgname, tgfoid, tgtype & 4 <> 0 as on_insert, tgtype & 16 <> 0 as on_update
    from (select relation, bit_or(case op when 'D' then 4 when 'L' then 0 else 16 end) as events from {work}_entries
          where is_live and request -> 'allows_triggers' = 'true' group by relation) logged
      join pg_trigger t on tgrelid = any (relation || array(select relid::oid from pg_partition_tree(relation)))
    where not tgisinternal and tgenabled in ('O', 'A') and tgname !~ '^~syzygy_keep_' and tgtype & events <> 0),
  calls (first, routine, words) as (
    select tgfoid, tgfoid, {words in code} from fired join pg_proc on pg_proc.oid = tgfoid, lateral (select prosrc collate "default") body (code)
    union select first, tgfoid, {words in code}
    from (select first, tgfoid from calls join pg_class c on relname = any (words) join pg_namespace n on n.oid = relnamespace
            join pg_trigger on tgrelid = c.oid and not tgisinternal and tgenabled in ('O', 'A') and tgname !~ '^~syzygy_keep_'
          where nspname = any (words) or nspname in (select layout ->> 'schema' from {work}_periods)) nested
      join pg_proc on pg_proc.oid = tgfoid, lateral (select prosrc collate "default") body (code))
  select relation, oid, tgrelid, tgname, on_insert, on_update, false as is_silenced, array(
      select distinct reached.relation from calls, {work}_periods reached
      where first = tgfoid and ('execute' = any (words) or words && array(
        select relname from pg_class where oid = any (reached.relation || array(select relid::oid from pg_partition_tree(reached.relation)))))) as reaches
  from fired;

  perform set_config('syzygy.result', jsonb_build_object(
    'resumes', exists (select from {work}_journaled where outcome in {returned}),
    'has_overwritten', exists (
      select from {work}_entries, jsonb_each(after) where earlier in {due} and value <> 'null' and before -> key is distinct from value),
    'has_moves', exists (select from {work}_moves where is_shown and (copy is not null or not is_in_row or request -> 'partial' = 'true')),
    'relies_on_triggers', exists (select from {work}_journaled where outcome = 'left_to_trigger'))::text, true);
  drop table {work}_journaled, {work}_reads;
end
