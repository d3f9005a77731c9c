#include "applier/guarded_target.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/kill_point.h"
#include "history/foreign.h"

namespace syzygy::migration {
namespace {

constexpr Duration kYoung{60'000};  // PostgreSQL flushes its WAL within a second; allows for clock skew

}  // namespace

GuardedTarget::GuardedTarget(std::unique_ptr<Driver> driver, Replicas replicas, TargetOptions options)
    : options_(std::move(options)),
      db_(std::move(driver)),
      replicas_(std::move(replicas)),
      ledger_(*db_, options_.application),
      backfills_(*db_, options_.application) {}

Result<Identity> GuardedTarget::identity() {
  auto fence = reading<std::optional<Ledger::Fence>>("read the fence", [&]() -> Sql<std::optional<Ledger::Fence>> {
    auto version = ledger_.version();
    if (!version) return std::unexpected(version.error());
    if (*version == 0) return std::nullopt;
    return ledger_.fence();
  });
  if (!fence) return std::unexpected(fence.error());
  auto identity = read_identity();
  if (identity && fence->has_value() && !is_copied((*fence)->id, *identity)) {
    identity->id = (*fence)->id;
    identity->target = (*fence)->target;
  }
  return identity;
}

Result<Identity> GuardedTarget::read_identity() {
  if (auto connected = db_->connect(); !connected) return std::unexpected(connected.error());
  auto here = db_->identity();
  if (here) here_ = *here;
  return here;
}

Result<Identity> GuardedTarget::identity(const Snapshot& seen) {
  auto identity = read_identity();
  if (identity) {
    identity->id = seen.id;
    identity->target = seen.target;
  }
  return identity;
}

Result<Target::Fencing> GuardedTarget::fencing() {
  if (auto connected = db_->connect(); !connected) return std::unexpected(connected.error());
  const std::string why = db_->why_no_step_lock();
  return Fencing{why.empty(), why};
}

Result<void> GuardedTarget::prepare() {
  const Deadline deadline(options_.connect_timeout + std::chrono::seconds(20));
  for (;;) {
    auto here = read_identity();
    if (!here) return std::unexpected(here.error());
    auto ready = reading<bool>("prepare the fence", [&]() -> Sql<bool> {
      auto version = ledger_.version();
      if (!version) return std::unexpected(version.error());
      bool copied = false;
      if (*version == kLedgerVersion) {
        auto id = ledger_.id();
        if (!id) return std::unexpected(id.error());
        copied = id->has_value() && is_copied(**id, *here);
        if (id->has_value() && !copied) return true;
      }
      auto prepared = ledger_.prepare(*here);
      if (prepared) return prepared;
      // After a lock timeout, or if another process has just created the object, check again.
      if (prepared.error().kind == SqlError::Kind::kLockTimeout) return false;
      // A read-only role can still vote. Its snapshots treat the database as a copy.
      if (copied &&
          (prepared.error().kind == SqlError::Kind::kRights || prepared.error().kind == SqlError::Kind::kReadOnly)) {
        return true;
      }
      return prepared;
    });
    if (!ready) return std::unexpected(ready.error());
    if (*ready) return {};
    if (deadline.over()) {
      return failure(ErrorCode::kUnavailable, "DATABASE_BUSY",
                     describe() +
                         ": timed out waiting for a lock to create or upgrade Syzygy's tables. Another migration or "
                         "Syzygy process holds it. Wait for that session to end, then rerun this command.");
    }
    static_cast<void>(pause(std::chrono::milliseconds(20), {}));
  }
}

Result<void> GuardedTarget::bind() {
  if (options_.target.empty()) return {};
  auto bears = reading<std::string>("record the target name", [&]() -> Sql<std::string> {
    auto fence = ledger_.fence();
    if (!fence) return std::unexpected(fence.error());
    if (fence->has_value() && is_copied((*fence)->id, here_)) return "";  // this role may not record the copy
    if (!fence->has_value() || !(*fence)->target.empty()) return fence->has_value() ? (*fence)->target : "";
    if (auto begun = db_->begin_write(); !begun) return std::unexpected(begun.error());
    fence = ledger_.lock_fence(false);
    if (!fence) return std::unexpected(fence.error());
    if (!fence->has_value() || !(*fence)->target.empty()) {
      db_->rollback();
      return fence->has_value() ? (*fence)->target : "";
    }
    if (auto written = ledger_.write_target(options_.target); !written) return std::unexpected(written.error());
    if (auto done = db_->commit(); !done) return std::unexpected(done.error());
    return options_.target;
  });
  if (!bears) return std::unexpected(bears.error());
  if (auto refused = refuses_other_name(describe(), options_, *bears)) return std::unexpected(*refused);
  return {};
}

Result<std::string> GuardedTarget::rebind(std::string_view who, std::string_view reason) {
  return reading<std::string>("record the target name", [&]() -> Sql<std::string> {
    if (auto begun = db_->begin_write(); !begun) return std::unexpected(begun.error());
    auto fence = ledger_.lock_fence(false);
    if (!fence) return std::unexpected(fence.error());
    if (!fence->has_value()) {
      return std::unexpected(SqlError{SqlError::Kind::kRefused, "the fence row is missing", "", 0});
    }
    std::string stood = (*fence)->target;
    auto written = ledger_.write_target(options_.target);
    // The last token was granted for another name or database. This target's record does not know it, and would
    // conclude that the store had lost data. Only an unfenced run can still be active.
    const bool over = (*fence)->claim.fenced || (*fence)->claim.ended;
    if (written && over) written = ledger_.forget_claims();
    if (written) written = ledger_.write_schema(who);
    if (written) {
      written = ledger_.write_audit({"rebind", StepId{},
                                     "from " + (stood.empty() ? "no name" : stood) + " to " + options_.target,
                                     std::string(who), std::string(reason), Instant{}, (*fence)->claim.token});
    }
    if (written) written = db_->commit();
    if (!written) return std::unexpected(written.error());
    return stood;
  });
}

Sql<std::optional<FirstDeployment>> GuardedTarget::read_first_deployment(const Snapshot& seen) {
  const bool succeeded = seen.last_outcome && seen.last_outcome->outcome == Outcome::kSucceeded;
  if (seen.adopted || succeeded) return std::nullopt;
  if (!seen.applied.empty() || !seen.recent.empty() || !seen.begun.empty()) {
    auto in_progress = ledger_.first_deployment_in_progress();
    if (!in_progress) return std::unexpected(in_progress.error());
    return *in_progress ? std::optional(FirstDeployment{true, {}}) : std::nullopt;
  }
  auto existing_objects = db_->existing_objects();
  if (!existing_objects) return std::unexpected(existing_objects.error());
  return FirstDeployment{false, std::move(*existing_objects)};
}

Sql<Snapshot> GuardedTarget::read_snapshot(const RoundId& round) {
  auto snap = read_history(round);
  if (!snap) return snap;
  auto first_deployment = read_first_deployment(*snap);
  if (!first_deployment) return std::unexpected(first_deployment.error());
  snap->first_deployment = std::move(*first_deployment);
  return snap;
}

Sql<Snapshot> GuardedTarget::read_history(const RoundId& round) {
  auto read = ledger_.read_all(round, foreign_candidates(*db_));
  if (!read) return std::unexpected(read.error());
  auto foreign = read_foreign(*db_, read->also, options_.schemas);
  if (!foreign) return std::unexpected(foreign.error());
  Snapshot snap;
  snap.foreign = std::move(*foreign);
  kept_ = Kept{};
  if (read->has_tables && read->applied.empty() && !snap.foreign.empty()) {
    const auto others = ledger_.tables_of_others();
    if (!others) return std::unexpected(others.error());
    for (ForeignHistory& history : snap.foreign) {
      if (std::ranges::count(*others, to_text(KeptTable{history.tool, history.table})) > 0) history.refuses = false;
    }
  }
  if (!read->fence) return snap;

  const Ledger::Fence& fence = *read->fence;
  snap.prepared = true;
  snap.adopted = fence.adopted;
  // Of a copy, only the history describes this database. prepare() records that.
  if (!is_copied(fence.id, here_)) {
    snap.id = fence.id;
    snap.target = fence.target;
    snap.claim = fence.claim;
    snap.last_outcome = std::move(read->last_outcome);
  }
  snap.applied = std::move(read->applied);
  snap.recent = std::move(read->recent);
  snap.begun = std::move(read->begun);
  snap.outcome = std::move(read->outcome);
  snap.other_schema = std::move(read->other_schema);
  if (std::ranges::any_of(snap.begun, is_of_keyed_backfill)) {
    auto records = backfills_.all();
    if (!records) return std::unexpected(records.error());
    for (BackfillRecord& record : *records) {
      if (record.complete || record.key.empty()) continue;
      if (record.background) snap.recent.insert(snap.recent.begin(), record.step);
      snap.backfills.push_back(std::move(record));
    }
    if (snap.recent.size() > kRecentMax) snap.recent.resize(kRecentMax);
  }
  kept_->table = fence.kept_table;
  if (!fence.kept_table.empty()) {
    for (const AppliedRow& row : snap.applied) kept_->applied.push_back(row.step.id);
  }
  const auto kept = kept_table(fence.kept_table);
  for (ForeignHistory& history : snap.foreign) {
    history.kept = kept && history.table == kept->table && history.tool == kept->tool;
  }
  kept_->adopted = fence.adopted;
  kept_->wants_table =
      options_.new_table && snap.applied.empty() && std::ranges::none_of(snap.foreign, [&](const ForeignHistory& one) {
        return one.kept || (one.refuses && one.tool == options_.new_table->tool);
      });
  return snap;
}

Result<Snapshot> GuardedTarget::snapshot(const RoundId& round) {
  return reading<Snapshot>("read the history", [&]() -> Sql<Snapshot> {
    // On this session, and outside the transaction, which an error would abort.
    if (auto here = read_identity(); !here) {
      const auto kind = db_->connected() ? SqlError::Kind::kRefused : SqlError::Kind::kLost;
      return std::unexpected(SqlError{kind, here.error().message, "", 0});
    }
    if (auto begun = db_->begin_read(); !begun) return std::unexpected(begun.error());
    auto snap = read_snapshot(round);
    if (!snap) return snap;
    // The caller may report success from this snapshot, and the server can still lose a recent commit.
    using Clock = std::chrono::system_clock;
    const Instant now{std::chrono::duration_cast<Duration>(Clock::now().time_since_epoch()).count()};
    const auto young = [now](const AppliedRow& row) { return row.at + kYoung > now; };
    const bool durable = !here_.standby && std::ranges::any_of(snap->applied, young);
    if (auto done = db_->end_read(durable); !done) return std::unexpected(done.error());
    return snap;
  });
}

Result<std::vector<HistoryEntry>> GuardedTarget::history() {
  return reading<std::vector<HistoryEntry>>("read the history", [&]() -> Sql<std::vector<HistoryEntry>> {
    auto version = ledger_.version();
    if (!version) return std::unexpected(version.error());
    if (*version == 0) return std::vector<HistoryEntry>{};
    return ledger_.history();
  });
}

Result<std::vector<AuditEntry>> GuardedTarget::audit() {
  return reading<std::vector<AuditEntry>>("read the audit log", [&]() -> Sql<std::vector<AuditEntry>> {
    auto version = ledger_.version();
    if (!version) return std::unexpected(version.error());
    if (*version == 0) return std::vector<AuditEntry>{};
    return ledger_.audit();
  });
}

Result<void> GuardedTarget::await_replicas(const OnProgress& progress, std::stop_token stop) {
  return replicas_.await(*db_, options_, progress, stop);
}

Result<bool> GuardedTarget::mark_ended(Token token, const IncarnationId& incarnation) {
  return reading<bool>("record the end of the run", [&]() -> Sql<bool> {
    if (auto begun = db_->begin_write(); !begun) return std::unexpected(begun.error());
    auto fence = ledger_.lock_fence(false);
    if (!fence) return std::unexpected(fence.error());
    if (!fence->has_value() || (*fence)->claim.token != token || (*fence)->claim.incarnation != incarnation) {
      db_->rollback();
      return false;
    }
    if (auto done = ledger_.write_ended(); !done) return std::unexpected(done.error());
    SYZYGY_KILL_POINT("target_ended_before_commit");
    if (auto done = db_->commit(); !done) return std::unexpected(done.error());
    SYZYGY_KILL_POINT("target_ended_after_commit");
    return true;
  });
}

Result<std::vector<std::pair<std::string, std::string>>> GuardedTarget::exec_environment(const RunInfo& run,
                                                                                         std::string_view pgoptions) {
  if (auto connected = db_->connect(); !connected) return std::unexpected(connected.error());
  if (db_->sessions() == nullptr) return std::vector<std::pair<std::string, std::string>>{};
  return db_->sessions()->exec_environment(run.grant(), pgoptions);
}

Result<SessionsLeft> GuardedTarget::sessions_of(const RunInfo& run) {
  if (db_->sessions() == nullptr) return SessionsLeft{false, {}, describe() + " has no server sessions to inspect"};
  return reading<SessionsLeft>("list the sessions of the wrapped tool",
                               [&] { return db_->sessions()->sessions_named(session_name(run.round, run.token)); });
}

Result<SessionsLeft> GuardedTarget::end_sessions_of(const RunInfo& run, Duration wait_max) {
  const Deadline deadline(wait_max);
  for (;;) {
    auto left = sessions_of(run);
    if (!left || !left->can_see || left->pids.empty()) return left;
    std::string refused;
    for (const int pid : left->pids) {
      auto signalled = db_->sessions()->terminate(pid);
      // A session that has ended meanwhile is fine; a missing privilege is not.
      if (!signalled && signalled.error().kind == SqlError::Kind::kRights) refused = signalled.error().words;
    }
    if (deadline.over()) {
      left->why = refused.empty() ? "they were terminated, but have not exited yet" : refused;
      return left;
    }
    static_cast<void>(pause(std::chrono::milliseconds(50), {}));
  }
}

std::vector<Finding> GuardedTarget::diagnose() {
  if (auto connected = db_->connect(); !connected) {
    return {{"database", false, connected.error().message, "psql \"$SYZYGY_DATABASE\" -c 'select 1'"}};
  }
  std::vector<Finding> findings = {{"database", true, describe() + " is reachable", ""}};
  for (Finding& finding : db_->diagnose()) findings.push_back(std::move(finding));
  for (Finding& finding : replicas_.diagnose(*db_)) findings.push_back(std::move(finding));
  auto snap = snapshot({});
  if (!snap) {
    findings.push_back({"history", false, snap.error().message, ""});
    return findings;
  }
  const bool of_sql_files = std::ranges::any_of(snap->foreign, may_be_of_sql_files);
  if (auto refused = refuses_unadopted(*snap, {}, options_.command_flags); refused && of_sql_files) {
    findings.push_back(
        {"other tools' history", false, refused->message, suggest(suggested::kHistoryAdopt, options_.command_flags)});
  } else {
    std::string seen;
    for (const ForeignHistory& history : snap->foreign) {
      seen +=
          (seen.empty() ? "" : ", ") + history.tool + "'s " + history.table + (history.kept ? " (kept in sync)" : "");
    }
    if (const std::string stays = kept_table_stays(*snap); !stays.empty()) seen += "; " + stays;
    findings.push_back({"other tools' history", true, seen.empty() ? "none" : seen, ""});
  }
  if (auto other = refuses_other_name(describe(), options_, snap->target)) {
    findings.push_back({"target's name", false, other->message, "syzygy doctor --target " + snap->target});
  } else if (!snap->target.empty()) {
    findings.push_back({"target's name", true, "the database is bound to the target " + snap->target, ""});
  }
  if (auto other = refuses_other_schema(describe(), options_, *snap))
    findings.push_back({"schema", false, other->message, ""});
  if (const auto guard = ddl_guard(); guard && guard->mode != DdlGuard::Mode::kNone) {
    findings.push_back({"guard of DDL", guard->enabled,
                        guard->enabled ? "installed, mode " + std::string(to_string(guard->mode))
                                       : "the event trigger is disabled, so DDL is not checked",
                        guard->enabled ? "" : "syzygy guard install --database URL   # as a superuser"});
  }
  if (!snap->claim.ended) {
    findings.push_back({"last run", false,
                        "the last run (token " + std::to_string(snap->claim.token.value) + ", round " +
                            snap->claim.round.value + ") was unfenced, and its end was never confirmed",
                        suggest(suggested::kStatus, options_.command_flags)});
  }
  for (const BegunStep& begun : snap->begun) {
    if (begun.round.value.empty()) {
      findings.push_back({"unfinished step", true, "step " + begun.id.value + ": " + begun.ended, ""});
      continue;
    }
    findings.push_back({"unfinished step", false,
                        begun.ended.empty() ? left_unfinished(begun, options_.command_flags)
                                            : "step " + begun.id.value + " runs outside a transaction; round " +
                                                  begun.round.value + " started it, and it ended: " + begun.ended,
                        suggest(suggested::kStatus, options_.command_flags)});
  }
  return findings;
}

}  // namespace syzygy::migration
