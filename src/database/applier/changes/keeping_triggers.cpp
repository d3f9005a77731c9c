#include "applier/changes/keeping_triggers.h"

#include <algorithm>
#include <utility>

#include "applier/progress.h"
#include "base/join.h"
#include "base/kill_point.h"
#include "base/name.h"

namespace syzygy::applier {
namespace {

constexpr Duration kTablePatienceMin{200};
constexpr Duration kDropPatience{3'000};  // a part of the next
constexpr Duration kRemovalPatience{10'000};
constexpr Duration kLogPatience{15'000};

db::LockRequest lock_for_trigger(const db::ChangedTable& table, migration::LockMode mode) {
  migration::TableLock lock{.table = table.name, .mode = mode};
  lock.certain.table = true;
  db::LockRequest request;
  request.wanted.push_back({std::move(lock)});
  return request;
}

}  // namespace

Duration patience_within(Duration max, const db::TargetOptions& options) {
  return options.lock_patience.count() == 0 ? max : std::min(max, options.lock_patience);
}

Duration share_of(const db::Deadline& deadline) { return std::max(deadline.left(), kTablePatienceMin); }

RemovalDeadlines::RemovalDeadlines(const db::TargetOptions& options)
    : drop(std::min(kDropPatience, patience_within(kRemovalPatience, options) / 2)),
      disable(patience_within(kRemovalPatience, options)) {}

std::string gap_text(const db::ChangeGap& gap) {
  return escape_controls(
      (gap.table.empty() ? "the rows that this step may change" : "the changed rows of " + gap.table) + ": " +
      gap.reason);
}

std::string name_in_gaps(const db::ChangedTable& table) {
  return table.name.schema == "public" ? table.name.name : table.name.schema + "." + table.name.name;
}

db::Sql<void> KeepingTriggers::add(const std::string& log, const db::ChangedTable& table,
                                   const std::vector<db::FreshColumn>& fresh, Duration patience) {
  SYZYGY_TRY(transact([&] { return log_.prepare(log, table, fresh); }));
  return with_locks(lock_for_trigger(table, migration::LockMode::kShareRowExclusive), patience,
                    [&] { return log_.arm(log, table); });
}

void KeepingTriggers::close(const std::string& log, bool is_finished, const RemovalDeadlines& deadlines) {
  if (const auto triggers = list(log)) {
    for (const db::KeepingTrigger& trigger : *triggers) remove(trigger, deadlines);
  }
  db::KeptChanges kept;
  const auto closed = transact([&]() -> db::Sql<void> {
    kept = SYZYGY_TRY(log_.close(log, is_finished));
    return {};
  });
  if (!closed) {
    return report(progress_, Progress::Kind::kWarning,
                  "could not read which changed rows were kept (" + closed.error().message +
                      "); syzygy dropped lists them, and any gaps");
  }
  if (!kept.tables.empty()) {
    report(progress_, Progress::Kind::kNotice,
           "kept " + quantity(kept.rows, "changed row") + " of " + escape_controls(join_text(kept.tables, ", ")) +
               " until " + kept.expires);
  }
  for (const db::ChangeGap& gap : kept.gaps)
    report(progress_, Progress::Kind::kWarning, "could not keep " + gap_text(gap));
}

void KeepingTriggers::remove(const db::KeepingTrigger& trigger, const RemovalDeadlines& deadlines) {
  if (trigger.may_drop && drop(trigger, share_of(deadlines.drop))) return;
  const auto disabled = with_locks(lock_for_trigger(trigger.table, migration::LockMode::kShareRowExclusive),
                                   share_of(deadlines.disable), [&] { return log_.disarm(trigger, false); });
  if (disabled) return;
  const bool is_busy = disabled.error().kind == db::SqlError::Kind::kLockTimeout;
  report(progress_, Progress::Kind::kWarning,
         "could not remove the keeping trigger of " + escape_controls(name_in_gaps(trigger.table)) + ": " +
             (is_busy ? "the table stayed locked" : disabled.error().message) +
             ". It does not fire for the application, and the next syzygy migrate removes it");
}

db::Sql<void> KeepingTriggers::drop(const db::KeepingTrigger& trigger, Duration patience) {
  return with_locks(lock_for_trigger(trigger.table, migration::LockMode::kAccessExclusive), patience,
                    [&] { return log_.disarm(trigger, true); });
}

std::vector<db::KeepingTrigger> KeepingTriggers::idle() { return list("").value_or(std::vector<db::KeepingTrigger>{}); }

void KeepingTriggers::drop_idle(const std::vector<db::KeepingTrigger>& triggers) {
  const db::Deadline deadline(kDropPatience);
  for (const db::KeepingTrigger& trigger : triggers) {
    if (trigger.may_drop && !deadline.over()) static_cast<void>(drop(trigger, kTablePatienceMin));
  }
}

db::Sql<std::vector<db::KeepingTrigger>> KeepingTriggers::list(const std::string& log) {
  SYZYGY_TRY(db_.begin_read());
  return log_.triggers_of(log);
}

db::Sql<void> KeepingTriggers::transact(const Work& work) { return with_locks({}, kLogPatience, work); }

db::Sql<void> KeepingTriggers::with_locks(db::LockRequest locks, Duration patience, const Work& work) {
  // The waiter reports on the statements of a step.
  migration::PlannedStep step;
  step.statements.emplace_back().text = "the trigger that keeps changed rows";
  const history::RunInfo run{};
  const ApplyOptions options{};
  const StepContext context{run, step, options, progress_, stop_};
  LockWaiter waiter(session_, reporter_, context, std::move(locks));
  waiter.shorten_patience(patience);
  for (;;) {
    if (auto free = waiter.wait_until_free(); !free) return std::unexpected(std::move(free.error().error));
    const auto began = db::Steady::now();
    auto done = db_.begin_write();
    const bool may_wait_longer = waiter.budget().count() == 0 || waiter.budget() > patience;
    if (done && patience.count() > 0 && may_wait_longer) {
      waiter.set_limit(patience);
      done = db_.table_locking()->limit_lock_wait(patience);
    }
    if (done) done = waiter.take_locks(0);
    if (done) done = work();
    SYZYGY_KILL_POINT("target_changes_before_commit");
    if (done) done = db_.commit_unflushed({});
    if (done) {
      SYZYGY_KILL_POINT("target_changes_after_commit");
      return {};
    }
    db_.rollback();
    Rejection refused{std::move(done.error()), std::size_t{0}, ""};
    if (!waiter.retries(refused, db::since(began))) return std::unexpected(std::move(refused.error));
  }
}

CopiesLeft tidy_copies(const StepServices& services, const OnProgress& progress, const std::stop_token& stop) {
  TargetSession& session = services.session;
  db::Driver& db = session.db();
  if (db.keeping() == nullptr || !db.connect() || !db.begin_read()) return {};
  const auto found = db::ChangeLog(db, session.options()).leftovers();
  if (!found) return {};
  const OnProgress silently;
  KeepingTriggers tidying(session, services.reporter, silently, stop);
  tidying.drop_idle(found->idle_triggers);
  // A region that only votes may be unable to write.
  if (found->has_copies)
    static_cast<void>(tidying.transact([&] { return db::ChangeLog(db, session.options()).review_readers(); }));
  if (found->open_logs.empty()) return {.may_exist = found->has_copies, .may_have_expired = found->has_expired_copies};
  const auto snapshot = services.reader.snapshot({});
  if (!snapshot) return {};
  const RemovalDeadlines deadlines(session.options());
  for (const db::OpenChangeLog& log : found->open_logs) {
    const auto has_backfills = session.backfills().exists();
    const auto backfill = has_backfills.value_or(true) ? session.backfills().incomplete(log.step.id) : std::nullopt;
    if (log.is_in_use || !backfill || (*backfill && (*backfill)->has_worker())) continue;
    const OnProgress of_step = [&](Progress event) {
      event.text = escape_controls(log.step.id.value) + ": " + event.text;
      report(progress, event);
    };
    KeepingTriggers(session, services.reporter, of_step, stop)
        .close(log.name, !*backfill && history::is_done(*snapshot, log.step), deadlines);
  }
  return {};  // a log that was open is a copy now
}

}  // namespace syzygy::applier
