#include "applier/guarded_target.h"

#include <memory>
#include <utility>

#include "applier/backfill/control.h"
#include "applier/backfill/worker.h"
#include "applier/catalog.h"
#include "applier/changes/keeping_triggers.h"
#include "applier/confinement.h"
#include "applier/counting/step_counter.h"
#include "applier/diagnosis.h"
#include "applier/fence/break_glass.h"
#include "applier/fence/claimer.h"
#include "applier/fence/ddl_guard.h"
#include "applier/fence/settler.h"
#include "applier/history/adopter.h"
#include "applier/history/editor.h"
#include "applier/history/local_steps.h"
#include "applier/index_steps.h"
#include "applier/release_lock.h"
#include "applier/setup.h"
#include "applier/steps/keeping_operation.h"
#include "applier/steps/operation.h"
#include "applier/tool_sessions.h"

namespace syzygy::applier {
namespace {

ApplyResult unconfined(const migration::PlannedStep& step, const Error& error) {
  if (error.reason != migration::kSharedObject) return Lost{error};
  StepFailed failed;
  failed.file = step.file;
  failed.cause = migration::diagnostic_of(error).problem;
  failed.coded = CodedMessage{"STATEMENT_FAILED", {{"error", failed.cause}, {"sql_state", ""}}};
  failed.message = error.message;
  return failed;
}

// Owns the parts, and passes each call to the one that is responsible.
class GuardedTarget final : public Target {
 public:
  GuardedTarget(std::unique_ptr<db::Driver> driver, Replicas replicas, db::TargetOptions options)
      : session_(std::move(driver), std::move(replicas), std::move(options)) {
    if (db::Counting* counting = session_.db().counting()) counter_.emplace(*counting);
  }

  [[nodiscard]] std::string describe() const override { return session_.describe(); }

  Result<db::Identity> identity() override { return setup_.identity(); }
  Result<db::Identity> identity(const history::Snapshot& seen) override { return setup_.identity(seen); }
  Result<void> prepare() override { return setup_.prepare(); }
  Result<void> bind() override { return setup_.bind(); }
  Result<std::string> rebind(std::string_view who, std::string_view reason) override {
    return setup_.rebind(who, reason);
  }
  Result<void> record_tables(std::string_view who) override { return setup_.record_tables(who); }

  Result<Fencing> fencing() override { return claimer_.fencing(); }
  ClaimResult claim(const ClaimRequest& request, const OnProgress& progress, std::stop_token stop) override {
    return claimer_.claim(request, progress, stop);
  }
  Result<bool> mark_ended(Token token, const IncarnationId& incarnation) override {
    return claimer_.mark_ended(token, incarnation);
  }

  Result<history::Snapshot> snapshot(const RoundId& round) override { return reader_.snapshot(round); }
  Result<std::vector<history::HistoryEntry>> history() override { return reader_.history(); }
  Result<std::vector<history::AuditEntry>> audit() override { return reader_.audit(); }
  Result<std::vector<history::AuditEntry>> deployments() override { return reader_.deployments(); }
  Result<void> record_deployment(const history::AuditEntry& entry) override { return setup_.record_deployment(entry); }
  Result<std::optional<std::vector<ShownRelease>>> shown_releases() override { return read_shown_releases(session_); }

  Result<migration::DependencyGraph> definitions() override { return catalog_.definitions(); }
  Result<std::string> default_schema() override { return catalog_.default_schema(); }
  Result<bool> holds_data(const migration::ObjectName& table, const std::string& column) override {
    return catalog_.holds_data(table, column);
  }

  Result<void> note_local_steps(const std::vector<migration::PlannedStep>& steps) override {
    return local_steps_.note_local_steps(steps);
  }
  Result<std::optional<migration::AppliedFile>> local_step(const migration::AppliedStep& step) override {
    return local_steps_.local_step(step);
  }

  SettleResult settle(const history::RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                      std::stop_token stop) override {
    return settler_.settle(run, step, wait_max, progress, stop);
  }
  bool is_connected() override { return session_.db().connected(); }

