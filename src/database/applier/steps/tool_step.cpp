#include "applier/steps/tool_step.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "applier/progress.h"
#include "applier/tool_sessions.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "history/captured_table.h"

namespace syzygy::applier {
namespace {

constexpr Duration kConnectionCheckInterval{1'000};  // also keeps the session with the step lock from being idle
constexpr Duration kToolSessionsEndMax{5'000};
constexpr int kSignalExitBase = 128;  // as in a shell
constexpr int kSignalMax = 64;

bool lists_step(const history::Snapshot& snapshot, const std::vector<history::KnownStep>& directory, const StepId& id) {
  const auto step = std::ranges::find_if(directory, [&](const history::KnownStep& one) { return same_id(one.id, id); });
  return snapshot.captured && step != directory.end() && history::Listed(*snapshot.captured, directory).has(*step);
}

}  // namespace

ApplyResult ToolOperation::run_marked(StepGuard guard, std::size_t) {
  const StepContext& context = step_runner_.context();
  const auto started = db::Steady::now();
  const Result<int> code = run_tool();
  if (!code)
    return failed(guard, code.error().message, CodedMessage{"COMMAND_NOT_STARTED", {{"reason", code.error().reason}}},
                  false);
  if (interruption_) return interrupted();
  SYZYGY_KILL_POINT("target_outside_statements_done");
  const auto snapshot = step_runner_.reader().reread(context.run.round);
  if (!snapshot) {
    return step_runner_.result_of({snapshot.error(), std::nullopt, "the history update"}, Leftover::kUnknownPart);
  }
  const std::string exit = "the migration tool exited with code " + std::to_string(*code);
  if (!lists_step(*snapshot, context.run.directory, context.step.step.id)) {
    if (*code > kSignalExitBase && *code <= kSignalExitBase + kSignalMax) return killed(exit, *code);
    return failed(guard, exit + ", and has not recorded " + escape_controls(context.step.tool_id) + " in this database",
                  CodedMessage{"TOOL_STEP_NOT_RECORDED", {{"exit_code", std::to_string(*code)}}}, true);
  }
  if (*code != 0) report(context.progress, Progress::Kind::kWarning, exit + " after it had recorded the migration");
  return step_runner_.record_applied(guard, Leftover::kSome, db::since(started));
}

Result<int> ToolOperation::run_tool() {
  const StepContext& context = step_runner_.context();
  const auto& run = step_runner_.session().options().run_tool;
  if (!run) return failure(ErrorCode::kFailedPrecondition, "TOOL_STEP_NO_COMMAND", "no command runs tool steps");
  const char* options = std::getenv("PGOPTIONS");
  auto environment =
      SYZYGY_TRY(ToolSessions(step_runner_.session()).exec_environment(context.run, options == nullptr ? "" : options));
  report(context.progress, Progress::Kind::kNotice,
         "running " + escape_controls(context.step.tool_id) + " through its tool", CodedMessage{"TOOL_STEP_RUNNING"});
  return run({context.step.tool_id, std::move(environment), [this] { return may_continue(); }});
}

bool ToolOperation::may_continue() {
  if (step_runner_.context().stop.stop_requested()) interruption_ = stopped_error();
  if (!interruption_ && next_check_.over()) {
    if (auto alive = step_runner_.session().db().query("select 1"); !alive) interruption_ = std::move(alive.error());
    next_check_ = db::Deadline(kConnectionCheckInterval);
  }
  return !interruption_;
}

// The mark stays as it is, which says that the outcome is unknown.
ApplyResult ToolOperation::interrupted() {
  static_cast<void>(
      ToolSessions(step_runner_.session()).end_sessions_of(step_runner_.context().run, kToolSessionsEndMax));
  return step_runner_.result_of({*interruption_, std::nullopt, "the connection check"}, Leftover::kUnknownPart);
}

// The tool had no chance to undo anything, so the mark stays here too.
ApplyResult ToolOperation::killed(const std::string& cause, int code) {
  const StepContext& context = step_runner_.context();
  static_cast<void>(ToolSessions(step_runner_.session()).end_sessions_of(context.run, kToolSessionsEndMax));
  StepFailed failure;
  failure.file = context.step.file;
  failure.cause = cause;
  failure.coded = CodedMessage{"TOOL_STEP_NOT_RECORDED", {{"exit_code", std::to_string(code)}}};
  failure.nothing_left = false;
  failure.message = context.step.file + ": " + cause +
                    ", so a signal ended it\nThe migration may be partly applied, and does not run again by itself. "
                    "Check the database, and rerun the command to see how to repair the history.";
  return failure;
}

ApplyResult ToolOperation::failed(StepGuard guard, const std::string& cause, CodedMessage coded, bool started) {
  const migration::PlannedStep& step = step_runner_.context().step;
  history::Ledger& ledger = step_runner_.session().ledger();
  step_runner_.try_silently({.kill_points = {"target_mark_before_commit", "target_mark_after_commit"},
                             .left = Leftover::kSome,
                             .guard = guard},
                            [&](const db::RunOptions&) {
                              return started ? ledger.write_begun_ended(step.step.id, cause)
                                             : ledger.forget_begun(step.step.id);
                            });
  if (interruption_)
    return step_runner_.result_of({*interruption_, std::nullopt, "the connection check"}, Leftover::kNothing);
  StepFailed failure;
  failure.file = step.file;
  failure.cause = cause;
  failure.coded = std::move(coded);
  failure.nothing_left = !started;
  failure.message = step.file + ": " + cause + "\n" +
                    (started ? "Unless the tool ran it in one transaction, the migration may be partly applied. See "
                               "its output, fix the error, and rerun the command."
                             : "The migration was not started. Fix the error and rerun the command.");
  return failure;
}

}  // namespace syzygy::applier
