// visit.h - the loop in which every command but `migrate` visits the lead and its tenants, one at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "workflow/failure.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {

enum class VisitOrder : std::uint8_t {
  kIndependent,
  kLeadFirst,  // for a change that forbids a release: if the lead fails, no tenant is visited
  kLeadLast,   // for one that permits a release: if a tenant fails, the lead is not visited
};

struct TenantFailure {
  std::string name;  // kLeadTenant for the lead
  Failure failure;
};

struct Visits {
  std::vector<TenantFailure> failures;
  std::vector<std::string> not_tried;  // because of the order, or after a signal

  // Names every failed tenant, and has the exit code of the first, or of the signal.
  [[nodiscard]] Attempt<void> verdict() const;
};

// Its context has the Config of one tenant, or of the lead.
using TenantVisitor = std::function<Attempt<void>(const Context&)>;

// With Config::tenant, visits only that one. A failure does not keep the other tenants from being visited.
Visits visit_tenants(const Context& lead, const TenantList& list, VisitOrder order, const TenantVisitor& visit);
// Lists them, and reads each, beginning with the lead. Without the setting, this is read(context).
Result<void> read_each_tenant(const Context& context, const std::function<Result<void>(const Context&)>& read);

// In a visit: the tenant's name, or kLeadTenant.
std::string visited_name(const Config& config);
// "the lead", "tenant acme", "the lead and 40 tenants (acme, birch, ...)". Names at most `names_max` tenants.
std::string tenant_names_text(std::vector<std::string> names, std::size_t names_max = 10);

// Names the current tenant in each line. A note that was given for an earlier tenant is not repeated; a warning is.
class TenantReporter final : public Reporter {
 public:
  explicit TenantReporter(Reporter& reporter) : reporter_(reporter) {}
  void turn_to(const std::string& name) { prefix_ = tenant_names_text({name}) + ": "; }

  void info(const std::string& line) override {
    if (notes_.insert(line).second) reporter_.info(prefix_ + line);
  }
  void warn(const std::string& line) override { reporter_.warn(prefix_ + line); }
  void set_status(const std::string& line) override { reporter_.set_status(line.empty() ? "" : prefix_ + line); }
  void show(const std::string& line) override { reporter_.show(line.empty() ? "" : prefix_ + line); }
  void tick() override { reporter_.tick(); }

 private:
  Reporter& reporter_;
  std::string prefix_;
  std::set<std::string> notes_;
};

}  // namespace syzygy::workflow
