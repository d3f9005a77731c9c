// non_transactional.cpp - steps outside a transaction: the step lock stands around them instead of the row's, and a
// mark says that they have begun. What of them may be run again, and from where, is in repeat.h.
#include <algorithm>
#include <utility>

#include "applier/guarded_target.h"
#include "applier/repeat.h"
#include "base/kill_point.h"

namespace syzygy::migration {

ApplyResult GuardedTarget::apply_outside(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                                         const OnProgress& progress, const std::stop_token& stop) {
  if (break_glass_) return run_outside(run, step, options, true, progress, stop);  // the step lock is held already
  if (auto connected = db_->connect(); !connected) return Lost{connected.error()};
  if (!db_->why_no_step_lock().empty()) return run_outside(run, step, options, false, progress, stop);

  Waiting waiting(options_, {});
  for (int attempt = 1;; ++attempt) {
    if (stop.stop_requested()) return Cancelled{true};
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
    if (wait_for_lock(busy, step, waiting, progress, stop)) continue;
    if (stop.stop_requested()) return Cancelled{true};
    return result_of(busy, step, Left::kNothing);
  }
  ApplyResult result = run_outside(run, step, options, true, progress, stop);
  if (!db_->connected()) return result;
  // The session must not keep the lock: where it cannot be given back, the session goes.
  if (auto released = db_->release_step_lock(); !released) db_->disconnect();
  return result;
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::without_invalid_indexes(const PlannedStep& step,
                                                                                   std::size_t index,
                                                                                   const OnProgress& progress,
                                                                                   const std::stop_token& stop) {
  if (index >= step.meanings.size()) return {};
  const auto refused = [&](SqlError error) { return std::unexpected(Refused{std::move(error), index, ""}); };
  for (;;) {
    auto builder = db_->index_builder(step.meanings[index]);
    if (!builder) return refused(std::move(builder.error()));
    if (!*builder) break;
    tell(progress, {.kind = Progress::Kind::kBlocked,
                    .text = "another session is building this index; waiting for its end: " + (*builder)->session,
                    .blocker = *builder});
    if (!pause(options_.poll_interval, stop)) return refused({SqlError::Kind::kCancelled, "stopped", "", 0});
  }
  auto dropped = db_->drop_invalid_indexes(step.meanings[index]);
  if (!dropped) return refused(std::move(dropped.error()));
  for (const std::string& name : *dropped) {
    tell(progress, {.kind = Progress::Kind::kIndexDropped,
                    .text = "dropped the INVALID index " + name + " that an earlier build left; building it anew",
                    .blocker = std::nullopt});
  }
  return {};
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::attempt_outside(const PlannedStep& step, std::size_t index,
                                                                           int attempt, GivesWay gives_way,
                                                                           const OnProgress& progress,
                                                                           const std::stop_token& stop) {
  const auto refused = [&](SqlError error) { return std::unexpected(Refused{std::move(error), index, ""}); };
  if (auto clean = without_invalid_indexes(step, index, progress, stop); !clean) return clean;
  if (index < step.meanings.size()) {
    auto rest = db_->rest_of(step.meanings[index]);
    if (!rest) return refused(std::move(rest.error()));
    if (*rest) {
      tell(progress, {.kind = Progress::Kind::kNotice,
                      .text = "an earlier run was stopped in the middle of this statement; finishing it: " + **rest,
                      .blocker = std::nullopt});
      if (auto done = db_->run(**rest, waits_of(**rest, progress, stop)); !done)
        return refused(std::move(done.error()));
      return {};
    }
  }
  const Commits commits = commits_itself(step, index);
  const auto before = commits == Commits::kNever ? std::nullopt : db_->transactions_begun();
  auto done = run_statement(step, index, attempt, gives_way, progress, stop);
  if (done || commits == Commits::kNever || done.error().error.kind == SqlError::Kind::kLost) return done;
  if (done.error().error.words == kStopped) return done;
  const auto after = before ? db_->transactions_begun() : std::nullopt;
  // Its own, and that of the question.
  done.error().unfinished = before && after ? *after > *before + 2 : commits == Commits::kLikely;
  return done;
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::statements_outside(const RunInfo& run,
                                                                              const PlannedStep& step, std::size_t from,
                                                                              const OnProgress& progress,
                                                                              const std::stop_token& stop,
                                                                              std::size_t& finished) {
  bool own_transaction = false;  // the file has begun one itself: a statement of it cannot be tried again alone
  bool open = false;             // and it is not over
  finished = from;
  for (std::size_t i = 0; i < step.statements.size(); ++i) {
    if (i < from && !is_for_session(step, i)) continue;
    const auto refused = [&](SqlError error) { return std::unexpected(Refused{std::move(error), i, ""}); };
    const bool concurrently = builds_concurrently(step, i);
    Waiting waiting(options_, own_transaction ? std::vector<TableLock>{} : locks_outside(step, i));
    const Bracket bracket = bracket_of(step.statements[i].text);
    own_transaction = own_transaction || bracket != Bracket::kNone;
    const bool in_passing = !own_transaction && holds_others_up(waiting.locks);
    // What may not be run again is not cut short, either, as long as nobody waits behind it. Through a pooler that
    // cannot be seen.
    const bool patient = !own_transaction && options_.lock_timeout.count() > 0 &&
                         commits_itself(step, i) == Commits::kLikely && db_->why_no_step_lock().empty();
    const GivesWay gives_way = patient                                      ? GivesWay::kWhileItWaits
                               : !own_transaction && is_one_change(step, i) ? GivesWay::kToThoseBehind
                                                                            : GivesWay::kNever;
    for (int attempt = 1;; ++attempt) {
      auto done = wait_until_free(waiting, step, i, progress, stop);
      // A CONCURRENTLY takes a lock that blocks nobody's reads and writes, and then waits for everybody else's
      // transactions: with a lock timeout it would fail there, and leave an INVALID index behind. Two of them on one
      // table wait for each other, until the server breaks the deadlock.
      waiting.limit = concurrently ? Duration{0}
                      : patient    ? options_.lock_patience
                      : in_passing ? waiting.wait
                                   : options_.lock_timeout;
      const auto began = Steady::now();
      if (done) {
        if (auto limited = db_->prepare_outside(waiting.limit); !limited) return refused(limited.error());
        done = attempt_outside(step, i, attempt, gives_way, progress, stop);
      }
      if (done) break;
      if (patient && done.error().error.kind == SqlError::Kind::kGaveWay) {
        done.error().error = {SqlError::Kind::kLockTimeout,
                              "it waited for a lock, and others waited behind it for longer than --lock-timeout",
                              "55P03", 0};
      }
      if (done.error().unfinished) return done;
      if (patient) waiting.limit = std::clamp(since(began), Duration{1}, std::max(waiting.limit, Duration{1}));
      const bool again = may_come_again(done.error()) && !own_transaction && !leaves_unnamed_index(step, i);
      if (again && !out_of_patience(waiting) && wait_for_lock(done.error(), step, waiting, progress, stop)) continue;
      if (again && stop.stop_requested()) {
        done.error().error.kind = SqlError::Kind::kCancelled;
      } else if (again) {
        end_of_patience(done.error(), step, waiting);
      }
      return done;
    }
    open = bracket == Bracket::kOpens || (open && bracket != Bracket::kCloses);
    if (open || i < from) continue;
    finished = i + 1;
    // Whoever begins this step anew goes on behind what stands. Where the file has taken that right away, he is told
    // less.
    if (finished < step.statements.size()) {
      static_cast<void>(ledger_.write_reached(run, step.step.id, reached_statements(step, finished)));
    }
  }
  return {};
}

// Those of a statement alone, or of the transaction that it begins.
std::vector<TableLock> GuardedTarget::locks_outside(const PlannedStep& step, std::size_t index) {
  if (index >= step.statements.size() || builds_concurrently(step, index)) return {};
  std::size_t end = index + 1;
  if (bracket_of(step.statements[index].text) != Bracket::kNone) {
    while (end < step.statements.size() && bracket_of(step.statements[end].text) == Bracket::kNone) ++end;
  }
  return locks_of(step, index, end);
}

ApplyResult GuardedTarget::run_outside(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                                       bool fenced, const OnProgress& progress, const std::stop_token& stop) {
  const auto ours = [](SqlError error) {
    return std::unexpected(Refused{std::move(error), std::nullopt, "the history"});
  };
  // Nothing has begun while the first one waits: whatever happens then, it can be told that nothing was done.
  Waiting waiting(options_, locks_outside(step, 0));
  if (auto free = wait_until_free(waiting, step, 0, progress, stop); !free) {
    return result_of(free.error(), step, Left::kNothing);
  }
  const auto started = Steady::now();
  std::size_t from = 0;
  auto ended = in_transaction(
      run, step, fenced && !break_glass_ ? Guard::kClaimAndStepLock : Guard::kClaim, Left::kNothing,
      {"target_begun_before_commit", "target_begun_after_commit"}, progress, stop,
      [&](int) -> std::expected<Ended, Refused> {
        auto changed = check_history(step.step);
        if (!changed) return ours(changed.error());
        if (changed->has_value()) return std::move(*changed);
        if (auto made = db_->make_project_schemas(); !made) {
          return std::unexpected(Refused{made.error(), std::nullopt, "what must stand before the statements"});
        }
        auto before = ledger_.begun(step.step.id);
        if (!before) return ours(before.error());
        const bool same_way = *before && (*before)->direction == step.step.direction;
        from = same_way ? first_left(step, (*before)->reached) : 0;
        auto done = ledger_.write_begun(run, step.step);
        if (done && from > 0) done = ledger_.write_reached(run, step.step.id, (*before)->reached);
        if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
        if (!done) return ours(done.error());
        return Ended{};
      });
  if (ended) return std::move(*ended);
  if (from > 0) {
    tell(progress,
         {.kind = Progress::Kind::kNotice,
          .text = "goes on with statement " + std::to_string(from + 1) + " of " +
                  std::to_string(step.statements.size()) + ": what stands before it was done by an earlier run",
          .blocker = std::nullopt});
  }

  std::size_t finished = 0;
  auto done = statements_outside(run, step, from, progress, stop, finished);
  if (!done) {
    const SqlError& error = done.error().error;
    if (error.kind == SqlError::Kind::kLost) return result_of(done.error(), step, Left::kSome);
    db_->rollback();  // of a transaction that the file itself began
    // The mark stays as it is: the truth about a statement of which nobody knows how far it came.
    if (done.error().unfinished) return result_of(done.error(), step, Left::kNobodyKnows);
    const bool untouched = finished == 0 && error.kind == SqlError::Kind::kCancelled && error.words == kStopped;
    // A position, even that of the first statement, lets the next applier of this round resume a stopped step.
    const bool resumable = error.kind == SqlError::Kind::kCancelled && !leaves_unnamed_index(step, finished);
    const std::string reached = finished == 0 && !resumable ? "" : reached_statements(step, finished);
    // A mark that cannot be written is left as "begun": the next claimer then knows less, and says so.
    static_cast<void>(in_transaction(run, step, fenced ? Guard::kStepLock : Guard::kClaim, Left::kSome,
                                     {"target_mark_before_commit", "target_mark_after_commit"}, {}, {},
                                     [&](int) -> std::expected<Ended, Refused> {
                                       auto written = db_->reset_session();
                                       if (written && untouched) {
                                         written = ledger_.forget_begun(step.step.id);
                                       } else if (written) {
                                         written = ledger_.write_begun_ended(step.step.id, error.words);
                                         if (written) written = ledger_.write_reached(run, step.step.id, reached);
                                       }
                                       if (!written) return ours(written.error());
                                       return Ended{};
                                     }));
    return result_of(done.error(), step, untouched ? Left::kNothing : reached.empty() ? Left::kSome : Left::kGoesOn);
  }
  SYZYGY_KILL_POINT("target_outside_statements_done");

  const Duration took = since(started);
  ended = in_transaction(run, step, fenced ? Guard::kStepLock : Guard::kClaim, Left::kSome,
                         {"target_history_before_commit", "target_history_after_commit"}, progress, {},
                         [&](int) -> std::expected<Ended, Refused> {
                           auto written = write_end(run, step.step, options, took);
                           if (!written) return ours(written.error());
                           return Ended{};
                         });
  if (!ended) return Applied{took, options.last};
  if (auto* fenced_out = std::get_if<FencedOut>(&*ended)) fenced_out->after_effect = true;
  return std::move(*ended);
}

}  // namespace syzygy::migration
