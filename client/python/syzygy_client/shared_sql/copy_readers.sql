-- Decides which roles may read a copy or a change log. The format is that of copies.sql.
--
-- A role may read one only if it could read the source before the step, and still can. Where the step has dropped the source, it must be able to
-- read the other tables of that schema. So a copy reveals nothing that the step has hidden, and a role that can dump all other tables can dump it too.
-- The description lists as "withheld" the roles from which a review has revoked the copy. A later review grants it back if they qualify again.

--- possible readers
-- Never select * from it: the guards of stored steps would take that, before a UNION, for the use of a table's columns by position.
-- For FROM. The OID 0 is PUBLIC. A role may have its privileges from several groups, so the grantees of a table alone would not do.
(select 0::oid, false union all select oid, rolbypassrls from pg_roles where not rolsuper and rolname !~ '^pg_') roles (role_id, bypasses)

--- role reads table
-- A condition on one of the {possible readers} and the row `t` of pg_class.
(has_schema_privilege(role_id, t.relnamespace, 'usage') and has_table_privilege(role_id, t.oid, 'select') and (bypasses or not t.relrowsecurity))

--- role name
-- Of one of the {possible readers}.
(case role_id when 0 then 'public' else pg_get_userbyid(role_id)::text end)

--- description of shared
substr(obj_description(shared, 'pg_class'), length('syzygy:copy 1 ') + 1)::jsonb

--- stands in for source
-- A condition on the table `t` in the schema `home`. One that is newer than the copy may still be waiting for its grants, and counts only if it
-- has the name of a source. After a dump and reload, the OIDs do not tell which is newer.
(t.relkind in ('r', 'p') and (table_id = '0' or t.oid < shared::oid or (home.nspname = schema_name and t.relname = described ->> 'table')
  or described -> 'tables' ? concat_ws('.', nullif(home.nspname, 'public'), t.relname)))

--- role reads sources
-- A condition on one of the {possible readers}, given the copy `shared` and its description `described`. `sources` maps the OIDs of tables to
-- the names of their schemas. If a schema has no table left, the whole database counts.
not exists (select from jsonb_each_text(sources) origin (table_id, schema_name) where not coalesce(
  (select {role reads table} from pg_class t where t.oid = table_id::oid),
  (select bool_and({role reads table}) from pg_class t join pg_namespace home on home.oid = t.relnamespace
   where home.nspname = schema_name and {stands in for source}),
  (select bool_and({role reads table}) from pg_class t join pg_namespace home on home.oid = t.relnamespace
   where t.oid >= 16384 and t.relpersistence <> 't' and home.nspname <> 'syzygy_dropped' and {stands in for source}),
  true))

--- set readers
-- A block, given the table `shared` and the OIDs of its `readers`. A dump also reads its sequence. Groups come first, so that their members
-- need no grant of their own, which DROP ROLE would stop at.
declare
  objects text := concat_ws(', ', shared, (select string_agg(s.oid::regclass::text, ', ') from pg_depend join pg_class s on s.oid = objid
    where refclassid = 'pg_class'::regclass and refobjid = shared and classid = refclassid and s.relkind = 'S'));
  who record;
begin
  for who in select distinct {grantee} as spelled from pg_class, aclexplode(relacl)
    where oid = shared and privilege_type = 'SELECT' and grantee <> relowner and grantee <> all (readers)
  loop
    execute format('revoke select on %s from %s cascade', objects, who.spelled);
  end loop;
  for who in select grantee, {grantee} as spelled from unnest(readers) grantee left join pg_roles on pg_roles.oid = grantee
    order by grantee <> 0, rolcanlogin, exists (select from pg_auth_members where member = grantee)
  loop
    continue when has_table_privilege(who.grantee, shared, 'select');
    execute format('grant select on %s to %s', objects, who.spelled);
  end loop;
end

--- narrow readers
-- A block, given `shared` and `sources`. It leaves the table only to those of its readers that can read the sources now.
declare
  readers oid[];
  described jsonb;
