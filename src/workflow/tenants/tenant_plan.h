// tenant_plan.h - plans the steps that bring one tenant to a Goal. Tenants with equal histories share one plan.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "workflow/pending/migrations.h"
#include "workflow/tenants/goal.h"

namespace syzygy::workflow {

struct TenantPlan {
  std::vector<migration::Migration> directory;  // with the IDs of the plan
  migration::MigrationPlan plan;

  // No release uses the tenant yet.
  [[nodiscard]] bool is_of_new_tenant() const { return !plan.first_deployment_reason.empty(); }
};

struct TenantState {
  const Config& config;
  const std::string& schema;
  Migrations& migrations;
  const history::Snapshot& snapshot;
  bool was_new = false;  // when this process began, although it has a history now
};

class TenantPlanner {
 public:
  // `next` is the lead's own form of the step that the tenants take before it, or null. It must outlive the planner.
  explicit TenantPlanner(const migration::PlannedStep* next) : next_(next) {}

  // With --revert-to the plan has only down steps, and otherwise only up steps.
  Result<std::shared_ptr<const TenantPlan>> plan(const TenantState& tenant, const std::shared_ptr<const Goal>& goal);

 private:
  [[nodiscard]] Result<TenantPlan> plan_forwards(const TenantState& tenant, const Goal& goal) const;
  [[nodiscard]] Result<TenantPlan> plan_revert(const TenantState& tenant, const Goal& goal) const;

  const migration::PlannedStep* next_;
  std::shared_ptr<const Goal> goal_;  // of plans_
  std::map<std::string, std::shared_ptr<const TenantPlan>> plans_;
};

}  // namespace syzygy::workflow
