#include "workflow/tenants/tenant_copies.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "db/shared_sql.h"
#include "dropped/copies.h"
#include "migration/tenants/boundary.h"
#include "workflow/run/dropped_data.h"
#include "workflow/tenants/lead.h"
#include "workflow/tenants/tenant_claim.h"
#include "workflow/tenants/visit.h"

namespace syzygy::workflow {
namespace {

// remove_expired_copies() makes the exact decision.
constexpr const char* kMayHaveExpired =
    "to_timestamp(least((description ->> 'expires_at')::float8, (description -> 'awaited' ->> 'expires_at')::float8)) "
    "<= now()";

Result<dropped::CopySession> open_impatient_session(const Context& context) {
  db::TargetOptions options = target_options(context);
  options.lock_patience = Duration{1};
  return dropped::CopySession::open(context.config.database, std::move(options));
}

Result<std::set<std::string>> applications_with_copies(const Context& context, const std::string& condition) {
  auto session = SYZYGY_TRY(open_impatient_session(context));
  const auto rows =
      SYZYGY_TRY(session.read("list the copies", "select distinct description ->> 'application' from " +
                                                     db::expanded_sql("copies") + " kept where " + condition));
  std::set<std::string> applications;
  for (const db::Row& row : rows) applications.insert(row[0]);
  return applications;
}

struct FenceOwner {
  std::string target;
  bool has_followed = false;  // it has taken a step as the tenant of some lead
};
using FenceOwners = std::map<std::string, FenceOwner>;  // by application

Result<FenceOwners> read_fence_owners(const Context& context) {
  const auto session = SYZYGY_TRY(open_session(context));
  return session->with_retries<FenceOwners>("find the unlisted tenants", [&]() -> db::Sql<FenceOwners> {
    db::Driver& db = session->db();
    FenceOwners owners;
    if (!SYZYGY_TRY(db.find_own_tables(false)).has_target) return owners;
    const auto rows = SYZYGY_TRY(db.query("select application, target, application in (select application from " +
                                              db.table("history") + " where pg_catalog.strpos(round, $1) > 0) from " +
                                              db.table("fence"),
                                          {kTenantRoundTag}));
    for (const db::Row& row : rows) owners[row[0]] = {row[1], row[2] == "t"};
    return owners;
  });
}

// Finds the tenants that have a copy for which an SQL condition holds, with one query in each database.
class CopyOwners {
 public:
  // `list` must be complete. It warns of a database that it cannot read, unless its tenants are already unusable.
  CopyOwners(const Context& lead, const TenantList& list, std::string condition)
      : lead_(lead), list_(list), condition_(std::move(condition)) {
    const Config& config = lead.config;
    std::map<std::string, Tenant> entrances{{"",
                                             {.name = kLeadTenant,
                                              .schema = list.lead_schema,
                                              .application = config.application,
                                              .url = config.database,
                                              .password_command = config.password_command}}};
    for (const Tenant& tenant : list.tenants) {
      if (!tenant.unusable) entrances.try_emplace(tenant.database, tenant);
    }
    for (const auto& [database, entrance] : entrances) {
      if (lead.quit.stop_requested()) return;
      if (const auto read = read_database_of(entrance); !read)
        lead.reporter.warn(tenant_names_text({entrance.name}) + ": " + read.error().message);
    }
  }

  std::vector<Tenant> listed;
  std::vector<Tenant> unlisted;  // each has the URL of another schema in its database

 private:
  Result<void> read_database_of(const Tenant& entrance) {
    const Config config = SYZYGY_TRY(tenant_config(lead_.config, entrance));
    auto applications = SYZYGY_TRY(applications_with_copies(lead_.with(config), condition_));
    applications.erase(entrance.database.empty() ? lead_.config.application : "");
    for (const Tenant& tenant : list_.tenants) {
      if (!tenant.unusable && tenant.database == entrance.database && applications.erase(tenant.application) > 0)
        listed.push_back(tenant);
    }
    if (applications.empty()) return {};
    if (!target_) target_ = SYZYGY_TRY(read_fence_owners(lead_))[lead_.config.application].target;
    const auto owners = SYZYGY_TRY(read_fence_owners(lead_.with(config)));
    for (const auto& [application, owner] : owners) {
      // A development database has no target names.
      const bool was_tenant = owner.target == *target_ && (!target_->empty() || owner.has_followed);
      if (was_tenant && applications.contains(application)) add_unlisted(entrance, application);
    }
    return {};
  }

