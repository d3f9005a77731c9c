#include "workflow/run/run_end.h"

#include <utility>

#include "applier/compare.h"
#include "workflow/daemon/coded_messages.h"
#include "workflow/daemon/convert.h"
#include "workflow/text/messages.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

const std::string& step_id(const RunPosition& at) { return at.plan.steps[at.index].id.value; }

RunReported failed_run(const RunPosition& at, std::string message, const CodedMessage& coded,
                       const std::string& hint = {}) {
  RunReported report = failure_report(std::move(message), coded, kExitFailed, hint);
  report.result.failed_step = step_id(at);
  report.result.steps_done = static_cast<std::uint32_t>(at.index);
  return report;
}

// Tells this process's user, and through the daemon every waiting one, which steps of the migration have committed.
RunReported with_applied_steps(RunReported report, const RunPosition& at) {
  const Step& step = at.plan.steps[at.index];
  const std::size_t applied = steps_applied_before(step);
  if (applied == 0) return report;
  if (report.local_message.empty()) report.local_message = report.result.message;
  report.local_message += applied_steps_line(step);
  (*report.result.coded_message.mutable_arguments())["applied_steps"] = std::to_string(applied);
  return report;
}

struct RunEndOf {
  const RunPosition& at;
  const Context& context;
  Migrations& migrations;

  RunEnd operator()(const applier::Completed& completed) const {
    RunReported done;
    done.result.result = v1::ReportRequest::RESULT_SUCCEEDED;
    done.result.steps_done = static_cast<std::uint32_t>(at.plan.steps.size());
    done.result.in_target = completed.outcome_written;
    done.result.session_ended = true;
    done.outcome_committed = completed.outcome_written;
    return done;
  }

  // The daemon elects again, and the next claim compares the whole plan with the history.
  RunEnd operator()(const applier::Changed& changed) const {
    // That comparison would not see what another tool has applied, and would find the same plan for ever.
    if (const auto read = migrations.read_history(); !read && read.error().reason == "HISTORY_NOT_ADOPTED") {
      return failed_run(at, changed.detail, CodedMessage{"STEP_NOT_PENDING", {{"step", step_id(at)}}},
                        "\n" + read.error().message);
    }
    context.reporter.warn(changed.detail + "; comparing the plan with the history again");
    return report_of(v1::ReportRequest::RESULT_CHANGED, changed.detail, CodedMessage{"HISTORY_CHANGED"});
  }

  RunEnd operator()(const applier::FencedOut& out) const {
    RunReported report =
        report_of(v1::ReportRequest::RESULT_FENCED_OUT, "fenced out by token " + std::to_string(out.by.value),
                  CodedMessage{"FENCED_OUT", {{"token", std::to_string(out.by.value)}}});
    report.result.row_token = out.by;
    return report;
  }

  RunEnd operator()(const applier::StepFailed& failure) const {
    CodedMessage coded = coded_failure(at.plan.steps[at.index], failure);
    if (const auto hint = coded.arguments.find("hint"); hint != coded.arguments.end()) {
      hint->second = migrations.in_tool_syntax(hint->second);
    }
    RunReported report =
        failed_run(at, migrations.in_tool_syntax(failure.unfinished ? failure.report : failure.message), coded);
    report.local_message = migrations.failure_text(at.plan.steps[at.index].id, failure);
    if (failure.unfinished) {
      report.result.result = v1::ReportRequest::RESULT_INDETERMINATE;
      report.exit_code = kExitIndeterminate;
    }
    return with_applied_steps(std::move(report), at);
  }

