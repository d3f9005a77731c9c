-- Notes which columns the text of a step names. A restore then knows where the step's values may have come from.
-- See change_log.sql. A false match only makes that restore ask for the source first.

--- words in text
-- A subquery, given `text`: everything that may be an identifier, also within literals and comments.
-- The array lowers the planner's estimate, for which "words in code" allocates a hash table. To ICU, | and = are not punctuation.
(select unnest(array(
 select unnest(array[match[1], lower(match[1])])::name
 from unnest(array['(?:[^[:space:][:punct:]]|_)+', '(?:[^[:space:][:punct:]]|[_$])+']) pattern, regexp_matches(text collate "C", pattern, 'g') match
 union select replace(match[1], '""', '"')::name from regexp_matches(text, '"((?:[^"]|"")+)"', 'g') match)))

--- words in code
-- An array, given `code`: its words, and those of the routines and views that it names.
array(with recursive words (word) as (
    select word from (select code) given (text), lateral {words in text} listed (word)
    union select listed.word from words known, lateral (
        select concat(prosrc, pg_get_function_sqlbody(oid), ' ', proconfig) collate "default"
        from pg_proc where proname = known.word and oid >= 16384 and probin is null
        union select concat(quote_ident(used.relname), ' ', quote_ident(attname), ' ', quote_ident(proname)) collate "default"
        from pg_class v join pg_rewrite w on ev_class = v.oid join pg_depend on classid = w.tableoid and objid = w.oid
          left join pg_class used on refclassid = used.tableoid and used.oid = refobjid
          left join pg_attribute on attrelid = used.oid and attnum = refobjsubid
          left join pg_proc called on refclassid = called.tableoid and called.oid = refobjid
        where v.relname = known.word and v.relkind = 'v' and v.oid >= 16384) named (text), lateral {words in text} listed (word))
  select word from words)

--- statements with words
-- Those of the request that can pass a value on. The targets of an UPDATE are named, but not read. They are recognised only
-- before the first parenthesis, where a comma and an equals sign cannot belong to an expression. SELECT * passes on columns that only a later
-- statement names.
select text, text ~ '^UPDATE [(]' as is_code, text !~* '^(update|delete|merge)' as feeds,
  text ~* '[*][[:space:]]*(,|from|into)|[[:<:]]as[[:space:]]+table[[:>:]]' as has_star,
  (select {words in code} from (select text) given (code)) as named,
  (select {words in code} from (select regexp_replace(head, '([[:<:]]set|,)[[:space:]]*("[^"]+"|[[:alnum:]_]+)[[:space:]]*=', ' ', 'gi')
     || substr(text, length(head) + 1)) given (code)) as read
from jsonb_array_elements_text(request -> 'statements') written,
  regexp_replace(written, '^([[:space:]]|-{2}[^' || chr(10) || ']*)+', '') text, coalesce(substring(text from '(?i)^update[^(]*'), '') head
where text !~* '^(alter|drop|lock|comment|grant|revoke|set|reset|analyze|create[[:space:]]+(unique[[:space:]]+)?index)[[:>:]]'
  or text ~* '^alter.*[[:<:]](rename|using|generated)[[:>:]]'

--- clauses of update
-- A subquery, given the `text` of an UPDATE. Clause 0 has the table as its `name`, and each assignment its column. A last row without a number has
-- FROM and WHERE. `code` is the rest of a clause, without qualifiers, so that it has a table's name only if it reads other rows of that table.
(with tokens as (
    select place, token, case when token ~ '^"' then replace(substr(token, 2, length(token) - 2), '""', '"') else lower(token) end as name,
      lag(lower(token)) over written as previous, lead(token) over written as next,
      sum((token in ('(', '['))::int - (token in (')', ']'))::int) over written = 0 as is_outermost
    from regexp_matches(text collate "C", '-{2}[^' || chr(10) || ']*|''[^'']*''|(?:"[^"]*")+|[0-9]+[.][0-9]*|[.][0-9]+|'
        || '(?:[^[:space:][:punct:]]|[_$])+|[^[:space:]]', 'g')
      with ordinality matches (match, place), lateral (select match[1]) matched (token)
    where token !~ '^(-{2}|[.]?[0-9][0-9.]*$)' window written as (order by place)),
  numbered as (
    select *, is_outermost and previous in ('set', ',') as is_target,
      case when not bool_or(is_outermost and lower(token) in ('from', 'where', 'returning') and previous not in ('distinct', '.')) over written
        then count(*) filter (where is_outermost and lower(token) in ('set', ',')) over written end as clause
    from tokens window written as (order by place))
  select clause, (array_agg(name order by place) filter (where case clause
      when 0 then place > 1 and lower(token) not in ('only', '.') and next <> '.' else is_target and next in ('=', '[', '.') end))[1]::name as name,
    string_agg(token, ' ' order by place) filter (where (clause is null or clause > 0 and not is_target) and next is distinct from '.') as code
  from numbered group by clause)