  Result<void> refuse_coordinated() override { return break_glass_.refuse_coordinated(); }
  BreakGlassResult break_glass_begin(const BreakGlass& request, const OnProgress& progress,
                                     std::stop_token stop) override {
    return break_glass_.break_glass_begin(request, progress, stop);
  }
  Result<void> break_glass_end() override { return break_glass_.break_glass_end(); }

  Result<std::string> accept(const StepId& step, const std::string& content, std::string_view who,
                             std::string_view reason) override {
    return editor_.accept(step, content, who, reason);
  }
  Result<void> correct_steps(const migration::StepsCorrection& correction,
                             const std::vector<history::KnownStep>& directory, std::string_view who,
                             std::string_view reason) override {
    return editor_.correct_steps(correction, directory, who, reason);
  }
  Result<std::vector<history::BegunStep>> settle_begun(const history::RunInfo& run, const std::vector<StepId>& steps,
                                                       std::string_view reason) override {
    return editor_.settle_begun(run, steps, reason);
  }
  Result<void> record_begun(const history::RunInfo& run, const Step& step, bool last,
                            std::string_view reason) override {
    return editor_.record_begun(run, step, last, reason);
  }
  Result<void> mark_applied(const history::RunInfo& run, const Step& step, std::string_view reason) override {
    return editor_.mark_applied(run, step, reason);
  }
  Result<history::ListingChange> record_ahead(const std::vector<history::KnownStep>& directory,
                                              const history::ListingGoal& goal, const std::string& who) override {
    return editor_.record_ahead(directory, goal, who);
  }
  Result<history::BegunStep> repair(const StepId& step, std::string_view who, std::string_view reason) override {
    return editor_.repair(step, who, reason);
  }
  Result<void> forget_begun(const StepId& step, std::string_view who, std::string_view reason) override {
    return editor_.forget_begun(step, who, reason);
  }

  Result<std::vector<std::pair<std::string, std::string>>> exec_environment(const history::RunInfo& run,
                                                                            std::string_view pgoptions) override {
    return tool_sessions_.exec_environment(run, pgoptions);
  }
  Result<db::SessionsLeft> sessions_of(const history::RunInfo& run) override { return tool_sessions_.sessions_of(run); }
  Result<db::SessionsLeft> end_sessions_of(const history::RunInfo& run, Duration wait_max) override {
    return tool_sessions_.end_sessions_of(run, wait_max);
  }

  Result<std::vector<history::BackfillRecord>> backfills() override { return backfill_controller_.backfills(); }
  Result<void> control_backfill(const StepId& id, const BackfillDecision& decision) override {
    return backfill_controller_.control_backfill(id, decision);
  }

  Confinement* confinement() override { return session_.db().confining() != nullptr ? &confinement_ : nullptr; }
  StepCounter* counter() override { return counter_ ? &*counter_ : nullptr; }
  bool is_rehearsal_copy() override { return session_.db().is_rehearsal_copy(); }

  bool had_copies() override { return session_.db().keeping() != nullptr && session_.db().keeping()->had_copies(); }
  CopiesLeft tidy_copies(const OnProgress& progress, const std::stop_token& stop) override {
    return applier::tidy_copies(services_, progress, stop);
  }
  Result<std::vector<CopyWarning>> foresee_copies(const migration::PlannedStep& step,
                                                  const KeepOptions& keep) override {
    return applier::foresee_copies(session_, step, keep);
  }

  Result<db::DdlGuard> ddl_guard() override { return ddl_guard_.ddl_guard(); }
  Result<void> install_ddl_guard(const db::DdlGuard& guard, std::string_view who, std::string_view reason) override {
    return ddl_guard_.install_ddl_guard(guard, who, reason);
  }
  Result<bool> remove_ddl_guard(std::string_view who, std::string_view reason) override {
    return ddl_guard_.remove_ddl_guard(who, reason);
  }
  Result<std::string> ddl_guard_script(const db::DdlGuard& guard) override {
    return ddl_guard_.ddl_guard_script(guard);
  }

