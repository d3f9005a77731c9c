-- Creates the functions with which a batch keeps the application's triggers from winning over the kept rows. A trigger can do so in two ways:
--
-- It inserts into a table that has rows to restore, as by giving each account an empty profile. The server's counters show that. The chunk
-- is then rolled back, and the later batches disable that trigger for their own transaction.
--
-- It updates a deleted parent that has returned, as by counting a child that the parent's kept count includes. That update is undone.
begin
  create unlogged table {work}_refilled as
  select distinct relation, part
  from {work}_jobs join {work}_forms using (form), unnest(relation || array(select relid::oid from pg_partition_tree(relation))) part
  where is_deleted and target is not null and exists (select from {work}_triggers);

  -- The inserts that each of those tables will have seen once `due` has returned. A move to another partition counts as one.
  create function {work}_expected(due bigint[]) returns jsonb language plpgsql as $body$ begin
    return (select jsonb_object_agg(relation, inserted + (
        select count(*) from {work}_outcomes join {work}_jobs using (job) join {work}_forms forms using (form)
        where id = any (due) and forms.relation = counted.relation and (is_deleted or parts > 1)))
      from (select relation, count(*) as parts, sum(pg_stat_get_xact_tuples_inserted(part)) as inserted from {work}_refilled group by relation) counted);
  end $body$;

  create function {work}_fired(jobs int[]) returns table (oid oid, reaches oid[], is_silenced boolean) language plpgsql as $body$ begin
    return query select fired.oid, fired.reaches, fired.is_silenced from {work}_triggers fired where exists (
      select from {work}_jobs join {work}_forms forms using (form)
      where job = any (jobs) and forms.relation = fired.relation and case when is_deleted then on_insert else on_update end);
  end $body$;

  -- The triggers to disable, or NULL: those that name a table with unexpected inserts, or else all that still fire.
  create function {work}_intruders(expected jsonb, jobs int[]) returns oid[] language plpgsql as $body$
  declare
    entered oid[] := array(select relation from {work}_refilled group by relation
      having sum(pg_stat_get_xact_tuples_inserted(part)) > (expected ->> relation::text)::numeric or current_setting('track_counts') = 'off');
  begin
    if entered = '{}' then return null; end if;
    return (select coalesce(array_agg(oid) filter (where reaches && entered), array_agg(oid) filter (where current_setting('track_counts') = 'on'))
      from {work}_fired(jobs) where not is_silenced);
  end $body$;

  -- Returns the statements that enable them as they were. The first lock blocks no query, and waits until an autovacuum has yielded.
  -- The SET clause makes the function restore the caller's timeout.
  create function {work}_disable(triggers oid[]) returns text[] language plpgsql set lock_timeout = '20ms' as $body$
  declare
    holders text := (select string_agg(distinct 'only ' || tgrelid::regclass, ', ') from pg_trigger where oid = any (triggers));
    enabled record;
    enabling text[] := '{}';
  begin
    if holders is null then return enabling; end if;
    perform set_config('lock_timeout', (extract(epoch from {autovacuum yields within}) * 1000)::bigint::text, true);
    execute format('lock table %s in share update exclusive mode', holders);
    perform set_config('lock_timeout', '20ms', true);
    execute format('lock table %s in share row exclusive mode', holders);
    for enabled in select tgrelid::regclass, tgname, tgenabled from pg_trigger where oid = any (triggers) and tgenabled in ('O', 'A') loop
      execute format('alter table only %s disable trigger %I', enabled.tgrelid, enabled.tgname);
      enabling := enabling || format('alter table only %s enable %s trigger %I', enabled.tgrelid,
        case enabled.tgenabled when 'A' then 'always' end, enabled.tgname);
    end loop;
    return enabling;
  end $body$;

  -- In both statements, $1 is an array of IDs. `holding` locks those rows and returns their text by ID, which is $2 of `resetting`.
  create unlogged table {work}_parents as
  select job, relation,
    format('select /* syzygy */ jsonb_object_agg(net.id, image) from {work}_nets net cross join lateral (
      select row(live.*)::text from %s sought, %s live where %s for no key update of live) held (image) where %s', sought, target_rows, is_found, is_chosen)
      as holding,
    format('update /* syzygy */ %s live set %s from {work}_nets net, lateral %s sought where %s and %s and row(live.*)::text <> $2 ->> net.id::text',
      target_rows, assignments, sought, is_chosen, is_found) as resetting
  from {work}_jobs join {work}_forms using (form) cross join lateral (
    select string_agg(format('%I = (($2 ->> net.id::text)::%s).%1$I', attname, target), ', ') from pg_attribute
    where attrelid = relation and attnum > 0 and not attisdropped and attgenerated = '' and attidentity <> 'a' and attnum::text <> all (identity)
  ) settable (assignments)
  where is_deleted and is_indexed and assignments is not null and relation in (select unnest(reaches) from {work}_triggers);

  -- Of the returned ancestors of `due`, by job. The limit keeps a long chain of references from taking quadratic time.
  create function {work}_hold_parents(due bigint[], jobs int[]) returns jsonb language plpgsql as $body$
  declare
    generations_max constant int := 4;
    parent record;
    images jsonb;
    held jsonb := '{}';
  begin
    for parent in
      with recursive ancestors (id, generation) as (
        select unnest(due), 0
        union select needed, generation + 1 from ancestors cross join lateral (
          select needed from {work}_needs need where need.id = ancestors.id and is_parent offset 0) need where generation < generations_max)
      select job, holding, array_agg(id) as ids
      from (select id, (select job from {work}_outcomes done where done.id = ancestors.id and outcome in {returned}) from ancestors
            where id <> all (due)) returned
        join {work}_parents using (job)
      where relation in (select unnest(reaches) from {work}_fired(jobs)) group by job, holding
    loop
      execute parent.holding into images using parent.ids;
      held := held || jsonb_strip_nulls(jsonb_build_object(parent.job, images));
    end loop;
    return held;
  end $body$;

  -- Resetting a parent fires its own triggers, which may change the grandparent again.
  create function {work}_reset_parents(held jsonb) returns void language plpgsql as $body$
  declare
    parent record;
  begin
    for parent in select resetting, held -> job::text as images from generate_series(1, 2) turn, {work}_parents where held ? job::text order by turn loop
      execute parent.resetting using array(select jsonb_object_keys(parent.images)::bigint), parent.images;
    end loop;
  end $body$;
end
