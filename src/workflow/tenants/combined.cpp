#include "workflow/tenants/combined.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/repeatable.h"
#include "migration/source/step_identity.h"
#include "workflow/check/inspected_target.h"
#include "workflow/pending/migrations.h"
#include "workflow/tenants/visit.h"
#include "workflow/text/row_check_text.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

Result<history::Snapshot> snapshot_in_visit(const Context& tenant) {
  const auto target = SYZYGY_TRY(applier::open_target(tenant.config.database, target_options(tenant, Reach::kToRead)));
  return target->snapshot();
}

using TenantsByStep = std::map<std::string, std::vector<std::string>>;

// `split` refuses a migration that any tenant has, although the lead's plan still lists it.
void warn_of_tenants_ahead(const Context& context, const std::vector<migration::AppliedStep>& steps,
                           const TenantsByStep& having) {
  const std::string lead = visited_name(context.config);
  std::optional<StepId> last_of_lead;
  for (const migration::AppliedStep& step : steps) {  // the lead's come first
    if (!repeatable_file(step.id).empty()) continue;
    const StepId id = migration::migration_id(step.id);
    const bool is_newer = !last_of_lead || migration::IdOrder{}(*last_of_lead, id);
    const std::vector<std::string>& tenants = having.at(step.id.value);
    if (is_newer && tenants.front() == lead) last_of_lead = id;
    if (!is_newer || tenants.front() == lead) continue;
    return context.reporter.warn(
        "the lead lacks migration " + id.value + ", which is applied in " + tenant_names_text(tenants) +
        ". Before you split or edit it, give it a down migration if it has none, and take it back: " +
        migration::suggest(migration::suggested::kMigrate, command_flags(context.config),
                           {"--revert-to", last_of_lead ? last_of_lead->value : "zero"}));
  }
}

class RowCheckTotals {
 public:
  void add(const std::string& tenant, const rows::RowCheck& check) {
    const auto [place, is_new] =
        places_.try_emplace({check.file, check.line, check.subject, check.outcome}, totals_.size());
    if (is_new) totals_.push_back({check, {}});
    Total& total = totals_[place->second];
    total.tenants.push_back(tenant);
    if (!is_new && total.check.rows) *total.check.rows += check.rows.value_or(1);
  }

  [[nodiscard]] std::vector<rows::RowCheck> checks() const {
    using enum rows::RowCheck::Outcome;
    std::vector<rows::RowCheck> checks;
    for (const Total& total : totals_) {
      rows::RowCheck check = total.check;
      const auto is_elsewhere = [&](auto outcome) {
        return places_.contains({check.file, check.line, check.subject, outcome});
      };
      if (check.outcome == kSatisfied && (is_elsewhere(kViolated) || is_elsewhere(kUnknown))) continue;
      if (check.outcome != kSatisfied) check.subject += " in " + tenant_names_text(total.tenants);
      checks.push_back(std::move(check));
    }
    return checks;
  }

 private:
  struct Total {
    rows::RowCheck check;
    std::vector<std::string> tenants;
  };

  std::vector<Total> totals_;
  std::map<std::tuple<std::string, std::size_t, std::string, rows::RowCheck::Outcome>, std::size_t> places_;
};

}  // namespace

Result<std::vector<migration::AppliedStep>> combined_history(const Context& context, DatabaseAccess::Applied where) {
  const bool needs_all = where == DatabaseAccess::Applied::kEverywhere;
  std::vector<migration::AppliedStep> steps;
  TenantsByStep having;
  std::size_t visited = 0;
  const auto add_history = [&](const Context& tenant) -> Result<void> {
    const auto snapshot = SYZYGY_TRY(snapshot_in_visit(tenant));
    if (auto refusal =
            needs_all ? applier::refuses_unadopted(snapshot, {}, command_flags(tenant.config)) : std::nullopt)
      return std::unexpected(std::move(*refusal));
    ++visited;
    std::vector<migration::AppliedStep> own = history::applied_steps(snapshot);
    if (where == DatabaseAccess::Applied::kBegunAnywhere) {
      for (const history::BegunStep& mark : snapshot.begun) own.push_back({mark.id, "", std::nullopt});
    }
    for (const migration::AppliedStep& step : own) {
      std::vector<std::string>& tenants = having[step.id.value];
      if (tenants.empty()) steps.push_back(step);
      tenants.push_back(visited_name(tenant.config));
    }
    return {};
  };
  SYZYGY_TRY(read_each_tenant(context, add_history));
  if (needs_all)
    std::erase_if(steps, [&](const migration::AppliedStep& step) { return having[step.id.value].size() < visited; });
  if (where == DatabaseAccess::Applied::kAnywhere && context.config.tenant.empty())
    warn_of_tenants_ahead(context, steps, having);
  return steps;
}

Result<void> warn_of_unlevel_tenants(const Context& context) {
  if (context.config.tenants.empty()) return {};
  std::set<std::string> of_lead;
  std::vector<std::string> unlevel;
  const auto compare = [&](const Context& tenant) -> Result<void> {
    const auto snapshot = SYZYGY_TRY(snapshot_in_visit(tenant));
    std::set<std::string> ids;
    for (const migration::AppliedStep& step : history::applied_steps(snapshot)) ids.insert(step.id.value);
    if (!tenant.config.lead) of_lead = ids;
    if (ids != of_lead) unlevel.push_back(tenant.config.tenant);
    return {};
  };
  SYZYGY_TRY(read_each_tenant(context, compare));
  if (unlevel.empty()) return {};
  context.reporter.warn(
      "this is the lead's plan, and other steps are pending in " + tenant_names_text(unlevel) +
      ". To see them, run: " + migration::suggest(migration::suggested::kList, command_flags(context.config)));
  return {};
}

Result<std::vector<rows::RowCheck>> combined_row_checks(const Context& context, Duration time_limit) {
  if (context.config.tenants.empty()) return row_checks_of(context, time_limit);
  RowCheckTotals totals;
  const auto done = read_each_tenant(context, [&](const Context& tenant) -> Result<void> {
    const auto checks = SYZYGY_TRY(row_checks_of(tenant, time_limit));
    for (const rows::RowCheck& check : checks) totals.add(visited_name(tenant.config), check);
    return {};
  });
  if (done) return totals.checks();
  for (const rows::RowCheck& check : totals.checks()) {
    if (check.outcome == rows::RowCheck::Outcome::kViolated) context.reporter.warn(row_check_text(check));
  }
  return std::unexpected(done.error());
}

}  // namespace syzygy::workflow
