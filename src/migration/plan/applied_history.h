// applied_history.h - a database's history beside a directory: what is applied, and whether the two still agree.
//
// Refers to its constructor's arguments, which must outlive it. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "migration/plan/planned_steps.h"
#include "migration/source/order.h"

namespace syzygy::migration::planning {

class AppliedHistory {
 public:
  using Backfills = std::map<StepId, const IncompleteBackfill*, IdOrder>;

  AppliedHistory(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                 const PlanRequest& request);

  [[nodiscard]] const DirectoryOrder& order() const { return order_; }
  [[nodiscard]] bool empty() const { return applied_.empty(); }
  // False for a queued backfill whose file was edited, which is queued again.
  [[nodiscard]] bool contains(const StepId& id) const { return applied_.contains(id); }
  [[nodiscard]] const Backfills& incomplete_backfills() const { return incomplete_; }
  [[nodiscard]] const std::vector<StepId>& not_in_directory() const { return not_in_directory_; }

  // In the directory's order, without repeatable migrations.
  [[nodiscard]] std::span<const AppliedStep* const> in_order() const { return in_order_; }
  [[nodiscard]] std::span<const AppliedStep* const> applied_after(const StepId& id) const;

  // The index of the baseline among the first `count` migrations with which the database started, or starts now. The
  // migrations before it do not run.
  [[nodiscard]] std::optional<std::size_t> begins_with(std::size_t count) const;

  // Rejects a directory in which an applied migration was changed.
  [[nodiscard]] Result<void> check_unchanged() const;
  // Rejects a pending migration that precedes an applied one, as when a branch is merged late, unless it may_follow()
  // it.
  [[nodiscard]] Result<void> check_order(const Migration& migration, const StageDecision& decision) const;
  // Rejects a migration whose text is already applied under a number that no file has any more.
  [[nodiscard]] Result<void> check_number(const Migration& migration, const Read& read) const;
  // Rejects an edit after which some rows would be changed twice, or by two different statements.
  [[nodiscard]] Result<void> check_backfill_edit(const PlannedStep& step) const;

 private:
  void note_backfills();
  [[nodiscard]] bool may_have_been_overtaken(const StepId& id, const AppliedStep& later) const;
  [[nodiscard]] bool may_follow(const Migration& migration, const AppliedStep& later) const;
  [[nodiscard]] bool has_newer_text(const StepId& id) const;
  [[nodiscard]] const Migration* moved_from(const Migration& changed) const;
  [[nodiscard]] Result<void> check_visible_to_gate(const Migration& migration, const StageDecision& decision) const;

  const std::vector<Migration>& migrations_;
  const PlanRequest& request_;
  DirectoryOrder order_;
  std::map<StepId, const AppliedStep*, IdOrder> applied_;
  std::vector<const AppliedStep*> in_order_;
  std::vector<StepId> not_in_directory_;
  Backfills incomplete_;
  std::vector<const AppliedStep*> backgrounds_;  // the background backfills that are complete or queued
};

}  // namespace syzygy::migration::planning