  RunEnd operator()(const applier::Cancelled& cancelled) const {
    if (at.timed_out) {
      RunReported report =
          failed_run(at, "stopped after --apply-timeout " + duration_text(at.apply_timeout) + ", rolled back",
                     CodedMessage{"APPLY_TIMEOUT", {{"limit", in_milliseconds(at.apply_timeout)}}},
                     "; raise --apply-timeout and rerun this command");
      return with_applied_steps(std::move(report), at);
    }
    RunLeft left;
    left.reason = at.severed ? "aborted" : "interrupted by a signal";
    left.signal = context.stop.signal();
    // After a signal no new connection is opened. Without a finding, the next claim reads the history instead.
    if (const auto snapshot = migrations.target().snapshot(at.round)) {
      left.finding = finding_of(applier::compare(at.plan, at.round, *snapshot, snapshot->claim), at.round, *snapshot);
    } else if (at.severed && !cancelled.nothing_left) {
      // A severed round has no next claim, and leaving would record it as failed.
      return RunLost{"aborted during non-transactional step " + step_id(at) + ", and its state cannot be read: " +
                         snapshot.error().message + " (inspect the database, then see " +
                         migration::suggest(migration::suggested::kStatus, command_flags(context.config)) + ")",
                     std::nullopt};
    }
    return left;
  }

  RunEnd operator()(const applier::NotPending&) const {
    return failed_run(at, "step " + step_id(at) + " is no longer pending in this database, and was not run",
                      CodedMessage{"STEP_NOT_PENDING", {{"step", step_id(at)}}},
                      "; rerun this command to recompute the plan");
  }

  RunEnd operator()(const applier::ConnectionUnstable& unstable) const {
    RunReported report = failed_run(
        at, unstable_text(step_id(at), unstable),
        CodedMessage{"CONNECTION_UNSTABLE", {{"count", std::to_string(unstable.losses)}, {"step", step_id(at)}}});
    return with_applied_steps(std::move(report), at);
  }

  RunEnd operator()(const applier::PartlyApplied&) const {
    RunReported report =
        failed_run(at, partly_applied_text(step_id(at)), CodedMessage{"STEP_PARTLY_APPLIED", {{"step", step_id(at)}}});
    report.result.result = v1::ReportRequest::RESULT_INDETERMINATE;
    report.result.session_ended = false;
    report.exit_code = kExitIndeterminate;
    return with_applied_steps(std::move(report), at);
  }

  RunEnd operator()(const applier::Unsettled& unsettled) const {
    if (context.stop.signal() != 0) {
      // The fence makes this recoverable: the next claim waits for the old session and then reads the history.
      return RunLost{
          "interrupted while the database was not responding; step " + step_id(at) +
              " is rolled back unless its COMMIT reached the server. The next syzygy migrate will determine which",
          kExitSignalBase + context.stop.signal()};
    }
    const std::string why = unsettled.why  ? unsettled.why->message
                            : at.timed_out ? "the database was not responding when --apply-timeout expired"
                                           : "the database cannot be reached";
    return RunLost{unsettled_text(step_id(at), why), std::nullopt};
  }
};

}  // namespace

RunReported failure_report(std::string message, const CodedMessage& coded, int code, const std::string& hint) {
  RunReported report = report_of(v1::ReportRequest::RESULT_FAILED, std::move(message), coded);
  if (!hint.empty()) report.local_message = report.result.message + hint;
  report.exit_code = code;
  return report;
}

RunReported report_of(v1::ReportRequest::Result result, std::string message, const CodedMessage& coded) {
  RunReported report;
  report.result.result = result;
  report.result.message = std::move(message);
  report.result.coded_message = to_proto(coded);
  report.result.session_ended = true;
  return report;
}

RunEnd run_end_of(const applier::RunEnding& ending, const RunPosition& at, const Context& context,
                  Migrations& migrations) {
  return std::visit(RunEndOf{at, context, migrations}, ending);
}

RunEnd run_end_of_hold(const RunPosition& at, const std::string& why) {
  RunReported report = failed_run(at, "step " + step_id(at) + " was held by --unused-for, and was not run",
                                  CodedMessage{"STEP_IN_USE", {{"step", step_id(at)}}});
  report.local_message = why;
  report.exit_code = kExitGate;
  return report;
}

RunEnd run_end_of_tenants(const RunPosition& at, const CodedMessage& why) {
  return failed_run(at, "the lead did not run step " + step_id(at) + ", because its tenants are not ready", why);
}

}  // namespace syzygy::workflow
