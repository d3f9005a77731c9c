#include "workflow/tenants/tenant_query.h"

#include <fmt/format.h>

#include <utility>

#include "address/postgres.h"
#include "base/name.h"
#include "db/driver.h"
#include "db/quote.h"
#include "migration/source/formats.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kTenantRowsMax = 100'000;
constexpr Duration kTenantQueryTimeMax{20'000};  // less than TargetOptions::answer_timeout

Result<DatabaseSchemas> read_database_schemas(db::Driver& database) {
  SYZYGY_TRY(database.connect());
  const auto found = database.query_all(
      {{"select pg_catalog.current_database(), extract(epoch from pg_catalog.pg_postmaster_start_time())"},
       {"select nspname from pg_catalog.pg_namespace where pg_catalog.has_schema_privilege(oid, 'usage')"}});
  if (!found) return std::unexpected(db::to_error(found.error(), database, "list the schemas"));
  const db::Row& server = found->front().front();
  DatabaseSchemas result{server[0], server[1] + " " + server[0], {}};
  for (const db::Row& row : found->back()) result.schemas.insert(row[0]);

  const auto own_tables = database.find_own_tables(false);
  if (!own_tables) return std::unexpected(db::to_error(own_tables.error(), database, "find the histories"));
  if (!own_tables->schema || !own_tables->readable) return result;
  const auto recorded = database.query("select application, detail from " + database.table("audit") +
                                       " where what = 'schema' order by seq");
  if (!recorded) return std::unexpected(db::to_error(recorded.error(), database, "read the histories"));
  for (const db::Row& row : *recorded) result.schema_by_application[row[0]] = row[1];
  return result;
}

// Flyway's settings can put a schema before the connection's search path. A command without a directory finds it in
// the lead's history.
Result<std::string> schema_of_lead_project(const Context& lead) {
  if (!lead.config.dir.empty()) {
    const migration::SourceOptions source = source_options(lead.config);
    const auto listing = SYZYGY_TRY(migration::list_directory(lead.config.dir, source));
    return migration::project_of(listing, source).schemas.first;
  }
  const auto target = SYZYGY_TRY(applier::open_target(lead.config.database, target_options(lead, Reach::kToRead)));
  const auto snapshot = SYZYGY_TRY(target->snapshot());
  const bool is_elsewhere = snapshot.other_schema && snapshot.other_schema->recorded != snapshot.other_schema->current;
  return is_elsewhere ? snapshot.other_schema->recorded : "";
}

// Returns the first schema that the setting search_path names, whether or not it exists.
db::Sql<std::string> read_lead_and_rows(db::Driver& database, const std::string& query, TenantRows& result) {
  SYZYGY_TRY(database.begin_read());
  // Without row_security, a policy that would hide tenants causes an error.
  const auto settings = SYZYGY_TRY(database.query_all(
      {{"select pg_catalog.current_setting('search_path'), pg_catalog.set_config('row_security', 'off', true), "
        "pg_catalog.set_config('statement_timeout', $1, true)",
        {std::to_string(kTenantQueryTimeMax.count())}},
       {"select pg_catalog.unnest(pg_catalog.current_schemas(false))"}}));
  for (const db::Row& row : settings.back()) result.search_path.push_back(row[0]);
  // The server accepts only one statement here, and only a query for a cursor.
  SYZYGY_TRY(database.run("declare syzygy_tenants no scroll cursor for " + query, {}));
  result.rows = SYZYGY_TRY(database.query(fmt::format("fetch {} from syzygy_tenants", kTenantRowsMax + 1)));
  address::Postgres connection;
  connection.settings.emplace_back("search_path", settings.front().front()[0]);
  return connection.first_schema().value_or("");
}

// Whether `migrate` has marked this application as a lead. Fails if it has marked another of the same target: a
// tenant's own --app and --database would otherwise select every tenant, with that one as their lead.
Result<bool> is_marked_as_lead(db::Driver& database, const std::string& application) {
  constexpr std::string_view kLeadsOfTarget = R"sql(
select other.application from {0} own join {0} other on other.application = $1 or other.target = nullif(own.target, '')
where own.application = $1 and other.application in (select application from {1} group by 1
  having max(seq) filter (where what = $2) = max(seq) filter (where what in ($2, 'rebind')))
order by other.application <> $1)sql";
  if (!database.find_own_tables(false).value_or(db::Catalog::Found{}).has_target) return false;
  const auto leads = database.query(fmt::format(kLeadsOfTarget, database.table("fence"), database.table("audit")),
                                    {application, std::string(history::kLeadEntry)});
  if (!leads) return std::unexpected(db::to_error(leads.error(), database, "find the lead"));
  if (leads->empty()) return false;
  if (leads->front()[0] == application) return true;
  return invalid_tenants(escape_controls(fmt::format(
      "{} is a tenant, and its lead is application {}. Pass the lead's --app and --database, and --tenant {}",
      application, leads->front()[0], migration::shell_argument(application))));
}

