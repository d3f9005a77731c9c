#include "workflow/text/usage_report.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/name.h"
#include "migration/sql/text/statements.h"
#include "workflow/text/messages.h"

namespace syzygy::workflow {
namespace {

using ObstacleKind = workload::Obstacle::Kind;

std::string removed_objects(const workload::StepRemovals& step) {
  const std::size_t others = step.removals.size() - 1;
  return escape_controls(step.removals.front().description) + (others == 0 ? "" : fmt::format(" and {} more", others));
}

std::string shortened_statement(const workload::Use& use) {
  return migration::excerpt(migration::Dialect::kPostgres, use.statement, activity::kStatementBytesMax - 3);
}

std::string use_text(const workload::Obstacle& obstacle) {
  const workload::Use& use = obstacle.use;
  const std::string calls =
      use.calls == 0 ? "" : fmt::format(", {} call{} in total", use.calls, use.calls == 1 ? "" : "s");
  return fmt::format("{} (role {}{}{}, on {})", shortened_statement(use), use.role, calls,
                     use.route.empty() ? "" : ", through " + use.route, obstacle.server);
}

std::string obstacle_text(const workload::Obstacle& obstacle) {
  switch (obstacle.kind) {
    case ObstacleKind::kCalled:
      return "called: " + use_text(obstacle);
    case ObstacleKind::kRunning:
      return "running, failed or in an open transaction: " + use_text(obstacle);
    case ObstacleKind::kUnidentified:
      return "called under an outdated text: " + use_text(obstacle) +
             ". To renew the text while this command waits, run there as a superuser: " + obstacle.use.reset;
    case ObstacleKind::kUnreadable:
      return "unreadable: " + obstacle.detail;
    case ObstacleKind::kUnnamedReplica:
      return obstacle.detail + "; pass --replica for each";
    case ObstacleKind::kReset:
      return "the statistics of " + obstacle.server + " were reset, or the server restarted";
    case ObstacleKind::kVanished:
      return "reset or evicted: " + use_text(obstacle);
    case ObstacleKind::kEvicted:
      break;
  }
  return obstacle.server + " evicts entries faster than they are read; raise pg_stat_statements.max";
}

activity::Evidence::Kind evidence_kind(ObstacleKind kind) {
  using Shown = activity::Evidence::Kind;
  switch (kind) {
    case ObstacleKind::kCalled:
      return Shown::kCalled;
    case ObstacleKind::kRunning:
      return Shown::kRunning;
    case ObstacleKind::kUnidentified:
      return Shown::kUnchecked;
    case ObstacleKind::kUnreadable:
    case ObstacleKind::kUnnamedReplica:
      return Shown::kUnreadable;
    case ObstacleKind::kReset:
      return Shown::kReset;
    case ObstacleKind::kVanished:
    case ObstacleKind::kEvicted:
      break;
  }
  return Shown::kVanished;
}

bool is_certain_use(const workload::UsageVerdict& verdict) {
  return !verdict.obstacles.empty() && verdict.obstacles.front().kind <= ObstacleKind::kRunning;
}

}  // namespace

std::string hold_line(const workload::HeldStep& held, Duration window) {
  const std::string step = held.step.id.value + (held.step.name.empty() ? "" : "_" + held.step.name);
  const std::string start = step + " is held by --unused-for " + duration_text(window) + ": ";
  if (held.verdict.obstacles.empty()) return start + "watching " + removed_objects(held.step);
  if (is_certain_use(held.verdict))
    return start + escape_controls(held.verdict.obstacles.front().use.object) + " is in use";
  return start + "the usage of " + removed_objects(held.step) + " is unknown";
}

std::string hold_details(const workload::HeldStep& held) {
  const workload::UsageVerdict& verdict = held.verdict;
  if (verdict.obstacles.empty()) {
    return fmt::format("detail: no call in {}; calls before that: {}", duration_text(verdict.quiet),
                       verdict.earlier_calls);
  }
  std::string lines;
  const std::size_t listed = std::min(verdict.obstacles.size(), activity::kEvidenceMax);
  for (std::size_t i = 0; i < listed; ++i) {
    lines += (i == 0 ? "detail: " : "\ndetail: ") + escape_controls(obstacle_text(verdict.obstacles[i]));
  }
  const std::size_t omitted = verdict.obstacles.size() - listed;
  return omitted == 0 ? lines : lines + fmt::format("\ndetail: and {} more", omitted);
}

std::string hold_hint(const workload::HeldStep& held) {
  return std::string("hint: ") + (is_certain_use(held.verdict) ? "stop or change those clients, then rerun" : "rerun") +
         " this command with a --timeout longer than --unused-for. To apply without the check, pass --unused-for 0.";
}

activity::Hold hold_activity(const workload::HeldStep& held, Duration window) {
  activity::Hold hold{.id = held.step.id.value,
                      .name = held.step.name.empty() ? "" : held.step.id.value + "_" + held.step.name,
                      .window = window,
                      .remaining = std::max(Duration{0}, window - held.verdict.quiet)};
  for (const workload::Obstacle& obstacle : held.verdict.obstacles) {
    if (hold.evidence.size() == activity::kEvidenceMax) {
      ++hold.evidence_omitted;
      continue;
    }
    const workload::Use& use = obstacle.use;
    hold.evidence.push_back(
        {.kind = evidence_kind(obstacle.kind),
         .object = use.object.empty() ? removed_objects(held.step) : escape_controls(use.object),
         .statement = escape_controls(shortened_statement(use)),
         .role = escape_controls(use.role),
         .calls = use.calls,
         .server = obstacle.kind == ObstacleKind::kUnnamedReplica ? "a standby without --replica" : obstacle.server});
  }
  return hold;
}

}  // namespace syzygy::workflow
