-- The body of the function that restores rows for a few milliseconds, from its _position in _queue up to `last_place`, in chunks.
-- Their size follows the time that a chunk takes. It also shrinks when the server rejects a chunk, until the rejected row is alone.
-- guards.sql has the functions that deal with the application's triggers.
declare
  batch_time constant interval := '6 ms';
  chunk_time constant interval := '4 ms';
  chunk_bytes_max constant int := 256 * 1024;
  first_size constant int := 16;
  chunks_max constant int := 50;  -- more than 64 subtransactions slow down every other session
  began timestamptz := clock_timestamp();
  has_needs boolean := exists (select from {work}_needs);
  has_holds boolean := exists (select from {work}_held);
  has_guards boolean := exists (select from {work}_refilled);
  usual_role text := current_setting('session_replication_role');
  wanted_role text;
  chunk_began timestamptz;
  next_place bigint;
  size int;
  head record;
  taken int;
  chunk bigint[];
  chunk_jobs int[];
  due bigint[];
  due_jobs int[];
  written_rows int;
  altered bigint[];
  decided bigint[] := '{}';
  used_jobs int[] := '{}';
  has_written boolean := false;
  silenced oid[];
  disabled oid[];
  enabling text[] := '{}';
  statement text;
  expected jsonb;
  intruders oid[];
  parents jsonb;
  cleared jsonb;
  violated text;
  violated_column text;
  settled record;
