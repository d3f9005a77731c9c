// backfill.cpp - a step that runs in batches: a user's statement (-- syzygy:backfill), or a backfill that `split`
// wrote.
//
// This file starts or resumes it under the fence, and records its end. The batches are in backfill/loop.h. Their
// outcome is never unknown, so no round has to be resolved: the next applier resumes at the cursor.
#include <utility>

#include "applier/backfill/key_cursor.h"
#include "applier/backfill/loop.h"
#include "applier/backfill/page_cursor.h"
#include "base/escaping.h"

namespace syzygy::migration {

class GuardedTarget::BackfillStep {
 public:
  BackfillStep(GuardedTarget& target, const Context& context, std::size_t index)
      : target_(target), db_(*target.db_), context_(context), step_(context.step), index_(index) {
    record_.step = step_.step;
    record_.name = step_.name;
    record_.round = context.run.round;
    record_.token = context.run.token;
    record_.statement = step_.statements[index].text;
    record_.incarnation = context.run.incarnation;
    record_.worker = context.run.who;
    record_.lease = target.options_.lease;
  }

  ApplyResult by_key() {
    Backfilling& backfilling = db_.backfilling();
    auto statement = read_batched(backfilling.dialect(), record_.statement);
    if (!statement) return refuse(statement.error());
    record_.table = statement->table_sql;
    if (auto ended = read_earlier()) return std::move(*ended);
    const BackfillStart start =
        earlier_ && !earlier_->key.empty()
            ? where_to_start(backfilling.dialect(), earlier_->for_planner(), step_.step, record_.statement)
            : BackfillStart::kFromStart;
    if (start == BackfillStart::kRefused) return fail(edited_backfill_text(step_.step.id, flags()));
    const bool from_start = start == BackfillStart::kFromStart;

    std::expected<KeyedTable, std::string> table;
    if (auto ended = patiently([&] { return inspect(*statement, from_start, table); })) return std::move(*ended);
    if (!table) return refuse(table.error());
    if (!from_start && !same_tokens(backfilling.dialect(), earlier_->table, record_.table)) {
      return refuse("it continues the backfill of another table, " + earlier_->table + ". Restore the table's name");
    }
    if (record_.last_key.empty() && !earlier_) return record_empty();
    if (auto ended = create_table()) return std::move(*ended);
    warn_of_triggers(table->triggers);

    record_.background = step_.backfill->background;
    if (record_.background) record_.incarnation = {};
    const auto mark = [&] { return target_.ledger_.write_keyed_backfill(step_.step, record_.background); };
    if (auto ended = begin(from_start, [] { return Sql<void>{}; }, mark)) return std::move(*ended);
    if (auto ended = patiently([&] { return reread(); })) return std::move(*ended);
    if (record_.background) {
      target_.kept_.reset();
      tell_state("queued as a background backfill of about " + std::to_string(record_.total) + " rows");
      return Applied{since(started_), context_.options.last};
    }
    const std::string what = batched_text(*statement);
    const auto cursor = key_cursor(db_, target_.backfills_, std::move(*statement), record_, *table,
                                   target_.options_.backfill.batch_rows);
    return run(*cursor, what);
  }

  ApplyResult by_pages(const Backfill& backfill) {
    record_.table = backfill.table;
    // These steps ran before the table of backfills existed, and must keep running for a role that cannot use it.
    Ended ended = read_earlier();
    if (!ended) ended = create_table();
    if (const auto* failed = ended ? std::get_if<StepFailed>(&*ended) : nullptr;
        failed != nullptr && failed->sql_state == kInsufficientPrivilege) {
      target_.warn_once(context_.progress, "syzygy backfill cannot show or pause this backfill: " + failed->words);
      recorded_ = false;
    } else if (ended) {
      return std::move(*ended);
    }

    PageCursor cursor(db_, target_.ledger_, context_.run, step_.step, backfill);
    SideEffects effects;
    const auto open = [&]() -> Sql<void> {
      if (auto opened = cursor.open(); !opened) return opened;
      auto seen = read_side_effects(db_, backfill);
      if (!seen) return std::unexpected(seen.error());
      effects = std::move(*seen);
      record_.done = cursor.page();
      record_.total = cursor.pages();
      return {};
    };
    if (auto stopped = begin(true, open, [&] { return cursor.write_start(); })) return std::move(*stopped);
    warn_of_triggers(effects.triggers);
    if (effects.rows_hidden) warn("skips the rows that row-level security hides from this role");

    ApplyResult result = run(cursor, "filling " + one_shown_line(backfill.table + ": " + backfill.set));
    if (auto* failed = std::get_if<StepFailed>(&result); failed != nullptr && !effects.bridge_removal.empty()) {
      failed->message +=
          "\nA helper column and its trigger remain on " + backfill.table + ". " + effects.bridge_removal;
    }
    return result;
  }

