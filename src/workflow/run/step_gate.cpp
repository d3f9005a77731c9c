#include "workflow/run/step_gate.h"

#include <algorithm>
#include <ranges>
#include <string>

#include "base/name.h"
#include "base/reasons.h"
#include "db/pacing.h"
#include "migration/plan/backfill_dependents.h"
#include "workflow/pending/migrations.h"
#include "workflow/run/instance_relay.h"
#include "workflow/run/run_end.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kGateAskedAgain{1'000};
constexpr Duration kGateQuiet{3'000};            // a shorter outage is not mentioned
constexpr Duration kGateAttempt{15'000};         // after that, between two looks at the stop token
constexpr Duration kGateWaitMax{600'000};        // for an unreachable daemon
constexpr std::size_t kAfterBackfillsMax = 256;  // the daemon remembers no more than the newest of a target

GateAnswer stopped_by_daemon(const Session& session, const RoundId& id, const v1::BeginStepResponse& answer) {
  if (const v1::Round* round = find_round(answer.target(), id); round != nullptr && stopped_between_steps(*round)) {
    return RunStopped{answer.notice().empty() ? "the release gate has closed" : escape_controls(answer.notice())};
  }
  if (session.must_stop() == Session::MustStop::kSevered) return StepInterrupted{};
  // The lease has expired, or the store was restored. The daemon elects again.
  return report_of(v1::ReportRequest::RESULT_CHANGED,
                   "the applier no longer held the round, and did not start the next step", CodedMessage{"GRANT_LOST"});
}

bool can_yield(const migration::PlannedStep& step, const applier::Progress& progress) {
  using Kind = applier::Progress::Kind;
  if (progress.kind == Kind::kBackfill) return true;
  return step.step.atomic && (progress.kind == Kind::kLockTimeout || progress.kind == Kind::kBlocked);
}

migration::DependencyGraph definitions_of(migration::Dialect dialect,
                                          std::span<const migration::Migration> migrations) {
  migration::DependencyGraph definitions(dialect);
  for (const migration::Migration& migration : migrations) {
    const auto statements = migration::statements_of(dialect, migration.up);
    if (!statements) continue;
    for (const migration::Statement& statement : *statements) definitions.read(statement.text);
  }
  return definitions;
}

}  // namespace

GateAnswer ask_gate(const Context& context, Session& session, InstanceRelay& relay, const RoundId& round,
                    const StepStart& step, const std::stop_token& stop) {
  const Duration wait_max = std::max(context.config.connect_timeout, std::min(time_left(session), kGateWaitMax));
  BootTime give_up = plus(BootClock::now(), wait_max);
  std::string last_line;
  for (Duration attempt = kGateQuiet;; attempt = kGateAttempt) {
    if (stop.stop_requested() || context.stop.signal() != 0) return StepInterrupted{};
    const auto until = [&] { return std::min(give_up, plus(BootClock::now(), attempt)); };
    const auto relayed = relay.report({until(), &context.stop});
    const auto answer = relayed ? session.begin_step(step, until()) : std::unexpected(relayed.error());
    if (answer && answer->verdict() == v1::VERDICT_PROCEED) return StepAllowed{answer->revision()};
    if (answer && answer->verdict() != v1::VERDICT_WAIT) return stopped_by_daemon(session, round, *answer);
    if (answer) {
      give_up = plus(BootClock::now(), wait_max);
    } else if (answer.error().reason == reasons::kStopped) {
      return StepInterrupted{};
    } else if (!may_heal(answer.error()) || BootClock::now() >= give_up) {
      return RunUnasked{answer.error()};
    }
    const std::string trouble = relayed ? "the daemon is not responding" : relayed.error().message;
    const std::string line =
        "waiting to start the next migration: " + (answer ? escape_controls(answer->notice()) : trouble + "; retrying");
    if (std::exchange(last_line, line) != line) context.reporter.info(line);
    static_cast<void>(db::pause(kGateAskedAgain, context.quit));
  }
}

// Asking once before an earlier step tells the daemon that this applier will ask, so it need not hold back instances
// for steps that have not begun.
bool GatedTarget::must_ask(std::size_t index) const {
  const auto gated = [](const Step& step) { return step.stage != Stage::kPreDeploy; };
  return gated(plan_[index]) || (!asked_ && std::ranges::any_of(plan_.subspan(index), gated));
}

std::vector<StepId> GatedTarget::backfills_before(const migration::PlannedStep& step) const {
  const migration::Migration* own = migration::find_migration(directory_, step.step.id);
  std::vector<StepId> found;
  if (own == nullptr || step.step.direction == Direction::kDown) return found;
  const migration::Dialect dialect = dialect_of(context_.config);
  std::optional<migration::DependencyGraph> definitions;
  for (const migration::Migration& earlier : std::span(directory_.data(), own) | std::views::reverse) {
    if (!earlier.up.backfill || found.size() == kAfterBackfillsMax) continue;
    const auto statements = migration::statements_of(dialect, earlier.up);
    if (!statements || statements->empty()) continue;
    if (!definitions) definitions = definitions_of(dialect, {directory_.data(), own + 1});
    migration::BackfillDependents dependents;
    dependents.add(earlier.id, statements->back().text, earlier.up.backfill->by, *definitions);
    if (dependents.find(*own, step.analyses.representatives(step.statements), step.analyses.distinct(), *definitions))
      found.push_back(earlier.id);
  }
  return found;
}

StepStart GatedTarget::start_of(std::size_t index, const migration::PlannedStep& step) const {
  return {index, step.backfill.has_value(), backfills_before(step), target_.is_unnoticed(step)};
}

bool GatedTarget::has_closed(const RoundId& round, const StepAllowed& allowed) const {
  const auto view = session_.view();
  const v1::Round* own = view != nullptr && view->revision() > allowed.revision ? find_round(*view, round) : nullptr;
  return own != nullptr && own->gate().yield();
}

bool GatedTarget::allows(const RoundId& round, const migration::PlannedStep& step, const std::stop_token& stop) {
  const auto index = static_cast<std::size_t>(std::ranges::find(plan_, step.step) - plan_.begin());
  GateAnswer answer = ask_gate(context_, session_, relay_, round, start_of(index, step), stop);
  if (auto* end = std::get_if<RunEnd>(&answer)) end_ = std::move(*end);
  return std::holds_alternative<StepAllowed>(answer);
}

applier::ApplyResult GatedTarget::apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                             const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                             std::stop_token stop) {
  const auto index = static_cast<std::size_t>(std::ranges::find(plan_, step.step) - plan_.begin());
  if (!must_ask(index)) return target_.apply_step(run, step, options, progress, stop);
  asked_ = true;
  const StepStart start = start_of(index, step);
  StepAllowed allowed;
  applier::ApplyOptions gated = options;
  gated.may_start = [&] {
    GateAnswer answer = ask_gate(context_, session_, relay_, run.round, start, stop);
    if (auto* end = std::get_if<RunEnd>(&answer)) end_ = std::move(*end);
    if (const auto* given = std::get_if<StepAllowed>(&answer)) allowed = *given;
    return std::holds_alternative<StepAllowed>(answer);
  };
  for (;;) {
    std::stop_source yield;
    const std::stop_callback forward(stop, [&] { yield.request_stop(); });
    const auto watch = [&](const applier::Progress& event) {
      if (progress) progress(event);
      if (can_yield(step, event) && has_closed(run.round, allowed)) yield.request_stop();
    };
    applier::ApplyResult result = applier::Cancelled{};
    if (gated.may_start()) result = target_.apply_step(run, step, gated, watch, yield.get_token());
    if (end_) return applier::Changed{};
    const bool yielded = yield.stop_requested() && !stop.stop_requested();
    if (!yielded || !std::holds_alternative<applier::Cancelled>(result)) return result;
  }
}

}  // namespace syzygy::workflow
