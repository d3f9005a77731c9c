#include "db/postgres/counting.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "db/postgres/reading.h"
#include "db/postgres/transactions.h"
#include "db/quote.h"
#include "db/shared_sql.h"

namespace syzygy::db {
namespace {

using Statements = PostgresCounting::Statements;

constexpr int kFirstVersionWithForcedFlush = 15;

Statements followed_by(Statements first, Statements second) {
  std::ranges::move(second, std::back_inserter(first));
  return first;
}

// PL/pgSQL for as_reading(), which puts the query's value into `reading`. Planning it after every batch would slow a
// backfill by a quarter, so the session prepares it at its first use, and again after a migration's DEALLOCATE ALL.
// A pooler's session serves other clients, and is left as it was.
std::string assign_reading(const PostgresTransactions& db, const std::string& query) {
  if (db.pooled()) return "reading := (" + query + ");";
  const std::string name = fmt::format("syzygy_reading_{:x}", std::hash<std::string>{}(query));
  return fmt::format(
      "begin execute 'execute {}' into reading; "
      "exception when invalid_sql_statement_name then execute {} into reading; end;",
      name, quoted_literal(fmt::format("prepare {0} as {1}; execute {0}", name, query)));
}

// PL/pgSQL for as_reading(), which sends {"NAME": RESULT, "took": MICROSECONDS}. The server sends an INFO whatever
// client_min_messages is.
std::string raise_reading(const PostgresTransactions& db, std::string_view name, const std::string& query) {
  const std::string timed = fmt::format(
      R"(select pg_catalog.concat('{{"{0}":', ({1}), ',"took":', {2} - started, '}}') from (select {2}) clock (started))",
      name, query, shared_sql("server clock"));
  return assign_reading(db, timed) + fmt::format("raise info sqlstate '{}' using message = reading;", kStateReading);
}

// The migration may have set a timeout that is shorter than the reading.
Statements in_own_transaction(Statements statements) {
  statements.insert(statements.begin(), {"begin isolation level read committed", "set local statement_timeout = 0"});
  statements.emplace_back("commit");
  return statements;
}

const std::string& counters_query() {
  static const std::string kQuery = expanded_sql("row counters");
  return kQuery;
}

RowCounts counters_of(const migration::JsonValue& table) {
  return {reading::number(reading::element(table, 2)), reading::number(reading::element(table, 3)),
          reading::number(reading::element(table, 4))};
}

}  // namespace

void PostgresCounting::on_connected(bool has_plpgsql, bool has_many_tables) {
  on_rollback();
  forget_baseline();
  has_plpgsql_ = has_plpgsql;
  has_many_tables_ = has_many_tables;
  is_unused_ = resets_counters();  // otherwise a reused session may still have counts
}

void PostgresCounting::start() {
  is_started_ = true;
  counted_ = {};
  lock_log_ = {};
}

Counted PostgresCounting::stop() {
  is_started_ = false;
  // The skipped step's transaction does not belong to the range of the next step.
  if (std::exchange(is_skipping_, false) && baseline_) ++baseline_->next_transaction;
  counted_.locks = lock_log_.locks();
  return std::exchange(counted_, {});
}

bool PostgresCounting::may_have_rolled_back(TransactionRange transactions, bool can_roll_back) {
  const auto aborted = db_.query(shared_sql("has aborted transactions"),
                                 {std::to_string(transactions.first), std::to_string(transactions.end)});
  if (!aborted) return can_roll_back;
  if (aborted->front()[0] != "t") return false;
  if (can_roll_back) return true;
  const auto routine = db_.query(shared_sql("a routine can roll back"), {});
  return routine && routine->front()[0] == "t";
}

// BEGIN adopts the statement's implicit transaction, so that the COMMIT ends it before the reading.
Sql<void> PostgresCounting::run_counted(std::string_view statement, const RunOptions& options) {
  forget_baseline();
  phase_ = Phase::kOpen;
  Statements work = in_own_transaction(as_reading(raise_reading(db_, "before", counters_query())));
  work.emplace_back(statement);
  work = followed_by(std::move(work), lock_reading());
  work.insert(work.end(), {"begin", "commit"});
  return db_.run_pipeline(std::move(work), closing(false), options);
}

void PostgresCounting::note_transaction_end() { db_.defer_readings(closing(false)); }

void PostgresCounting::begin_rehearsal() {
  is_rehearsal_ = true;
  db_.withhold_messages();
}

void PostgresCounting::note_locks() { db_.defer_readings(lock_reading()); }

// ---- the readings

Statements PostgresCounting::before_message(bool has_begun) {
  if (!is_started_ && !is_skipping_) forget_baseline();
  if (!is_started_ || phase_ != Phase::kIdle) return {};
  phase_ = Phase::kOpen;
  reading_time_ = {};
  if (baseline_) return {};
  const std::string tables = std::exchange(is_unused_, false) ? " and false" : "";
  Statements before = followed_by(as_reading(raise_reading(db_, "before", counters_query() + tables)), lock_reading());
  return has_begun ? before : in_own_transaction(std::move(before));
}

Statements PostgresCounting::before_commit() const {
  if (phase_ != Phase::kOpen || !has_many_tables_) return lock_reading();
  return followed_by(as_reading(assign_reading(db_, shared_sql("note written tables"))), lock_reading());
}

Statements PostgresCounting::closing(bool only_written) {
  if (phase_ != Phase::kOpen) return {};
  phase_ = Phase::kClosing;
  std::string query = counters_query();
  if (only_written) {
    query = fmt::format(
        "select case when written is null then ({0}) else ({0} and c.oid = any (written)) end "
        "from ({1} offset 0) taken (written)",
        query, shared_sql("take written tables"));
  }
  if (resets_counters()) query = fmt::format("select ({}) from ({}) flushed", query, shared_sql("flush counters"));
  return followed_by(lock_reading(), as_reading(raise_reading(db_, "after", query)));
}

Statements PostgresCounting::lock_reading() const {
  if (!is_rehearsal_ || !is_started_) return {};
  return as_reading(raise_reading(db_, "locks", with_literals({expanded_sql("blocking locks"), {"true"}})));
}

Statements PostgresCounting::as_reading(const std::string& body) const {
  if (!has_plpgsql_) return {};
  return {as_do_block("declare reading text; begin " + body + " exception when others then null; end")};
}

// That saves the next transaction its first reading, unless a pooler gives it another session.
bool PostgresCounting::resets_counters() const {
  return db_.connected() && !db_.pooled() && db_.server_version() >= kFirstVersionWithForcedFlush;
}

// ---- their results

void PostgresCounting::on_reply(const std::vector<std::string>& readings, const Sql<void>& result) {
  for (const std::string& text : readings) {
    const migration::JsonTree tree = reading::parse(text);
    if (const auto* locks = tree.root().find("locks")) {
      lock_log_.add(*locks);
      continue;
    }
    reading_time_ += std::chrono::microseconds(reading::number(reading::member(tree.root(), "took")));
    if (const auto* before = tree.root().find("before")) take_baseline(*before);
    if (const auto* after = tree.root().find("after")) take_result(*after);
  }
  if (result && db_.in_transaction() && phase_ != Phase::kClosing) return;
  // The transaction is over. Unless take_result() has counted it, it is either rolled back or unknown.
  const bool may_have_committed = result || (result.error().kind == SqlError::Kind::kLost && phase_ == Phase::kClosing);
  if (phase_ != Phase::kIdle && may_have_committed) note_uncounted();
  on_rollback();
}

void PostgresCounting::on_rollback() {
  if (std::exchange(phase_, Phase::kIdle) != Phase::kIdle) forget_baseline();
  lock_log_.release_all();
}

void PostgresCounting::take_baseline(const migration::JsonValue& counters) {
  baseline_ = Baseline{.tables = {}, .next_transaction = reading::number(reading::member(counters, "xid"))};
  for (const migration::JsonValue& table : reading::member(counters, "tables"))
    baseline_->tables[reading::number(reading::element(table, 0))] = counters_of(table);
}

void PostgresCounting::take_result(const migration::JsonValue& counters) {
  has_many_tables_ = reading::member(counters, "large").is_true();
  if (!baseline_ || !reading::member(counters, "tracked").is_true()) return;
  for (const migration::JsonValue& table : reading::member(counters, "tables")) {
    const RowCounts written = counters_of(table).since(baseline_->tables[reading::number(reading::element(table, 0))]);
    if (written.any()) counted_.tables[std::string(reading::element(table, 1).text())].add(written);
  }
  TransactionRange& range = counted_.transactions;
  if (range.first == 0) range.first = baseline_->next_transaction;
  range.end = reading::number(reading::member(counters, "xid"));
  phase_ = Phase::kIdle;
  forget_baseline();
  // After COMMIT AND CHAIN, the session is not idle, and keeps its counters.
  if (resets_counters() && !db_.in_transaction()) baseline_ = Baseline{.tables = {}, .next_transaction = range.end};
}

}  // namespace syzygy::db
