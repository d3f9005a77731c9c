-- Stops the unfinished backfills and loops that wrote the logs, because their cursors have passed the rows that are about to return.
--
-- A backfill is cancelled. The first batch that writes a row also runs _position.rewind, which moves its cursor to the start.
-- A loop of Django gets the mark for which rows/cursor.py asks whether to start again.
-- The result is {"backfill", "loop", "has_stopped"}: the ID of such a backfill, whether there is a loop, and whether either may have run until now.
declare
  request jsonb := current_setting('syzygy.request');
  step record;
  own record;
  is_step text;
  is_incomplete boolean;
  stopped bigint;
  result jsonb := '{"backfill": "", "loop": false, "has_stopped": false}';
begin
  for step in select distinct * from jsonb_to_recordset(request -> 'unfinished') listed (application text, migration text, direction text) loop
    for own in
      select relnamespace::regnamespace as schema from pg_class join pg_namespace n on n.oid = relnamespace
      where relname = 'backfill' and nspname in (request ->> 'schema', (request ->> 'schema') || '_target')
    loop
      is_step := format('application = %L and step = %L and direction = %L', step.application, step.migration, step.direction);
      execute format('select exists (select from %1$s.backfill where %2$s) and exists (select from %1$s.begun where %2$s and round = '''')',
        own.schema, is_step) into is_incomplete;
      continue when not is_incomplete;
      execute format($$update %s.backfill set control = 'cancel', edit_accepted = 0, changed_by = 'dropped restore',
        reason = 'its rows are restored, and it then starts again at the first row', revision = revision + 1 where %s and control <> 'cancel'$$,
        own.schema, is_step);
      get diagnostics stopped = row_count;
      result := result || jsonb_build_object('backfill', step.migration, 'has_stopped', stopped > 0 or result -> 'has_stopped' = 'true');
      -- A backfill of `split` has its page in the step's mark.
      update {work}_position set rewind = concat(rewind, format($$update %1$s.backfill set position = '', done = 0, revision = revision + 1 where %2$s;
        update %1$s.begun set incarnation = regexp_replace(incarnation, '\npage \d+ ', E'\npage 0 ') where %2$s;$$, own.schema, is_step));
    end loop;

    -- Each tenant has its cursors beside its tables.
    for own in
      select oid::regclass as cursors from (
        select c.oid, rank() over (order by nspname in (select layout ->> 'schema' from {work}_forms) desc) as nearness
        from pg_class c join pg_namespace n on n.oid = relnamespace where relname = 'syzygy_row_cursors' and has_schema_privilege(n.oid, 'usage')) found
      where nearness = 1
    loop
      is_step := format('app || ''.'' || name = %L and starts_with(operation, %L)', step.migration, step.direction);
      execute format('update %s set begun_with = ''restored'' where %s and begun_with is distinct from ''restored''', own.cursors, is_step);
      get diagnostics stopped = row_count;
      execute format('select exists (select from %s where %s)', own.cursors, is_step) into is_incomplete;
      continue when not is_incomplete;
      result := result || jsonb_build_object('loop', true, 'has_stopped', stopped > 0 or result -> 'has_stopped' = 'true');
    end loop;
  end loop;
  perform set_config('syzygy.result', result::text, true);
end
