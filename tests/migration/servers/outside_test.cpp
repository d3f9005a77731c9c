// outside_test.cpp - steps outside a transaction on PostgreSQL: nothing of them is applied twice, whatever a statement
// leaves when it fails in the middle; and backfills go on where they stood.
#include <atomic>
#include <string>
#include <thread>

#include "applier/compare.h"
#include "migration/sql/generated/backfill.h"
#include "tests/migration/servers/suite.h"
#include "tests/support/postgres.h"

namespace syzygy::applier {
namespace {

using test::PostgresServer;
using Said = Progress::Kind;

class Outside : public testing::Test {
 protected:
  static PostgresServer& server() { return PostgresServer::shared(); }
  std::string value(const std::string& sql) const { return server().value(database_, sql); }
  void sql(const std::string& text) const { server().sql(database_, text); }
  static migration::PlannedStep planned(const std::string& text, const std::string& id = "0001") {
    return step(migration::Dialect::kPostgres, id, text, {.atomic = false});
  }
  // As the next pipeline would, after the round before has failed.
  std::string runs(const migration::PlannedStep& step) {
    const std::string round = "round-" + std::to_string(++token_);
    const history::RunInfo run = run_info(token_, "a", round);
    auto target = prepared(url_, options_);
    claimed(*target, run);
    const auto result = target->apply_step(run, step, {}, heard_.listener(), {});
    const auto* failed = std::get_if<StepFailed>(&result);
    unfinished_ = failed != nullptr && failed->unfinished;
    return text(result);
  }

  std::string database_ = server().create_database();
  std::string url_ = server().url(database_);
  db::TargetOptions options_ = quick();
  std::uint64_t token_ = 0;
  Heard heard_;
  bool unfinished_ = false;
};

// What the server says where a lock was not given in time: the first time only. (PostgreSQL 17 builds and vacuums with
// a search_path of its own.)
const std::string kOnce =
    "create sequence tries; create table log (id int); "
    "create function once(id int) returns int immutable language plpgsql as $$ begin "
    "if nextval('public.tries') = 1 then raise lock_not_available; end if; return id; end $$; ";

// ---- what commits as it goes

struct Committing {
  std::string name;
  std::string statement;
};
void PrintTo(const Committing& one, std::ostream* out) { *out << one.name; }
class Commits : public Outside, public testing::WithParamInterface<Committing> {};

TEST_P(Commits, APartOfItselfAndIsNotRunAgain) {
  sql(kOnce +
      "create procedure p() language plpgsql as $$ begin insert into log values (1); commit; "
      "perform once(1); end $$");
  const migration::PlannedStep step = planned(GetParam().statement);
  const std::string message = runs(step);
  EXPECT_EQ(value("select count(*) from log"), "1") << message;
  EXPECT_TRUE(message.starts_with("failed: ")) << message;
  EXPECT_TRUE(unfinished_);
  EXPECT_TRUE(message.contains("committed an unknown part of its work")) << message;
  // Nor by the next pipeline, before somebody has looked.
  const std::string refused = runs(step);
  EXPECT_TRUE(refused.starts_with("changed: step 0001 may be partly applied: round round-1 started it")) << refused;
  EXPECT_EQ(value("select count(*) from log"), "1");
  ASSERT_TRUE(opened(url_)->repair(StepId{"0001"}, "ada", "looked"));
  EXPECT_EQ(runs(step), "applied");
  EXPECT_EQ(value("select count(*) from log"), "2") << "ada said so";
}

INSTANTIATE_TEST_SUITE_P(Statements, Commits,
                         testing::Values(Committing{"procedure", "call p()"},
                                         Committing{"block",
                                                    "do $$ begin insert into log values (1); commit; "
                                                    "perform once(1); end $$"},
                                         Committing{"block_that_calls", "do $$ begin call p(); end $$"}),
                         [](const auto& one) { return one.param.name; });

TEST_F(Outside, ABlockThatHasCommittedNothingIsRunAgain) {
  sql(kOnce);
  EXPECT_EQ(runs(planned("do $$ begin insert into log values (1); perform once(1); commit; end $$")), "applied");
  EXPECT_EQ(value("select count(*) from log"), "1");
  EXPECT_EQ(heard_.count(Said::kStatement), 2);
}

TEST_F(Outside, AFailedFirstStatementIsCalledRolledBackOnlyIfItLeavesNothing) {
  sql("create table log (id int); insert into log values (1), (1)");
  for (const std::string first :
       {"insert into log select 1 / (2 - n) from generate_series(1, 2) n", "alter table log add unique (id)",
        "do $$ begin insert into log values (2); raise exception 'no'; end $$"}) {
    const std::string message = runs(planned(first + "; vacuum log"));
    EXPECT_TRUE(message.contains("The migration was rolled back")) << message;
  }
  EXPECT_EQ(value("select count(*) from log"), "2");
  for (const std::string leaves : {"create unique index concurrently by_id on log (id)",
                                   "begin; insert into log values (3); commit and chain; select 1 / 0; commit"}) {
    const std::string message = runs(planned(leaves));
    EXPECT_TRUE(message.contains("The migration is partly applied")) << message;
  }
}

// Holds a lock until its end.
class Holder {
 public:
  Holder(PostgresServer& server, const std::string& database, const std::string& what)
      : server_(server), database_(database), thread_([&server, database, what] {
          try {
            server.sql(database, "begin; " + what + "; select pg_sleep(600)");
          } catch (const std::exception&) {  // it was ended
          }
        }) {
    eventually([&] { return pid() != ""; });
  }
  ~Holder() { end(); }
  Holder(const Holder&) = delete;
  Holder& operator=(const Holder&) = delete;
  void end() {
    if (!thread_.joinable()) return;
    server_.sql(database_, "select pg_terminate_backend(" + pid() + ")");
    thread_.join();
  }