  void add_unlisted(Tenant tenant, const std::string& application) {
    const bool is_called_like_lead = application == lead_.config.application;
    tenant.application = application;
    tenant.schema = is_called_like_lead ? list_.lead_schema : migration::schema_of_tenant(application);
    tenant.name = escape_controls(is_called_like_lead ? tenant.database : tenant.schema);
    // A tenant that has moved to another shard has left its copies behind.
    const auto has_name = [&](const Tenant& other) { return other.name == tenant.name; };
    if (std::ranges::any_of(list_.tenants, has_name) || std::ranges::any_of(unlisted, has_name))
      tenant.name += " (formerly in " + (tenant.database.empty() ? "the lead's database" : tenant.database) + ")";
    unlisted.push_back(std::move(tenant));
  }

  const Context& lead_;
  const TenantList& list_;
  const std::string condition_;
  std::optional<std::string> target_;  // the lead's, once it is needed
};

void visit_owners_of_copies(const Context& lead, const std::vector<Tenant>& owners,
                            const std::function<Result<void>(const Context&, const std::string& schema)>& visit) {
  for (const Tenant& tenant : owners) {
    if (lead.quit.stop_requested()) return;
    const auto config = tenant_config(lead.config, tenant);
    const auto visited = config ? visit(lead.with(*config), tenant.schema) : std::unexpected(config.error());
    if (!visited) lead.reporter.warn("tenant " + tenant.name + ": " + visited.error().message);
  }
}

// So that one command serves every tenant.
RestoreOffer without_own_schema(RestoreOffer offer, const std::string& schema) {
  const auto strip = [&](std::string& name) {
    const std::string prefix = schema + ".";
    if (name.starts_with(prefix)) name.erase(0, prefix.size());
  };
  if (schema == "public") return offer;  // which names omit
  std::ranges::for_each(offer.objects, strip);
  strip(offer.arguments.front());
  return offer;
}

}  // namespace

Result<TenantList> list_with_owners_of_copies(const Context& lead) {
  const std::string& selected = lead.config.tenant;
  Result<TenantList> as_listed = list_tenants(lead);
  const bool may_be_unlisted = as_listed ? selected.empty() : as_listed.error().reason == "TENANT_UNKNOWN";
  if (!may_be_unlisted) return as_listed;
  Config of_all = lead.config;
  of_all.tenant.clear();
  const Context context = lead.with(of_all);
  TenantList list = SYZYGY_TRY(selected.empty() ? as_listed : list_tenants(context));
  std::vector<Tenant> unlisted = CopyOwners(context, list, "true").unlisted;
  if (!selected.empty()) {
    std::erase_if(unlisted, [&](const Tenant& tenant) { return tenant.name != selected; });
    list.tenants.clear();
  }
  if (unlisted.empty()) return as_listed;
  std::vector<std::string> names;
  for (Tenant& tenant : unlisted) {
    names.push_back(tenant.name);
    list.tenants.push_back(std::move(tenant));
  }
  lead.reporter.info("the tenants query no longer lists " + tenant_names_text(names) +
                     ", whose copies stay until they expire or are purged");
  return list;
}

void expire_tenant_copies(const Context& lead, const TenantList& list, const std::function<bool()>& may_remove) {
  std::size_t cleared = 0;
  bool is_allowed = true;
  const auto expire = [&](const Context& tenant, const std::string&) -> Result<void> {
    is_allowed = is_allowed && may_remove();
    if (!is_allowed) return {};
    auto session = SYZYGY_TRY(open_impatient_session(tenant));
    const auto removed = SYZYGY_TRY(dropped::remove_expired_copies(session));
    if (!removed.empty()) ++cleared;
    return {};
  };
  const CopyOwners owners(lead, list, kMayHaveExpired);
  visit_owners_of_copies(lead, owners.listed, expire);
  visit_owners_of_copies(lead, owners.unlisted, expire);
  if (cleared > 0) lead.reporter.info("removed the expired copies of " + quantity(cleared, "tenant"));
}

void offer_tenant_restores(const Context& lead, const TenantList& list,
                           const std::vector<migration::AppliedStep>& applied) {
  std::set<std::vector<std::string>> named;
  const auto offer_new = [&](const Context& owner, const std::string& schema) -> Result<void> {
    auto session = SYZYGY_TRY(open_impatient_session(owner));
    for (const RestoreOffer& own : restore_offers(owner.config, session, applied)) {
      const RestoreOffer offer = without_own_schema(own, schema);
      if (named.insert(offer.arguments).second) lead.reporter.info(offer_text(lead.config, offer));
    }
    return {};
  };
  if (const auto offered = offer_new(lead, list.lead_schema); !offered) lead.reporter.warn(offered.error().message);
  visit_owners_of_copies(lead, CopyOwners(lead, list, "true").listed, offer_new);
}

}  // namespace syzygy::workflow
