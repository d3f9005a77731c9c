-- Drops the working tables and functions. The journals stay as long as their logs.
declare
  statement text;
begin
  for statement in
    select format('drop table %s', oid::regclass) from pg_class
    where relnamespace = to_regnamespace('syzygy_dropped') and relkind = 'r' and starts_with('syzygy_dropped.' || relname, '{work}_')
    union all select format('drop function %s', oid::regprocedure) from pg_proc
    where pronamespace = to_regnamespace('syzygy_dropped') and starts_with('syzygy_dropped.' || proname, '{work}_')
  loop
    execute statement;
  end loop;
end
