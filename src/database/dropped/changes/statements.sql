-- Writes the SQL that judges and restores the rows of _nets, for the tables as they are now. A job is the updated rows of one form, or its
-- deleted rows. In the generated SQL, `net` is a row of _nets, `live` the table's row, and $1 an array of IDs.
--
-- Creates _columns, _jobs, and _outcomes, which gets a row for each net change that has been decided. There, `is_earlier` marks
-- one that an earlier restore has returned, and `is_detachable` one that --partial would return without a reference. `overwritten` counts the values
-- other than NULL that writing the row replaces. It `is_torn` if one of them was moved from a column of the row that has been written since.
-- `rewritten` has the numbers of the row's columns that are the source of a move, and have been written since.
declare
  request jsonb := current_setting('syzygy.request');
  is_real boolean := request ->> 'mode' = 'restore';
begin
  create unlogged table {work}_outcomes (id bigint primary key, job int, outcome text, detail text,
    is_earlier boolean default false, is_detachable boolean default false, overwritten int, is_torn boolean, rewritten text[]);
  create unlogged table {work}_held (id bigint primary key);  -- see holds.sql
  insert into {work}_outcomes select id, job, verdict, null, verdict in {returned} from {work}_nets where verdict is not null;

  -- The columns that a trigger sets in every update without regard to the new row, such as updated_at. Their values say nothing about the writer.
  -- One that the migration names holds real data if the trigger has a condition, as for completed_at, or if it may be the last copy of a source.
  create unlogged table {work}_stamps as
  select distinct attrelid, attnum
  from (select distinct relation from {work}_forms where target is not null) logged
    join pg_trigger on tgrelid = relation and tgtype & 19 = 19 and tgenabled in ('O', 'A') join pg_proc on pg_proc.oid = tgfoid
    join pg_attribute on attrelid = relation and attnum > 0 and attname ~ '^\w+$'
    cross join lateral (select regexp_replace(prosrc, '--[^\n]*', '', 'g'), format('new\."?%s\M"?', attname)) source (code, field)
    cross join format('(?<=;|\mbegin|\mthen|\melse)\s*%s\s*:?=(?:(?!\mnew\M)[^;])*(?=;)', field) assignment
    cross join lateral (select tgqual is not null or tgattr::text <> '' or code ~* '\m(if|case)\M',
      (relation, attnum::text) in (select relation, number from {work}_derived)) doubt (has_condition, is_derived)
  where (code ~* assignment and regexp_replace(code, assignment, '', 'gi') !~* field
      or proname = 'moddatetime' and encode(tgargs, 'escape') = attname || '\000')
    and not ((relation, attnum) in (table {work}_named) and (has_condition or is_derived));

  -- Values are compared as text, because a type may have no equality, or one under which 1.5 equals 1.50. The text of a reg* type depends
  -- on the search path.
  create unlogged table {work}_columns as
  with written as materialized (
    select distinct form, number from (select form, before, after, jsonb_object_keys(after) as number from {work}_nets) cell
    where before -> number <> after -> number)
  select form, number, attname, name, bare_type, attcollation, live_text, number = any (identity) as identifies,
    (form, number) in (table written) and number <> all (read_only) as is_written,
    (relation, attnum) in (table {work}_stamps) as is_stamp,
    (relation, number) in (select relation, number from {work}_derived) as is_derived,
    (relation, number) in (select source_relation, source_number from {work}_moves) as is_source,
    format('(net.before ->> %L)::%s', number, type) as old_value,
    format('net.before -> %1$L <> net.after -> %1$L', number) as is_changed,
    format(holds, live_text, name, 'before', number, type) as holds_old,
    format(holds, live_text, name, 'after', number, type) as holds_new,
    (select format('operator(%s.%s)', oprnamespace::regnamespace, oprname)
     from pg_index cross join generate_series(0, indnkeyatts - 1) place join pg_opclass class on class.oid = indclass[place]
       join pg_amop on amopfamily = opcfamily and amoplefttype = opcintype and amoprighttype = opcintype and amopstrategy = 3
       join pg_operator on pg_operator.oid = amopopr
     where has_key and indrelid = relation and indisunique and indisvalid and not indisexclusion and indpred is null and indkey[place] = attnum
       and indkey[0:indnkeyatts - 1]::text[] <@ identity limit 1) as key_operator,
    case when (relation, attnum) in (select distinct child, child_number from {work}_cascaded) then
      format('exists (select from {work}_cascaded where child = %L and child_number = %s and value = net.before ->> %2$L offset 0)', relation, attnum)
    end as follows_parent
  from {work}_forms cross join unnest(identity || others) number
    join pg_attribute on attrelid = relation and attnum = number::int and not attisdropped
    cross join lateral (
      select quote_ident(attname), format_type(atttypid, atttypmod),
        format('case when pg_catalog.num_nulls(live.%1$I) = 0 then pg_catalog.concat(live.%1$I) collate "C" end', attname),
        case when format_type(atttypid, null) ~ '^reg\w+(\[\])?$' then 'live.%2$s is not distinct from (net.%3$s ->> %4$L)::%5$s'
          else '%1$s is not distinct from net.%3$s ->> %4$L' end) spelled (name, type, live_text, holds)
    cross join lateral (
      with recursive chain (id, depth) as (
        select atttypid, 0 union all select typbasetype, depth + 1 from chain join pg_type on oid = id where typtype = 'd')
      select id from chain order by depth desc limit 1) base (bare_type)
  where target is not null and number <> all (retyped);

  -- `sought` is a subquery for the key of `net`, and `is_found` a condition on it and `live`. ON UPDATE CASCADE may have given a row its old
  -- key already; otherwise, a row with that key is another one. Without an index, order.sql finds the rows beforehand.
  create unlogged table {work}_jobs as
  select job, form, is_deleted, row_count, is_indexed, any_follows_parent is not null as key_follows_parent, {definition} as definition,
    case when not is_indexed then '(select * from {work}_places place where place.id = net.id)'
      when is_deleted then '(select net.before as cells)'
      when any_follows_parent is not null then format('(select case
        when (%s) and exists (select from (select net.before as cells) sought, %s live where %s)
        then net.before else net.after end as cells offset 0)', any_follows_parent, target_rows, by_key)
      else '(select net.after as cells)' end as sought,
    case when is_indexed then by_key else 'live.ctid = sought.place and live.tableoid = sought.part and ' || by_text end as is_found,
    format('net.job = %s and %s', job, case when is_real then 'net.id = any ($1)' else 'net.verdict is null' end) as is_chosen,
    null::text as judgement, null::text as change, null::text as comparison
  from (select job, form, job % 2 = 1 as is_deleted, count(*) filter (where verdict is null) as row_count from {work}_nets group by job, form) counted
    join {work}_forms using (form)
    cross join lateral (
      select bool_and(key_operator is not null), string_agg(is_changed || ' and ' || follows_parent, ' or ') filter (where is_written),
        string_agg(format('live.%s::%s %s (sought.cells ->> %L)::%2$s', name, format_type(bare_type, -1), key_operator, number), ' and '),
        string_agg(format('%s is not distinct from sought.cells ->> %L', live_text, number), ' and ')
      from {work}_columns col where col.form = counted.form and identifies) key (is_indexed, any_follows_parent, by_key, by_text);

  -- A condition on `net` and `live`: the update would erase a reference to the row, by ON UPDATE SET NULL or SET DEFAULT, or by cascading NULL.
  create unlogged table {work}_references as
  select form, string_agg(condition, ' or ') as clears_reference from (
    select form, format('(%s) and exists (select from %s child where %s)',
        string_agg(format('%s and %s and (%L or net.before ->> %L is null)', is_changed, holds_new, confupdtype <> 'c', number), ' or '),
        conrelid::regclass,
        string_agg(format('live.%I operator(%s.%s) child.%I', parent.attname, oprnamespace::regnamespace, oprname, child.attname), ' and ')) as condition
    from {work}_forms join pg_constraint on confrelid = relation and confupdtype in ('n', 'd', 'c') and conparentid = 0
      cross join unnest(conkey, confkey, conpfeqop) pair (child_number, parent_number, equality)
      join pg_attribute child on child.attrelid = conrelid and child.attnum = child_number
      join pg_attribute parent on parent.attrelid = confrelid and parent.attnum = parent_number
      join pg_operator on pg_operator.oid = equality
      join {work}_columns col using (form)
    where col.attname = parent.attname
    group by form, pg_constraint.oid having bool_or(is_written and (confupdtype <> 'c' or not parent.attnotnull))) foreign_keys
  group by form;

  -- A condition on `net` and `live`, for `is_torn`.
  create unlogged table {work}_tears as
  select form, string_agg(distinct format('%s and %s and net.after ->> %L is not null and %s and not (%s or %s) and net.before ->> %L is not null',
    filled.is_changed, filled.holds_new, number, source.is_changed, source.holds_new, source.holds_old, source_number), ' or ') as tears_move
  from {work}_moves join {work}_forms using (relation) join {work}_columns filled using (form, number)
    join (select form, number as source_number, is_changed, holds_new, holds_old from {work}_columns where not is_stamp) source using (form, source_number)
  where is_in_row and copy is null and not filled.is_stamp group by form;

  -- `judgement` returns each row's ID, outcome, `overwritten`, `is_torn` and `rewritten`. `change` is for a WITH query named job_N. `comparison` reads
  -- that, and returns the ID of each row that was written, and whether it equals the copy. `change` looks for references again, because `judgement` does
  -- not see one that was committed while it waited for the row's lock.
  update {work}_jobs jobs set (judgement, change, comparison) = (
    select format($$select net.id, case when state.is_due is null then 'row_gone'
          when net.is_left and (state.is_due or state.is_newer) then 'left_to_trigger'
          when state.is_newer and not (state.is_due and %L) then 'written_later'
          when state.is_last_copy then 'source_dropped'
          when state.is_torn and not %L then 'source_missing'
          when state.is_referenced then 'referenced'
          when state.is_newer then 'partial' when not state.is_due then 'already_back' when state.is_restamped then 'altered' else 'restored' end,
          state.overwritten, state.is_torn, state.rewritten
        from {work}_nets net left join lateral (
          select (%s) is true, (%s) is true, (%s) is true, (%s) is true, %s, (%s) is true, array_remove(array[%s]::text[], null), %s
          from %s sought, %s live where %s %s
        ) state (is_due, is_newer, is_restamped, is_last_copy, overwritten, is_torn, rewritten, is_referenced) on true where %s$$,
        request ->> 'partial', request ->> 'overwrites', coalesce(string_agg(is_due, ' or '), 'false'),
        coalesce(string_agg(is_newer, ' or ') filter (where not is_stamp), 'false'),
        coalesce(string_agg(is_newer, ' or ') filter (where is_stamp), 'false'),
        coalesce(string_agg(format('%s and net.after ->> %L is not null', is_due, number), ' or ') filter (where is_derived and not is_stamp), 'false'),
        coalesce(string_agg(format('((net.after ->> %L is not null and %s) is true)::int', number, is_due), ' + '), '0'),
        coalesce(tears_move, 'false'), string_agg(format('case when %s then %L end', is_newer, number), ', ') filter (where is_source),
        coalesce(clears_reference, 'false'), sought, target_rows, is_found,
        case when not is_real then '' when clears_reference is null then 'for no key update of live' else 'for update of live' end, is_chosen),
      'update ' || target_rows || ' live set '
        || string_agg(format('%s = case when %s then %s else live.%1$s end', name, is_due, old_value), ', ')
        || format(' from {work}_nets net, lateral %s sought where %s and %s
            returning net.id, (%s) or (%s) is not true as is_effective, (%s) is not true as is_equal',
          sought, is_chosen, concat(is_found, ' and (' || clears_reference || ') is not true'),
          string_agg(format('%s and %s', is_changed, holds_old), ' or '), string_agg(is_due, ' or '),
          string_agg(format('%s and not (%s)', is_changed, holds_old), ' or ')),
      format('select id, is_equal from job_%s where is_effective', job)
    from {work}_columns col cross join lateral (
      select format('%s and %s', is_changed, holds_new), format('%s and not (%s or %s)', is_changed, holds_new, holds_old)) state (is_due, is_newer)
    where col.form = jobs.form and is_written)
  from {work}_forms forms left join {work}_references using (form) left join {work}_tears using (form)
  where forms.form = jobs.form and row_count > 0 and not is_deleted;
  drop table {work}_references, {work}_tears, {work}_stamps;

  -- A column that was added since gets the value that it gave the other rows. Django drops its default at once.
  update {work}_jobs jobs set (judgement, change, comparison) = (
    select format($$select net.id, case when %L and exists (select from %s sought, %s live where %s offset 0) then 'key_reused'
          when net.is_detached then 'detached' else 'restored' end, 0, false, null::text[]
        from {work}_nets net where %s$$, has_key, sought, target_rows, is_found, is_chosen),
      format('insert into %s as live (%s) overriding system value select %s from {work}_nets net where %s returning row(%s)::text as image',
        target, string_agg(name, ', '), string_agg(old_value, ', '), is_chosen, string_agg('live.' || name, ', ')),
      format('(select net.id, row(%s)::text in (table job_%s) from {work}_nets net where %s limit (select count(*) from job_%2$s))',
        string_agg(old_value, ', '), job, is_chosen)
    from (select name, old_value from {work}_columns col where col.form = jobs.form
          union all select quote_ident(attname), format('%L::%s', (attmissingval::text::text[])[1], format_type(atttypid, atttypmod)) from pg_attribute
          where attrelid = relation and atthasmissing and not attisdropped and not layout -> 'columns' ? attnum::text) inserted)
  from {work}_forms forms where forms.form = jobs.form and row_count > 0 and is_deleted;
  create index on {work}_jobs (job);
  create index on {work}_forms (form);
end
