-- Implements `dropped restore --as`: creates a table with a row for each row that the migration changed, deleted or inserted. No other role is
-- granted access, and no publication sends it. blocks.h explains the placeholders.
--
-- The request has `destination`, the quoted name of that table; `logs`, the tables of the kept copy; and `has_original_oids`, which is false
-- if the copy was loaded from a dump. Earlier blocks have left these working tables:
--
--   _forms       fold.sql        One row for each shape that a table had. layout.columns maps a column's number to an array that starts with its name.
--   _nets        fold.sql        One row for each updated or deleted row. `before` and `after` map column numbers to values, and `after` is NULL for a
--                                deleted row. `verdict` is NULL, or the outcome if that is known without reading the table.
--   _insertions  fold.sql        One row for each inserted row, whose values are in `cells`.
--   _outcomes    statements.sql  The outcome (outcome.h) of each row of _nets that has one so far.
declare
  request jsonb := current_setting('syzygy.request');
  destination text := request ->> 'destination';
  is_published boolean := exists (select from pg_publication where puballtables)
    or exists (select from pg_publication_namespace join pg_namespace n on n.oid = pnnspid where nspname = (parse_ident(destination))[1]);
  statement text;
begin
  -- These two blocks complete _outcomes with what a restore would do now. An export is the last resort, so it goes on without those outcomes
  -- if the application's tables cannot be read.
  begin
    {order};
    {forecast};
  exception when data_exception or insufficient_privilege then
    null;
  end;
  -- This block creates _conflicts. Its `holder` is the key of the live row that has a unique value which the row `id` needs.
  {conflicts};

  -- Maps each table's column numbers to their latest names. If a newer column has taken a name, the older one is shown as "name (number)".
  create unlogged table {work}_names as
  select relation, jsonb_object_agg(number, case when nth = 1 then name else format('%s (%s)', name, number) end) as names from (
    select *, row_number() over (partition by relation, name order by form desc) as nth from (
      select distinct on (relation, number) relation, form, number, about ->> 0 as name
      from {work}_forms, jsonb_each(layout -> 'columns') kept (number, about) order by relation, number, form desc) latest) numbered
  group by relation;

  -- $1 is has_original_oids. After a dump, no table is found by its OID, so "table_dropped" would be wrong. A publication that would
  -- include the new table skips it if it is unlogged.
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
  -- Row security hides the values from pg_read_all_data, but also fails that role's dumps. The export has it only if the kept copy does.
  if exists (select from pg_class where relrowsecurity and oid in (select jsonb_array_elements_text(request -> 'logs')::regclass)) then
    execute format('alter table %s enable row level security', destination);
  end if;
  -- Default privileges may have granted access to the new table.
  for statement in
    select distinct format('revoke all on %s from %s', destination, case grantee when 0 then 'public' else grantee::regrole::text end)
    from pg_class, aclexplode(relacl) where oid = destination::regclass and grantee <> relowner
  loop
    execute statement;
  end loop;
end
