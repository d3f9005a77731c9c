#include "workflow/tenants/tenant.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "address/postgres.h"
#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "base/text.h"
#include "migration/tenants/boundary.h"
#include "workflow/pending/migrations.h"
#include "workflow/tenants/tenant_query.h"
#include "workflow/tenants/tenant_url.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kTenantNameBytesMax = 63;  // PostgreSQL truncates a longer name, perhaps to another tenant's

std::string trimmed_variable(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return std::string(trim(value == nullptr ? "" : value));
}

std::string shard_variable(const std::string& database) { return "SYZYGY_SHARD_" + shard_suffix(database); }

// What is wrong with a name, or nothing. A URL is not quoted, because it may have a password.
std::string fault_of_listed_name(const std::string& name) {
  if (name.empty()) return "is NULL or empty";
  if (name.contains("://") || name.contains("password="))
    return "is a connection string instead of a name; only SYZYGY_SHARD_<NAME> can give a URL";
  const std::string quoted = "\"" + ascii_excerpt(name) + "\" ";
  if (name.size() > kTenantNameBytesMax) return quoted + fmt::format("is longer than {} bytes", kTenantNameBytesMax);
  if (escape_controls(name) != name || trim(name) != name)
    return quoted + "has a control character, or a space at either end";
  return name == kLeadTenant ? quoted + "is reserved" : "";
}

// A search path takes "$user" for the role's name, even in quotes.
bool is_reserved_schema(const std::string& schema) {
  static const std::set<std::string> kReserved{"$user",         "information_schema", "syzygy",
                                               "syzygy_target", "syzygy_dropped",     "syzygy_rehearsal"};
  return schema.starts_with("pg_") || kReserved.contains(schema);
}

std::string fault_of_listed_row(const Tenant& tenant) {
  if (const std::string fault = fault_of_listed_name(tenant.schema); !fault.empty()) return "its schema " + fault;
  if (is_reserved_schema(tenant.schema)) return "its schema \"" + tenant.schema + "\" is reserved";
  const std::string fault = tenant.database.empty() ? "" : fault_of_listed_name(tenant.database);
  return fault.empty() ? "" : "its database " + fault;
}

class TenantLister {
 public:
  TenantLister(const Context& lead, TenantRows found)
      : lead_(lead), found_(std::move(found)), lead_schema_(found_.search_path.front()) {
    shards_.emplace("", Shard{lead.config.database, lead.config.password_command, found_.database});
  }

  Result<TenantList> list() && {
    read_rows();
    SYZYGY_TRY(assign_names());
    SYZYGY_TRY(check_lead_flags());
    TenantList list{lead_schema_, {}};
    list.is_rehearsal_copy = found_.is_rehearsal_copy;
    list.has_other_schemas = std::ranges::any_of(
        tenants_, [&](const Tenant& tenant) { return !tenant.unusable && tenant.schema != lead_schema_; });
    if (!lead_.config.tenant.empty()) SYZYGY_TRY(keep_only(lead_.config.tenant));

    // Two shard names can lead to the same database, or to the lead's.
    std::map<std::string, std::string> name_by_identity{{found_.database.identity, ""}};
    std::set<std::pair<std::string, std::string>> seen{{"", lead_schema_}};
    for (Tenant& tenant : tenants_) {
      if (const auto identity = locate(tenant)) {
        tenant.database = name_by_identity.try_emplace(*identity, tenant.database).first->second;
        if (!seen.emplace(tenant.database, tenant.schema).second) continue;
      } else {
        tenant.unusable = identity.error();
      }
      list.tenants.push_back(std::move(tenant));
    }
    return list;
  }

 private:
  struct Shard {
    std::string url;
    std::string password_command;
    DatabaseSchemas database;
  };