--- inputs of update
-- An object or NULL, given `text` and the `names` of its tables and columns; see "note reads". An assignment such as (a, b) = ... has no name.
(with clauses as materialized (
    select clause, name, array(select unnest({words in code}) intersect select unnest(names)) as used
    from (select clause, name, code collate "default" from {clauses of update} clauses) clauses)
  select jsonb_build_object('target', (select name from clauses where clause = 0), 'inputs', jsonb_object_agg(coalesce(name, ''), array(
    select distinct unnest(used) from clauses other where other.name = assignment.name and other.clause > 0 or other.clause is null order by 1)))
  from clauses assignment where clause > 0 having bool_and(name is not null))

--- note reads
-- A block. The request is {"log", "statements"}. It adds "reads" to the log's description, which is a stored format with these elements:
--   columns    Those that a statement names: {"relation", "schema", "table", "number", "name", "type", "is_read"}. The number 0 is the table.
--   feeds      Another statement may use what this one has read, as through a temporary table.
--   is_opaque  It may read columns that it does not name.
-- Version 0.7.0 did not write the others:
--   is_code    It stands for a Python function, whose words Django's applier sends as "UPDATE (words)".
--   has_from   It may read other rows than the one that it changes.
--   inputs     For each column that it assigns, the names of the columns and tables in that assignment, in FROM and in WHERE. A DELETE assigns
--              none. Absent for other statements, and for an UPDATE with a dollar quote, an escaped quote, a block comment or (a, b) = ...
--   target     The table of those assignments.
declare
  schemas pg_catalog.name[] := pg_catalog.current_schemas(false);
  {enter block}
  {requested log}
  reads jsonb;
begin
  -- The step may set its own search path.
  schemas := schemas || array(select word from jsonb_array_elements_text(request -> 'statements') text, lateral {words in text} listed (word)
    where text ~* 'search_path|set[[:space:]]+((local|session)[[:space:]]+)?schema');
  with statements as materialized ({statements with words}),
  step (all_read) as materialized (select array(select distinct unnest(read) from statements))
  select coalesce(jsonb_agg(jsonb_build_object('feeds', feeds, 'is_code', is_code, 'has_from', 'from' = any (named), 'columns', columns,
    'is_opaque', named && '{execute, to_json, to_jsonb, row_to_json, json_agg, jsonb_agg, hstore}'::name[]) || coalesce(case
      when text ~* '^delete' then '{"inputs": {}}'
      when text ~* '^update' and not is_code and text !~ '[$][[:alnum:]_]*[$]|/[*]' and strpos(text, chr(92) || '''') = 0 then {inputs of update}
    end, '{}')), '[]')
  into reads from statements, step, lateral (select case when feeds and has_star then all_read end) star (passed_on), lateral (
    select coalesce(array_agg(about_column), '{}'), array_agg(coalesce(about_column ->> 'name', about_column ->> 'table')::name) from (
      select jsonb_build_object('relation', c.oid, 'schema', nspname, 'table', relname, 'number', number, 'name', name, 'type', type,
        'is_read', number = 0 or name = any (read || passed_on))
      from pg_class c join pg_namespace n on n.oid = relnamespace cross join lateral (
        select 0, null, null union all select attnum, attname, format_type(atttypid, atttypmod) from pg_attribute
        where attrelid = c.oid and attnum > 0 and not attisdropped and attname = any (named || passed_on)) part (number, name, type)
      where relname = any (named) and relkind in ('r', 'p') and relpersistence <> 't' and c.oid >= 16384 and nspname = any (schemas || named)
      order by c.oid, number) listed (about_column)) recorded (columns, names);
  if log_table is not null then
    {lock log description}
    about := about || jsonb_build_object('reads', array(select distinct jsonb_array_elements(coalesce(about -> 'reads', '[]') || reads) order by 1));
    {write log description}
  end if;
  {leave block}
end
