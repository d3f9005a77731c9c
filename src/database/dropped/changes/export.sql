-- Creates the table request.destination, with a row for each net change and each inserted row.
-- No other role is granted access, and no publication sends it.
declare
  request jsonb := current_setting('syzygy.request');
  destination text := request ->> 'destination';
  is_published boolean := exists (select from pg_publication where puballtables)
    or exists (select from pg_publication_namespace join pg_namespace n on n.oid = pnnspid where nspname = (parse_ident(destination))[1]);
  statement text;
begin
  -- This is the last resort, so it must also work where the tables cannot be read.
  begin
    {order};
    {forecast};
  exception when data_exception or insufficient_privilege then
    null;
  end;
  {conflicts};

  -- A column has its latest name. If another has taken that, it also has its number.
  create unlogged table {work}_names as
  select relation, jsonb_object_agg(number, case when nth = 1 then name else format('%s (%s)', name, number) end) as names from (
    select *, row_number() over (partition by relation, name order by form desc) as nth from (
      select distinct on (relation, number) relation, form, number, about ->> 0 as name
      from {work}_forms, jsonb_each(layout -> 'columns') kept (number, about) order by relation, number, form desc) latest) numbered
  group by relation;

  execute format($$create %s table %s as
    select table_name collate "default", change, case when verdict = 'table_dropped' and not $1 then null
        when verdict is null and outcome in {due} then 'restorable' else coalesce(verdict, outcome) end as outcome,
      (select jsonb_object_agg(names ->> key, value) from jsonb_each(before)) as old_values,
      (select jsonb_object_agg(names ->> key, value) from jsonb_each(after)) as new_values,
      (select jsonb_object_agg(names ->> key, value) from jsonb_each(holder)) as blocked_by
    from (select id, form, case when after is null then 'delete' else 'update' end as change, verdict, before, after from {work}_nets
          union all select id, form, 'insert', 'stays', null, cells from {work}_insertions) changes
      join {work}_forms using (form) join {work}_names using (relation) left join {work}_outcomes using (id)
      left join (select distinct on (id) id, holder from {work}_conflicts) conflicts using (id)
    order by id$$,
    case when is_published then 'unlogged' end, destination) using request -> 'has_original_oids' = 'true';
  execute format('comment on table %s is %L', destination, 'syzygy:export 1');  -- for `doctor`
  -- Row security hides the values from pg_read_all_data, but also fails its dumps, so it follows the logs.
  if exists (select from pg_class where relrowsecurity and oid in (select jsonb_array_elements_text(request -> 'logs')::regclass)) then
    execute format('alter table %s enable row level security', destination);
  end if;
  for statement in
    select distinct format('revoke all on %s from %s', destination, case grantee when 0 then 'public' else grantee::regrole::text end)
    from pg_class, aclexplode(relacl) where oid = destination::regclass and grantee <> relowner
  loop
    execute statement;
  end loop;
end