  void read_rows() {
    std::set<std::pair<std::string, std::string>> seen{{"", lead_schema_}};
    for (std::size_t number = 0; const db::Row& row : found_.rows) {
      ++number;
      Tenant tenant{.schema = row[0], .database = row[1]};
      if (const std::string fault = fault_of_listed_row(tenant); !fault.empty()) {
        tenants_.push_back(
            {.name = fmt::format("(row {})", number),
             .unusable = invalid_tenants(fault + ". Correct that row, or leave it out of the tenants query").error()});
        continue;
      }
      const std::string variable = shard_variable(tenant.database);
      databases_by_variable_[variable].insert(tenant.database);
      if (tenant.database == found_.database.name && trimmed_variable(variable).empty()) tenant.database.clear();
      if (seen.emplace(tenant.database, tenant.schema).second) tenants_.push_back(std::move(tenant));
    }
  }

  [[nodiscard]] const std::string& short_name(const Tenant& tenant) const {
    return tenant.schema == lead_schema_ ? tenant.database : tenant.schema;
  }
  [[nodiscard]] std::string full_name(const Tenant& tenant) const {
    return (tenant.database.empty() ? found_.database.name : tenant.database) + "/" + tenant.schema;
  }

  Result<void> assign_names() {
    std::map<std::string, int> uses{{lead_schema_, 1}};
    for (const Tenant& tenant : tenants_) {
      ++uses[tenant.unusable ? tenant.name : short_name(tenant)];
      ++uses[full_name(tenant)];
    }
    std::set<std::string> names;
    for (Tenant& tenant : tenants_) {
      if (!tenant.unusable) tenant.name = uses[short_name(tenant)] == 1 ? short_name(tenant) : full_name(tenant);
      if (!names.insert(tenant.name).second)
        return invalid_tenants("two tenants are called " + tenant.name + ". Leave one out of the tenants query");
    }
    return {};
  }

  [[nodiscard]] Result<void> check_lead_flags() const {
    const Config& config = lead_.config;
    const bool may_mean_tenant = !found_.is_leads_application && config.application != lead_schema_;
    for (const Tenant& tenant : tenants_) {
      // Otherwise `dropped purge users.fax --app acme` would purge the copy of every tenant.
      if (may_mean_tenant && tenant.schema == config.application) {
        return invalid_tenants("--app names the lead's application, but " + tenant.schema +
                               " is a tenant. To select it, replace --app with --tenant " + for_shell(tenant.name));
      }
      if (!config.replicas.empty() && !tenant.database.empty()) {
        return invalid_tenants("--replica covers only the lead's database, and tenant " + tenant.name +
                               " is in another. Remove --replica");
      }
    }
    return {};
  }

  Result<void> keep_only(const std::string& name) {
    const bool is_lead = name == kLeadTenant || name == lead_schema_ || name == full_name({.schema = lead_schema_});
    const bool is_exact = std::ranges::count(tenants_, name, &Tenant::name) > 0;
    std::erase_if(tenants_, [&](const Tenant& tenant) {
      return is_exact ? tenant.name != name : is_lead || (short_name(tenant) != name && full_name(tenant) != name);
    });
    if (tenants_.size() > 1) {
      return failure(ErrorCode::kInvalidArgument, "TENANT_AMBIGUOUS",
                     "several tenants are called " + name + ". Add the database, as in --tenant " +
                         for_shell(tenants_.front().name));
    }
    if (!tenants_.empty() || is_lead) return {};
    return failure(ErrorCode::kNotFound, "TENANT_UNKNOWN",
                   "the tenants query does not list " + escape_controls(address::without_passwords(name)) +
                       ". Check the name; for a new tenant, first commit its row and its schema");
  }

  // The lead's password is for the lead's server, so a shard with its own URL gets neither the password command nor
  // PGPASSWORD.
  [[nodiscard]] Result<Shard> shard_address(const std::string& database) const {
    const std::string variable = shard_variable(database);
    std::string url = trimmed_variable(variable);
    if (url.empty())
      return Shard{url_with_database(lead_.config.database, database), lead_.config.password_command, {}};
    if (const auto& databases = databases_by_variable_.at(variable); databases.size() > 1) {
      return invalid_tenants(variable + " would stand for the databases " + join_text(databases, " and ") +
                             ". Give them names that differ in a letter or digit");
    }
    if (address::kind_of(url) != address::Kind::kPostgres)
      return invalid_tenants(variable + " is not a PostgreSQL URL. Set it to postgresql://user@host:5432/database");
    const auto parsed = SYZYGY_TRY(address::read_postgres(url, {.flag = variable, .reason = "DATABASE_URL_INVALID"}));
    if (!parsed.has("password") && !trimmed_variable("PGPASSWORD").empty())
      url = url_with_parameter(url, "password", "");
    return Shard{std::move(url), trimmed_variable("SYZYGY_PASSWORD_COMMAND_" + shard_suffix(database)), {}};
  }

