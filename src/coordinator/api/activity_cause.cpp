#include "api/activity_cause.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "api/alerts.h"
#include "api/cause_text.h"
#include "api/lock_wait.h"
#include "base/name.h"

namespace syzygy::api {
namespace {

std::uint64_t rounded(double value) { return static_cast<std::uint64_t>(std::llround(value)); }

// "1,200,000"
std::string grouped_digits(std::uint64_t number) {
  std::string text = std::to_string(number);
  for (std::size_t at = text.size(); at > 3; at -= 3) text.insert(at - 3, ",");
  return text;
}

// One decimal place for a small number, where rounding would hide the difference from its limit.
std::string reading_text(double value) {
  const std::uint64_t tenths = rounded(value * 10);
  if (tenths >= 100 || tenths % 10 == 0) return grouped_digits(rounded(value));
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10);
}

std::string signal_name(activity::Throttle signal) {
  switch (signal) {
    case activity::Throttle::kReplicaLag:
      return "replica lag";
    case activity::Throttle::kWalRate:
      return "the WAL rate";
    case activity::Throttle::kQuery:
      return "the result of the pause query";
    default:
      return "a throttle signal";
  }
}

std::string throttle_text(const activity::Backfill& backfill) {
  const auto exceeds = [&](double scale, const std::string& unit) {
    const std::string signal = signal_name(backfill.throttle);
    if (std::ranges::find(backfill.unreadable, backfill.throttle) != backfill.unreadable.end()) {
      return signal + " is unknown";
    }
    if (backfill.throttle_limit <= 0) return signal + " is above its limit";
    return signal + " is " + reading_text(backfill.throttle_value / scale) + unit + " (limit " +
           reading_text(backfill.throttle_limit / scale) + unit + ")";
  };
  constexpr double kKilobyte = 1'024;
  constexpr double kMegabyte = kKilobyte * kKilobyte;
  switch (backfill.throttle) {
    case activity::Throttle::kReplicaLag:
      return exceeds(1, " s");
    case activity::Throttle::kWalRate:
      return backfill.throttle_limit < kMegabyte ? exceeds(kKilobyte, " kB/s") : exceeds(kMegabyte, " MB/s");
    case activity::Throttle::kQuery:
      return "the pause query tells it to wait";
    case activity::Throttle::kLock:
      return "another session holds a lock that it needs";
    case activity::Throttle::kMigration:
      return "a migration is being applied";
    default:
      return "see the worker's output for the reason";
  }
}

std::string rows_text(std::uint64_t rows) {
  return grouped_digits(rows) + (rows == 1 ? " row" : " rows") + " processed";
}

// "37% done, 1,200,000 rows processed, 8,400 rows/s, about 12 min of work left."
std::string progress_text(const activity::Backfill& backfill) {
  std::string text = std::to_string(rounded(std::floor(backfill.percent))) + "% done";
  if (backfill.rows > 0) text += ", " + rows_text(backfill.rows);
  if (backfill.rows_per_second > 0) text += ", " + reading_text(backfill.rows_per_second) + " rows/s";
  if (backfill.remaining) text += ", about " + rough_duration(*backfill.remaining) + " of work left";
  return text + ".";
}

std::string operator_text(const activity::Backfill& backfill) {
  return (backfill.actor.empty() ? "" : " by " + backfill.actor) +
         (backfill.reason.empty() ? "" : ": " + backfill.reason);
}

NextCommand suggest_backfill(const std::string& target, std::vector<std::string> arguments, std::string does) {
  arguments.insert(arguments.begin(), "backfill");
  arguments.insert(arguments.end(), {"--target", target, "--database", "URL"});
  return suggest(std::move(arguments), std::move(does));
}

bool proves_use(const activity::Evidence& evidence) {
  return evidence.kind == activity::Evidence::Kind::kCalled || evidence.kind == activity::Evidence::Kind::kRunning;
}

// "2 failed: acme, birch."
std::string failed_tenants_text(const activity::Tenants& tenants) {
  const auto& names = tenants.failed_names;
  std::string text = grouped_digits(tenants.failed) + " failed";
  if (names.empty()) return text + ".";
  text += ": " + join_text(names, ", ");
  if (tenants.failed > names.size()) text += " and " + grouped_digits(tenants.failed - names.size()) + " more";
  return text + ".";
}

// The daemon does not know the pipeline's program and flags, so it cannot print a command that works.
std::string rerun_advice(const activity::Tenants& tenants) {
  if (tenants.failed > 0) return "Fix the cause, and rerun the same command.";
  // A pre-deploy run also reports the post-deploy steps that it leaves.
  return tenants.work == activity::Tenants::Work::kPostDeploy ? "Rerun the post-deploy job."
                                                              : "Rerun the same command.";
}

void add_tenant_wait(const activity::TenantWait& wait, Cause& out) {
  if (out.attention == Attention::kWorks) out.attention = Attention::kWaits;
  out.text += " Tenant " + wait.tenant + " is waiting for a lock" +
              (wait.holder.empty() ? "" : " held by " + wait.holder) + ".";
  out.lock = Lock{static_cast<int>(wait.pid), wait.holder};
  if (wait.pid != 0) out.next.push_back(suggest_termination(out.lock->pid));
}

}  // namespace

