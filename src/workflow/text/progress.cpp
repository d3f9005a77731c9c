#include "workflow/text/progress.h"

#include <fmt/format.h>

#include <algorithm>

#include "address/address.h"
#include "base/name.h"
#include "migration/source/orm_facts.h"
#include "migration/source/project_orm.h"
#include "migration/source/step_identity.h"
#include "workflow/daemon/coded_messages.h"
#include "workflow/daemon/convert.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/messages.h"
#include "workflow/text/reconnect_text.h"

namespace syzygy::workflow {
namespace {

using ProgressKind = applier::Progress::Kind;

v1::StepProgress::Kind kind_of(const applier::Progress& progress) {
  switch (progress.kind) {
    case ProgressKind::kLockTimeout:
    case ProgressKind::kBlocked:
      return v1::StepProgress::KIND_LOCK_WAIT;
    case ProgressKind::kWaiting:
    case ProgressKind::kWorking:
      return progress.blocker ? v1::StepProgress::KIND_LOCK_WAIT : v1::StepProgress::KIND_RUNNING;
    case ProgressKind::kNotice:
    case ProgressKind::kWarning:
      return v1::StepProgress::KIND_NOTICE;
    case ProgressKind::kReconnecting:
      return v1::StepProgress::KIND_RECONNECTING;
    case ProgressKind::kStatement:
    case ProgressKind::kTerminated:
    case ProgressKind::kIndexDropped:
    case ProgressKind::kYielded:
    case ProgressKind::kBackfill:
      break;
  }
  return v1::StepProgress::KIND_RUNNING;
}

}  // namespace

v1::StepProgress to_proto(const std::string& step, std::size_t index, const applier::Progress& progress) {
  v1::StepProgress message;
  message.set_step_id(step);
  message.set_step_index(static_cast<std::uint32_t>(index));
  message.set_note(progress.text);
  if (!progress.text.empty())
    *message.mutable_coded_note() = to_proto(progress.coded.code.empty() ? CodedMessage{"NOTICE"} : progress.coded);
  message.set_kind(kind_of(progress));
  if (message.kind() != v1::StepProgress::KIND_LOCK_WAIT) return message;
  if (progress.blocker) {
    message.mutable_blocker()->set_pid(progress.blocker->pid);
    message.mutable_blocker()->set_holder(escape_controls(progress.blocker->session));
  }
  message.set_attempt(static_cast<std::uint32_t>(std::max(progress.attempt, 0)));
  if (progress.retry_in.count() > 0) *message.mutable_retry_in() = duration_to_proto(progress.retry_in);
  if (progress.waited.count() > 0) *message.mutable_waited() = duration_to_proto(progress.waited);
  return message;
}

void report_progress(Reporter& reporter, const std::string& step, const applier::Progress& progress) {
  if (progress.kind == ProgressKind::kStatement || progress.kind == ProgressKind::kWorking) return;
  if (progress.kind == ProgressKind::kBackfill) {
    reporter.show(progress.backfill->has_worker() ? progress_bar(*progress.backfill) : "");
    if (progress.text.empty()) return;
  }
  const std::string line = (step.empty() ? "" : step + ": ") + progress.text;
  if (progress.kind == ProgressKind::kWarning) {
    reporter.warn(line);
  } else {
    reporter.info(line);
  }
}

bool may_have_prepared_statements(const Config& config, std::span<const migration::Migration> directory,
                                  const migration::MigrationPlan& plan) {
  if (facts_of(migration::orm_of_directory(directory)).survives_new_result_type) return false;
  return plan.first_deployment_reason.empty() && address::kind_of(config.database) == address::Kind::kPostgres;
}

applier::RunObserver reporting_observer(Reporter& reporter, const Plan& plan,
                                        std::span<const migration::Migration> directory, bool has_clients) {
  applier::RunObserver observer;
  observer.on_progress = [&reporter, &plan](std::size_t index, const applier::Progress& progress) {
    report_progress(reporter, plan.steps[index].id.value, progress);
  };
  observer.on_connection_lost = [&reporter, &plan](std::size_t index, const Error& error) {
    reporter.warn("lost the database connection during " + plan.steps[index].id.value + " (" + error.message +
                  "); checking whether the step was committed");
  };
  observer.on_applied = [&reporter, reconnect = ReconnectText(directory), has_clients](
                            const migration::PlannedStep& step, std::optional<Duration> took) mutable {
    const bool background = step.backfill && step.backfill->background;
    const char* done = step.step.direction == Direction::kDown ? "reverted" : background ? "recorded" : "applied";
    reporter.info(fmt::format("{} {} ({})", done, whole_name(step),
                              took ? duration_text(*took) : "confirmed after reconnecting"));
    if (const std::string advice = has_clients ? reconnect.after(step) : ""; !advice.empty()) reporter.warn(advice);
  };
  return observer;
}

std::size_t steps_applied_before(const Step& step) {
  if (step.direction != Direction::kUp || !migration::is_later_step(step.id)) return 0;
  const auto checksum = migration::read_step_checksum(step.content);
  return checksum ? checksum->number - 1 : 0;
}

std::string applied_steps_line(const Step& step) {
  const std::size_t applied = steps_applied_before(step);
  if (applied == 0) return {};
  const std::string id = migration::migration_id(step.id).value;
  return applied == 1 ? fmt::format("\nStep 1 of migration {} stays applied.", id)
                      : fmt::format("\nSteps 1 to {} of migration {} stay applied.", applied, id);
}

std::string unstable_text(const std::string& step, const applier::ConnectionUnstable& unstable) {
  return fmt::format(
      "the connection was lost {} times during step {}, and the step was rolled back each time ({}). Check the "
      "server's log for the cause, and whether the step closes its own connection",
      unstable.losses, step, unstable.last.message);
}

std::string partly_applied_text(const std::string& step) {
  return "step " + step + " may be partly applied: it runs outside a transaction, and its connection was lost";
}

std::string unsettled_text(const std::string& step, const std::string& why) {
  return "the outcome of step " + step + " is unknown (" + why + "); the next syzygy migrate will determine it";
}

}  // namespace syzygy::workflow
