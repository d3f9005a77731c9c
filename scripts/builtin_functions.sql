-- The stable and immutable functions of PostgreSQL, for scripts/builtin_functions.sh. An overloaded name has its most volatile overload's value.
select proname, max(position(provolatile::text in 'isv')) as volatility
from pg_proc p
where pronamespace = 'pg_catalog'::regnamespace
  -- SQL cannot call these.
  and not (proargtypes::oid[] || prorettype) && '{internal, cstring}'::regtype[]::oid[]
  -- These read tables that the statement does not name.
  and proname !~ '_to_xml'
group by proname;