begin
  if exists (select from pg_class, aclexplode(relacl) where oid = shared and grantee <> relowner) then
    described := {description of shared};
    readers := array(select role_id from (select role_id, bypasses from {possible readers} where has_table_privilege(role_id, shared, 'select') offset 0) so_far
      where {role reads sources});
    {set readers};
  end if;
end

--- reconsider readers
-- Part of "review readers".
declare
  entitled oid[] := array(select role_id from {possible readers}
    where has_table_privilege(role_id, shared, 'select') or described -> 'withheld' ? {role name});
  readers oid[] := array(select role_id from (select role_id, bypasses from {possible readers} where role_id = any (entitled) and role_id <> all (leaving) offset 0) so_far
    where {role reads sources});
  withheld jsonb;
  outer_timeout text := current_setting('lock_timeout');
begin
  {set readers};
  withheld := to_jsonb(array(select {role name} from unnest(entitled) role_id where not has_table_privilege(role_id, shared, 'select') order by 1));
  if withheld <> coalesce(described -> 'withheld', '[]') then
    begin
      perform set_config('lock_timeout', '2s', true);  -- long enough for autovacuum to give way
      execute format('lock table %s in share update exclusive mode', shared);
      execute format('comment on table %s is %L', shared, 'syzygy:copy 1 ' || ({description of shared} || jsonb_build_object('withheld', withheld))::text);
      perform set_config('lock_timeout', outer_timeout, true);
    exception when lock_not_available then
      null;  -- the revocation must not depend on it
    end;
  end if;
end

--- review readers
-- A block. The request is {"application"}. It applies to that application's copies what steps or administrators have hidden since.
-- After a dump and reload, the OIDs of the sources mean nothing, so their schemas decide.
-- Before a DROP ROLE, which stops at any grant, syzygy.role_drop has the text of that statement. Only the copies of the roles that it names are
-- then reviewed, and withheld from those. If such a role stays after all, the next review grants them back.
declare
  {enter block}
  role_drop text := coalesce(current_setting('syzygy.role_drop', true), '');
  leaving oid[] := array(select oid from pg_roles where rolname in (
    select unnest(array[word[1], word[2], lower(word[2])])::name from regexp_matches(role_drop, '"([^"]+)"|([^[:space:],;()''"]+)', 'g') word));
  shared regclass;
  described jsonb;
  sources jsonb;
  grantees oid[];
begin
  perform set_config('syzygy.role_drop', '', true);
  for shared, described, sources in
    select oid, description, (select coalesce(jsonb_object_agg(case when (description ->> 'oid')::oid = kept.oid then key else '0' end, value), '{}')
      from jsonb_each(case when description ? 'relation' then jsonb_build_object(description ->> 'relation', description -> 'schema')
        else description -> 'sources' end))
    from {likely own copies} kept
    where description ->> 'application' = current_setting('syzygy.request')::jsonb ->> 'application' and pg_has_role(relowner, 'usage')
  loop
    grantees := array(select grantee from pg_class, aclexplode(relacl) where oid = shared and grantee <> relowner);
    continue when role_drop <> '' and not grantees && leaving;
    begin
      if grantees <> '{}' or described -> 'withheld' <> '[]' then {reconsider readers}; end if;
      begin
        -- No grant restricts pg_read_all_data, but row security without a policy does.
        if (select bool_or(relrowsecurity) and not bool_or(relrowsecurity and oid = shared) from pg_class
            where oid = any (shared::oid || array(select jsonb_object_keys(sources)::oid))) then
          execute format('lock table %1$s nowait; alter table %1$s enable row level security', shared);
        end if;
      exception when lock_not_available then
        null;  -- a dump is reading it; the next run tries again
      end;
    exception when undefined_table or internal_error then
      null;  -- another process has just removed or reviewed it
    end;
  end loop;
  {leave block}
end