  std::vector<db::Finding> diagnose() override { return diagnosis_.diagnose(); }

  ApplyResult apply_step(const history::RunInfo& run, const migration::PlannedStep& step, const ApplyOptions& options,
                         const OnProgress& progress, std::stop_token stop) override {
    reporter_.begin_step();
    // A new session would not hold the lock of a break-glass run; its first transaction reports the loss.
    const bool may_query = session_.db().connected() || !session_.in_break_glass();
    if (!tool_history_.is_cached() && may_query) {
      if (const auto read = reader_.snapshot(run.round); !read) return Lost{read.error()};
    }
    if (tool_history_.is_cached() && tool_history_.was_run_by_tool(run, step.step)) {
      tool_history_.invalidate();
      return Changed{"the migration tool has applied step " + step.step.id.value + " itself"};
    }
    const auto confined = may_query ? confinement_.prepare(step) : std::nullopt;
    if (!confined) return unconfined(step, confined.error());
    if (is_unnoticed(step)) mark_index_step(session_, run, step.step);
    if (counter_) counter_->begin(step, run.empty_database);
    StepRunner runner(services_, {run, *confined ? **confined : step, options, progress, stop});
    ApplyResult result = make_operation(runner)->apply();
    leave_tool_history_uncounted();
    if (std::holds_alternative<Applied>(result)) {
      tool_history_.note_applied(step.step, reporter_.has_warned());
    } else {
      tool_history_.invalidate();
    }
    return result;
  }

  bool is_unnoticed(const migration::PlannedStep& step) override { return applier::is_unnoticed(session_, step); }

  Result<void> await_replicas(const OnProgress& progress, std::stop_token stop) override {
    return session_.replicas().await(session_.db(), session_.options(), progress, stop);
  }

  Result<Adoption> adopt(const std::vector<history::KnownStep>& directory, const std::optional<StepId>& at,
                         std::string_view who) override {
    SYZYGY_TRY(prepare());
    return adopter_.adopt(directory, at, who);
  }

  Result<BackfillEnd> work_on_backfill(const BackfillWork& work, const OnProgress& progress,
                                       std::stop_token stop) override {
    return BackfillWorker(services_, work, progress, stop).run();
  }

 private:
  // The first step may have created that table.
  void leave_tool_history_uncounted() {
    if (!counter_) return;
    if (const auto& captured = session_.options().captured_table) {
      counter_->leave_out(to_string(*captured));
    } else if (const auto kept = tool_history_.table()) {
      counter_->leave_out(kept->table);
    }
  }

  TargetSession session_;
  ToolHistory tool_history_{session_};
  HistoryReader reader_{session_, tool_history_};
  HistoryWriter writer_{session_, tool_history_};
  StepReporter reporter_{session_};
  Confinement confinement_{session_};
  const StepServices services_{session_, reader_, writer_, tool_history_, reporter_, confinement_};
  TargetSetup setup_{session_};
  Claimer claimer_{session_, reader_};
  BreakGlassRun break_glass_{session_, reader_};
  Settler settler_{session_, reader_};
  HistoryAdopter adopter_{session_, reader_};
  HistoryEditor editor_{session_, reader_, writer_, tool_history_};
  LocalSteps local_steps_{session_};
  CatalogReader catalog_{session_};
  ToolSessions tool_sessions_{session_};
  BackfillController backfill_controller_{session_};
  DdlGuardInstaller ddl_guard_{session_};
  Diagnosis diagnosis_{session_, reader_, ddl_guard_};
  std::optional<StepCounter> counter_;
};

}  // namespace

std::unique_ptr<Target> make_guarded_target(std::unique_ptr<db::Driver> driver, Replicas replicas,
                                            db::TargetOptions options) {
  return std::make_unique<GuardedTarget>(std::move(driver), std::move(replicas), std::move(options));
}

}  // namespace syzygy::applier
