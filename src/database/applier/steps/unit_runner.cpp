#include "applier/steps/unit_runner.h"

#include <algorithm>
#include <utility>

#include "applier/progress.h"
#include "applier/repeat.h"
#include "applier/statements.h"
#include "applier/steps/partition_indexes.h"
#include "applier/steps/role_drops.h"
#include "db/counting.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::applier {
namespace {

// False for settings, transaction control, VACUUM and concurrent builds.
bool may_write_rows(const migration::PlannedStep& step, std::size_t index) {
  if (bracket_of(step.statements[index].text) != Bracket::kNone) return false;
  return commits_itself(step, index) != Commits::kNever ||
         (does_work(step, index) && step.analyses[index].in_transaction == migration::InTransaction::kAllowed);
}

}  // namespace

std::size_t end_of_unit(const migration::PlannedStep& step, std::size_t index) {
  const std::size_t count = step.statements.size();
  std::size_t last = index;
  if (index < count && bracket_of(step.statements[index].text) == Bracket::kOpens) {
    while (last + 1 < count && bracket_of(step.statements[last].text) != Bracket::kCloses) ++last;
  }
  return last + 1;
}

db::LockRequest locks_of_unit(const migration::PlannedStep& step, std::size_t index) {
  return builds_concurrently(step, index) ? db::LockRequest{} : lock_request(step, index, end_of_unit(step, index));
}

std::expected<void, Rejection> UnitRunner::run(std::size_t index, std::size_t end) {
  // After COMMIT AND CHAIN, a statement cannot be retried by itself.
  const bool inside = db_.in_transaction();
  const bool alone = !inside && end == index + 1;
  if (const auto built = alone ? index_partitions(runner_, index) : db::Sql<void>(); !built)
    return std::unexpected(Rejection{built.error(), index, ""});
  LockWaiter waiter = runner_.lock_waiter(inside ? db::LockRequest{} : locks_of_unit(step_, index));
  const YieldPolicy yield = alone ? yield_policy(index) : YieldPolicy::kNever;
  const bool keeps_waiting = yield == YieldPolicy::kWhileWaiting;
  const bool repeatable = alone && is_one_change(step_, index);
  for (int attempt = 1;; ++attempt) {
    SYZYGY_TRY(waiter.wait_until_free());
    waiter.set_limit(lock_limit(index, alone, yield, waiter));
    if (auto limited = db_.prepare_outside(waiter.limit()); !limited)
      return std::unexpected(Rejection{limited.error(), index, ""});
    const bool wraps = repeatable && needs_transaction(index, waiter);
    waiter.note_server_timeout(wraps ? options_.lock_timeout : waiter.limit());
    const auto began = db::Steady::now();
    const db::RunOptions waits =
        runner_.reporter().run_options(context_, statement_excerpt(step_.statements[index].text), yield, attempt);
    auto done = wraps || end > index + 1 ? run_together(index, end, waiter, waits) : run_alone(index, waits);
    if (done) return {};

    Rejection& refused = done.error();
    if (keeps_waiting && refused.error.kind == db::SqlError::Kind::kYielded) {
      std::string vacuumed = std::move(refused.error.vacuumed_table);
      refused.error = db_.lock_timeout_error(
          "the statement blocked other sessions for longer than --lock-timeout while waiting for a lock");
      refused.error.vacuumed_table = std::move(vacuumed);
      refused.error.coded = CodedMessage{"LOCK_WAIT_BLOCKED_OTHERS"};
    }
    if (keeps_waiting)
      waiter.set_limit(std::clamp(db::since(began), Duration{1}, std::max(waiter.limit(), Duration{1})));
    if (refused.unfinished || inside || leaves_unnamed_index(step_, index)) return done;
    if (!waiter.retries(refused, db::since(began))) return done;
  }
}

// For a statement that runs by itself.
YieldPolicy UnitRunner::yield_policy(std::size_t index) const {
  // A statement that cannot be repeated keeps waiting as long as it blocks no session. A pooler hides whether it does.
  if (direct_ && options_.lock_timeout.count() > 0 && commits_itself(step_, index) == Commits::kLikely)
    return YieldPolicy::kWhileWaiting;
  return is_one_change(step_, index) ? YieldPolicy::kToBlockedSessions : YieldPolicy::kNever;
}

Duration UnitRunner::lock_limit(std::size_t index, bool alone, YieldPolicy yield, const LockWaiter& waiter) const {
  // CONCURRENTLY blocks no reads or writes, but waits for all other transactions. A lock timeout would fail it there
  // and leave an INVALID index.
  if (builds_concurrently(step_, index)) return Duration{0};
  if (yield == YieldPolicy::kWhileWaiting) return options_.lock_patience;
  return alone && waiter.blocks_others() ? waiter.budget() : options_.lock_timeout;
}

// Only a transaction can share one budget among several locks, or set a lock timeout behind a pooler. A role
// loses its copies only together with its drop.
bool UnitRunner::needs_transaction(std::size_t index, const LockWaiter& waiter) const {
  if (index < step_.analyses.size() && !step_.analyses[index].is_block && drops_role(step_.analyses[index]))
    return true;
  return waiter.blocks_others() && (waiter.locks_found() > 1 || !direct_) &&
         step_.analyses[index].in_transaction == migration::InTransaction::kAllowed &&
         bracket_of(step_.statements[index].text) == Bracket::kNone;
}

