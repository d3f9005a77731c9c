#include "workflow/check/hold_check.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>

#include "base/step_order.h"
#include "migration/source/steps.h"
#include "workflow/pending/steps_checks.h"

namespace syzygy::workflow {
namespace {

using migration::Migration;
using Positions = std::set<std::size_t>;  // in the directory

class HoldCheck {
 public:
  HoldCheck(const std::vector<Migration>& migrations, const std::vector<bool>& on_branch,
            migration::PlanRequest request, const migration::VerdictOptions& options)
      : migrations_(migrations), on_branch_(on_branch), request_(std::move(request)), options_(options) {
    request_.allow_out_of_order = true;
  }

  Result<std::string> note() {
    Positions held = recent();
    while (!held.empty()) {
      const auto plan = migration::make_plan(migrations_, applied_except(held), request_);
      if (plan) return note_about_verdict(*plan);
      const auto refused = position_of(StepId{metadata_of(plan.error(), "id")});
      const auto awaited = position_of(StepId{metadata_of(plan.error(), "depends_on")});
      if (!refused) break;
      if (on_branch_[*refused]) return note_about(plan.error(), *refused, awaited);
      // A step that protects what the branch opens is refused in the branch's place.
      if (awaited && on_branch_[*awaited]) return note_about(plan.error(), *awaited, refused);
      // A merged migration had to wait itself, so what it waited for has finished.
      if (!forget_up_to(awaited.value_or(*refused), held) && !forget_up_to(*refused, held)) break;
    }
    return "";
  }

 private:
  // The steps of the last merged migrations. The planner leaves the post-deploy ones pending.
  [[nodiscard]] Positions recent() const {
    Positions positions;
    std::size_t files = 0;
    for (std::size_t i = migrations_.size(); i-- > 0 && files < kRecentMigrationsMax;) {
      const Migration& migration = migrations_[i];
      if (on_branch_[i] || migration.repeatable) continue;
      if (migration.baseline) break;
      positions.insert(i);
      if (migration.step <= 1) ++files;
    }
    return positions;
  }

  static bool forget_up_to(std::size_t last, Positions& held) {
    return std::erase_if(held, [&](std::size_t position) { return position <= last; }) > 0;
  }

  [[nodiscard]] std::vector<migration::AppliedStep> applied_except(const Positions& held) const {
    std::vector<migration::AppliedStep> applied;
    for (std::size_t i = 0; i < migrations_.size(); ++i) {
      if (!on_branch_[i] && !held.contains(i)) applied.push_back({migrations_[i].id, "", std::nullopt});
    }
    return applied;
  }

  [[nodiscard]] std::optional<std::size_t> position_of(const StepId& id) const {
    const Migration* found = migration::find_migration(migrations_, id);
    if (found == nullptr) return std::nullopt;
    return static_cast<std::size_t>(found - migrations_.data());
  }

  [[nodiscard]] Result<std::string> note_about(const Error& refusal, std::size_t own,
                                               std::optional<std::size_t> merged) const {
    if (refusal.reason == "RENAME_OVERTAKES") return std::unexpected(refusal);
    if (!merged) return "";
    const std::string remedy = metadata_of(refusal, "remedy");
    return must_wait(own, file_name(*merged), metadata_of(refusal, "why")) + (remedy.empty() ? "" : ". " + remedy);
  }

  // `migrate` judges all pending migrations as one release, in which a drop may come too soon after a merged copy.
  [[nodiscard]] std::string note_about_verdict(const migration::MigrationPlan& plan) const {
    std::vector<bool> pending = on_branch_;
    for (const migration::HeldBack& deferred : plan.held_back) {
      if (const auto position = position_of(deferred.id)) pending[*position] = true;
    }
    if (pending == on_branch_) return "";
    const migration::ReleaseVerdict verdict = project_verdict(migrations_, pending, options_);
    for (const migration::Objection& objection : verdict.objections) {
      const auto own = position_of(objection.id);
      const bool is_refused = objection.stops_migrate && objection.consequence != migration::Consequence::kBlocksTable;
      if (is_refused && own && on_branch_[*own]) return must_wait(*own, "the previous release", objection.problem);
    }
    return "";
  }

  [[nodiscard]] std::string must_wait(std::size_t own, const std::string& awaited, const std::string& why) const {
    return file_name(own) + " must wait for the post-deploy stage of " + awaited +
           (why.empty() ? "" : " (" + why + ")") +
           ". If that stage is still pending, as during its hold, migrate --pre-deploy refuses this release";
  }

  [[nodiscard]] std::string file_name(std::size_t position) const {
    return std::filesystem::path(original_of(migrations_[position]).up.path).filename().string();
  }

  const std::vector<Migration>& migrations_;
  const std::vector<bool>& on_branch_;
  migration::PlanRequest request_;
  const migration::VerdictOptions& options_;
};

}  // namespace

Result<std::string> wait_during_hold(const std::vector<Migration>& migrations, const std::vector<bool>& on_branch,
                                     migration::PlanRequest request, const migration::VerdictOptions& options) {
  if (std::ranges::count(on_branch, true) == 0) return "";
  return HoldCheck(migrations, on_branch, std::move(request), options).note();
}

}  // namespace syzygy::workflow