Cause backfill_cause(const std::string& target, const Reported<activity::Backfill>& entry, Instant now) {
  const activity::Backfill& backfill = entry.value;
  Cause out;
  out.since = entry.since;
  std::string what;
  switch (backfill.state) {
    case activity::State::kRunning: {
      const bool throttled = backfill.throttle != activity::Throttle::kNone;
      out.attention = throttled ? Attention::kWaits : Attention::kWorks;
      what = throttled ? "is throttled: " + throttle_text(backfill) : "is running";
      break;
    }
    case activity::State::kQueued:
      out.attention = now - entry.since < kDefaultPatience ? Attention::kWaits : Attention::kNeedsSomebody;
      what = "has no worker";
      out.next.push_back(suggest_backfill(target, {"run"}, "Start a worker in any region"));
      break;
    case activity::State::kPaused:
      out.attention = Attention::kWaits;
      what = "was paused" + operator_text(backfill);
      out.next.push_back(suggest_backfill(target, {"resume", backfill.id}, "Resume it"));
      break;
    case activity::State::kFailed:
      out.attention = Attention::kNeedsSomebody;
      what = backfill.reason.empty() ? "failed; see the worker's output" : "failed: " + backfill.reason;
      if (backfill.background) {
        out.next.push_back(suggest_backfill(target, {"run"}, "After fixing the cause, retry the batch"));
      }
      break;
    case activity::State::kDone:
      what = backfill.rows == 0 ? "is complete" : "is complete: " + rows_text(backfill.rows);
      break;
    case activity::State::kCancelled:
      what = "was cancelled" + operator_text(backfill);
      break;
  }
  if (!backfill.tenant.empty()) what = "in tenant " + backfill.tenant + " " + what;
  out.text = with_stop("Backfill " + (backfill.name.empty() ? backfill.id : backfill.name) + " " + what);
  if (backfill.state != activity::State::kDone) out.text += " " + progress_text(backfill);
  for (const activity::Throttle signal : backfill.unreadable) {
    out.text += " The worker cannot read " + signal_name(signal) + "; see its output.";
  }
  out.text = escape_controls(out.text);
  return out;
}

Cause hold_cause(const Reported<activity::Hold>& entry) {
  const activity::Hold& hold = entry.value;
  const auto use = std::ranges::find_if(hold.evidence, proves_use);
  const std::string window = rough_duration(hold.window);
  Cause out;
  out.since = entry.since;
  out.attention = hold.ended ? Attention::kNeedsSomebody : Attention::kWaits;
  out.text = "--unused-for " + std::string(hold.ended ? "held " : "holds ") + (hold.name.empty() ? hold.id : hold.name);
  if (use != hold.evidence.end()) {
    out.text += ": " + (use->object.empty() ? "what it removes" : use->object) + (hold.ended ? " was" : " is") +
                " still in use. Stop or update the client that sends the statement.";
  } else if (!hold.evidence.empty()) {
    out.text += hold.ended ? ": usage was unknown." : ": usage is unknown.";
  } else {
    out.text += hold.ended ? ": no use was seen, but the window had not ended." : ": no use has been seen.";
  }
  if (hold.ended) {
    out.text +=
        " The process has ended. Run the same migrate command again, and let it wait for at least " + window + ".";
  } else if (hold.evidence.empty()) {
    out.text += " The window of " + window + " ends in " + rough_duration(hold.remaining) + ".";
  } else {
    out.text += " The hold ends after " + window + " of complete statistics without a call.";
  }
  out.text = escape_controls(out.text);
  return out;
}

