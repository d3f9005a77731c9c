// tenant.h - the schemas that the setting `tenants` lists, and the Config with which each is reached.
//
// The lead is the schema of Config::database. The query's result is untrusted text: it chooses a schema and a database,
// but never a host or a credential. No connection outlives a call.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "workflow/context.h"

namespace syzygy::workflow {

struct Tenant {
  // For --tenant and for messages; unique and printable. It is the schema, or the database if the schema is called like
  // the lead's, or DATABASE/SCHEMA if that would be ambiguous.
  std::string name = {};
  std::string schema = {};
  std::string database = {};          // as the query names it; empty: the lead's
  std::string application = {};       // of its history and its fence
  std::string url = {};               // with its search_path; may contain a password
  std::string password_command = {};  // for `url`
  // Its row is invalid, its database is unreachable, or its schema does not exist. Only `name` is then reliable.
  std::optional<Error> unusable = std::nullopt;
};

struct TenantList {
  std::string lead_schema;
  std::vector<Tenant> tenants;  // in the query's order, each once, without the lead
  // Of the whole result, also with Config::tenant.
  bool has_other_schemas = false;  // a tenant's schema is not called like the lead's
  bool is_rehearsal_copy = false;  // the lead's database is one, so every tenant in another database is unusable
};

// Runs the query of the lead's Config, and opens one connection to each database. With Config::tenant, the list has
// only that tenant, or is empty if that names the lead. plan_exit_code() maps the errors, and those of Tenant.
Result<TenantList> list_tenants(const Context& lead);

// The lead's settings, for that tenant alone: `tenants` is empty, and `tenant` and `lead` are set. Fails with
// Tenant::unusable, because a search_path that begins with a missing schema would select the next one.
Result<Config> tenant_config(const Config& lead, const Tenant& tenant);

}  // namespace syzygy::workflow
