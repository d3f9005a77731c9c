#include "workflow/tenants/guards.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "applier/confinement.h"
#include "base/escaping.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/source/step_identity.h"
#include "migration/sql/analysis/schema_choice.h"
#include "workflow/pending/migration_files.h"
#include "workflow/tenants/lead.h"
#include "workflow/tenants/tenant_claim.h"

namespace syzygy::workflow {
namespace {

// For each application with a history in that database: whether it began as the tenant of a lead.
using HistoryOrigins = std::map<std::string, bool>;

Result<HistoryOrigins> read_history_origins(const Context& tenant) {
  const auto session = SYZYGY_TRY(open_session(tenant));
  return session->with_retries<HistoryOrigins>("read the tenants' histories", [&]() -> db::Sql<HistoryOrigins> {
    HistoryOrigins origins;
    if (SYZYGY_TRY(session->ledger().version()) == 0) return origins;
    const auto rows = SYZYGY_TRY(session->db().query(
        "select distinct on (application) application, round from " + session->db().table("history") +
        " where direction = 'up' and reverted_by is null order by application, seq"));
    for (const db::Row& row : rows) origins[row[0]] = row[1].contains(kTenantRoundTag);
    return origins;
  });
}

std::unexpected<Error> lead_without_history(const TenantList& list, const Tenant& tenant) {
  return failure(
      ErrorCode::kFailedPrecondition, "LEAD_WITHOUT_HISTORY",
      "tenant " + tenant.name + " has applied migrations, but the lead (schema " + escape_controls(list.lead_schema) +
          ") is new. A first deployment of the lead would apply every tenant's pending post-deploy migrations "
          "while old code may still use them. Nothing was applied.\n"
          "Make an existing tenant the lead: pass --app " +
          for_shell(tenant.application) + " and that tenant's --target, and set --database to " +
          (tenant.database.empty() ? "the same URL" : "the URL of database " + escape_controls(tenant.database)) +
          " with ?search_path=" + escape_controls(migration::sql_name(tenant.schema)));
}

// Refuses the lead's new migrations. A first deployment and a sign-up replay migrations that are already in use, and
// that later ones may repair, so they only get a warning.
Result<void> check_silent_crossings(const Context& context, const migration::TenantLayout& layout,
                                    const std::set<StepId>& exempt, const migration::MigrationPlan& plan) {
  const bool is_replay = context.config.lead != nullptr || !plan.first_deployment_reason.empty();
  for (const migration::PlannedStep& step : plan.steps) {
    if (step.step.direction != Direction::kUp || exempt.contains(migration::migration_id(step.step.id))) continue;
    const auto crossing = migration::silent_crossing(step, layout);
    if (!crossing) continue;
    if (!is_replay) return std::unexpected(migration::error_with(migration::kSharedObject, *crossing));
    context.reporter.warn(sanitize_line(migration::at(crossing->file, *crossing->place) + ": " + crossing->problem) +
                          ". Unless a later migration corrects that, write one; syzygy drift names the tenants that "
                          "lack a change");
  }
  return {};
}

Result<void> confine_steps(const Context& context, const TenantList& list, Migrations& migrations, Direction direction,
                           const migration::MigrationPlan& plan) {
  const Config& config = context.config;
  applier::Confinement* const confinement = migrations.target().confinement();
  if (confinement == nullptr) return {};
  const bool is_lead = config.lead == nullptr;
  const std::string& query = is_lead ? config.tenants : config.lead->tenants;
  migration::TenantLayout layout{
      .lead = list.lead_schema, .own = list.lead_schema, .listed_from = migration::tables_read_by(query)};
  for (const Tenant& tenant : list.tenants) {
    if (tenant.unusable || tenant.schema == list.lead_schema) continue;
    layout.tenants.insert(tenant.schema);
    if (!is_lead && tenant.name == config.tenant) layout.own = tenant.schema;
  }
  // A query without databases means schemas, also before the first tenant has signed up.
  const bool has_schemas =
      !layout.tenants.empty() || migration::schemas_listed_by(query) == migration::ListedSchemas::kDifferent;
  if (is_lead ? !has_schemas : layout.own == layout.lead) return {};

  std::set<StepId> exempt;
  for (const migration::Migration& file : migrations.directory()) {
    if (migration::may_use_shared(file, direction, config.allow_shared))
      exempt.insert(migration::migration_id(file.id));
  }
  if (is_lead && migrations.files() != nullptr)
    layout.own_schema_texts = migration::own_schema_texts(migrations.files()->listing, source_options(config));
  if (is_lead) layout.created = migration::created_by(migrations.directory(), layout.own_schema_texts);
  const bool is_sign_up = !is_lead && !config.lead->tenant.empty();
  if (is_lead || is_sign_up) SYZYGY_TRY(check_silent_crossings(context, layout, exempt, plan));
  return confinement->admit(std::move(layout), std::move(exempt), plan.steps);
}

}  // namespace

Result<void> check_lead_history(const Context& lead, const TenantList& list, applier::Target& target,
                                const history::Snapshot& seen) {
  if (!seen.applied.empty() && !seen.first_deployment) return {};
  bool leads_tenants = seen.leads_tenants;
  std::map<std::string, HistoryOrigins> databases;
  for (const Tenant& tenant : list.tenants) {
    const auto config = tenant_config(lead.config, tenant);
    if (!config) continue;  // it fails in its turn, and holds the first deployment
    const auto [database, is_first] = databases.try_emplace(tenant.database);
    if (is_first) database->second = SYZYGY_TRY(read_history_origins(lead.with(*config)));
    const auto origin = database->second.find(tenant.application);
    if (origin == database->second.end()) continue;
    // Another region may have begun since.
    if (!leads_tenants) leads_tenants = SYZYGY_TRY(target.snapshot()).leads_tenants;
    // The tenants come first, so an interrupted first deployment leaves them with a history.
    if (!origin->second || !leads_tenants) return lead_without_history(list, tenant);
  }
  return {};
}

Result<void> confine_plan(const Context& context, const TenantList& list, Migrations& migrations,
                          const migration::MigrationPlan& plan) {
  if (plan.steps.empty()) return {};
  return confine_steps(context, list, migrations, plan.steps.front().step.direction, plan);
}

Result<void> confine_undo(const Context& context, const TenantList& list, Migrations& migrations) {
  const auto is_visited = [&](const Tenant& tenant) {
    return tenant.name == context.config.tenant && !tenant.unusable;
  };
  if (context.config.lead != nullptr && std::ranges::none_of(list.tenants, is_visited))
    return failure(ErrorCode::kFailedPrecondition, "TENANTS_CHANGED",
                   "it was added while this command ran; rerun the command");
  return confine_steps(context, list, migrations, Direction::kDown, {});
}

}  // namespace syzygy::workflow
