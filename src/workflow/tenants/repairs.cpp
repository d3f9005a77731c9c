#include "workflow/tenants/repairs.h"

#include <algorithm>
#include <set>

#include "base/name.h"
#include "db/driver.h"
#include "db/keeping.h"
#include "dropped/copies.h"
#include "workflow/pending/migrations.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {
namespace {

// An unreachable database fails in its own visit.
bool has_copy_called(const Context& context, const std::string& name) {
  auto session = dropped::CopySession::open(context.config.database, target_options(context));
  const auto copies = session ? dropped::list_copies(*session) : std::unexpected(session.error());
  return copies && std::ranges::any_of(*copies, [&](const dropped::Copy& copy) {
           return (name + ".").starts_with(copy.name + ".") ||
                  name == std::string(db::kDroppedSchema) + "." + copy.name;
         });
}

}  // namespace

Result<void> check_has_tables(const Migrations& tenant, const std::string& url) {
  const auto database = SYZYGY_TRY(db::postgres_driver(url, tenant.options()));
  SYZYGY_TRY(database->connect());
  const auto rows = database->query("select " + database->visibility()->has_tables("pg_catalog.current_schema()"));
  if (!rows) return std::unexpected(db::to_error(rows.error(), *database, "look for tables"));
  if (rows->front()[0] == "t") return {};
  return failure(ErrorCode::kNotFound, "SCHEMA_EMPTY",
                 "no tenant has a table, so there is nothing to adopt. To create the tables, run syzygy migrate");
}

Result<void> check_copy_name_unique(const Context& lead, const std::string& name) {
  if (lead.config.tenants.empty() || !lead.config.tenant.empty()) return {};
  const auto list = SYZYGY_TRY(list_tenants(lead));
  int count = has_copy_called(lead, name) ? 1 : 0;
  std::set<std::string> databases{std::string()};
  for (const Tenant& tenant : list.tenants) {
    if (tenant.unusable || !databases.insert(tenant.database).second) continue;
    const Config config = SYZYGY_TRY(tenant_config(lead.config, tenant));
    if (has_copy_called(lead.with(config), name)) ++count;
  }
  if (count < 2) return {};
  return failure(ErrorCode::kInvalidArgument, "COPY_AMBIGUOUS",
                 "several databases have a copy called " + escape_controls(name) + "; choose one with --tenant NAME");
}

}  // namespace syzygy::workflow
