// fleet.h - the tenants of one `migrate`, and its passes through them (PROTOCOL.md, "Tenants").
//
// Belongs to the thread of the lead's Migrations. The references and the lead's Target must outlive it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "workflow/daemon/activity_reporter.h"
#include "workflow/daemon/calls.h"
#include "workflow/outcome.h"
#include "workflow/tenants/census.h"
#include "workflow/tenants/follower.h"
#include "workflow/tenants/pass_log.h"
#include "workflow/tenants/visit.h"

namespace syzygy::workflow {

// The reasons of a Failure that no tenant has caused. A later run can continue.
inline constexpr const char* kTenantsPaused = "TENANTS_PAUSED";
inline constexpr const char* kTenantsBehind = "TENANTS_BEHIND";  // and this process may not apply

class Fleet final : public Followers {
 public:
  Fleet(const Context& context, const MigrateOptions& args, Connect connect, Lead& lead, TenantList list);

  // Lists the tenants, and migrates each one that lacks a step of the lead, or the pass's next step.
  Attempt<void> catch_up(const Pass& pass);
  // Only updates outcome(), if the tenants can be read.
  void count_behind() { static_cast<void>(find_due({})); }
  // "3 of 40 tenants are behind the lead"
  [[nodiscard]] std::string behind_text() const;
  // Fails while a revert has reached only some tenants, because they may have restored their data since.
  [[nodiscard]] Attempt<void> require_no_revert() const;
  // Fails if a tenant of the last pass would skip the step, because it began with a later Flyway baseline.
  [[nodiscard]] Attempt<void> require_no_baseline_above(const Step& next) const;
  // Warns about the tenants that have steps which the lead lacks.
  void warn_of_surplus() const;
  // The unusable tenants that the last pass has skipped. They count as behind.
  [[nodiscard]] const Visits& skipped() const { return skipped_; }
  // Whether this process only waits for others.
  bool is_observer();

  // The result of the lead's run describes only the lead. If the tenants have failed in that run, the command ends with
  // their failure instead.
  [[nodiscard]] const std::optional<Failure>& run_failure() const { return run_failure_; }
  void set_run_failure(Failure failure) { run_failure_ = std::move(failure); }

  [[nodiscard]] const Context& context() const { return context_; }
  [[nodiscard]] Lead& lead() { return lead_; }
  // As of the last pass.
  [[nodiscard]] const TenantList& list() const { return census_.list; }
  [[nodiscard]] const TenantsOutcome& outcome() const { return outcome_; }

  Fleet& fleet() override { return *this; }
  Result<void> admit(Migrations& lead, const migration::MigrationPlan& plan) override;
  Result<std::vector<history::BackfillRecord>> incomplete_backfills() override;
  Result<bool> holds_data(const migration::ObjectName& table, const std::string& column) override;

 private:
  struct Due {
    std::size_t index = 0;  // in the census
    bool is_behind = false;
    bool can_wait = false;  // it lacks only post-deploy steps, so every release that the lead permits runs there
    bool has_other_text = false;
  };

  [[nodiscard]] bool is_sign_up() const { return !context_.config.tenant.empty(); }
  [[nodiscard]] bool is_local() const;
  [[nodiscard]] std::string target_name() const;
  [[nodiscard]] Due assess(std::size_t index, const Standing& standing) const;
  Attempt<std::vector<Due>> find_due(const Pass& pass);
  Attempt<void> visit_all(const Pass& pass, const std::vector<Due>& due);
  Attempt<void> visit(Follower& follower, PassLog& log, std::size_t index);
  void forget_deleted(std::vector<TenantFailure>& failures);
  [[nodiscard]] Attempt<void> verdict(const Pass& pass, const Visits& visits) const;
  Attempt<void> check_pause();
  [[nodiscard]] std::unexpected<Failure> interruption() const;
  void report_activity(bool is_left_to_post_deploy = false);

  const Context& context_;
  const MigrateOptions& args_;
  Connect connect_;
  Lead& lead_;
  std::optional<ActivityReporter> activity_;  // only for a coordinated run
  Census census_;
  Visits skipped_;
  std::optional<activity::TenantWait> wait_;
  std::string step_;  // the step that the pass applies; empty if there are several
  std::vector<std::string> ahead_;
  StepId first_surplus_;  // of the first of those tenants
  TenantsOutcome outcome_;
  std::optional<Failure> run_failure_;
};

}  // namespace syzygy::workflow
