// apply.cpp - running steps under the fence, and finding out what became of one whose connection was lost.
//
// An atomic step is one transaction: lock the fence row where the claim is ours, look at the history, run the
// statements one by one, write the history, commit. Others are in outside.cpp.
#include <algorithm>
#include <array>
#include <utility>

#include "applier/guarded_target.h"
#include "applier/repeat.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "history/foreign.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kShownBytesMax = 160;  // of a statement, in messages

std::string words_of(Left left, const std::string& step) {
  switch (left) {
    case Left::kNothing:
      return "Nothing of this step is left in the database: its transaction was rolled back. Mend the cause and run "
             "the same command again.";
    case Left::kSome:
      return "What ran of this step before stays in the database, for no transaction held all of it. Look at it, undo "
             "or finish it by hand where needed, mend the cause, and run the same command again.";
    case Left::kGoesOn:
      return "What ran of this step before stays in the database, and the next run goes on behind it: mend the cause "
             "and run the same command again.";
    case Left::kNobodyKnows:
      break;
  }
  return "This statement commits as it goes. A part of it stays in the database, and nobody knows how much, so that it "
         "is not run again by itself. Look at the database, then run syzygy resolve; without a daemon, syzygy history "
         "adopt --at " +
         step + " if it is done, or syzygy history repair " + step + " if it may run again.";
}

bool sets_the_session(const PlannedStep& step) {
  return std::ranges::any_of(step.meanings, [](const Meaning& meaning) {
    return std::ranges::find(meaning.actions, ActionKind::kSession, &Action::kind) != meaning.actions.end();
  });
}

// For a migration that names the history table of its own tool, in a database that the tool never saw.
std::string how_to_make_history_table(const SqlError& error) {
  struct Table {
    std::string_view tool, name, rest;
  };
  static constexpr std::array kTables = {
      Table{"Diesel", "__diesel_schema_migrations",
            "(version varchar(50) PRIMARY KEY, run_on timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP)"},
      Table{"dbmate", "schema_migrations", "(version varchar PRIMARY KEY)"},
      Table{"golang-migrate", "schema_migrations", "(version bigint PRIMARY KEY, dirty boolean NOT NULL)"},
      Table{"sql-migrate", "gorp_migrations", "(id text PRIMARY KEY, applied_at timestamptz)"},
      Table{"node-pg-migrate", "pgmigrations",
            "(id serial PRIMARY KEY, name varchar(255) NOT NULL, run_on timestamp NOT NULL)"},
      Table{"goose", "goose_db_version",
            "(id serial PRIMARY KEY, version_id bigint NOT NULL, is_applied boolean NOT NULL, tstamp timestamp DEFAULT "
            "now())"},
      Table{"tern", "schema_version", "AS SELECT 0 AS version"}};
  std::string advice;
  if (error.state != "42P01") return advice;
  for (const auto& [tool, name, rest] : kTables) {
    const std::size_t at = error.words.find(name);
    if (at == std::string::npos || (at > 0 && error.words[at - 1] == '_')) continue;
    advice.append(advice.empty() ? "" : "\n").append(tool);
    advice.append(
        " makes this table before the first migration. Make it, and run the same command again: CREATE TABLE ");
    advice.append(name).append(" ").append(rest).append(";");
  }
  return advice;
}

}  // namespace

std::string one_shown_line(std::string_view statement) {
  std::string line;
  for (const char c : statement) {
    const bool space = c == ' ' || c == '\n' || c == '\t' || c == '\r' || c == '\f' || c == '\v';
    if (space && (line.empty() || line.back() == ' ')) continue;
    line += space ? ' ' : c;
  }
  if (line.size() <= kShownBytesMax) return line;
  std::size_t cut = kShownBytesMax;
  while (cut > 0 && (static_cast<unsigned char>(line[cut]) & 0xC0u) == 0x80u) --cut;  // never inside a character
  return line.substr(0, cut) + "…";
}