 private:
  [[nodiscard]] std::string pid() const {
    return server_.value(database_,
                         "select min(pid) from pg_stat_activity where datname = current_database() and wait_event = "
                         "'PgSleep' and query like '%pg_sleep(600)%'");
  }
  PostgresServer& server_;
  std::string database_;
  std::jthread thread_;
};

const std::string kProcedure =
    "create table a (id int); insert into a values (1); create table log (id int); "
    "create procedure p() language plpgsql as $$ begin insert into log values (1); commit; ";

TEST_F(Outside, AProcedureMayWaitForItsLocksWhileNobodyWaitsBehindIt) {
  sql(kProcedure + "update a set id = 2; end $$");
  Holder holder(server(), database_, "update a set id = 3");
  std::string done;
  std::jthread applier([&] { done = runs(planned("call p()")); });
  // For far longer than --lock-timeout is here.
  EXPECT_TRUE(eventually([&] {
    return value(
               "select count(*) from pg_stat_activity where datname = current_database() and query = 'call p()' and "
               "wait_event_type = 'Lock' and clock_timestamp() - query_start > interval '1 s'") == "1";
  }));
  holder.end();
  applier.join();
  EXPECT_EQ(done, "applied");
  EXPECT_EQ(value("select count(*) from log"), "1");
}

TEST_F(Outside, AProcedureThatKeepsOthersFromATableThatItHasNotGotIsStopped) {
  sql(kProcedure + "lock table a; end $$");
  Holder holder(server(), database_, "select from a");
  std::string done;
  std::jthread applier([&] { done = runs(planned("call p()")); });
  ASSERT_TRUE(eventually([&] { return value("select count(*) from pg_locks where not granted") == "1"; }));
  EXPECT_EQ(value("select count(*) from a"), "1") << "an application is answered though the report goes on";
  applier.join();
  EXPECT_TRUE(done.contains("blocked other sessions")) << done;
  EXPECT_TRUE(unfinished_);
  EXPECT_EQ(value("select count(*) from log"), "1");
}

// ---- a file of several statements

TEST_F(Outside, TheNextRunGoesOnBehindWhatStands) {
  sql("create table log (id int); create type mood as enum ('good'); create table room (id int)");
  const migration::PlannedStep step = planned(
      "set search_path = public; insert into log values (1); begin; insert into log values (2); commit; "
      "alter type mood add value 'bad'; insert into room select 1 / count(*) from room; vacuum log");
  const std::string message = runs(step);
  EXPECT_TRUE(message.contains("division by zero")) << message;
  EXPECT_TRUE(message.contains("the next run resumes it")) << message;
  sql("insert into room values (1)");
  EXPECT_EQ(runs(step), "applied");
  EXPECT_EQ(value("select string_agg(id::text, ' ') from log"), "1 2");
  EXPECT_TRUE(heard_.has(Said::kNotice, "resuming at statement 7 of 8")) << heard_.last(Said::kNotice);
}

TEST_F(Outside, ATransactionOfTheFileStandsWhollyOrNotAtAll) {
  sql("create table log (id int); create table room (id int)");
  const migration::PlannedStep step = planned(
      "insert into log values (1); begin; insert into log values (2); insert into room select 1 / count(*) from room; "
      "commit");
  EXPECT_TRUE(runs(step).starts_with("failed: "));
  EXPECT_EQ(value("select string_agg(id::text, ' ') from log"), "1");
  sql("insert into room values (1)");
  EXPECT_EQ(runs(step), "applied");
  EXPECT_EQ(value("select string_agg(id::text, ' ') from log"), "1 2");
}

TEST_F(Outside, AFileWhoseBeginningWasChangedIsRunFromItsBeginning) {
  sql("create table log (id int)");
  EXPECT_TRUE(runs(planned("insert into log values (1); insert into nowhere values (1)")).starts_with("failed: "));
  EXPECT_EQ(runs(planned("insert into log values (2); insert into log values (3)")), "applied");
  EXPECT_EQ(value("select string_agg(id::text, ' ') from log"), "1 2 3");
}

// ---- what builds and takes apart in several transactions

TEST_F(Outside, AnIndexThatOnlyTheServerNamesIsNotBuiltTwice) {
  sql(kOnce + "insert into log values (1)");
  EXPECT_TRUE(runs(planned("create index concurrently on log (once(id))")).starts_with("failed: "));
  EXPECT_EQ(value("select count(*) from pg_index where indrelid = 'log'::regclass"), "1");
}

TEST_F(Outside, AnIndexWithANameIsBuiltAnew) {
  sql(kOnce + "insert into log values (1)");
  EXPECT_EQ(runs(planned("create index concurrently by_id on log (once(id))")), "applied");
  EXPECT_EQ(value("select string_agg(indisvalid::text, ' ') from pg_index where indrelid = 'log'::regclass"), "true");
}

TEST_F(Outside, WhatAReindexLeftIsDroppedBeforeTheNext) {
  sql(kOnce + "select nextval('tries'); create index by_id on log (once(id)); insert into log values (1)");
  for (const char* what : {"index concurrently by_id", "table concurrently public.log"}) {
    SCOPED_TRACE(what);
    sql("alter sequence tries restart");
    EXPECT_EQ(runs(planned("reindex " + std::string(what), "000" + std::to_string(token_ + 1))), "applied");
    EXPECT_EQ(value("select string_agg(indexrelid::regclass || ' ' || indisvalid, ', ') from pg_index "
                    "where indrelid = 'log'::regclass"),
              "by_id true");
  }
}

TEST_F(Outside, ADetachedPartitionThatWasLeftPendingIsFinished) {
  sql("create table events (day int) partition by range (day); create table \"Monday\" partition of events for values "
      "from (1) to (2)");
  const std::string detach = "alter table events detach partition \"Monday\" concurrently";
  {
    Holder report(server(), database_, "select from events");
    std::jthread first([&] { EXPECT_THROW(server().sql(database_, detach), std::exception); });
    ASSERT_TRUE(eventually([&] { return value("select inhdetachpending from pg_inherits") == "t"; }));
    sql("select pg_cancel_backend(pid) from pg_stat_activity where query like 'alter table events detach%'");
  }
  EXPECT_EQ(runs(planned(detach)), "applied");
  EXPECT_EQ(value("select count(*) from pg_inherits"), "0");
  EXPECT_TRUE(heard_.has(Said::kNotice, "completing a statement"));
}

TEST_F(Outside, AVacuumIsRunAgain) {
  sql(kOnce +
      "select nextval('tries'); create index on log (once(id)); insert into log values (1); alter sequence tries "
      "restart");
  EXPECT_EQ(runs(planned("vacuum (analyze) log")), "applied");
  EXPECT_EQ(heard_.count(Said::kLockTimeout), 1);
}

// ---- backfills

class Backfills : public Outside {
 protected:
  // 20 rows on a page, 600 pages.
  void SetUp() override {
    sql("create table wide (id int primary key, name text) with (fillfactor = 10); "
        "insert into wide select n, 'u' || n from generate_series(1, 12000) n; alter table wide add token uuid");
  }
  static migration::PlannedStep fills(migration::Filled filled, std::uint64_t pages = 200) {
    return planned(
        migration::backfill_sql({"public.wide", "token = gen_random_uuid()", "token IS NULL", filled, pages}));
  }
  [[nodiscard]] std::string empty() const { return value("select count(*) from wide where token is null"); }
  [[nodiscard]] std::string reached() const {
    return value("select split_part(incarnation, E'\\n', 2) from syzygy.begun");
  }
};

TEST_F(Backfills, AreRunInShortTransactions) {
  EXPECT_EQ(runs(fills(migration::Filled::kByNobody)), "applied");
  EXPECT_EQ(empty(), "0");
  EXPECT_GT(std::stoi(value("select count(distinct xmin::text) from wide")), 5);
  EXPECT_EQ(value("select count(*) from syzygy.begun"), "0");
}

TEST_F(Backfills, GoOnWhereAKilledApplierStood) {
  const migration::PlannedStep step = fills(migration::Filled::kByNobody, 20);
  {
    prepared(url_);
  }
  const history::RunInfo lost = run_info(1, "killed");
  {
    Holder holder(server(), database_, "update wide set name = 'x' where id = 8000");
    Forked applier([&] {
      auto target = opened(url_);
      claimed(*target, lost);
      apply(*target, lost, step, true);
    });
    // It stands still before that row.
    ASSERT_TRUE(eventually([&] {
      const std::string now = reached();
      return now.starts_with("page ") && std::stoi(now.substr(5)) > 300;
    })) << reached();
    applier.kill();
  }
  EXPECT_NE(empty(), "0");
  const std::string tokens = "select md5(string_agg(token::text, ',' order by id)) from wide where id <= 4000";
  const std::string filled = value(tokens);
  auto target = opened(url_);
  const history::RunInfo next = run_info(2, "next");
  const Claimed claim = claimed(*target, next);
  const Plan plan{TargetName{"t"}, PlanStage::kAll, false, OnApplierLost::kStop, {step.step}};
  EXPECT_EQ(compare(plan, next.round, claim.snapshot, claim.previous), (Comparison{SuffixPending{0}}));
  EXPECT_EQ(text(target->apply_step(next, step, {true}, heard_.listener(), {})), "applied, outcome written");
  EXPECT_TRUE(heard_.has(Said::kNotice, "resuming at page ")) << heard_.last(Said::kNotice);
  EXPECT_EQ(empty(), "0");
  EXPECT_EQ(value(tokens), filled);
}

TEST_F(Backfills, BeginAnewWhereTheTableWasWrittenAnew) {
  // Its mark says that all is done, of the table as it lay before.
  const migration::PlannedStep step = fills(migration::Filled::kByTrigger);
  {
    Holder holder(server(), database_, "update wide set name = 'x' where id = 8000");
    options_.lock_patience = Duration{1'000};
    EXPECT_TRUE(runs(step).contains("the next run resumes it"));
  }
  EXPECT_TRUE(reached().starts_with("page ")) << reached();
  EXPECT_NE(empty(), "0");
  sql("vacuum full wide");
  EXPECT_EQ(runs(step), "applied");
  EXPECT_EQ(empty(), "0");
  EXPECT_EQ(heard_.count(Said::kNotice), 0);
}

TEST_F(Backfills, TellHowFarTheyAre) {
  options_.report_after = Duration{1};
  EXPECT_EQ(runs(fills(migration::Filled::kByTrigger, 1)), "applied");
  // At that interval, the last report may say that the server is slow.
  for (const char* part : {": filling public.wide: token = gen_random_uuid(); ", " % done", " (page "})
    EXPECT_TRUE(heard_.has(Said::kWaiting, part)) << part;
}

TEST_F(Backfills, NothingIsFilledUnderALostClaim) {
  auto old = prepared(url_);
  const history::RunInfo run = run_info(1);
  claimed(*old, run);
  Holder holder(server(), database_, "update wide set name = 'x' where id = 8000");
  std::string done;
  std::jthread applier([&] { done = text(apply(*old, run, fills(migration::Filled::kByTrigger))); });
  ASSERT_TRUE(eventually([&] { return reached().starts_with("page "); }));
  auto next = opened(url_);
  claimed(*next, run_info(2, "next"));
  const std::string left = empty();
  holder.end();
  applier.join();
  EXPECT_EQ(done, "fenced out by 2");
  EXPECT_EQ(empty(), left);
}

}  // namespace
}  // namespace syzygy::applier
