-- Finds the rows that have no index to be found by (_places), and which rows must return before which (_needs): a parent before its
-- children, and the row that holds a unique value before the one that had it.
--
-- The planner cannot estimate these rows. A FULL JOIN keeps it from a nested loop, which would take quadratic time.
declare
  scan record;
  rule record;
begin
  -- One pass over the table. Equal rows are interchangeable, but a key that has lost its index must still be unique.
  create unlogged table {work}_places (id bigint primary key, part oid, place tid, cells jsonb);
  for scan in
    select job, target_rows, side, has_key and not is_deleted as must_be_unique, string_agg(live_text, ', ') as live_cells,
      string_agg(format('net.%s ->> %L', side, number), ', ') as kept_cells
    from {work}_jobs join {work}_forms using (form) join {work}_columns using (form) cross join unnest(array['after', 'before']) side
    where row_count > 0 and not is_indexed and identifies
      and case when is_deleted then has_key and side = 'before' else side = 'after' or key_follows_parent end
    group by 1, 2, 3, 4 order by side
  loop
    execute format($$insert /* syzygy */ into {work}_places
      with wanted as (
        select id, net.%s as cells, hash_array_extended(array[%s], 0) as digest from {work}_nets net
        where job = $1 and not exists (select from {work}_places known where known.id = net.id)),
      present as (select live.tableoid as part, live.ctid as place, hash_array_extended(array[%s], 0) as digest from %s live)
      select id, part, place, cells from (
        select * from (select *, row_number() over (partition by digest) as nth from wanted) numbered
          full join (select *, row_number() over (partition by digest) as nth, count(*) over (partition by digest) as equals from present) found
          using (digest, nth) offset 0) paired
      where id is not null and (equals = 1 or equals > 1 and not $2)$$,
      scan.side, scan.kept_cells, scan.live_cells, scan.target_rows) using scan.job, scan.must_be_unique;
  end loop;
  analyze {work}_places (id);

  -- Columns go by name, because a partition numbers them differently. Where equal values have equal text, no cast is risked. A column that
  -- an update did not change is not in the log, and is read from the table.
  create unlogged table {work}_needs (id bigint, needed bigint, is_parent boolean);
  for rule in
    with rules (id, is_foreign, moves_together, own_table, own_columns, other_table, other_columns) as (
      select oid, true, confupdtype = 'a', conrelid, conkey, confrelid, confkey from pg_constraint where contype = 'f' and conparentid = 0
      union all select indexrelid, false, false, indrelid, indkey[0:indnkeyatts - 1], indrelid, indkey[0:indnkeyatts - 1]
      from pg_index join pg_class on oid = indexrelid where indisunique and indexprs is null and indpred is null and not relispartition),
    ends as (
      select rules.id, is_foreign, moves_together, is_needed,
        format('select id, is_update, row(%s) as value from (select net.id, net.after is not null, %s from {work}_nets net
          where net.job = %s and (net.after is null or %s) offset 0) cells (id, is_update, %1$s) where num_nulls(%1$s) = 0',
          string_agg('cell_' || place, ', ' order by place),
          string_agg(format('(case when net.%1$s ? %2$L then net.%1$s ->> %2$L else %3$s end)%4$s', side, number,
            case when row_count > 0 then format('(select %s from %s sought, %s live where %s)', live_text, sought, target_rows, is_found) else 'null' end,
            case when typtype = 'e' or typname in ('int2', 'int4', 'int8', 'uuid') then ' collate "C"'
              else concat('::', format_type(coalesce(nullif(typbasetype, 0), pg_type.oid), -1),
                ' collate ' || nullif(other.attcollation, 0)::regcollation::text) end), ', ' order by place),
          job, string_agg(is_changed, ' or ')) as query
      from rules cross join lateral (values (false, own_table, own_columns, 'before'),
          (true, other_table, other_columns, case when is_foreign then 'before' else 'after' end)) sides (is_needed, part, numbers, side)
        join {work}_forms on relation in (part, pg_partition_root(part)::oid) join {work}_jobs using (form) join {work}_columns col using (form)
        cross join unnest(numbers, other_columns) with ordinality pair (own_number, other_number, place)
        join pg_attribute own on own.attrelid = part and own.attnum = own_number and own.attname = col.attname
        join pg_attribute other on other.attrelid = other_table and other.attnum = other_number join pg_type on pg_type.oid = other.atttypid
      where side = 'before' or not is_deleted
      group by rules.id, is_foreign, moves_together, is_needed, job, numbers having count(*) = cardinality(numbers) and bool_or(is_deleted or is_written))
    select id, is_foreign, moves_together, needing.query as needing, needed.query as needed
    from ends needing join ends needed using (id, is_foreign, moves_together) where needed.is_needed and not needing.is_needed
  loop
    -- Without ON UPDATE CASCADE, a key and the references to it can only change in one statement.
    execute format($$insert /* syzygy */ into {work}_needs
      select edge.* from (
          select needing.id, needed.id, needing.is_update and needed.is_update
          from (%s offset 0) needing full join (%s offset 0) needed on needing.value = needed.value offset 0) paired (later, sooner, are_updates)
        cross join lateral (select later, sooner, $1 union all select sooner, later, false where $2 and are_updates) edge (id, needed, is_parent)
      where later <> sooner$$,
      rule.needing, rule.needed) using rule.is_foreign, rule.moves_together;
  end loop;
  create index on {work}_needs (id);
  create index on {work}_needs (needed);
  analyze {work}_needs;
end
