// lead.h - the lead as its tenants see it: what they must have, and the files from which they get it.
//
// It has a connection of its own, because the lead is read again for each tenant. Belongs to the thread of the lead's
// Target, which must outlive it.
#pragma once

#include <memory>
#include <optional>

#include "applier/target_session.h"
#include "workflow/pending/migrations.h"
#include "workflow/tenants/goal.h"
#include "workflow/tenants/lead_table.h"

namespace syzygy::workflow {

// The reason of an Error: another run has claimed the lead since this one did.
inline constexpr const char* kLeadClaimLost = "CLAIM_LOST";

// For Syzygy's own tables in the database of that Config. It connects on first use.
Result<std::unique_ptr<applier::TargetSession>> open_session(const Context& context);

class Lead {
 public:
  Lead(const Context& context, Migrations& migrations, std::unique_ptr<applier::TargetSession> session);

  // Reads the position, and the history if that has changed. With `run`, fails unless that still has the lead's fence.
  Result<void> refresh(const history::RunInfo* run);
  // Makes the next refresh() read the history in any case.
  void forget() { is_current_ = false; }

  // ---- as of the last refresh()
  [[nodiscard]] const history::Snapshot& snapshot() const { return snapshot_; }
  [[nodiscard]] const LeadPosition& position() const { return position_; }
  // The lead lacks the step, and has recently reverted it or its migration.
  [[nodiscard]] bool has_reverted(const StepId& id) const;
  // The down step that has reached some tenants, and not the lead.
  [[nodiscard]] std::optional<Step> unfinished_revert() const;
  // The up step that the lead may commit without listing the tenants again.
  [[nodiscard]] std::optional<Step> imminent_step() const;
  // The lead's steps after `next`. It is the same object for as long as they stay the same.
  Result<std::shared_ptr<const Goal>> goal(const std::optional<Step>& next);

  // Marks the lead as one, and stores the files of goal(next) if it needs them. `run` is null without a claim.
  Result<void> publish(const history::RunInfo* run, const std::optional<Step>& next);
  Result<void> announce(const history::RunInfo* run, const std::optional<Announcement>& announced);

  [[nodiscard]] applier::TargetSession& session() { return *session_; }
  [[nodiscard]] applier::Target& target() { return target_; }

 private:
  [[nodiscard]] LeadSteps steps_after(const std::optional<Step>& next) const;
  Result<std::shared_ptr<const Goal>> with_best_files(const LeadSteps& steps, const std::optional<Step>& next);
  Result<void> write(const history::RunInfo* run, std::string_view doing, const std::function<db::Sql<void>()>& body);

  const Context& context_;
  applier::Target& target_;
  std::shared_ptr<const MigrationFiles> files_;  // of this release
  std::unique_ptr<applier::TargetSession> session_;
  LeadTable table_;
  bool is_current_ = false;
  LeadPosition position_;
  history::Snapshot snapshot_;
  std::shared_ptr<const Goal> goal_;
  std::optional<Step> goal_after_;
};

}  // namespace syzygy::workflow
