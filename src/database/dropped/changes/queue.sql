-- Puts the undecided rows into the order in which they return (_queue), and creates the functions that restore them. A function keeps its
-- plans from one batch to the next.
declare
  request jsonb := current_setting('syzygy.request');
  current_wave int := 1;
  journal record;
  statement text;
begin
  -- A topological sort. A row that needs no other is not listed, and one in or below a cycle gets no wave.
  create unlogged table {work}_waves as
  with needing as (select distinct id from {work}_needs)
  select need.id, count(needing.id) as waiting, case when count(needing.id) = 0 then 1 end as wave
  from {work}_needs need left join needing on needing.id = needed group by need.id;
  create index on {work}_waves (id);
  create index on {work}_waves (wave);
  perform set_config(name, 'off', true) from unnest(array['enable_seqscan', 'enable_hashjoin', 'enable_mergejoin']) name;
  loop
    update {work}_waves waves set waiting = waiting - met, wave = case when waiting = met then current_wave + 1 end
    from (select need.id, count(*) as met from {work}_waves done cross join lateral (select id from {work}_needs where needed = done.id offset 0) need
          where done.wave = current_wave group by need.id) freed
    where waves.id = any (array[freed.id]);
    exit when not found;
    current_wave := current_wave + 1;
  end loop;
  perform set_config(name, 'on', true) from unnest(array['enable_seqscan', 'enable_hashjoin', 'enable_mergejoin']) name;
  analyze {work}_waves;

  -- The rows that hold moved values return in a later stage, before which holds.sql checks their sources again: a forecast sees neither a rejection nor a
  -- later write. Those in a table that is itself a source have stage 1, and the others stage 2. A row that another one needs cannot wait. One that is
  -- left to a trigger must, because it follows its cause.
  create unlogged table {work}_stages as
  select id, max(stage) as stage from (
    select id, case when relation in (select source_relation from {work}_moves where copy is null and not is_in_row) then 1 else 2 end
    from (select distinct relation, number from {work}_moves where is_shown and not (is_in_row and copy is null)) move
      join {work}_forms using (relation) join {work}_nets net using (form) where {overwrites}
    union all select id, 2 from {work}_nets where is_left and exists (select from {work}_moves)) waiting (id, stage)
  where not exists (select from {work}_needs where needed = waiting.id) group by id;
  analyze {work}_stages;

  -- The rows of one phase, which packs depth, wave and job, can return in one statement. A trigger that fires may undo its own effect,
  -- so its cause comes first. The latest change comes first, which satisfies most constraints that _needs does not cover;
  -- every second pass tries the opposite.
  create unlogged table {work}_queue as
  select row_number() over (order by stage nulls first, phase, turn) as place, stage, phase, id, job, bytes
  from {work}_nets net left join {work}_waves using (id) left join {work}_stages using (id)
    cross join lateral (
      select case when request -> 'allows_triggers' = 'true' then depth else 0 end::bigint as round,
        case when waiting is null then 0
          else coalesce(wave, current_wave + 2 - exists (select from {work}_needs where needed = net.id)::int) end::bigint as step,
        case when (request ->> 'pass')::int % 2 = 0 then -id else id end as turn,
        case when pg_column_compression(before) is null then pg_column_size(before) else octet_length(before::text) end as bytes) ranked
    cross join lateral (select (round << 52) + (step << 20) - form * 2 + job % 2) packed (phase)
  where verdict is null;
  create index on {work}_queue (place);
  if exists (select from {work}_needs) then create index on {work}_queue (id); end if;
  analyze {work}_queue (place, id);
  drop table {work}_waves, {work}_stages;
  create unlogged table {work}_position as select 0::bigint as passed, null::int as chunk_size, null::text as rewind;

  execute format('create function {work}_judge(bigint[], int)
    returns table (judged bigint, judged_as text, judged_values int, judged_torn boolean, judged_rewritten text[]) language plpgsql as %L', (
    select concat('begin ', string_agg(format('if $2 = %s then return query /* syzygy */ %s; end if;', job, judgement), ' '), ' end')
    from {work}_jobs where judgement is not null));
  execute format('create function {work}_write(bigint[], int[]) returns table (written bigint, written_exactly boolean) language plpgsql as %L', (
    select format($$begin
      if cardinality($2) > 1 then
        return query execute (
          select 'with /* syzygy */ ' || string_agg(format('job_%%s as (%%s)', job, change), ', ') || string_agg(comparison, ' union all ')
          from {work}_jobs where job = any ($2)) using $1;
      %s end if; end$$,
      string_agg(format('elsif $2[1] = %s then return query with /* syzygy */ job_%1$s as (%s) %s;', job, change, comparison), ' '))
    from {work}_jobs where change is not null));
  create function {work}_batch(silent_jobs int[], journals jsonb, is_partial boolean, last_place bigint) returns void language plpgsql
    set enable_seqscan = off set enable_hashjoin = off set enable_mergejoin = off set enable_bitmapscan = off set plan_cache_mode = force_generic_plan
    as $batch$ {batch} $batch$;

  -- A journal lists the entries of its log that no restore may touch again. It must not survive a crash that empties the log, and
  -- no publication may send it. An unlogged one has a row from the start, so that its loss can be noticed.
  for journal in
    select name, place, relowner::regrole as owner, relpersistence = 'u' or exists (select from pg_publication where puballtables)
      or exists (select from pg_publication_namespace where pnnspid = relnamespace) as is_unlogged
    from rows from (jsonb_array_elements_text(request -> 'journals'), jsonb_array_elements_text(request -> 'logs')) with ordinality listed (name, log, place)
      join pg_class on oid = log::regclass
  loop
    if to_regclass(journal.name) is null then
      execute format('create table %s (outcome text, entries bigint[]) with (autovacuum_enabled = off)', journal.name);
      execute format('alter table %s owner to %s', journal.name, journal.owner);
    end if;
    if journal.is_unlogged and (select relpersistence from pg_class where oid = journal.name::regclass) = 'p' then
      execute format('alter table %1$s set unlogged; insert into %1$s values (''begun'', ''{}'')', journal.name);
    end if;
    -- This precedes the first trigger, so that no later run writes these values, whatever its flags.
    execute format($$insert into %s select 'left_to_trigger', array_agg(id - ($1 << 48)) from {work}_left where id >> 48 = $1 group by id / 65536$$,
      journal.name) using journal.place;
  end loop;

  -- Row security hides the values from pg_read_all_data, but also fails its dumps, so it follows the logs. Their owner must be able to clean up.
  for statement in
    select format('alter table %s %s set (autovacuum_enabled = off), owner to %s', made.oid::regclass,
      (select 'enable row level security,' from pg_class where relrowsecurity and oid in (
         select jsonb_array_elements_text(request -> 'logs')::regclass) limit 1), log.relowner::regrole)
    from pg_class log join pg_class made using (relnamespace)
    where log.oid = (request -> 'logs' ->> 0)::regclass and made.relkind = 'r' and starts_with(made.oid::regclass::text, '{work}_')
    union all select format('alter function %s owner to %s', pg_proc.oid::regprocedure, relowner::regrole)
    from pg_class log join pg_proc on pronamespace = relnamespace
    where log.oid = (request -> 'logs' ->> 0)::regclass and starts_with(pg_proc.oid::regproc::text, '{work}_')
  loop
    execute statement;
  end loop;

  -- Default privileges may have granted access.
  for statement in
    select distinct format('revoke all on %s from %s', oid::regclass, case grantee when 0 then 'public' else grantee::regrole::text end)
    from pg_class, aclexplode(relacl)
    where relnamespace = 'syzygy_dropped'::regnamespace and grantee <> relowner
      and (starts_with(oid::regclass::text, '{work}_') or request -> 'journals' ? oid::regclass::text)
  loop
    execute statement;
  end loop;
  -- A journal has no values, and stays as long as its log, so it must not fail the dumps of that log's readers.
  for statement in
    select format('grant select on %s to %s', name, case grantee when 0 then 'public' else grantee::regrole::text end)
    from rows from (jsonb_array_elements_text(request -> 'journals'), jsonb_array_elements_text(request -> 'logs')) listed (name, log)
      join pg_class on oid = log::regclass, aclexplode(relacl)
    where privilege_type = 'SELECT' and grantee <> relowner
  loop
    execute statement;
  end loop;
end