 private:
  using Work = std::function<Sql<void>()>;
  static constexpr std::string_view kInsufficientPrivilege = "42501";

  [[nodiscard]] const CommandFlags& flags() const { return target_.options_.command_flags; }

  // Runs reads outside a transaction, and repeats them after a lock timeout.
  Ended patiently(const Work& read) {
    Waiting waiting(target_.options_, {});
    // A new session would not hold the lock of a break-glass run.
    if (auto connected = target_.break_glass_ ? Result<void>{} : db_.connect(); !connected) {
      return Lost{connected.error()};
    }
    for (;;) {
      const auto began = Steady::now();
      auto done = read();
      if (done) return std::nullopt;
      Refused refused{std::move(done.error()), index_, ""};
      if (!target_.retries(context_, refused, waiting, since(began))) {
        return target_.result_of(refused, step_, earlier_ ? Left::kResumes : Left::kNothing);
      }
    }
  }

  // An operator's pause outlasts a restart. So do a cancellation and the wait for an edit, unless the statement has
  // been replaced.
  Ended read_earlier() {
    return patiently([&]() -> Sql<void> {
      const auto exists = target_.backfills_.exists();
      if (!exists) return std::unexpected(exists.error());
      table_exists_ = *exists;
      auto earlier = table_exists_ ? target_.backfills_.incomplete(step_.step.id) : std::nullopt;
      if (!earlier) return std::unexpected(earlier.error());
      earlier_ = std::move(*earlier);
      if (!earlier_) return {};
      record_.revision = earlier_->revision + 1;
      const bool same = same_tokens(db_.backfilling().dialect(), earlier_->statement, record_.statement);
      if ((earlier_->control == BackfillControl::kCancel || earlier_->edit_accepted) && !same) return {};
      record_.control = earlier_->control;
      record_.changed_by = earlier_->changed_by;
      record_.reason = earlier_->reason;
      return {};
    });
  }

  // Completes record_, unless `table` is an error afterwards. A backfill keeps its first key and settings.
  Sql<void> inspect(const BatchedStatement& statement, bool from_start, std::expected<KeyedTable, std::string>& table) {
    Backfilling& backfilling = db_.backfilling();
    auto settings = from_start ? backfilling.current_settings() : Sql<std::string>(earlier_->settings);
    if (!settings) return std::unexpected(settings.error());
    record_.settings = std::move(*settings);
    auto inspected =
        inspect_backfill(backfilling, record_.settings, statement, from_start ? step_.backfill->by : earlier_->key);
    if (!inspected) return std::unexpected(inspected.error());
    table = std::move(*inspected);
    if (!table) return {};
    record_.key = table->key;
    if (from_start) return measure_backfill(backfilling, statement, record_);
    record_.last_key = earlier_->last_key;
    return {};
  }

  // A worker may have moved the cursor until begin() replaced it.
  Sql<void> reread() {
    auto stored = target_.backfills_.incomplete(step_.step.id);
    if (!stored) return std::unexpected(stored.error());
    if (*stored && (*stored)->incarnation == record_.incarnation) {
      record_ = std::move(**stored);
    } else if (!record_.background) {
      return std::unexpected(SqlError{SqlError::Kind::kLost, "another process has taken over the backfill", "", 0});
    }
    return {};
  }

  Ended create_table() {
    if (table_exists_) return std::nullopt;
    Ended ended = target_.in_transaction(
        context_, {.points = {"target_begun_before_commit", "target_begun_after_commit"}, .flushes = false},
        [&](const RunOptions&) { return target_.backfills_.create(); });
    if (auto* failed = ended ? std::get_if<StepFailed>(&*ended) : nullptr;
        failed != nullptr && failed->sql_state == kInsufficientPrivilege) {
      const std::string table = db_.table("backfill");
      failed->message = step_.file + ": " + failed->words + "\nThe first backfill creates the table " + table +
                        ". Run it as a role that may, or let an administrator grant this role CREATE on the schema " +
                        table.substr(0, table.rfind('.')) + ".";
    }
    return ended;
  }

