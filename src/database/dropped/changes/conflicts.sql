-- Finds the rows that hold a unique value which a missing row needs (_conflicts), and writes statements that delete those of them
-- whose loss is none (_removals). Such a row is unchanged since the migration inserted it, or equals a missing row in all but its key,
-- as the permissions do that Django creates again. Only rows of the same kind may refer to it, and none may come from a dropped source.
--
-- A key is shown only if it is an integer or a UUID, because any other may be personal data.
declare
  is_real constant boolean := current_setting('syzygy.request')::jsonb ->> 'mode' = 'restore';
  keys_max constant int := 1000;
  task record;
  child record;
  keys text[];
begin
  create unlogged table {work}_conflicts (id bigint, form int, index_name text, holder jsonb, is_key_reused boolean);
  create unlogged table {work}_removals (place serial, statement text);

  create unlogged table {work}_missing as
  select id, job, outcome = 'key_reused' as is_key_reused, outcome in ('rejected', 'key_reused') or not is_real and outcome in {due} as may_conflict
  from {work}_outcomes where outcome not in {returned} or not is_real and outcome in {due} and not is_earlier;
  analyze {work}_missing;

  -- The index's own expressions are evaluated over the old row.
  for task in
    select job, form, indexrelid, format($$insert /* syzygy */ into {work}_conflicts
      select "syzygy id", %s, %L, holder.key, "syzygy reused"
      from (select "syzygy id", "syzygy reused", %s from (
          select net.id as "syzygy id", is_key_reused as "syzygy reused", %s from {work}_missing join {work}_nets net using (job, id) %s
          where job = %s and may_conflict) old_row where %s offset 0) wanted
        cross join lateral (select %s as key from %s live where %s and %7$s offset 0) holder$$,
      form, (select relname from pg_class where oid = indexrelid), wanted, old_row,
      case when not is_deleted then format('cross join lateral %s sought join %s live on %s', sought, target_rows, is_found) end,
      job, coalesce(pg_get_expr(indpred, indrelid), 'true'), holder_key, target_rows, is_equal) as statement
    from {work}_jobs jobs join {work}_forms using (form) join pg_index on indrelid = relation and indisunique and indisvalid and not indisexclusion
      cross join lateral (
        select string_agg(format('%s as "syzygy %s"', expression, place), ', '),
          string_agg(format('(%s) operator(%s.%s) "syzygy %s"', expression, oprnamespace::regnamespace, oprname, place), ' and ')
        from generate_series(0, indnkeyatts - 1) place cross join pg_get_indexdef(indexrelid, place + 1, false) expression
          join pg_opclass class on class.oid = indclass[place]
          join pg_amop on amopfamily = opcfamily and amoplefttype = opcintype and amoprighttype = opcintype and amopstrategy = 3
          join pg_operator on pg_operator.oid = amopopr) compared (wanted, is_equal)
      cross join lateral (
        select string_agg(case when is_deleted then old_value else format('case when %s then %s else live.%s end', is_changed, old_value, name) end
            || ' as ' || name, ', '),
          format('jsonb_object(%L::text[], array[%s]::text[])', array_agg(number) filter (where identifies), string_agg(live_text, ', ') filter (where identifies))
        from {work}_columns col where col.form = jobs.form) spelled (old_row, holder_key)
    where row_count > 0 and job in (select job from {work}_missing where may_conflict)
  loop
    begin
      execute task.statement;
    exception
      when lock_not_available or transaction_rollback then raise;
      when others then null;  -- the index needs a column that the log lacks, or cannot be computed for an old value
    end;
  end loop;

  -- An updated row is no obstacle to itself, and one that has yet to return may give the value up.
  delete from {work}_conflicts conflict using {work}_nets net join {work}_forms forms using (form) join {work}_missing missing using (id)
  where forms.form = conflict.form and net.after - others = holder and may_conflict and (net.id = conflict.id or not is_real);

  -- A row for each form with a key that may be shown, and one for each of its foreign keys. For those, `is_spare` compares a row only with
  -- the children of the missing row that its parent stands in for. A value in a column that the log lacks is in no copy.
  -- The subqueries take quadratic time unless their digests fit into a hash table.
  perform set_config('work_mem', '64MB', true);
  create unlogged table {work}_spares as
  select form, relation, target_rows, key.name as key, k.oid as foreign_key, is_unreferenced, format(
      '(sha256(textsend(array[%1$s]::text[]::text)) in (select sha256(textsend(array[%2$s]::text[]::text)) from (%3$s) missing (cells))
       or sha256(textsend(array[%4$s]::text)) in (select sha256(textsend(array[%5$s]::text))
         from {work}_insertions where form = %6$s and cells ?& %7$L and %8$L)) %9$s',
      live_content, kept_content, missing_rows, live_row, kept_row, form, others, relation not in (select relation from {work}_derived), (
        select string_agg(format(' and num_nulls(live.%I) = 1', newer.attname), '') from pg_attribute newer
        where attrelid = relation and attnum > 0 and not attisdropped and attgenerated = ''
          and attnum::text not in (select number from {work}_columns col where col.form = forms.form))) as is_spare
  from {work}_forms forms join {work}_columns key using (form)
    cross join format('select before from {work}_missing join {work}_nets using (job, id) where job = %s', form * 2 + 1) deleted_rows
    cross join lateral (
      select null::oid, '{}'::int2[], deleted_rows
      union all select oid, conkey, format('select child.before || jsonb_strip_nulls(jsonb_build_object(%1$L, holder -> %2$L))
          from {work}_conflicts join {work}_nets parent using (id, form) join {work}_forms using (form)
            join (%3$s) child on child.before -> %1$L = parent.before -> %2$L
          where relation = %4$L', conkey[1], confkey[1], deleted_rows, confrelid)
      from pg_constraint where conrelid = relation and contype = 'f') k (oid, conkey, missing_rows)
    cross join lateral (
      select string_agg(live_text, ', ') filter (where is_content), string_agg(format('cells ->> %L', number), ', ') filter (where is_content),
        string_agg(live_text, ', '), string_agg(format('cells ->> %L', number), ', ')
      from {work}_columns col, lateral (select not identifies or number::int2 = any (conkey)) role (is_content) where col.form = forms.form
    ) spelled (live_content, kept_content, live_row, kept_row)
    cross join lateral (
      select string_agg(format(' AND NOT EXISTS (SELECT FROM %s child WHERE %s)', conrelid::regclass, (
        select string_agg(format('child.%I = live.%I', own.attname, other.attname), ' AND ') from unnest(f.conkey, confkey) pair (own_number, other_number)
          join pg_attribute own on (own.attrelid, own.attnum) = (conrelid, own_number)
          join pg_attribute other on (other.attrelid, other.attnum) = (confrelid, other_number))), '')
      from pg_constraint f where confrelid = relation and conparentid = 0) guard (is_unreferenced)
  where has_key and identity = array[key.number] and key.bare_type = any ('{int2, int4, int8, uuid}'::regtype[]) and exists (select from {work}_conflicts);

  create unlogged table {work}_children as
  select confrelid as parent, conrelid::regclass as child_table, spare.*, (
      select string_agg(format('live.%I = parent.%I', own.attname, other.attname), ' and ') from unnest(conkey, confkey) pair (own_number, other_number)
        join pg_attribute own on (own.attrelid, own.attnum) = (conrelid, own_number)
        join pg_attribute other on (other.attrelid, other.attnum) = (confrelid, other_number)) as refers
  from pg_constraint left join lateral (select * from {work}_spares where foreign_key = pg_constraint.oid order by form desc limit 1) spare on true
  where confrelid in (select relation from {work}_spares) and conparentid = 0;

  for task in
    select spare.*, array_agg(distinct holder ->> identity[1]) as holders
    from {work}_spares spare join {work}_forms using (form) join {work}_conflicts using (form) where foreign_key is null and not is_key_reused
    group by spare.form, spare.relation, spare.target_rows, key, foreign_key, is_unreferenced, is_spare
  loop
    begin
      execute format('select /* syzygy */ array(select %1$s::text from (select * from %2$s live where %1$s = any (%3$L) and (%4$s)) parent where true %5$s
          order by parent.%1$s limit %6$s)', task.key, task.target_rows, task.holders, task.is_spare, (
        select string_agg(format(' and not exists (select from %s live where %s and ((%s) %s) is not true)',
          child_table, refers, coalesce(is_spare, 'false'), is_unreferenced), '')
        from {work}_children where parent = task.relation), keys_max) into keys;
      continue when keys = '{}';
      for child in select * from {work}_children where parent = task.relation and key is not null loop
        execute format($$insert /* syzygy */ into {work}_removals (statement)
          select format($1, array_agg(live.%s order by live.%1$s)) from %s live, %s parent where %s and parent.%s = any (%L) having count(*) > 0$$,
          child.key, child.target_rows, task.target_rows, child.refers, task.key, keys)
        using replace(format('DELETE FROM %s live WHERE %s', child.child_table, child.key), '%', '%%') || ' = ANY (%L)'
          || replace(concat(child.is_unreferenced, ';'), '%', '%%');
      end loop;
      insert into {work}_removals (statement)
      values (format('DELETE FROM %s live WHERE %s = ANY (%L)%s;', task.relation::regclass, task.key, keys, task.is_unreferenced));
    exception when syntax_error_or_access_rule_violation then
      null;  -- this role cannot read a table that refers to the rows
    end;
  end loop;
end