begin
  select passed + 1, coalesce(chunk_size, first_size) into next_place, size from {work}_position;
  if not found then
    raise object_not_in_prerequisite_state using message = 'the server has restarted during the restore; rerun this command';
  end if;
  set constraints all immediate;
  for chunks in 1 .. chunks_max loop
    chunk_began := clock_timestamp();
    select * into head from {work}_queue where place = next_place and place <= last_place;
    exit when not found or chunks > 1 and chunk_began > began + batch_time;

    select count(*), array_agg(id) filter (where not has_needs or not exists (select from {work}_outcomes done where done.id = ahead.id offset 0))
    into taken, chunk
    from (select id, sum(bytes) over (order by place) - bytes as bytes_before from {work}_queue
          where place >= next_place and place < least(next_place + size, last_place + 1) and phase = head.phase) ahead
    where bytes_before < chunk_bytes_max;
    chunk_jobs := array[head.job];
    -- Rows that need each other return in one statement, at whose end the constraints are checked.
    if has_needs then
      with recursive closure (id) as (
        select unnest(chunk)
        union select needed from closure cross join lateral (select needed from {work}_needs need where need.id = closure.id offset 0) need
        where not exists (select from {work}_outcomes done where done.id = needed offset 0))
      select array_agg(id), array_agg(distinct (select job from {work}_queue queue where queue.id = closure.id)) into chunk, chunk_jobs from closure;
    end if;
    if has_guards then
      silenced := array(select oid from {work}_fired(chunk_jobs) where is_silenced order by 1);
      exit when silenced <> disabled;  -- a table lock is awaited only before any row is locked
      if disabled is null then enabling := {work}_disable(silenced); end if;
      disabled := silenced;
      expected := null;
    end if;
    used_jobs := used_jobs || chunk_jobs;
    wanted_role := case when chunk_jobs <@ silent_jobs then 'replica' else usual_role end;
    if wanted_role <> current_setting('session_replication_role') then perform set_config('session_replication_role', wanted_role, true); end if;

    begin
      insert into {work}_outcomes (job, id, outcome, overwritten, is_torn, rewritten) select * from unnest(chunk_jobs) job, {work}_judge(chunk, job);
      if has_holds then
        update {work}_outcomes set outcome = 'source_missing' where id = any (array(select id from {work}_held where id = any (chunk))) and outcome in {due};
      end if;
      -- No cascade has moved the child of a skipped parent, so a row at its old key is another one.
      if has_needs then
        with recursive orphans (id) as (
          select id from {work}_needs where id = any (chunk) and is_parent
            and (select outcome from {work}_outcomes parent where parent.id = needed) not in {returned}
          union select child.id from orphans cross join lateral (select id from {work}_needs where needed = orphans.id and is_parent offset 0) child
          where exists (select from {work}_outcomes in_chunk where in_chunk.id = child.id offset 0))
        update {work}_outcomes set outcome = 'parent_skipped' where id = any (array(table orphans))
          and (outcome in {due} or outcome = 'already_back' and job in (select job from {work}_jobs where key_follows_parent));
      end if;
      select array_agg(id), array_agg(distinct job) into due, due_jobs from {work}_outcomes where id = any (chunk) and outcome in {due};
      if due is not null then
        if has_guards then
          parents := {work}_hold_parents(due, due_jobs);
          expected := {work}_expected(due);
        end if;
        select count(*), array_agg(written) filter (where not written_exactly) into written_rows, altered from {work}_write(due, due_jobs);
        if written_rows <> cardinality(due) then raise 'a trigger has discarded the change'; end if;
        if has_guards then
          if {work}_intruders(expected, due_jobs) is not null then raise 'a trigger has inserted into a table that is being restored'; end if;
          perform {work}_reset_parents(parents);
        end if;
        update {work}_outcomes set outcome = 'altered' where id = any (altered) and outcome = 'restored';
        has_written := true;
      end if;
    exception
      when transaction_rollback or object_not_in_prerequisite_state or syntax_error_or_access_rule_violation or feature_not_supported
        or invalid_transaction_state or insufficient_resources or system_error or internal_error then
        raise;  -- no row is the cause
      when others then
        -- The counters include an insert that a returned row has made fail.
        intruders := case when expected is not null then {work}_intruders(expected, due_jobs) end;
        if intruders is not null then
          update {work}_triggers set is_silenced = true where oid = any (intruders);
          exit;
        end if;
        size := greatest(taken / 4, 1);
        continue when taken > 1;
        get stacked diagnostics violated = constraint_name, violated_column = column_name;
        -- A deleted row may refer to one that has been deleted since. Django's SET_NULL is not in the catalog, so any nullable reference counts.
        select jsonb_object_agg(attnum, null) into cleared
        from {work}_jobs join {work}_forms using (form) join pg_constraint on conrelid = relation and conname = violated and confdeltype <> 'c'
          join pg_attribute on attrelid = relation and attnum = any (coalesce(confdelsetcols, conkey)) and not attnotnull and attnum::text = any (others)
        where job = head.job and is_deleted and sqlstate = '23503' and cardinality(chunk) = 1;
        if is_partial and cleared is not null then
          update {work}_nets set before = before || cleared, is_detached = true where (job, id) = (head.job, head.id) and not before @> cleared;
          continue when found;
        end if;
        insert into {work}_outcomes values (head.id, head.job, 'rejected', coalesce('constraint ' || nullif(violated, ''),
          'NOT NULL of ' || nullif(violated_column, ''), case sqlstate when 'P0001' then 'a trigger' else 'SQLSTATE ' || sqlstate end), false, cleared is not null);
        next_place := next_place + 1;
        continue;
    end;

    decided := decided || chunk;
    next_place := next_place + taken;
    size := greatest(1, least(taken * 2, taken * extract(epoch from chunk_time) / greatest(extract(epoch from clock_timestamp() - chunk_began), 1e-6)));
    if (select phase from {work}_queue where place = next_place) <> head.phase then size := first_size; end if;
  end loop;
  foreach statement in array enabling loop
    execute statement;
  end loop;
  select rewind into statement from {work}_position where has_written;
  if statement is not null then execute statement; end if;
  update {work}_position set passed = next_place - 1, chunk_size = size, rewind = case when not has_written then rewind end;

  -- The batch has locked its tables, so they cannot change between this and the commit.
  if exists (select from {work}_jobs join {work}_forms using (form) where job = any (used_jobs) and definition is distinct from {definition}) then
    raise object_not_in_prerequisite_state using message = 'a table was altered during the restore; rerun this command';
  end if;

  -- A missing row whose key was changed is settled too. Another row may return to that key, and would be taken for it next time.
  for settled in
    select (entry >> 48)::int as log, outcome, array_agg(entry & ((1::bigint << 48) - 1)) as entries from (
      select outcome, unnest(entries) as entry
      from {work}_outcomes done cross join lateral (select * from {work}_nets net where (net.job, net.id) = (done.job, done.id) offset 0) net
      where done.id = any (decided) and (outcome in {returned} or outcome = 'row_gone'
        and (select has_one_identity and before - others <> after - others from {work}_forms forms where forms.form = net.form)
        and not exists (select from {work}_places known where known.id = net.id offset 0))) listed
    group by 1, 2
  loop
    execute format('insert into %s values ($1, $2)', journals ->> settled.log - 1) using settled.outcome, settled.entries;
  end loop;
end