  // Writes the mark and the row. `open` runs before the old mark is replaced, and `mark` afterwards.
  Ended begin(bool from_start, const Work& open, const Work& mark) {
    BackfillTable& table = target_.backfills_;
    Ledger& ledger = target_.ledger_;
    const StepId& id = step_.step.id;
    const Body body = [&](const RunOptions& waits) {
      auto done = target_.require_pending(context_);
      if (done) done = target_.prepare_database(waits);
      if (done) done = open();
      if (done && recorded_) done = earlier_ ? table.require_revision(*earlier_) : db_.require(table.is_absent(id));
      if (done && earlier_ && from_start) done = db_.require(table.has_position(id, earlier_->position));
      if (done) done = ledger.write_backfill_begun(context_.run, step_.step);
      if (done) done = mark();
      if (done && recorded_) done = table.write_started(record_, from_start);
      if (!done || !record_.background) return done;
      target_.step_.proof = ledger.is_done(step_.step);
      done = ledger.write_schema(context_.run.who);
      return done && context_.options.last ? ledger.write_outcome(context_.run, Outcome::kSucceeded) : done;
    };
    return target_.in_transaction(context_,
                                  {.points = {"target_begun_before_commit", "target_begun_after_commit"},
                                   .left = Left::kResumes,
                                   .statement = index_},
                                  body);
  }

  ApplyResult record_empty() {
    const Body body = [&](const RunOptions& waits) {
      auto done = target_.require_pending(context_);
      if (done) done = target_.prepare_database(waits);
      return done ? target_.write_done(context_.run, step_.step, context_.options.last, since(started_), waits) : done;
    };
    auto ended =
        target_.in_transaction(context_, {.points = {"target_step_before_commit", "target_step_after_commit"}}, body);
    if (ended) return std::move(*ended);
    report(context_.progress, Progress::Kind::kNotice, "the table is empty, so the backfill is complete");
    return Applied{since(started_), context_.options.last};
  }

  ApplyResult run(BackfillCursor& cursor, std::string what) {
    BackfillLoop loop(target_, context_, record_, cursor,
                      {.index = index_, .what = std::move(what), .recorded = recorded_});
    BackfillLoop::Ending ending = loop.run();
    if (auto* result = std::get_if<ApplyResult>(&ending)) return std::move(*result);
    if (std::get<BackfillEnd>(ending) == BackfillEnd::kCancelled) {
      return fail(
          "the backfill was cancelled by " + record_.changed_by + " (" + record_.reason +
          "), and is not applied. The rows that it changed stay changed. Remove the file, replace its statement, "
          "or continue it: run " +
          suggest(suggested::kBackfillResume, flags(), {step_.step.id.value}) + ", then rerun this command.");
    }
    ApplyResult result = target_.record_applied(context_, Guard::kClaim, Left::kResumes, since(started_));
    record_.complete = std::holds_alternative<Applied>(result);
    record_.incarnation = {};
    tell_state("");
    return result;
  }

  void tell_state(std::string line) const {
    tell(context_.progress,
         {.kind = Progress::Kind::kBackfill, .text = std::move(line), .blocker = std::nullopt, .backfill = &record_});
  }
  void warn(const std::string& text) const {
    report(context_.progress, Progress::Kind::kNotice, shown("warning: the backfill of " + record_.table + " " + text));
  }
  void warn_of_triggers(const std::string& triggers) const {
    if (!triggers.empty()) warn("fires these triggers for every row: " + triggers);
  }

  [[nodiscard]] StepFailed fail(const std::string& words) const {
    StepFailed failed;
    failed.file = step_.file;
    failed.line = step_.statements[index_].place.line;
    failed.statement = record_.statement;
    failed.words = words;
    failed.nothing_left = !earlier_ && record_.position.empty();
    failed.message = step_.file + ":" + std::to_string(failed.line) + ": " + words;
    return failed;
  }
  [[nodiscard]] StepFailed refuse(const std::string& why) const {
    return fail("this statement cannot run as a backfill: " + why + ". This run has changed no row.");
  }

  GuardedTarget& target_;
  Driver& db_;
  const Context& context_;
  const PlannedStep& step_;
  const std::size_t index_;
  const Steady::time_point started_ = Steady::now();
  BackfillRecord record_;
  std::optional<BackfillRecord> earlier_;  // of an incomplete run of this step
  bool table_exists_ = false;
  bool recorded_ = true;
};

ApplyResult GuardedTarget::apply_keyed_backfill(const Context& context) {
  return BackfillStep(*this, context, 0).by_key();
}

ApplyResult GuardedTarget::apply_paged_backfill(const Context& context, std::size_t index, const Backfill& backfill) {
  return BackfillStep(*this, context, index).by_pages(backfill);
}

}  // namespace syzygy::migration
