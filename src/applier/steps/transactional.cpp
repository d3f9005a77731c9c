// transactional.cpp - a step that runs in one transaction: the fence check, its statements, its history row and the
// COMMIT reach the server together.
#include <algorithm>
#include <utility>

#include "applier/guarded_target.h"
#include "applier/statements.h"
#include "base/escaping.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kAnnouncementsMax = 200;  // per transaction: each costs the server a little time under the lock

}  // namespace

Sql<void> GuardedTarget::warn_of_hidden_rows(const Context& context, std::size_t index, const RunOptions& waits) {
  Visibility* visibility = db_->visibility();
  if (visibility == nullptr) return {};
  const auto tables = changed_tables(context.step, index);
  if (index > 0 && tables == changed_tables(context.step, index - 1)) return {};
  for (const std::string& table : tables) {
    auto done = visibility->warn_if_rows_hidden(
        table,
        shown(
            context.step.file + ":" + std::to_string(context.step.statements[index].place.line) +
            ": row-level security applies to " + table +
            ", so this statement skips the rows that its policies hide. To change all rows, use a role with BYPASSRLS"),
        waits);
    if (!done) return done;
  }
  return {};
}

Sql<void> GuardedTarget::submit_statements(const Context& context, std::size_t from, std::size_t end, Waiting& waiting,
                                           const RunOptions& waits) {
  const PlannedStep& step = context.step;
  const bool other_syntax = changes_syntax(step);
  const std::size_t every = (end - from) / kAnnouncementsMax + 1;
  for (std::size_t i = from; i < end; ++i) {
    if (step.step.atomic && sets_transaction(step, i) && i < prelude_end(step)) continue;
    const bool announce = i > from && (i - from) % every == 0 && does_work(step, i);
    auto done = warn_of_hidden_rows(context, i, waits);
    if (done) done = take_locks(waiting, step, i);
    if (done) done = db_->submit({step.statements[i].sql(), i, announce}, waits);
    // The server parses a whole message with the settings that it had when the message arrived.
    if (done && other_syntax && sets_syntax(step, i)) done = db_->send();
    if (done) continue;
    if (!done.error().origin) done.error().origin = Origin{Origin::Part::kMigration, i};
    return done;
  }
  return {};
}

ApplyResult GuardedTarget::apply_atomic(const Context& context) {
  const PlannedStep& step = context.step;
  for (std::size_t i = 0; i < step.statements.size(); ++i) {
    // A second check after the parser's: such a statement would end the fenced transaction, and the rest would run
    // unfenced.
    if (bracket_of(step.statements[i].text) == Bracket::kNone) continue;
    return result_of({{SqlError::Kind::kRefused,
                       "transaction control is not allowed in a transactional migration; remove the statement, or add "
                       "-- syzygy:no-transaction to the file",
                       "", 0},
                      i,
                      ""},
                     step, Left::kNothing);
  }
  Waiting waiting(options_, lock_request(step, 0, step.statements.size()));
  waiting.reconnects = !break_glass_;
  auto started = Steady::now();
  const Body body = [&](const RunOptions& waits) {
    started = Steady::now();
    auto done = require_pending(context);
    if (done) done = prepare_database(waits);
    if (done) done = db_->open_step();
    if (done) done = submit_statements(context, 0, step.statements.size(), waiting, waits);
    // Deferred triggers are the file's own work: they run with its role and search_path, which end before the COMMIT.
    if (done) done = db_->close_step(changes_session(step));
    if (done && changes_syntax(step)) {
      done = db_->reset_session();
      if (done) done = db_->send();
    }
    return done ? write_done(context.run, step.step, context.options.last, since(started), waits) : done;
  };
  auto ended = in_transaction(context,
                              {.points = {"target_step_before_commit", "target_step_after_commit"},
                               .waiting = &waiting,
                               .gives_way = YieldPolicy::kToBlockedSessions,
                               .announces = true,
                               .prelude = prelude_of(step)},
                              body);
  if (ended) return std::move(*ended);
  return Applied{since(started), context.options.last};
}

}  // namespace syzygy::migration
