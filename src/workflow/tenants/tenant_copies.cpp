#include "workflow/tenants/tenant_copies.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/join.h"
#include "db/shared_sql.h"
#include "dropped/copies.h"
#include "workflow/run/dropped_data.h"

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

// Visits the tenants that have a copy for which the SQL condition holds, without a connection to any other.
void visit_owners_of_copies(const Context& lead, const TenantList& list, const std::string& condition,
                            const std::function<Result<void>(const Context&, const std::string& schema)>& visit) {
  std::map<std::string, std::set<std::string>> owners;  // by database
  const auto visit_if_owner = [&](const Tenant& tenant) -> Result<void> {
    const Config config = SYZYGY_TRY(tenant_config(lead.config, tenant));
    const auto [database, is_first] = owners.try_emplace(tenant.database);
    if (is_first) database->second = SYZYGY_TRY(applications_with_copies(lead.with(config), condition));
    return database->second.contains(tenant.application) ? visit(lead.with(config), tenant.schema) : Result<void>{};
  };
  for (const Tenant& tenant : list.tenants) {
    if (lead.quit.stop_requested()) return;
    if (const auto visited = visit_if_owner(tenant); !visited)
      lead.reporter.warn("tenant " + tenant.name + ": " + visited.error().message);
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

void expire_tenant_copies(const Context& lead, const TenantList& list, const std::function<bool()>& may_remove) {
  std::size_t cleared = 0;
  bool is_allowed = true;
  visit_owners_of_copies(lead, list, kMayHaveExpired, [&](const Context& tenant, const std::string&) -> Result<void> {
    is_allowed = is_allowed && may_remove();
    if (!is_allowed) return {};
    auto session = SYZYGY_TRY(open_impatient_session(tenant));
    const auto removed = SYZYGY_TRY(dropped::remove_expired_copies(session));
    if (!removed.empty()) ++cleared;
    return {};
  });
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
  visit_owners_of_copies(lead, list, "true", offer_new);
}

}  // namespace syzygy::workflow
