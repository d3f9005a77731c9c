-- Describes a table, for its copy and for the comparison after a restore. The format is that of copies.sql.

--- description
-- Of the copy in "take copy". It is a stored format, which src/database/dropped/description.h reads. It has no value of any row.
select ({table description}) || jsonb_build_object(
  'oid', copy::oid, 'application', request -> 'application', 'migration', request -> 'migration', 'direction', request -> 'direction',
  'loss', request -> 'loss', 'rows', row_count, 'copied_at', extract(epoch from now())::bigint, 'expires_at', floor(extract(epoch from expires_at)),
  'moves', request -> 'moves', 'casts', request -> 'casts',
  -- A restore overwrites values in place, and its copy must not pass for one whose original is intact.
  'storage', case when starts_empty then '{"0": "0"}' else (select jsonb_object_agg(oid, relfilenode) from pg_class where oid = any (tree)) end,
  'key', (select jsonb_build_object('columns', key, 'index', indexrelid, 'constraint', k.oid, 'primary', case when indisprimary then k.conname end)
    from pg_index left join pg_constraint k on k.conrelid = indrelid and k.conindid = indexrelid and k.contype in ('p', 'u')
    where indexrelid = (request ->> 'key')::oid))

--- describe table
-- The table with the OID $1 as it is now, in the same format, for comparing it with a copy.
select /* syzygy */ jsonb_strip_nulls(({table description})) from pg_class source, lateral (select '{}'::int[], '{}'::int[], array(
  select attnum::int from pg_attribute where attrelid = source.oid and attnum > 0 and not attisdropped)) everything (lost, key, copied)
where source.oid = $1

--- table description
-- Of the row `source` of pg_class, with the columns in `copied`. If `lost` and `key` list columns, it has only what depends on `lost`.
with dependents as (
  select classid, objid from pg_depend
  where refclassid = 'pg_class'::regclass and refobjid = source.oid and (lost = '{}' or key = '{}' or refobjsubid = any (lost)))
select jsonb_build_object(
  'relation', source.oid, 'schema', (select nspname from pg_namespace where oid = source.relnamespace), 'table', source.relname,
  'owner', source.relowner::regrole::text, 'row_security', source.relrowsecurity, 'forces_row_security', source.relforcerowsecurity,
  'grants', (select {grants} from (select source.relacl, source.relowner) privileges (acl, owner)), 'comment', obj_description(source.oid, 'pg_class'),
  'partition_key', pg_get_partkeydef(source.oid), 'partition_bound', pg_get_expr(source.relpartbound, source.oid),
  'parent', (select min(inhparent::regclass::text) from pg_inherits where inhrelid = source.oid),
  'columns', (select jsonb_agg(jsonb_build_object(
      'name', attname, 'number', attnum, 'is_lost', attnum = any (lost), 'type', format_type(atttypid, atttypmod), 'is_text', not {is built in},
      'collation', (select format('%s.%I', collnamespace::regnamespace, collname) from pg_collation where oid = attcollation and oid <> y.typcollation),
      'not_null', attnotnull, case attgenerated when '' then 'default' else 'generated' end, pg_get_expr(adbin, adrelid),
      'identity', case attidentity when 'a' then 'ALWAYS' when 'd' then 'BY DEFAULT' end, 'comment', col_description(attrelid, attnum),
      'grants', (select {grants} from (select attacl, source.relowner) privileges (acl, owner)),
      'create_type', (select case typtype
          when 'e' then format('CREATE TYPE %s AS ENUM (%s)', oid::regtype,
            (select string_agg(quote_literal(enumlabel), ', ' order by enumsortorder) from pg_enum where enumtypid = t.oid))
          when 'd' then format('CREATE DOMAIN %s AS %s', oid::regtype, format_type(typbasetype, typtypmod)) || coalesce(
            (select string_agg(' ' || pg_get_constraintdef(oid), '' order by oid) from pg_constraint where contypid = t.oid and convalidated), '')
          end from pg_type t where oid = case when y.typcategory = 'A' and y.typtype = 'b' then y.typelem else y.oid end),
      'sequence', (select jsonb_build_object('oid', s.oid, 'name', s.oid::regclass::text, 'storage', s.relfilenode,
          'type', format_type(seqtypid, null), 'ascends', seqincrement > 0,
          'options', format('INCREMENT %s MINVALUE %s MAXVALUE %s START %s CACHE %s%s', seqincrement, seqmin, seqmax, seqstart, seqcache,
            case when seqcycle then ' CYCLE' end),
          'last_value', case when has_sequence_privilege(s.oid, 'select, usage') then pg_sequence_last_value(s.oid)::text end,
          'grants', (select {grants} from (select s.relacl, source.relowner) privileges (acl, owner)))
        from pg_depend join pg_sequence on classid = 'pg_class'::regclass and seqrelid = objid join pg_class s on s.oid = seqrelid
        where refclassid = 'pg_class'::regclass and refobjid = attrelid and refobjsubid = attnum order by s.oid limit 1)) order by attnum)
    from pg_attribute join pg_type y on y.oid = atttypid left join pg_attrdef on adrelid = attrelid and adnum = attnum
    where attrelid = source.oid and attnum = any (copied)),
  'policies', (select jsonb_agg({policy} order by polname) from pg_policy p
    where polrelid = source.oid and (p.tableoid, p.oid) in (select * from dependents)),
  'other_policies', (select coalesce(jsonb_agg({policy} order by polname), '[]') from pg_policy p
    where polrelid = source.oid and (p.tableoid, p.oid) not in (select * from dependents)),
  'dependent_policies', ({dependent policies}),
  'constraints', (select jsonb_agg(jsonb_build_object('name', conname, 'definition', pg_get_constraintdef(k.oid),
      'table', nullif(conrelid, source.oid)::regclass::text) order by contype = 'f', conname)
    from pg_constraint k where contype in ('c', 'f', 'p', 'u', 'x') and (conparentid = 0 or conrelid = source.oid and contype <> 'f')
      and conname !~ '^syzygy_' and k.oid in (select objid from dependents where classid = 'pg_constraint'::regclass)),
  'indexes', (select jsonb_agg(jsonb_build_object('name', x.relname, 'is_unique', indisunique, 'definition',
      substr(definition, strpos(definition, ' ' || source.oid::regclass || ' USING ') + length(source.oid::regclass::text) + 2)) order by x.relname)
    from pg_index join pg_class x on x.oid = indexrelid cross join pg_get_indexdef(indexrelid) definition
    where indrelid = source.oid and indisvalid and (x.tableoid, x.oid) in (select * from dependents)),
  'triggers', (select jsonb_agg(pg_get_triggerdef(g.oid) order by tgname) from pg_trigger g
    where tgrelid = source.oid and not tgisinternal and tgname !~ '^[!~]syzygy_' and (g.tableoid, g.oid) in (select * from dependents)),
  'replica_identity', case source.relreplident when 'f' then 'FULL' when 'n' then 'NOTHING' when 'i' then (
    select format('USING INDEX %I', relname) from pg_index join pg_class on oid = indexrelid where indrelid = source.oid and indisreplident) end,
  'functions', (select jsonb_agg(jsonb_build_object('name', f.oid::regprocedure::text, 'definition', rtrim(pg_get_functiondef(f.oid), E'\n')))
    from pg_proc f where f.pronamespace <> 'pg_catalog'::regnamespace and f.proname !~ '^syzygy_'
      and f.pronamespace is distinct from to_regnamespace('syzygy_dropped')
      and f.oid in (select tgfoid from pg_trigger g where tgrelid = source.oid and (g.tableoid, g.oid) in (select * from dependents))),
  'views', ({dependent views}),
  'publications', (select jsonb_agg(jsonb_build_object('name', pubname, 'definition', concat_ws(' ',
      case when to_jsonb(r) ->> 'prattrs' is not null then (
        select '(' || string_agg(quote_ident(name), ', ') || ')' from jsonb_array_elements_text(listed -> 'attnames') name) end,
      'WHERE (' || (listed ->> 'rowfilter') || ')')) order by pubname)
    from pg_publication_rel r join pg_publication p on p.oid = prpubid left join lateral (
      select to_jsonb(t) from pg_publication_tables t where t.pubname = p.pubname and tablename = source.relname
        and quote_ident(schemaname)::regnamespace = source.relnamespace) published (listed) on true
    where prrelid = source.oid and (r.tableoid, r.oid) in (select * from dependents)))

