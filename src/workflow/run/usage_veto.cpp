#include "workflow/run/usage_veto.h"

#include <set>
#include <thread>
#include <tuple>
#include <utility>

#include "db/pacing.h"
#include "migration/source/order.h"
#include "migration/sql/text/keywords.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/messages.h"
#include "workflow/text/usage_report.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kVetoTurn{100};
constexpr Duration kVetoRereadEvery{5'000};
constexpr std::size_t kVetoExplainedMax = 100;  // later reasons appear only in the final message

// Syzygy reads them itself, so they would never be unused.
std::set<std::string> foreign_history_tables(const history::Snapshot& snapshot) {
  std::set<std::string> names;
  for (const history::ForeignHistory& history : snapshot.foreign) {
    const std::vector<std::string> parts = migration::names_in(migration::Dialect::kPostgres, history.table);
    if (!parts.empty()) names.insert(parts.back());
  }
  return names;
}

}  // namespace

std::string unused_for_refusal(const Config& config, const MigrateOptions& args) {
  if (args.unused_for.count() == 0 || config.local) return "";
  const char* why = dialect_of(config.database) == migration::Dialect::kSqlite ? "needs PostgreSQL's pg_stat_statements"
                    : args.break_glass                                         ? "cannot be combined with --break-glass"
                                                                               : nullptr;
  return why == nullptr ? "" : std::string("--unused-for ") + why + "; pass --unused-for 0 to apply without the check";
}

Result<void> UsageVeto::watch(std::span<const migration::PlannedStep> pending, const history::Snapshot& snapshot,
                              const std::vector<migration::Migration>& directory) {
  if (window_.count() == 0) return {};
  auto plan = SYZYGY_TRY(workload::removals_of(pending, foreign_history_tables(snapshot)));
  if (monitor_ == nullptr) {
    if (plan.steps.empty()) return {};
    const Config& config = context_.config;
    monitor_ = SYZYGY_TRY(workload::UsageMonitor::start(config.database, target_options(context_), window_));
    activity_.emplace(config);
    if (window_ >= config.timeout) {
      context_.reporter.warn("--timeout " + duration_text(config.timeout) + " is not longer than --unused-for " +
                             duration_text(window_) +
                             ", so this run cannot apply the plan: each run starts a new window");
    }
  }
  const migration::DirectoryOrder order(directory);
  for (const history::AppliedRow& row : snapshot.applied) {
    if (const migration::Migration* file = order.find(row.step.id)) workload::add_renames(*file, row.at, plan.renames);
  }
  monitor_->watch(std::move(plan));
  return {};
}

std::optional<workload::HeldStep> UsageVeto::wait(const std::optional<StepId>& id, BootTime deadline,
                                                  const std::stop_token& stop, const std::function<void()>& reread) {
  BootTime reread_at = BootClock::now() + kVetoRereadEvery;
  std::set<std::tuple<workload::Obstacle::Kind, std::string, std::string>> explained;
  auto held = monitor_->held(id);
  for (; held; held = monitor_->held(id)) {
    activity_->hold(hold_activity(*held, window_));
    if (BootClock::now() >= deadline) break;
    bool changed = false;
    for (const workload::Obstacle& obstacle : held->verdict.obstacles) {
      if (explained.size() == kVetoExplainedMax) break;
      changed |= explained.emplace(obstacle.kind, obstacle.server, obstacle.use.statement).second;
    }
    context_.reporter.set_status(hold_line(*held, window_));
    if (changed) context_.reporter.info(hold_details(*held));
    context_.reporter.tick();
    if (!db::pause(kVetoTurn, stop)) break;
    if (reread && BootClock::now() >= reread_at) {
      reread();
      reread_at = BootClock::now() + kVetoRereadEvery;
    }
  }
  context_.reporter.set_status("");
  if (!held) activity_->release_hold();
  return held;
}

std::string UsageVeto::timeout_text(const workload::HeldStep& held) const {
  return "timed out after " + duration_text(context_.config.timeout) + ": " + hold_line(held, window_) + "\n" +
         hold_details(held) + "\n" + hold_hint(held);
}

std::optional<Ended> UsageVeto::await(BootTime deadline, const std::function<void()>& reread) {
  const bool rejoins = std::exchange(withdrew_, false);
  if (monitor_ == nullptr || (!rejoins && !monitor_->held())) return std::nullopt;
  const auto held = wait(std::nullopt, deadline, context_.quit, reread);
  if (!held) {
    reread();
    return std::nullopt;
  }
  if (const int signal = context_.stop.signal()) {
    return Ended{kExitSignalBase + signal, Outcome::kLeft, "interrupted while --unused-for held the plan"};
  }
  return Ended{kExitGate, Outcome::kTimeout, timeout_text(*held)};
}

bool UsageVeto::withdraws() {
  if (monitor_ == nullptr || withdrew_ || !monitor_->held()) return false;
  context_.reporter.info("leaving the round until --unused-for allows the plan again");
  withdrew_ = true;
  return true;
}

applier::ApplyResult VetoedTarget::apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                              const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                              std::stop_token stop) {
  const StepId& id = step.step.id;
  workload::UsageMonitor* const monitor = veto_.monitor_.get();
  if (monitor == nullptr || !monitor->watches(id)) return target_.apply_step(run, step, options, progress, stop);
  const BootTime deadline = BootClock::now() + veto_.context_.config.timeout;
  while (monitor->refresh(stop)) {
    if (const auto held = veto_.wait(id, deadline, stop, {})) {
      if (!stop.stop_requested()) refusal_ = veto_.timeout_text(*held);
      break;
    }
    // Outside a transaction, a cancelled step could be left half done.
    if (!step.step.atomic) return target_.apply_step(run, step, options, progress, stop);
    // The step may wait for minutes for a lock, and its holder may be a statement that uses the object.
    std::stop_source cancel;
    const std::stop_callback forward(stop, [&] { cancel.request_stop(); });
    const std::jthread watcher([&](const std::stop_token& over) {
      while (db::pause(kVetoTurn, over)) {
        if (monitor->held(id)) cancel.request_stop();
      }
    });
    applier::ApplyResult result = target_.apply_step(run, step, options, progress, cancel.get_token());
    if (!std::holds_alternative<applier::Cancelled>(result) || stop.stop_requested()) return result;
  }
  return applier::Cancelled{};
}

}  // namespace syzygy::workflow
