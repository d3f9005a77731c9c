#include "scratch/isolation.h"

#include <fmt/format.h>

#include "db/quote.h"

namespace syzygy::scratch {
namespace {

// {0} is the body of a function that fails. The catalogs are updated directly, because DDL would fire the event trigger
// again, and may not replace the function of an extension. The server calls a built-in function without reading
// pg_proc, so one of those is renamed and another takes its name.
constexpr std::string_view kIsolation = R"sql(
create function pg_catalog.syzygy_verify_refuse() returns void language plpgsql as {0};
create function pg_catalog.syzygy_verify_refuse_ddl() returns event_trigger language plpgsql as {0};

create function pg_catalog.syzygy_verify_isolate() returns event_trigger
language plpgsql security definer set search_path = pg_catalog as $$
declare
  refuse oid := 'syzygy_verify_refuse'::regproc;
begin
  update pg_foreign_data_wrapper set fdwhandler = refuse where fdwhandler not in (0, refuse);
  update pg_language set laninline = refuse where lanispl and not lanpltrusted and laninline not in (0, refuse);
  update pg_proc set prolang = (select oid from pg_language where lanname = 'plpgsql'), prosrc = {0}, probin = null
  where oid >= 16384 and proname !~ '_validator$' and (
    probin ~ '(^|/)(adminpack|dblink|http|pg_background)([-.][^/]*)?$' or
    (probin is not null and proname = 'pg_stat_statements_reset') or
    prolang in (select oid from pg_language where lanispl and not lanpltrusted));
end $$;

do $$
declare
  f record;
begin
  for f in select oid::regprocedure as signature, proname, pg_get_function_result(oid) as result,
                  -- PL/pgSQL does not allow an input and an output of the same name.
                  regexp_replace(pg_get_function_arguments(oid), '^(\w+ )(.*OUT )\1', '\1\2the_\1') as arguments
           from pg_catalog.pg_proc where oid < 16384 and proname ~ '^(lo|pg)_'  -- the long pattern is slow
             and proname ~ ('^(lo_export|pg_(cancel|terminate)_backend|' ||
             'pg_(promote|reload_conf|rotate_logfile|switch_wal|create_restore_point)|pg_stat_reset.*|' ||
             'pg_(create|copy|drop)_.*replication_slot|pg_replication_slot_advance|pg_logical_slot_get_.*|' ||
             'pg_replication_origin_advance|pg_(start_backup|backup_start))$')
  loop
    execute format('alter function %s rename to %I', f.signature, 'syzygy_verify_' || f.proname);
    execute format('create function pg_catalog.%I(%s) returns %s language plpgsql as %L',
                   f.proname, f.arguments, f.result, {0});
  end loop;
end $$;

create event trigger syzygy_verify_isolate on ddl_command_end
  when tag in ('CREATE EXTENSION', 'ALTER EXTENSION', 'CREATE FUNCTION', 'CREATE PROCEDURE', 'CREATE LANGUAGE',
               'CREATE FOREIGN DATA WRAPPER', 'ALTER FOREIGN DATA WRAPPER')
  execute function pg_catalog.syzygy_verify_isolate();
create event trigger syzygy_verify_refuse on ddl_command_start when tag in ('CREATE SUBSCRIPTION')
  execute function pg_catalog.syzygy_verify_refuse_ddl();
alter event trigger syzygy_verify_isolate enable always;
alter event trigger syzygy_verify_refuse enable always
)sql";

}  // namespace

std::string isolation_script() {
  const std::string body =
      fmt::format("begin raise exception 'this would act outside the temporary database' using errcode = '{}'; end",
                  kIsolatedState);
  return fmt::format(kIsolation, db::quoted_literal(body));
}

}  // namespace syzygy::scratch