ApplyResult GuardedTarget::result_of(const Refused& refused, const PlannedStep& step, Left left) {
  if (refused.committed && left == Left::kNothing) left = Left::kSome;
  const bool nothing_left = left == Left::kNothing;
  const SqlError& error = refused.error;
  if (error.kind == SqlError::Kind::kLost) {
    db_->disconnect();
    return Lost{to_error(error, *db_, "finish step " + step.step.id.value)};
  }
  if (error.kind == SqlError::Kind::kCancelled) {
    db_->disconnect();
    return Cancelled{nothing_left};
  }
  StepFailed failed;
  failed.file = step.file;
  failed.words = error.words;
  failed.sql_state = error.state;
  failed.nothing_left = nothing_left;
  failed.unfinished = left == Left::kNobodyKnows;
  // The database's own sentence first: it is what people look for, and know.
  failed.message = step.file;
  std::string advice;
  if (refused.statement.has_value()) {
    const Statement& statement = step.statements[*refused.statement];
    failed.line = statement.place.line + (error.line == 0 ? 0 : error.line - 1);
    failed.statement = statement.text;
    failed.message += ":" + std::to_string(failed.line) + ": " + error.words + "\n" + describe() +
                      " refuses this statement of step " + step.step.id.value + ": " + one_shown_line(failed.statement);
    if (*refused.statement < step.meanings.size()) {
      advice = db_->advice(error, step.meanings[*refused.statement], step.step.atomic);
    }
    if (std::string how = how_to_make_history_table(error); !how.empty()) advice = std::move(how);
  } else {
    failed.message +=
        ": " + error.words + "\n" + describe() + " refuses " + refused.what + " of step " + step.step.id.value;
    advice = db_->advice(error);
  }
  if (!advice.empty()) failed.message += "\n" + advice;
  failed.message += "\n" + words_of(left, step.step.id.value);
  return failed;
}

std::expected<GuardedTarget::Ended, GuardedTarget::Refused> GuardedTarget::one_attempt(
    const RunInfo& run, Guard guard, [[maybe_unused]] const CommitPoints& points, int attempt,
    const Driver::RunOptions& waits, const Body& body) {
  const auto ours = [](SqlError error, std::string what) {
    return std::unexpected(Refused{std::move(error), std::nullopt, std::move(what)});
  };
  db_->present(options_.application, run.grant());
  auto begun = db_->begin_write();
  if (!begun && begun.error().kind == SqlError::Kind::kLost && !break_glass_ && guard == Guard::kClaim) {
    // The session died while it was idle; nothing of this attempt has been sent on it.
    db_->disconnect();
    if (auto again = db_->connect(); !again) {
      return ours({SqlError::Kind::kLost, again.error().message, "", 0}, "the begin");
    }
    begun = db_->begin_write();
  }
  if (!begun) return ours(begun.error(), "the begin");
  if (guard != Guard::kStepLock) {
    auto fence = ledger_.lock_fence(false);
    if (!fence) return ours(fence.error(), "the fence");
    if (!fence->has_value()) return Ended{Changed{"the fence row is gone: the tables that Syzygy keeps were removed"}};
    const ClaimRow& claim = (*fence)->claim;
    if (claim.token != run.token || claim.incarnation != run.incarnation) return Ended{FencedOut{claim.token, false}};
  }
  auto ended = body(attempt);
  if (!ended || ended->has_value()) return ended;
  SYZYGY_KILL_POINT(points.before);
  if (auto done = db_->commit(waits, true); !done) return ours(done.error(), "the COMMIT");
  SYZYGY_KILL_POINT(points.after);
  return Ended{};
}

