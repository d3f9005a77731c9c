#include "workflow/check/tenant_checks.h"

#include <utility>

#include "base/escaping.h"
#include "migration/source/steps.h"
#include "migration/tenants/boundary.h"

namespace syzygy::workflow {

std::vector<CheckProblem> check_tenant_boundary(const Context& context,
                                                const std::vector<migration::Migration>& migrations,
                                                const std::vector<bool>& pending) {
  const Config& config = context.config;
  if (config.tenants.empty()) return {};
  // The lead is not known here. `public` is the schema that generators write.
  const migration::TenantLayout layout{.lead = "public", .listed_from = migration::tables_read_by(config.tenants)};
  const migration::NamedObjects no_catalog;
  migration::TenantBoundary boundary(layout, no_catalog);
  const bool share_a_database = migration::result_columns(config.tenants) == 1;
  std::vector<CheckProblem> problems;
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    if (migrations[i].step > 1) continue;
    const migration::Migration& original = migration::original_of(migrations[i]);
    const migration::PlannedStep up = migration::unplanned_step(original.id, original.up);
    auto crossing = boundary.crossed_by(up);
    if (!pending[i]) continue;
    for (const std::string& warning : migration::catalog_search_warnings(up)) context.reporter.warn(warning);
    const Direction direction = crossing ? Direction::kUp : Direction::kDown;
    if (!crossing && original.down)
      crossing = migration::TenantBoundary(boundary).crossed_by(migration::unplanned_step(original.id, *original.down));
    if (!crossing || migration::may_use_shared(migrations[i], direction, config.allow_shared)) continue;
    if (!share_a_database) {
      context.reporter.warn(sanitize_line(
          migration::at(crossing->file, *crossing->place) +
          ": unless all tenants' schemas have the same name, syzygy migrate will refuse this migration: " +
          crossing->problem));
      continue;
    }
    std::erase_if(crossing->fixes,
                  [](const migration::Fix& fix) { return fix.kind == migration::Fix::Kind::kSetting; });
    name_source(*crossing, migrations);
    problems.push_back({migration::kSharedObject, std::move(*crossing)});
  }
  return problems;
}

}  // namespace syzygy::workflow
