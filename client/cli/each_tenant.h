// each_tenant.h - runs a command for the lead and for every tenant, and prints the results as one.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "client/cli/output/result.h"
#include "workflow/tenants/visit.h"

namespace syzygy::cli {

using workflow::VisitOrder;

// The sets have reasons of errors which only mean that a tenant has nothing to do.
struct TenantRules {
  VisitOrder order = VisitOrder::kIndependent;
  std::set<std::string> done = {};
  std::set<std::string> absent = {};  // if every tenant says so, the name is wrong, and the error stands
  Result<workflow::TenantList> (*list)(const workflow::Context&) = workflow::list_tenants;  // for for_each_tenant()
};

// It prints only with print_result().
using TenantCommand = std::function<Exit(const Context&)>;

class TenantResults {
 public:
  // Runs the command.
  TenantResults(const Context& lead, const workflow::TenantList& list, const TenantRules& rules,
                const TenantCommand& command);

  [[nodiscard]] bool has_failure() const { return !visits_.failures.empty(); }
  // Tenants with the same result share a paragraph.
  [[nodiscard]] std::string text() const;
  // With --tenant, a result looks as it does without tenants.
  [[nodiscard]] Exit print() const;

 private:
  struct Answer {
    std::string name;
    int exit_code = kExitOk;
    bool is_idle = false;
    PrintedResult result = {};
  };

  [[nodiscard]] boost::json::object json() const;

  const Context& lead_;
  std::vector<Answer> answers_;
  std::vector<workflow::Failure> absences_;
  workflow::Visits visits_;
};

// Without the setting `tenants`, this is command(context).
Exit for_each_tenant(const Context& context, const TenantRules& rules, const TenantCommand& command);

}  // namespace syzygy::cli