GuardedTarget::Ended GuardedTarget::in_transaction(const RunInfo& run, const PlannedStep& step, Guard guard, Left left,
                                                   const CommitPoints& points, const OnProgress& progress,
                                                   const std::stop_token& stop, const Body& body, Waiting* looked) {
  Waiting blind(options_, {});
  Waiting& waiting = looked == nullptr ? blind : *looked;
  for (int attempt = 1;; ++attempt) {
    if (stop.stop_requested()) return Cancelled{left == Left::kNothing};
    if (!db_->connected() && (break_glass_ || guard != Guard::kClaim)) {
      return Lost{{ErrorCode::kUnavailable,
                   "DATABASE_UNREACHABLE",
                   describe() + ": the connection was lost, and the lock that it held with it",
                   {},
                   std::nullopt}};
    }
    if (auto connected = db_->connect(); !connected) return Lost{connected.error()};
    if (auto free = wait_until_free(waiting, step, 0, progress, stop); !free) {
      return result_of(free.error(), step, left);
    }
    waiting.limit = options_.lock_timeout;
    waiting.own_limit = false;
    auto ended = one_attempt(run, guard, points, attempt, waits_of("COMMIT", progress, stop), body);
    if (ended && !ended->has_value()) return std::nullopt;
    db_->rollback();
    if (ended) return std::move(*ended);
    if (!may_come_again(ended.error())) return result_of(ended.error(), step, left);
    if (wait_for_lock(ended.error(), step, waiting, progress, stop)) continue;
    if (stop.stop_requested()) {
      db_->disconnect();
      return Cancelled{left == Left::kNothing};
    }
    end_of_patience(ended.error(), step, waiting);
    return result_of(ended.error(), step, left);
  }
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::run_statement(const PlannedStep& step, std::size_t index,
                                                                         int attempt, GivesWay gives_way,
                                                                         const OnProgress& progress,
                                                                         const std::stop_token& stop) {
  const Statement& statement = step.statements[index];
  const auto refused = [&](SqlError error) { return std::unexpected(Refused{std::move(error), index, ""}); };
  if (stop.stop_requested()) return refused({SqlError::Kind::kCancelled, kStopped, "", 0});
  tell(progress, {.kind = Progress::Kind::kStatement,
                  .text = one_shown_line(statement.text),
                  .index = static_cast<int>(index) + 1,
                  .total = static_cast<int>(step.statements.size()),
                  .attempt = attempt,
                  .blocker = std::nullopt});
  Driver::RunOptions waits = waits_of(one_shown_line(statement.text), progress, stop);
  look_beside(waits, one_shown_line(statement.text), gives_way, progress);
  if (auto done = db_->run(statement.text, waits); !done) return refused(done.error());
  return {};
}

Driver::RunOptions GuardedTarget::waits_of(const std::string& what, const OnProgress& progress,
                                           const std::stop_token& stop) {
  Driver::RunOptions waits;
  waits.stop = stop;
  waits.on_notice = [&progress](const std::string& words) {
    tell(progress, {.kind = Progress::Kind::kNotice, .text = words, .blocker = std::nullopt});
  };
  waits.on_waiting = [this, what, &progress](Duration waited, bool answers) {
    const std::string time = std::to_string(waited.count() / 1'000) + " s";
    tell(progress,
         {.kind = Progress::Kind::kWaiting,
          .text = answers ? "still running, for " + time + ": " + what
                          : describe() + " has not answered for " + time +
                                ", and takes no new connection either (it is frozen, overloaded or cut off); " +
                                "still waiting for: " + what,
          .blocker = std::nullopt});
  };
  return waits;
}

Sql<GuardedTarget::Ended> GuardedTarget::check_history(const Step& step) {
  auto applied = ledger_.is_applied(step.id);
  if (!applied) return std::unexpected(applied.error());
  if (*applied != (step.direction == Direction::kDown)) {
    return Ended{Changed{step.direction == Direction::kUp
                             ? "step " + step.id.value + " is in the history already"
                             : "step " + step.id.value + " is not in the history: there is nothing to revert"}};
  }
  auto mark = ledger_.begun(step.id);
  if (!mark) return std::unexpected(mark.error());
  if (!*mark || !(*mark)->ended.empty()) return Ended{};
  return Ended{Changed{left_unfinished(**mark)}};
}

Sql<std::string> GuardedTarget::ready_to_write(const Step& step) {
  if (auto gone = ledger_.forget_begun(step.id); !gone) return std::unexpected(gone.error());
  auto fence = ledger_.fence();
  if (!fence) return std::unexpected(fence.error());
  return fence->has_value() ? (*fence)->kept_table : "";
}

Sql<void> GuardedTarget::keep_foreign(const RunInfo& run, const Step& step, const std::string& kept_in, Duration took) {
  const auto kept = kept_table(kept_in);
  if (!kept) return {};
  auto there = db_->has_table(kept->table);
  if (!there) return std::unexpected(there.error());
  if (!*there) return {};  // the other tool was given up, and its table dropped: nothing to keep
  auto applied = ledger_.applied_ids();
  if (!applied) return std::unexpected(applied.error());
  auto done = keep(*db_, *kept, step, run.directory, *applied, took, run.who);
  if (!done &&
      done.error().state == "P0001") {  // raised by a trigger: some projects let nobody but themselves write there
    done.error().words += "\nSyzygy writes into " + kept->tool + "'s " + kept->table +
                          ", too, what it has applied, and a trigger forbids it. Let it: ALTER TABLE " + kept->table +
                          " DISABLE TRIGGER USER;";
  }
  return done;
}

Sql<void> GuardedTarget::write_done(const RunInfo& run, const Step& step, const ApplyOptions& options,
                                    const std::string& kept, Duration took) {
  auto done = ledger_.write_history(run, step, took);
  if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
  if (done && options.last) done = ledger_.write_outcome(run, Outcome::kSucceeded);
  if (done) done = keep_foreign(run, step, kept, took);
  return done;
}

Sql<void> GuardedTarget::write_end(const RunInfo& run, const Step& step, const ApplyOptions& options, Duration took) {
  auto done = db_->reset_session();
  if (!done) return done;
  auto kept = ready_to_write(step);
  if (!kept) return std::unexpected(kept.error());
  return write_done(run, step, options, *kept, took);
}

ApplyResult GuardedTarget::apply_step(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                                      const OnProgress& progress, std::stop_token stop) {
  if (!step.step.atomic && db_->locks_queue()) {
    std::vector<std::size_t> work;  // the statements that are not settings
    bool only_timeouts = true;      // of those that are: a backfill sets its own, and can apply no others
    for (std::size_t i = 0; i < step.statements.size(); ++i) {
      if (!is_setting(step, i)) {
        work.push_back(i);
      } else if (!step.meanings[i].actions.back().note.ends_with("_timeout")) {
        only_timeouts = false;
      }
    }
    const std::string_view only = work.size() == 1 ? step.statements[work.front()].text : std::string_view();
    if (const auto backfill = only_timeouts ? read_backfill(only) : std::nullopt) {
      return apply_backfill(run, step, work.front(), *backfill, options, progress, stop);
    }
    if (const auto validation = read_validation(only)) {
      return apply_validation({run, step, work.front(), progress, stop}, *validation, options);
    }
  }
  return apply_with_verified_swaps(run, step, options, progress, stop);
}

ApplyResult GuardedTarget::apply_atomic(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                                        const OnProgress& progress, const std::stop_token& stop) {
  for (std::size_t i = 0; i < step.statements.size(); ++i) {
    // A second look after the parser's: such a statement would end the transaction that guards it, and let the rest
    // through.
    if (bracket_of(step.statements[i].text) == Bracket::kNone) continue;
    return result_of({{SqlError::Kind::kRefused,
                       "transaction control in a step that is to run in one transaction (it would end the transaction "
                       "that guards it); take it out, or write -- syzygy:no-transaction into the file",
                       "", 0},
                      i,
                      ""},
                     step, Left::kNothing);
  }
  Duration took{0};
  Waiting waiting(options_, locks_of(step, 0, step.statements.size()));
  waiting.reconnects = !break_glass_;
  const Body body = [&](int attempt) -> std::expected<Ended, Refused> {
    const auto ours = [](SqlError error) {
      return std::unexpected(Refused{std::move(error), std::nullopt, "the history"});
    };
    const auto started = Steady::now();
    auto changed = check_history(step.step);
    if (!changed) return ours(changed.error());
    if (changed->has_value()) return std::move(*changed);
    if (auto made = db_->make_project_schemas(); !made) {
      return std::unexpected(Refused{made.error(), std::nullopt, "what must stand before the statements"});
    }
    // While the tables are locked, others wait for each word that we write: what can stand before, does.
    auto kept = ready_to_write(step.step);
    if (!kept) return ours(kept.error());
    auto before = db_->transaction_mark();
    if (!before) return ours(before.error());
    for (std::size_t i = 0; i < step.statements.size(); ++i) {
      auto done = limit_wait(waiting, step, i, since(started));
      if (done) done = run_statement(step, i, attempt, GivesWay::kToThoseBehind, progress, stop);
      if (!done) return std::unexpected(done.error());
    }
    if (db_->locks_queue() && sets_the_session(step)) {
      // Deferred triggers are the file's own work: they run with its role and search_path, which end before the COMMIT.
      if (auto done = db_->run("set constraints all immediate", waits_of("COMMIT", progress, stop)); !done) {
        return std::unexpected(Refused{done.error(), std::nullopt, "the COMMIT"});
      }
    }
    auto after = db_->transaction_mark();
    if (!after) return ours(after.error());
    if (*before != *after) {
      return std::unexpected(
          Refused{{SqlError::Kind::kRefused, "the step's statements ended the transaction that guards them", "", 0},
                  std::nullopt,
                  "the end",
                  true});
    }
    if (auto reset = db_->reset_session(); !reset) return ours(reset.error());
    took = since(started);
    if (auto done = write_done(run, step.step, options, *kept, took); !done) return ours(done.error());
    if (stop.stop_requested()) return ours({SqlError::Kind::kCancelled, "stopped", "", 0});
    return Ended{};
  };
  auto ended =
      in_transaction(run, step, Guard::kClaim, Left::kNothing,
                     {"target_step_before_commit", "target_step_after_commit"}, progress, stop, body, &waiting);
  if (ended) return std::move(*ended);
  return Applied{took, options.last};
}

SettleResult GuardedTarget::settle(const RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                                   std::stop_token stop) {
  const Deadline deadline(wait_max);
  Backoff backoff(options_.retry_delay_min, options_.retry_delay_max);

  // One look: the truth, or who is in the way.
  const auto look = [&]() -> Sql<std::variant<Settled, NotGiven>> {
    const bool locks = db_->why_no_step_lock().empty();
    if (break_glass_) {
      auto held = db_->try_step_lock(StepLock::kExclusive);
      if (!held) return std::unexpected(held.error());
      if (!*held) {
        auto holder = db_->step_lock_holder();
        if (!holder) return std::unexpected(holder.error());
        return NotGiven{std::move(*holder)};
      }
    }
    auto taken = take_row();
    if (!taken) return std::unexpected(taken.error());
    if (auto* blocked = std::get_if<NotGiven>(&*taken)) return std::move(*blocked);
    if (!step.atomic && locks && !break_glass_) {
      auto free = db_->step_lock_free(StepLock::kExclusive);
      if (!free || !*free) {
        db_->rollback();
        if (!free) return std::unexpected(free.error());
        auto holder = db_->step_lock_holder();
        if (!holder) return std::unexpected(holder.error());
        return NotGiven{std::move(*holder)};
      }
    }
    auto snap = read_snapshot(run.round);
    db_->rollback();
    if (!snap) return std::unexpected(snap.error());
    if (auto stands = db_->make_durable({}); !stands) return std::unexpected(stands.error());
    Settled settled;
    const bool in_history =
        std::ranges::any_of(snap->applied, [&](const AppliedRow& row) { return same_id(row.step.id, step.id); });
    const bool begun = std::ranges::any_of(snap->begun, [&](const BegunStep& one) {
      return same_id(one.id, step.id) && one.round == run.round && one.ended.empty();
    });
    if (snap->claim.token != run.token || snap->claim.incarnation != run.incarnation) {
      settled.what = Settled::What::kFencedOut;
    } else if (in_history == (step.direction == Direction::kUp)) {
      settled.what = Settled::What::kApplied;
    } else {
      settled.what = begun ? Settled::What::kBegun : Settled::What::kNotApplied;
    }
    settled.snapshot = std::move(*snap);
    return settled;
  };

  for (;;) {
    if (stop.stop_requested()) return SettleCancelled{};
    auto connected = db_->connect();
    std::optional<Error> trouble;
    if (!connected) {
      trouble = connected.error();
      tell(progress, {.kind = Progress::Kind::kReconnecting, .text = trouble->message, .blocker = std::nullopt});
    } else {
      auto seen = look();
      if (!seen) {
        db_->rollback();
        trouble = to_error(seen.error(), *db_, "find out what became of step " + step.id.value);
        if (seen.error().kind != SqlError::Kind::kLost && seen.error().kind != SqlError::Kind::kLockTimeout) {
          return *trouble;
        }
        tell(progress, {.kind = Progress::Kind::kReconnecting, .text = trouble->message, .blocker = std::nullopt});
      } else if (auto* settled = std::get_if<Settled>(&*seen)) {
        return std::move(*settled);
      } else {
        const auto& blocker = std::get<NotGiven>(*seen).blocker;
        const std::string by = blocker ? blocker->session : "a session that cannot be seen";
        tell(progress, {.kind = Progress::Kind::kBlocked,
                        .text = "waiting for the old session to end: " + by,
                        .blocker = blocker});
        if (deadline.over()) {
          return Error{ErrorCode::kUnavailable,
                       "OLD_SESSION_RUNS",
                       describe() + ": the session whose connection was lost is still running: " + by +
                           ". End it (select pg_terminate_backend(pid)), or wait, and try again.",
                       {},
                       std::nullopt};
        }
      }
    }
    if (trouble && deadline.over()) return *trouble;
    const Duration delay = trouble ? backoff.next() : options_.poll_interval;
    if (!pause(std::min(delay, deadline.left() + Duration{1}), stop)) return SettleCancelled{};
  }
}

}  // namespace syzygy::migration
