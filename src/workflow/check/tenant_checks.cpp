#include "workflow/check/tenant_checks.h"

#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "migration/source/steps.h"
#include "migration/sql/analysis/schema_choice.h"
#include "migration/tenants/boundary.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

// The first crossing of each pending migration that may not use shared objects.
std::vector<migration::Diagnostic> pending_crossings(const Config& config, const migration::TenantLayout& layout,
                                                     const std::vector<migration::Migration>& migrations,
                                                     const std::vector<bool>& pending) {
  const migration::NamedObjects no_catalog;
  migration::TenantBoundary boundary(layout, no_catalog);
  std::vector<migration::Diagnostic> crossings;
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    if (migrations[i].step > 1) continue;
    const migration::Migration& original = migration::original_of(migrations[i]);
    const migration::PlannedStep up = migration::unplanned_step(original.id, original.up);
    auto crossing = boundary.crossed_by(up);
    if (!pending[i]) continue;
    if (!crossing) crossing = migration::silent_crossing(up, layout);
    const Direction direction = crossing ? Direction::kUp : Direction::kDown;
    if (!crossing && original.down)
      crossing = migration::TenantBoundary(boundary).crossed_by(migration::unplanned_step(original.id, *original.down));
    if (crossing && !migration::may_use_shared(migrations[i], direction, config.allow_shared))
      crossings.push_back(std::move(*crossing));
  }
  return crossings;
}

// One warning covers all migrations, because with a database for each tenant it may well be needless.
std::string possible_refusal_text(const std::vector<migration::Diagnostic>& crossings) {
  const migration::Diagnostic& first = crossings.front();
  const std::string others = crossings.size() > 1 ? " and " + quantity(crossings.size() - 1, "other") : "";
  return sanitize_line(migration::at(first.file, *first.place) +
                       ": unless all tenants' schemas have the same name, syzygy migrate will refuse this migration" +
                       others + ": " + first.problem +
                       ". If they do, select that name as a constant in the tenants query, as in SELECT 'public', ...");
}

}  // namespace

std::vector<CheckProblem> check_tenant_boundary(const Context& context, const migration::Listing& listing,
                                                const std::vector<migration::Migration>& migrations,
                                                const std::vector<bool>& pending) {
  const Config& config = context.config;
  if (config.tenants.empty()) return {};
  const migration::ListedSchemas schemas = migration::schemas_listed_by(config.tenants);
  if (schemas == migration::ListedSchemas::kSame) return {};
  // The lead is not known here. `public` is the schema that generators write.
  const migration::TenantLayout layout{
      .lead = "public",
      .listed_from = migration::tables_read_by(config.tenants),
      .own_schema_texts = migration::own_schema_texts(listing, source_options(config))};
  std::vector<migration::Diagnostic> crossings = pending_crossings(config, layout, migrations, pending);
  if (schemas == migration::ListedSchemas::kUnknown) {
    if (!crossings.empty()) context.reporter.warn(possible_refusal_text(crossings));
    return {};
  }
  std::vector<CheckProblem> problems;
  for (migration::Diagnostic& crossing : crossings) {
    std::erase_if(crossing.fixes, [](const migration::Fix& fix) { return fix.kind == migration::Fix::Kind::kSetting; });
    name_source(crossing, migrations);
    problems.push_back({migration::kSharedObject, std::move(crossing)});
  }
  return problems;
}

}  // namespace syzygy::workflow