  [[nodiscard]] Result<Shard> read_shard(const std::string& database) const {
    if (found_.is_rehearsal_copy || lead_.config.rehearse) {  // the copy's query names the real shards
      return invalid_tenants(
          "this tenant is in another database, which is not part of the rehearsal copy, so it was not contacted. Use "
          "--tenant to select a tenant of the copy's own database");
    }
    auto shard = SYZYGY_TRY(shard_address(database));
    auto schemas = read_shard_schemas(lead_, shard.url, shard.password_command);
    if (!schemas) schemas.error().message += "\nFor this shard, " + shard_variable(database) + " replaces --database.";
    shard.database = SYZYGY_TRY(std::move(schemas));
    return shard;
  }

  [[nodiscard]] std::string application_of(const Tenant& tenant, const DatabaseSchemas& database) const {
    const std::string& of_lead = lead_.config.application;
    if (tenant.schema == lead_schema_) return of_lead;
    // A tenant that is called like the lead's application, or like any other, must not share its history.
    const std::string substitute = std::string(migration::kTenantApplicationPrefix) + tenant.schema;
    const auto& schemas = database.schema_by_application;
    const bool is_taken =
        tenant.schema == of_lead || (schemas.contains(tenant.schema) && schemas.at(tenant.schema) != tenant.schema);
    return is_taken || schemas.contains(substitute) ? substitute : tenant.schema;
  }

  // Completes the tenant, and returns the identity of its database.
  Result<std::string> locate(Tenant& tenant) {
    if (tenant.unusable) return std::unexpected(*tenant.unusable);
    if (!shards_.contains(tenant.database)) shards_.emplace(tenant.database, read_shard(tenant.database));
    const Result<Shard>& shard = shards_.at(tenant.database);
    if (!shard) return std::unexpected(shard.error());
    if (!shard->database.schemas.contains(tenant.schema)) {
      return failure(ErrorCode::kNotFound, "DATABASE_SCHEMA_MISSING",
                     fmt::format("schema {} does not exist in database {}, or this role may not use it. Create it, "
                                 "grant USAGE on it, or leave it out of the tenants query",
                                 tenant.schema, escape_controls(shard->database.name)));
    }
    std::vector<std::string> search_path = found_.search_path;
    search_path.front() = tenant.schema;
    // As in the default path, `public` stays for its extensions. guards.h keeps a step away from its tables.
    if (lead_schema_ == "public" && tenant.schema != lead_schema_)
      search_path.insert(search_path.begin() + 1, lead_schema_);
    tenant.url = url_with_search_path(shard->url, search_path);
    tenant.password_command = shard->password_command;
    tenant.application = application_of(tenant, shard->database);
    return shard->database.identity;
  }

  const Context& lead_;
  const TenantRows found_;
  const std::string lead_schema_;
  std::vector<Tenant> tenants_;
  std::map<std::string, Result<Shard>> shards_;  // by Tenant::database
  std::map<std::string, std::set<std::string>> databases_by_variable_;
};

}  // namespace

Result<TenantList> list_tenants(const Context& lead) {
  auto found = SYZYGY_TRY(run_tenant_query(lead));
  return TenantLister(lead, std::move(found)).list();
}

Result<Config> tenant_config(const Config& lead, const Tenant& tenant) {
  if (tenant.unusable) return std::unexpected(*tenant.unusable);
  Config config = lead;
  config.lead = std::make_shared<const Config>(lead);
  config.tenants.clear();
  config.tenant = tenant.name;
  config.database = tenant.url;
  config.database_from_url = false;
  config.password_command = tenant.password_command;
  config.application = tenant.application;
  config.application_given = true;
  config.url_placeholders = placeholders_of_url(config);
  config.schema_file.clear();  // it describes the lead
  return config;
}

}  // namespace syzygy::workflow
