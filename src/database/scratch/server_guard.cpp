#include "scratch/server_guard.h"

#include <fmt/format.h>

#include "db/quote.h"
#include "scratch/scratch.h"

namespace syzygy::scratch {
namespace {

// {0} is the comment of the run's own roles. The callable functions are SECURITY DEFINER, because a migration may have
// set its role. They are in pg_catalog, where a migration that loops over the schemas does not find them.
constexpr std::string_view kGuardFunctions = R"sql(
-- Counts this session's writes to the shared catalogs, so that changes by other sessions blame no statement.
create function pg_catalog.syzygy_verify_shared_writes() returns bigint language plpgsql as $$
begin
  return (select sum(pg_stat_get_xact_tuples_inserted(c) + pg_stat_get_xact_tuples_updated(c) +
                     pg_stat_get_xact_tuples_deleted(c))
          from unnest(array['pg_authid', 'pg_auth_members', 'pg_db_role_setting', 'pg_database', 'pg_shdescription',
                            'pg_shseclabel', 'pg_tablespace', 'pg_subscription', 'pg_replication_origin',
                            to_regclass('pg_parameter_acl')]::regclass[]) c);
end $$;

-- The versions of all shared rows, except those that disappear with this database and the roles in `own`.
create function pg_catalog.syzygy_verify_outside(own oid[]) returns text language plpgsql as $$
declare
  here oid := (select oid from pg_database where datname = current_database());
  versions text := array(
    select xmin::text || ctid from pg_authid where oid <> all (own) union all
    select xmin::text || ctid from pg_auth_members where roleid <> all (own) and member <> all (own) union all
    select xmin::text || ctid from pg_db_role_setting where setdatabase <> here and setrole <> all (own) union all
    select xmin::text || ctid from pg_database where oid <> here union all
    select xmin::text || ctid from pg_shdescription where objoid <> all (own || here) union all
    select xmin::text || ctid from pg_shseclabel where objoid <> all (own || here) union all
    select xmin::text || ctid from pg_tablespace union all
    select xmin::text || ctid from pg_replication_origin union all
    select xmin::text || ctid from pg_subscription order by 1);
begin
  if to_regclass('pg_parameter_acl') is not null then
    versions := versions || array(select xmin::text || ctid from pg_parameter_acl order by 1)::text;
  end if;
  return md5(versions);
end $$;

create function pg_catalog.syzygy_verify_server_state(
  out writes bigint, out roles oid[], out own oid[], out outside text)
language plpgsql security definer set search_path = pg_catalog as $$
begin
  writes := syzygy_verify_shared_writes();
  roles := array(select oid from pg_authid);
  own := array(select objoid from pg_shdescription where classoid = 'pg_authid'::regclass and description = {0});
  outside := syzygy_verify_outside(own);
end $$;

-- Takes the result of server_state(). Marks the roles that this transaction has created since then.
create function pg_catalog.syzygy_verify_confined(writes bigint, roles oid[], own oid[], outside text)
returns boolean
language plpgsql security definer set search_path = pg_catalog as $$
declare
  epoch bigint;
  own_role name;
begin
  if syzygy_verify_shared_writes() = writes then return true; end if;
  epoch := pg_current_xact_id()::text::bigint >> 32 << 32;
  own := own || array(select oid from pg_authid where case when oid <> all (roles) then
                      pg_xact_status((epoch + xmin::text::bigint)::text::xid8) = 'in progress' end);
  if syzygy_verify_outside(own) <> outside then return false; end if;
  for own_role in select rolname from pg_authid where oid = any (own) and
                  (rolcanlogin or shobj_description(oid, 'pg_authid') is distinct from {0}) loop
    execute format('alter role %I nologin; comment on role %1$I is %L', own_role, {0});
  end loop;
  return true;
end $$;

create function pg_catalog.syzygy_verify_create_role(wanted name) returns boolean
language plpgsql security definer set search_path = pg_catalog as $$
begin
  execute format('create role %I; comment on role %1$I is %L', wanted, {0});
  return true;
exception when duplicate_object or reserved_name then
  return false;
end $$
)sql";

}  // namespace

std::string guard_functions() { return fmt::format(kGuardFunctions, db::quoted_literal(kOwnRoleComment)); }

std::string create_role_call(std::string_view role) {
  return "select syzygy_verify_create_role(" + db::quoted_literal(role) + ")";
}

db::Sql<bool> run_confined(db::PostgresSession& session, std::string_view statement, const std::stop_token& stop) {
  const bool nested = session.in_transaction();
  const auto state = SYZYGY_TRY(run_script(session, std::string(nested ? "savepoint syzygy_guard" : "begin") +
                                                        "; select * from syzygy_verify_server_state()"));

  db::RunOptions options;
  options.stop = stop;
  const auto done = session.run(statement, db::LongWait{options});
  const db::Sql<db::Rows> verdict = done ? session.one("select syzygy_verify_confined($1, $2, $3, $4)", state.front())
                                         : std::unexpected(done.error());
  const bool confined = verdict && verdict->front().front() == "t";

  const char* keep = nested ? "release savepoint syzygy_guard" : "commit";
  const char* undo = nested ? "rollback to savepoint syzygy_guard; release savepoint syzygy_guard" : "rollback";
  const auto ended = run_script(session, confined ? keep : undo);
  if (!verdict) return std::unexpected(verdict.error());
  if (!ended) return std::unexpected(ended.error());
  return confined;
}

}  // namespace syzygy::scratch