Cause tenants_cause(const std::string& target, const Reported<activity::Tenants>& entry) {
  const activity::Tenants& tenants = entry.value;
  Cause out;
  out.since = entry.since;
  out.text = grouped_digits(tenants.behind) + " of " + grouped_digits(tenants.total) +
             (tenants.total == 1 ? " tenant" : " tenants") +
             (tenants.behind == 1 || tenants.total == 1 ? " is behind" : " are behind");
  if (tenants.behind == 0) {
    out.text += ".";
    return out;
  }
  out.attention = tenants.ended || tenants.failed > 0 ? Attention::kNeedsSomebody : Attention::kWorks;
  if (tenants.work == activity::Tenants::Work::kRevert) {
    out.text += tenants.step.empty() ? " in a revert." : " in the revert of " + tenants.step + ".";
  } else {
    out.text += tenants.step.empty() ? "." : " at " + tenants.step + ".";
  }
  if (tenants.failed > 0) out.text += " " + failed_tenants_text(tenants) + " The output of migrate has the reason.";
  if (tenants.ended) {
    if (tenants.failed < tenants.behind) out.text += " The run has stopped.";
    out.text += " " + rerun_advice(tenants);
    out.next.push_back(
        suggest({"status", "--verbose", "--target", target}, "After the rerun, confirm that no tenant is behind"));
  }
  if (tenants.wait) add_tenant_wait(*tenants.wait, out);
  out.text = escape_controls(out.text);
  return out;
}

std::string other_tenants_text(const ActivityRecord& record, const activity::Backfill& listed) {
  using activity::State;
  constexpr std::size_t kNamesPerState = 3;  // the rest are not counted, because the record may not have them all
  constexpr std::array<std::pair<State, const char*>, 4> kStates = {{{State::kFailed, "failed"},
                                                                     {State::kRunning, "running"},
                                                                     {State::kPaused, "paused"},
                                                                     {State::kQueued, "queued"}}};
  std::string clauses;
  for (const auto& [state, word] : kStates) {
    std::vector<std::string> names;
    for (const auto& entry : record.tenant_backfills) {
      const activity::Backfill& other = entry.value;
      if (other.id == listed.id && other.tenant != listed.tenant && other.state == state) names.push_back(other.tenant);
    }
    if (names.empty()) continue;
    const bool has_more = names.size() > kNamesPerState;
    if (has_more) names.resize(kNamesPerState);
    append_item(clauses, "; ", std::string(word) + " in " + join_text(names, ", ") + (has_more ? " and more" : ""));
  }
  if (clauses.empty()) return "";
  return (listed.tenant.empty() ? " Tenants: " : " Other tenants: ") + escape_controls(clauses) + ".";
}

std::string evidence_text(const activity::Evidence& evidence) {
  using Kind = activity::Evidence::Kind;
  const std::string where = evidence.server.empty() ? "" : " on " + evidence.server;
  const std::string who = (evidence.role.empty() ? "" : " by role " + evidence.role) + where;
  const std::string calls = grouped_digits(evidence.calls) + (evidence.calls == 1 ? " call" : " calls");
  const std::string uses = evidence.object.empty() ? "" : " that uses " + evidence.object;
  std::string text;
  switch (evidence.kind) {
    case Kind::kCalled:
      text = calls + who + (evidence.object.empty() ? "" : "; the statement uses " + evidence.object);
      break;
    case Kind::kRunning:
      text = "A statement" + uses + " is being run" + who;
      break;
    case Kind::kReset:
      text = "pg_stat_statements was reset" + where + ", so calls may have been missed";
      break;
    case Kind::kVanished:
      text = "A statement" + uses + " has disappeared from pg_stat_statements" + where +
             ", so calls may have been missed. If this recurs, raise pg_stat_statements.max";
      break;
    case Kind::kUnreadable:
      text = "pg_stat_statements cannot be read" + where + ". The output of migrate has the error";
      break;
    case Kind::kUnchecked:
      text = calls + who + "; the objects that the statement uses cannot be determined";
      break;
    case Kind::kOther:
      text = "Usage" + where + " cannot be determined. The output of migrate has the reason";
      break;
  }
  return escape_controls(text + ".");
}

std::vector<BackfillAlert> backfill_alerts(const std::string& target, const ActivityRecord& record, Duration delay,
                                           Instant listening_since) {
  std::vector<BackfillAlert> alerts;
  for (const auto& entry : listed_backfills(record)) {
    const activity::State state = entry.value.state;
    if (!entry.value.background || entry.value.finished() || state == activity::State::kPaused) continue;
    Instant from = state == activity::State::kFailed ? entry.since : entry.since + delay;
    if (state == activity::State::kRunning) {
      from = std::max(entry.at + delay, std::max(entry.at, listening_since) + kActivityLease);
    }
    const ActivityRecord then = activity_at({.backfills = {entry}, .holds = {}}, std::max(from, listening_since));
    if (then.empty()) continue;
    const auto& due = then.backfills.front();
    alerts.push_back(
        {target + "/" + due.value.id + "/" + std::to_string(due.since.ms), from, backfill_cause(target, due, from)});
  }
  return alerts;
}

}  // namespace syzygy::api
