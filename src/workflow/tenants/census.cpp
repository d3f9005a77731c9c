#include "workflow/tenants/census.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace syzygy::workflow {
namespace {

using SurveyedDatabase = std::map<std::string, Surveyed>;

Result<std::unique_ptr<applier::TargetSession>> open_tenant_session(const Context& lead, const Tenant& tenant) {
  const Config config = SYZYGY_TRY(tenant_config(lead.config, tenant));
  return open_session(lead.with(config));
}

Result<SurveyedDatabase> survey_database_of(const Context& context, Lead& lead, const Tenant& tenant, bool durable) {
  std::unique_ptr<applier::TargetSession> shard;
  if (!tenant.database.empty()) shard = SYZYGY_TRY(open_tenant_session(context, tenant));
  applier::TargetSession& session = shard != nullptr ? *shard : lead.session();
  return session.with_retries<SurveyedDatabase>("read the tenants' histories",
                                                [&] { return survey_applications(session.db(), durable); });
}

}  // namespace

Result<Census> take_census(const Context& context, Lead& lead, bool durable) {
  Census census;
  census.list = SYZYGY_TRY(list_tenants(context));
  Surveyed without_history;
  without_history.steps = std::make_shared<const SurveyedSteps>();
  std::map<std::string, Result<SurveyedDatabase>> databases;
  for (Tenant& tenant : census.list.tenants) {
    Surveyed& surveyed = census.surveyed.emplace_back(without_history);
    if (tenant.unusable) continue;
    if (!databases.contains(tenant.database))
      databases.emplace(tenant.database, survey_database_of(context, lead, tenant, durable));
    const Result<SurveyedDatabase>& database = databases.at(tenant.database);
    if (!database) {
      tenant.unusable = database.error();
    } else if (const auto found = database->find(tenant.application); found != database->end()) {
      surveyed = found->second;
    }
  }
  return census;
}

Result<std::vector<history::BackfillRecord>> incomplete_in_tenants(const Context& context, const Census& census) {
  std::vector<history::BackfillRecord> incomplete;
  std::set<StepId> found;
  for (std::size_t i = 0; i < census.surveyed.size(); ++i) {
    if (std::ranges::all_of(census.surveyed[i].steps->queued, [&](const StepId& id) { return found.contains(id); }))
      continue;
    const Tenant& tenant = census.list.tenants[i];
    const auto session = SYZYGY_TRY(open_tenant_session(context, tenant));
    auto records = SYZYGY_TRY(session->with_retries<std::vector<history::BackfillRecord>>(
        "read the backfills", [&] { return session->backfills().all(); }));
    for (history::BackfillRecord& record : records) {
      if (!record.background || record.complete || !found.insert(record.step.id).second) continue;
      record.table += " of tenant " + tenant.name;
      incomplete.push_back(std::move(record));
    }
  }
  return incomplete;
}

}  // namespace syzygy::workflow