// First removes or completes what an earlier run has left of the statement.
std::expected<void, Rejection> UnitRunner::run_alone(std::size_t index, const db::RunOptions& waits) {
  const auto refused = [&](db::SqlError error) { return std::unexpected(Rejection{std::move(error), index, ""}); };
  db::Recovery* recovery = index < step_.analyses.size() ? db_.recovery() : nullptr;
  if (recovery != nullptr) {
    if (auto clean = without_invalid_indexes(*recovery, step_.analyses[index]); !clean) return refused(clean.error());
    const auto rest = recovery->rest_of(step_.analyses[index]);
    if (!rest) return refused(rest.error());
    if (*rest) {
      report(context_.progress, Progress::Kind::kNotice,
             "completing a statement that an earlier run left unfinished: " + **rest,
             CodedMessage{"STATEMENT_RESUMED", {{"statement", **rest}}});
      if (auto done = db_.run(**rest, runner_.reporter().run_options(context_, **rest, YieldPolicy::kNever)); !done)
        return refused(done.error());
      return {};
    }
  }
  if (auto guarded = sender_.guard_rows(index); !guarded) return refused(guarded.error());
  auto done = run_statement(index, recovery, waits);
  // The statement has committed, so it must not be repeated.
  if (auto ended = sender_.end_row_guard(); done && !ended)
    return std::unexpected(Rejection{.error = ended.error(), .statement = index, .what = "", .unfinished = true});
  return done;
}

std::expected<void, Rejection> UnitRunner::run_statement(std::size_t index, db::Recovery* recovery,
                                                         const db::RunOptions& waits) {
  const Commits commits = recovery == nullptr ? Commits::kNever : commits_itself(step_, index);
  const auto before = commits == Commits::kNever ? std::nullopt : recovery->transactions_begun();
  if (context_.stop.stop_requested()) return std::unexpected(Rejection{stopped_error(), index, ""});
  waits.on_statement(index);
  const migration::Statement& statement = step_.statements[index];
  db::Counting* counting = may_write_rows(step_, index) ? db_.counting() : nullptr;
  const bool is_counted = counting != nullptr && !db_.in_transaction() &&
                          !migration::begins_with(migration::Dialect::kPostgres, statement.text, {"COPY"});
  if (counting != nullptr && !is_counted) counting->note_uncounted();
  auto done = is_counted ? counting->run_counted(statement.sql(), waits) : db_.run(statement.sql(), waits);
  if (done) return {};
  Rejection failed{std::move(done.error()), index, ""};
  if (commits != Commits::kNever && failed.error.kind != db::SqlError::Kind::kLost) {
    const auto after = before ? recovery->transactions_begun() : std::nullopt;
    // Its own transaction, that of the query, and that of the counters' first reading.
    const std::uint64_t expected = is_counted ? 3 : 2;
    failed.unfinished = before && after ? *after > *before + expected : commits == Commits::kLikely;
    if (failed.unfinished && is_counted) counting->note_uncounted();
  }
  return std::unexpected(std::move(failed));
}

std::expected<void, Rejection> UnitRunner::run_together(std::size_t from, std::size_t end, LockWaiter& waiter,
                                                        const db::RunOptions& waits) {
  if (context_.stop.stop_requested()) {
    return std::unexpected(Rejection{stopped_error(), from, ""});
  }
  const std::string& first = step_.statements[from].text;
  const bool own = bracket_of(first) == Bracket::kOpens;
  auto done = own ? db_.submit({first, from}, waits) : db_.begin_write();
  if (done && own && db_.table_locking() != nullptr) done = db_.table_locking()->limit_lock_wait(options_.lock_timeout);
  if (done) done = sender_.submit_statements(own ? from + 1 : from, end, waiter, waits);
  if (done && !own) done = db_.submit({"commit", from}, waits);
  const bool ends_transaction = !own || bracket_of(step_.statements[end - 1].text) == Bracket::kCloses;
  if (done && ends_transaction && db_.counting() != nullptr) db_.counting()->note_transaction_end();
  if (done) done = db_.send();
  if (done) return {};
  db_.rollback();
  return std::unexpected(rejection_of(std::move(done.error()), from, ""));
}

db::Sql<void> UnitRunner::without_invalid_indexes(db::Recovery& recovery, const migration::Analysis& analysis) {
  const auto began = db::Steady::now();
  for (;;) {
    auto builder = SYZYGY_TRY(recovery.index_builder(analysis));
    if (!builder) break;
    const std::string& session = builder->session;
    const Duration waited = db::since(began);
    if (options_.lock_patience.count() > 0 && waited >= options_.lock_patience) {
      return std::unexpected(db::SqlError{
          .message =
              session + " is still building this index after " + readable_duration(waited) + " (--lock-patience)",
          .state = "",
          .coded = CodedMessage{"INDEX_WAIT_EXPIRED", {{"session", session}, {"waited", in_milliseconds(waited)}}}});
    }
    report(context_.progress, {.kind = Progress::Kind::kBlocked,
                               .text = "waiting for another session to finish building this index: " + session,
                               .coded = CodedMessage{"INDEX_BUILD_AWAITED", {{"session", session}}},
                               .blocker = builder,
                               .waited = waited});
    if (!db::pause(options_.poll_interval, context_.stop)) {
      return std::unexpected(stopped_error());
    }
  }
  auto dropped = SYZYGY_TRY(recovery.drop_invalid_indexes(analysis));
  for (const std::string& name : dropped) {
    report(context_.progress, Progress::Kind::kIndexDropped,
           "dropped the INVALID index " + name + " left by an earlier build; rebuilding it",
           CodedMessage{"INDEX_DROPPED", {{"index", name}}});
  }
  return {};
}

}  // namespace syzygy::applier