Error tenant_query_error(const db::SqlError& error, db::Driver& database) {
  if (error.kind == db::SqlError::Kind::kLost) return db::to_error(error, database, "list the tenants");
  return failure(ErrorCode::kFailedPrecondition, "DATABASE_REFUSED",
                 fmt::format("{}: could not list the tenants: {}\nThe setting tenants must be one read-only SELECT "
                             "that this role can run within {} s. Correct it, then rerun this command.",
                             database.describe(), escape_controls(error.message.substr(0, error.message.find('\n'))),
                             kTenantQueryTimeMax.count() / 1'000),
                 {{"sql_state", error.state}})
      .error();
}

}  // namespace

std::unexpected<Error> invalid_tenants(std::string message) {
  return failure(ErrorCode::kFailedPrecondition, "TENANTS_INVALID", std::move(message));
}

Result<TenantRows> run_tenant_query(const Context& lead) {
  const Config& config = lead.config;
  if (address::kind_of(config.database) != address::Kind::kPostgres) {
    return invalid_tenants(
        "the setting tenants needs a PostgreSQL URL in --database. For SQLite, rerun this command with --tenants ''");
  }
  const auto url =
      SYZYGY_TRY(address::read_postgres(config.database, {.flag = "--database", .reason = "DATABASE_URL_INVALID"}));
  db::TargetOptions options = target_options(lead, Reach::kToRead);
  if (!url.first_schema()) options.schemas.first = SYZYGY_TRY(schema_of_lead_project(lead));
  const auto database = SYZYGY_TRY(db::postgres_driver(config.database, options));
  TenantRows result;
  result.database = SYZYGY_TRY(read_database_schemas(*database));
  result.is_rehearsal_copy = database->is_rehearsal_copy();
  if (config.application != Config{}.application)
    result.is_leads_application = SYZYGY_TRY(is_marked_as_lead(*database, config.application));
  const auto named = read_lead_and_rows(*database, config.tenants, result);
  database->rollback();
  if (!named) return std::unexpected(tenant_query_error(named.error(), *database));

  if (result.search_path.empty() || (!named->empty() && !result.database.schemas.contains(*named))) {
    return invalid_tenants(fmt::format(
        "the lead's schema {} does not exist in {}, or this role may not use it. Create it, or correct the search_path",
        escape_controls(db::quoted_identifier(*named)), database->describe()));
  }
  if (result.rows.size() > kTenantRowsMax) {
    return invalid_tenants(
        fmt::format("the tenants query returns more than {} rows. Let it return one row per tenant", kTenantRowsMax));
  }
  if (!result.rows.empty() && result.rows.front().size() > 2)
    return invalid_tenants("the tenants query has too many columns. Select the schema and, optionally, its database");
  for (db::Row& row : result.rows) row.resize(2);
  return result;
}

Result<DatabaseSchemas> read_shard_schemas(const Context& lead, const std::string& url,
                                           const std::string& password_command) {
  db::TargetOptions options = target_options(lead, Reach::kToRead);
  options.password_command = password_command;
  const auto database = SYZYGY_TRY(db::postgres_driver(url, options));
  return read_database_schemas(*database);
}

}  // namespace syzygy::workflow
