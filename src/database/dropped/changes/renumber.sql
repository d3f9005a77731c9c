-- Part of entries.sql: rewrites the entries and layouts as if each column had always been its heir (heirs.sql).
declare
  renewal record;
begin
  -- An heir takes the place of a helper column that had its number. In a restored table, a column without one gets a number that none has.
  for renewal in
    select first_id, end_id, period.relation, heir, jsonb_object_agg(number, case when is_inherited then attnum else 2000 + number end)
        filter (where is_inherited and not is_itself or heir <> period.relation) as numbers,
      jsonb_object_agg(number, live_type) filter (where is_inherited and type <> live_type) as types
    from {work}_periods period join {work}_heirs h on h.relation = period.relation and layout -> 'columns' -> number::text = jsonb_build_array(name, type)
      and (layout ->> 'schema', layout ->> 'table') = (schema, "table")
    where heir <> period.relation or is_inherited and (not is_itself or type <> live_type)
    group by 1, 2, 3, 4
  loop
    update {work}_entries set relation = renewal.heir, part = case part when relation then renewal.heir else part end, (before, after) = (
      select jsonb_object_agg(number, cell) filter (where side = 1), jsonb_object_agg(number, cell) filter (where side = 2)
      from unnest(array[before, after]) with ordinality sides (cells, side), jsonb_each_text(cells), lateral (
        select coalesce(renewal.numbers ->> key, key), case
          when renewal.types ->> key = 'double precision' then value::real::float8::text
          when renewal.types ->> key ~ '^numeric[(].*[)]$' then round(value::numeric, substring(renewal.types ->> key from ',(-?\d+)')::int)::text
          else value end) renewed (number, cell)
      where renewal.numbers ? key or not exists (select from jsonb_each_text(renewal.numbers) taken where taken.value = number))
    where relation = renewal.relation and id >= renewal.first_id and id < renewal.end_id
      and (renewal.numbers is not null or renewal.types::text ~ 'numeric[(]|double precision');
    update {work}_periods set relation = renewal.heir, layout = layout || jsonb_build_object(
      'key', (select jsonb_agg(coalesce(renewal.numbers -> number::text, number)) from jsonb_path_query(layout, '$.key[*] ? (@ != null)') number),
      'columns', (
        select jsonb_object_agg(coalesce(renewal.numbers ->> number, number), array[about ->> 0, coalesce(renewal.types ->> number, about ->> 1)]
          order by renewal.numbers ? number)
        from jsonb_each(layout -> 'columns') listed (number, about)))
    where relation = renewal.relation and first_id = renewal.first_id;
  end loop;
end