--- dependent views
-- Those that read one of the `dependents`, or such a view, in an order in which they can be created.
with recursive readers (id, depth, path) as (
  select ev_class, 1, array[ev_class] from pg_rewrite w where ev_type = '1' and (w.tableoid, w.oid) in (select * from dependents)
  union select ev_class, depth + 1, path || ev_class from readers
    join pg_depend on refclassid = 'pg_class'::regclass and refobjid = id and classid = 'pg_rewrite'::regclass
    join pg_rewrite w on w.oid = objid and ev_type = '1' and ev_class <> all (path))
select jsonb_agg(jsonb_build_object('name', v.oid::regclass::text, 'bare_name', v.relname,
    'kind', case v.relkind when 'm' then 'MATERIALIZED VIEW' else 'VIEW' end,
    'definition', concat('WITH (' || array_to_string(v.reloptions, ', ') || ') ', 'AS', rtrim(pg_get_viewdef(v.oid), ';')),
    'owner', v.relowner::regrole::text, 'grants', (select {grants} from (select v.relacl, v.relowner) privileges (acl, owner))) order by depth, v.oid)
from (select id, max(depth) from readers group by id) ordered (id, depth) join pg_class v on v.oid = id and v.relpersistence <> 't'

--- dependent policies
-- Those of other tables that a CASCADE drops with the `dependents`, also through views and functions.
with recursive reached (classid, objid) as (
  select * from dependents where classid <> 'pg_class'::regclass
  union select d.classid, d.objid from reached r
    left join pg_rewrite w on r.classid = 'pg_rewrite'::regclass and w.oid = r.objid and ev_type = '1'
    join pg_depend d on d.refclassid = case when w.oid is null then r.classid else 'pg_class'::regclass::oid end
      and d.refobjid = coalesce(ev_class, r.objid) and d.objsubid = 0)
select jsonb_agg({policy} || jsonb_build_object('table', polrelid::regclass::text) order by polrelid, polname) from pg_policy p
where polrelid <> source.oid and (p.tableoid, p.oid) in (select * from reached)

--- policy
-- The description of a row of pg_policy.
jsonb_build_object('name', polname, 'tree', md5(row(polcmd, polpermissive, polroles, polqual, polwithcheck)::text), 'definition', concat_ws(' ',
  case when not polpermissive then 'AS RESTRICTIVE' end,
  'FOR ' || case polcmd when 'r' then 'SELECT' when 'a' then 'INSERT' when 'w' then 'UPDATE' when 'd' then 'DELETE' else 'ALL' end,
  (select 'TO ' || string_agg({grantee}, ', ') from unnest(polroles) grantee),
  'USING (' || pg_get_expr(polqual, polrelid) || ')', 'WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')'))

--- grants
-- The privileges in `acl`, other than those of the `owner`.
(select jsonb_agg(jsonb_build_object('privilege', privilege_type, 'role', {grantee}, 'grantable', is_grantable))
 from aclexplode(acl) where grantee <> owner)

--- grantee
case grantee when 0 then 'PUBLIC' else grantee::regrole::text end
