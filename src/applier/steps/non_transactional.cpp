// non_transactional.cpp - a step that cannot run in one transaction. The step lock fences it, and a mark records that
// it has begun. repeat.h decides what may run again, and from where.
#include <algorithm>
#include <utility>

#include "applier/guarded_target.h"
#include "applier/repeat.h"
#include "applier/statements.h"
#include "base/kill_point.h"

namespace syzygy::migration {
namespace {

// One past the statement that ends the transaction which `index` begins; otherwise one past `index`.
std::size_t end_of_unit(const PlannedStep& step, std::size_t index) {
  const std::size_t count = step.statements.size();
  std::size_t last = index;
  if (index < count && bracket_of(step.statements[index].text) == Bracket::kOpens) {
    while (last + 1 < count && bracket_of(step.statements[last].text) != Bracket::kCloses) ++last;
  }
  return last + 1;
}

LockRequest locks_of_unit(const PlannedStep& step, std::size_t index) {
  return builds_concurrently(step, index) ? LockRequest{} : lock_request(step, index, end_of_unit(step, index));
}

}  // namespace

ApplyResult GuardedTarget::apply_non_transactional(const Context& context) {
  const PlannedStep& step = context.step;
  if (break_glass_) return run_outside(context, true);  // the step lock is held already
  if (auto connected = db_->connect(); !connected) return Lost{connected.error()};
  if (!db_->why_no_step_lock().empty()) return run_outside(context, false);

  Waiting waiting(options_, {});
  for (int attempt = 1;; ++attempt) {
    if (context.stop.stop_requested()) return Cancelled{true};
    auto held = db_->try_step_lock(StepLock::kShared);
    if (!held && held.error().kind == SqlError::Kind::kLost && attempt == 1) {
      // The session died while it was idle.
      db_->disconnect();
      if (auto again = db_->connect(); !again) return Lost{again.error()};
      continue;
    }
    if (!held) return result_of({held.error(), std::nullopt, "the step lock"}, step, Left::kNothing);
    if (*held) break;
    const Refused busy{{SqlError::Kind::kRefused, "another run holds it", "", 0}, std::nullopt, "the step lock"};
    if (wait_for_lock(busy, step, waiting, context.progress, context.stop)) continue;
    if (context.stop.stop_requested()) return Cancelled{true};
    return result_of(busy, step, Left::kNothing);
  }
  ApplyResult result = run_outside(context, true);
  if (!db_->connected()) return result;
  // If the lock cannot be released, closing the session releases it.
  if (auto released = db_->release_step_lock(); !released) db_->disconnect();
  return result;
}

Sql<void> GuardedTarget::without_invalid_indexes(const Context& context, Recovery& recovery, const Analysis& analysis) {
  const auto began = Steady::now();
  for (;;) {
    auto builder = recovery.index_builder(analysis);
    if (!builder) return std::unexpected(builder.error());
    if (!*builder) break;
    if (options_.lock_patience.count() > 0 && since(began) >= options_.lock_patience) {
      return std::unexpected(SqlError{
          SqlError::Kind::kRefused,
          (*builder)->session + " is still building this index after " + in_words(since(began)) + " (--lock-patience)",
          "", 0});
    }
    tell(context.progress, {.kind = Progress::Kind::kBlocked,
                            .text = "waiting for another session to finish building this index: " + (*builder)->session,
                            .blocker = *builder,
                            .waited = since(began)});
    if (!pause(options_.poll_interval, context.stop)) {
      return std::unexpected(SqlError{SqlError::Kind::kCancelled, "stopped", "", 0});
    }
  }
  auto dropped = recovery.drop_invalid_indexes(analysis);
  if (!dropped) return std::unexpected(dropped.error());
  for (const std::string& name : *dropped) {
    report(context.progress, Progress::Kind::kIndexDropped,
           "dropped the INVALID index " + name + " left by an earlier build; rebuilding it");
  }
  return {};
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::run_alone(const Context& context, std::size_t index,
                                                                     const RunOptions& waits) {
  const PlannedStep& step = context.step;
  const auto refused = [&](SqlError error) { return std::unexpected(Refused{std::move(error), index, ""}); };
  Recovery* recovery = index < step.analyses.size() ? db_->recovery() : nullptr;
  if (recovery != nullptr) {
    if (auto clean = without_invalid_indexes(context, *recovery, step.analyses[index]); !clean)
      return refused(clean.error());
    const auto rest = recovery->rest_of(step.analyses[index]);
    if (!rest) return refused(rest.error());
    if (*rest) {
      report(context.progress, Progress::Kind::kNotice,
             "completing a statement that an earlier run left unfinished: " + **rest);
      if (auto done = db_->run(**rest, run_options(context, **rest, YieldPolicy::kNever)); !done)
        return refused(done.error());
      return {};
    }
  }
  if (auto checked = warn_of_hidden_rows(context, index, waits); !checked) return refused(checked.error());
  const Commits commits = recovery == nullptr ? Commits::kNever : commits_itself(step, index);
  const auto before = commits == Commits::kNever ? std::nullopt : recovery->transactions_begun();
  if (context.stop.stop_requested()) return refused({SqlError::Kind::kCancelled, kStopped, "", 0});
  waits.on_statement(index);
  auto done = db_->run(step.statements[index].sql(), waits);
  if (done) return {};
  Refused failed{std::move(done.error()), index, ""};
  if (commits != Commits::kNever && failed.error.kind != SqlError::Kind::kLost) {
    const auto after = before ? recovery->transactions_begun() : std::nullopt;
    // Its own transaction, and that of the query.
    failed.unfinished = before && after ? *after > *before + 2 : commits == Commits::kLikely;
  }
  return std::unexpected(std::move(failed));
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::run_together(const Context& context, std::size_t from,
                                                                        std::size_t end, Waiting& waiting,
                                                                        const RunOptions& waits) {
  if (context.stop.stop_requested()) {
    return std::unexpected(Refused{{SqlError::Kind::kCancelled, kStopped, "", 0}, from, ""});
  }
  const std::string& first = context.step.statements[from].text;
  const bool own = bracket_of(first) == Bracket::kOpens;
  auto done = own ? db_->submit({first, from}, waits) : db_->begin_write();
  if (done && own && db_->table_locking() != nullptr)
    done = db_->table_locking()->limit_lock_wait(options_.lock_timeout);
  if (done) done = submit_statements(context, own ? from + 1 : from, end, waiting, waits);
  if (done && !own) done = db_->submit({"commit", from}, waits);
  if (done) done = db_->send();
  if (done) return {};
  db_->rollback();
  return std::unexpected(refusal(std::move(done.error()), from, ""));
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::run_unit(const Context& context, std::size_t index,
                                                                    std::size_t end) {
  const PlannedStep& step = context.step;
  // After COMMIT AND CHAIN, a statement cannot be retried by itself.
  const bool inside = db_->in_transaction();
  const bool alone = !inside && end == index + 1;
  const bool direct = db_->why_no_step_lock().empty();
  Waiting waiting(options_, inside ? LockRequest{} : locks_of_unit(step, index));
  // A statement that cannot be repeated keeps waiting as long as it blocks no session. A pooler hides whether it does.
  const bool patient =
      alone && direct && options_.lock_timeout.count() > 0 && commits_itself(step, index) == Commits::kLikely;
  const bool repeatable = alone && is_one_change(step, index);
  const YieldPolicy gives_way = patient      ? YieldPolicy::kWhileWaiting
                                : repeatable ? YieldPolicy::kToBlockedSessions
                                             : YieldPolicy::kNever;
  for (int attempt = 1;; ++attempt) {
    if (auto free = wait_until_free(context, waiting); !free) return free;
    // CONCURRENTLY blocks no reads or writes, but waits for all other transactions. A lock timeout would fail it there
    // and leave an INVALID index.
    waiting.limit = builds_concurrently(step, index)            ? Duration{0}
                    : patient                                   ? options_.lock_patience
                    : alone && holds_others_up(waiting.request) ? waiting.wait
                                                                : options_.lock_timeout;
    waiting.attempt.limit = waiting.limit;
    if (auto limited = db_->prepare_outside(waiting.limit); !limited) {
      return std::unexpected(Refused{limited.error(), index, ""});
    }
    // Only a transaction can share one budget among several locks, or set a lock timeout behind a pooler.
    const bool wraps = repeatable && holds_others_up(waiting.request) && (waiting.found.size() > 1 || !direct) &&
                       step.analyses[index].in_transaction == InTransaction::kAllowed &&
                       bracket_of(step.statements[index].text) == Bracket::kNone;
    if (wraps) waiting.attempt.limit = options_.lock_timeout;
    const auto began = Steady::now();
    const RunOptions waits = run_options(context, one_shown_line(step.statements[index].text), gives_way, attempt);
    auto done =
        wraps || end > index + 1 ? run_together(context, index, end, waiting, waits) : run_alone(context, index, waits);
    if (done) return {};

    Refused& refused = done.error();
    if (patient && refused.error.kind == SqlError::Kind::kYielded) {
      refused.error = {SqlError::Kind::kLockTimeout,
                       "the statement blocked other sessions for longer than --lock-timeout while waiting for a lock",
                       "55P03", 0};
    }
    if (patient) waiting.limit = std::clamp(since(began), Duration{1}, std::max(waiting.limit, Duration{1}));
    if (refused.unfinished || inside || leaves_unnamed_index(step, index)) return done;
    if (!retries(context, refused, waiting, since(began))) return done;
  }
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::run_remaining_statements(const Context& context,
                                                                                    std::size_t from,
                                                                                    std::size_t& finished) {
  const PlannedStep& step = context.step;
  finished = from;
  for (std::size_t i = 0; i < from; ++i) {
    if (!is_for_session(step, i) || is_lock(step, i) || sets_transaction(step, i)) continue;
    if (auto done = run_unit(context, i, i + 1); !done) return done;
  }
  for (std::size_t i = from, end = 0; i < step.statements.size(); i = end) {
    end = end_of_unit(step, i);
    if (auto done = run_unit(context, i, end); !done) return done;
    if (db_->in_transaction()) continue;
    finished = end;
    // The next run resumes here. If the file has set a role that may not write this, it resumes earlier.
    if (finished < step.statements.size()) {
      static_cast<void>(ledger_.write_reached(context.run, step.step.id, reached_statements(step, finished)));
    }
  }
  return {};
}

ApplyResult GuardedTarget::record_failed(const Context& context, Guard guard, const Refused& refused,
                                         std::size_t finished) {
  const PlannedStep& step = context.step;
  const SqlError& error = refused.error;
  if (error.kind == SqlError::Kind::kLost) return result_of(refused, step, Left::kSome);
  db_->rollback();  // a transaction that the file itself began
  // The mark stays as it is, which says that the outcome is unknown.
  if (refused.unfinished) return result_of(refused, step, Left::kUnknownPart);
  const bool untouched = finished == 0 && error.kind == SqlError::Kind::kCancelled && error.words == kStopped;
  // A position, even that of the first statement, lets the next applier of this round resume a stopped step.
  const bool resumable = error.kind == SqlError::Kind::kCancelled && !leaves_unnamed_index(step, finished);
  const std::string reached = finished == 0 && !resumable ? "" : reached_statements(step, finished);
  const Body mark = [&](const RunOptions&) {
    auto done = db_->reset_session();
    if (done && untouched) return ledger_.forget_begun(step.step.id);
    if (done)
      done = ledger_.write_begun_ended(step.step.id,
                                       resumable && !reached.empty() ? kResumable : std::string_view(error.words));
    return done ? ledger_.write_reached(context.run, step.step.id, reached) : done;
  };
  // If this fails, the mark also stays, and the next applier reports an unknown outcome.
  static_cast<void>(in_transaction(
      {context.run, step, context.options, {}, {}},
      {.points = {"target_mark_before_commit", "target_mark_after_commit"}, .left = Left::kSome, .guard = guard},
      mark));
  return result_of(refused, step, untouched ? Left::kNothing : reached.empty() ? Left::kSome : Left::kResumes);
}

ApplyResult GuardedTarget::run_outside(const Context& context, bool fenced) {
  const RunInfo& run = context.run;
  const PlannedStep& step = context.step;
  // Waiting for the first locks before the mark is written leaves nothing in doubt if the run ends meanwhile.
  Waiting waiting(options_, locks_of_unit(step, 0));
  if (auto free = wait_until_free(context, waiting); !free) return result_of(free.error(), step, Left::kNothing);
  const auto started = Steady::now();
  std::size_t from = 0;
  const Body begin = [&](const RunOptions& waits) -> Sql<void> {
    auto done = require_pending(context);
    if (done) done = prepare_database(waits);
    if (done) done = pin_server();
    const auto before = done ? ledger_.begun(step.step.id) : std::unexpected(done.error());
    if (!before) return std::unexpected(before.error());
    const bool same_way = *before && (*before)->direction == step.step.direction;
    from = same_way ? first_left(step, (*before)->reached) : 0;
    done = ledger_.write_begun(run, step.step);
    if (done && from > 0) done = ledger_.write_reached(run, step.step.id, (*before)->reached);
    if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
    return done;
  };
  auto ended = in_transaction(context,
                              {.points = {"target_begun_before_commit", "target_begun_after_commit"},
                               .guard = fenced && !break_glass_ ? Guard::kClaimAndStepLock : Guard::kClaim},
                              begin);
  if (ended) return std::move(*ended);
  if (from > 0) {
    report(context.progress, Progress::Kind::kNotice,
           "resuming at statement " + std::to_string(from + 1) + " of " + std::to_string(step.statements.size()) +
               "; an earlier run applied the preceding ones");
  }

  const Guard guard = fenced ? Guard::kStepLock : Guard::kClaim;
  std::size_t finished = 0;
  if (auto done = run_remaining_statements(context, from, finished); !done) {
    return record_failed(context, guard, done.error(), finished);
  }
  SYZYGY_KILL_POINT("target_outside_statements_done");
  ApplyResult result = record_applied(context, guard, Left::kSome, since(started));
  if (auto* fenced_out = std::get_if<FencedOut>(&result)) fenced_out->after_effect = true;
  return result;
}

}  // namespace syzygy::migration
