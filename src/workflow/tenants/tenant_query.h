// tenant_query.h - what list_tenants() reads from the lead and from each shard. Each call opens its own connection.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "db/connection.h"
#include "workflow/context.h"

namespace syzygy::workflow {

struct DatabaseSchemas {
  std::string name;
  std::string identity;           // equal if two URLs lead to the same database; differs for a physical clone
  std::set<std::string> schemas;  // that the role may use
  std::map<std::string, std::string> schema_by_application = {};  // as their histories record it
};

struct TenantRows {
  DatabaseSchemas database;
  std::vector<std::string> search_path;  // its existing schemas; the first is the lead
  db::Rows rows;                         // schema and database, either of which may be empty
  bool is_leads_application = true;      // false: --app might be meant to select a tenant
  bool is_rehearsal_copy = false;        // its rows then name the shards of the original
};

// Runs Config::tenants as a single read-only statement. Errors: DATABASE_...; TENANTS_INVALID.
Result<TenantRows> run_tenant_query(const Context& lead);

Result<DatabaseSchemas> read_shard_schemas(const Context& lead, const std::string& url,
                                           const std::string& password_command);

std::unexpected<Error> invalid_tenants(std::string message);

}  // namespace syzygy::workflow
