#include "workflow/tenants/visit.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/join.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kFailuresExplainedMax = 5;

bool is_interruption(const TenantFailure& failed) { return failed.failure.exit_code > kExitSignalBase; }

// nullptr stands for the lead.
std::vector<const Tenant*> turns_of(const Config& config, const TenantList& list, VisitOrder order) {
  std::vector<const Tenant*> turns;
  for (const Tenant& tenant : list.tenants) turns.push_back(&tenant);
  if (config.tenant.empty() || turns.empty())
    turns.insert(order == VisitOrder::kLeadLast ? turns.end() : turns.begin(), nullptr);
  return turns;
}

bool is_turn_barred(const Visits& visits, VisitOrder order, bool is_lead) {
  if (visits.failures.empty()) return false;
  if (is_interruption(visits.failures.back())) return true;
  if (order == VisitOrder::kLeadFirst) return visits.failures.front().name == kLeadTenant;
  return order == VisitOrder::kLeadLast && is_lead;
}

Attempt<void> visit_in_turn(const Context& lead, const Tenant* tenant, const TenantVisitor& visit) {
  if (lead.stop.signal() != 0) return exit_with(kExitSignalBase + lead.stop.signal(), "interrupted by a signal");
  if (tenant == nullptr) return visit(lead);
  const Config config = SYZYGY_TRY(from_plan(tenant_config(lead.config, *tenant)));
  return visit(lead.with(config));
}

}  // namespace

Attempt<void> Visits::verdict() const {
  if (failures.empty()) return {};
  std::vector<std::pair<std::string, std::vector<std::string>>> names_by_message;
  std::vector<std::string> unexplained;
  for (const TenantFailure& failed : failures) {
    const std::string& message = failed.failure.error.message;
    const auto same = std::ranges::find_if(names_by_message, [&](const auto& group) { return group.first == message; });
    if (same != names_by_message.end()) {
      same->second.push_back(failed.name);
    } else if (names_by_message.size() < kFailuresExplainedMax) {
      names_by_message.emplace_back(message, std::vector{failed.name});
    } else {
      unexplained.push_back(failed.name);
    }
  }
  std::string text = join_text(names_by_message, "\n",
                               [](const auto& group) { return tenant_names_text(group.second) + ": " + group.first; });
  if (!unexplained.empty()) text += "\nAlso failed: " + tenant_names_text(unexplained, unexplained.size()) + ".";
  if (!not_tried.empty()) text += "\nNot tried: " + tenant_names_text(not_tried) + ".";
  TenantFailure decisive = is_interruption(failures.back()) ? failures.back() : failures.front();
  decisive.failure.error.message = std::move(text);
  decisive.failure.error.metadata["tenant"] = decisive.name;
  return std::unexpected(std::move(decisive.failure));
}

Visits visit_tenants(const Context& lead, const TenantList& list, VisitOrder order, const TenantVisitor& visit) {
  Config config = lead.config;
  config.tenant.clear();
  TenantReporter reporter(lead.reporter);
  const Context context{config, reporter, lead.stop, lead.quit, lead.database};
  const std::vector<const Tenant*> turns = turns_of(lead.config, list, order);
  Visits visits;
  for (std::size_t number = 0; const Tenant* tenant : turns) {
    const std::string name = tenant == nullptr ? kLeadTenant : tenant->name;
    if (is_turn_barred(visits, order, tenant == nullptr)) {
      visits.not_tried.push_back(name);
      continue;
    }
    reporter.turn_to(name);
    if (turns.size() > 1) reporter.show(fmt::format("{} of {}", ++number, turns.size()));
    if (auto done = visit_in_turn(context, tenant, visit); !done)
      visits.failures.push_back({name, std::move(done).error()});
  }
  reporter.show("");
  return visits;
}

Result<void> read_each_tenant(const Context& context, const std::function<Result<void>(const Context&)>& read) {
  if (context.config.tenants.empty()) return read(context);
  const auto list = SYZYGY_TRY(list_tenants(context));
  const auto visit = [&](const Context& tenant) { return from_plan(read(tenant)); };
  const auto verdict = visit_tenants(context, list, VisitOrder::kIndependent, visit).verdict();
  if (!verdict) return std::unexpected(verdict.error().error);
  return {};
}

std::string visited_name(const Config& config) { return config.lead ? config.tenant : kLeadTenant; }

std::string tenant_names_text(std::vector<std::string> names, std::size_t names_max) {
  std::string text = std::erase(names, std::string(kLeadTenant)) > 0 ? "the lead" : "";
  const std::size_t count = names.size();
  if (count == 0) return text;
  names.resize(std::min(count, names_max));
  const std::string listed = join_text(names, ", ");
  append_item(text, " and ",
              count == 1 ? "tenant " + listed
                         : fmt::format("{} tenants ({}{})", count, listed, count > names_max ? ", ..." : ""));
  return text;
}

}  // namespace syzygy::workflow
