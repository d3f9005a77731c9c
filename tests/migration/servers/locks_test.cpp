// locks_test.cpp - a migration among others who use its tables: whom it waits for, and who waits for it.
#include <atomic>
#include <cstdlib>
#include <string>
#include <thread>

#include "db/postgres/watch.h"
#include "db/table_locks.h"
#include "tests/migration/servers/suite.h"
#include "tests/support/postgres.h"

namespace syzygy::applier {
namespace {

using test::PostgresServer;
using Said = Progress::Kind;

// A session of somebody else's, which runs these statements until it is ended; what it says then is nobody's business.
class Somebody {
 public:
  Somebody(PostgresServer& server, const std::string& database, const std::string& statements)
      : server_(server), database_(database), thread_([&server, database, statements, this] {
          try {
            server.sql(database, statements);
          } catch (const std::exception&) {  // it was ended
          }
          over_ = true;
        }) {}
  ~Somebody() {
    if (!over_) end();
  }
  Somebody(const Somebody&) = delete;
  Somebody& operator=(const Somebody&) = delete;

  // Once that long statement of its own runs, it holds what those before it have locked.
  [[nodiscard]] bool settled() const {
    return eventually([&] { return pid() != ""; });
  }
  [[nodiscard]] std::string pid() const {
    return server_.value(database_,
                         "select min(pid) from pg_stat_activity where state = 'active' and datname = "
                         "current_database() and pid <> pg_backend_pid() and query like '%pg_sleep(600)%' and "
                         "wait_event = 'PgSleep'");
  }
  void end() {
    eventually([&] {
      server_.sql(database_,
                  "select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and "
                  "query like '%pg_sleep(600)%' and pid <> pg_backend_pid()");
      return over_.load();
    });
  }

 private:
  PostgresServer& server_;
  std::string database_;
  std::atomic<bool> over_{false};
  std::jthread thread_;
};

class Locks : public testing::Test {
 protected:
  static PostgresServer& server() {
    static PostgresServer one({"max_prepared_transactions=4"});
    return one;
  }
  std::string value(const std::string& sql) const { return server().value(database_, sql); }
  void sql(const std::string& text) const { server().sql(database_, text); }
  static migration::PlannedStep planned(const std::string& id, const std::string& sql,
                                        const StepOptions& options = {}) {
    return step(migration::Dialect::kPostgres, id, sql, options);
  }
  // Applies it on a thread of its own.
  std::jthread applying(Target& target, const migration::PlannedStep& step) {
    return std::jthread([this, &target, step] {
      done_ = text(target.apply_step(run_info(1), step, {}, heard_.listener(), stop_.get_token()));
      over_ = true;
    });
  }
  [[nodiscard]] std::string sessions_waiting() const {
    return value("select count(*) from pg_locks where not granted");
  }

  std::string database_ = server().create_database();
  std::string url_ = server().url(database_);
  Heard heard_;
  std::stop_source stop_;
  std::string done_;
  std::atomic<bool> over_{false};
};

// ---- whom we wait for

TEST_F(Locks, ItWaitsForAReportWithoutStandingInTheQueue) {
  sql("create table a (id int)");
  auto target = prepared(url_);
  claimed(*target, run_info(1));
  Somebody report(server(), database_, "begin; select from a; select pg_sleep(600)");
  ASSERT_TRUE(report.settled());
  auto migration = applying(*target, planned("0001", "alter table a add b int"));
  ASSERT_TRUE(eventually([&] { return heard_.has(Said::kBlocked, "session " + report.pid()); }));
  EXPECT_TRUE(heard_.has(Said::kBlocked, "no queries are blocked"));
  EXPECT_TRUE(heard_.has(Said::kBlocked, "waiting for a lock on a,"));
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(sessions_waiting(), "0");
    EXPECT_EQ(value("select count(*) from a"), "0");
  }
  // Nothing is open meanwhile: no transaction, no snapshot.
  EXPECT_TRUE(eventually([&] {
    return value(
               "select count(*) from pg_stat_activity where application_name = 'syzygy' and datname = "
               "current_database() and state = 'idle' and backend_xmin is null and xact_start is null") == "1";
  }));
  EXPECT_FALSE(over_);
  report.end();
  migration.join();
  EXPECT_EQ(done_, "applied");
  EXPECT_EQ(heard_.count(Said::kLockTimeout), 0);
}

struct LockCase {
  std::string name;
  std::string holds;      // what somebody else has done in a transaction that is open
  std::string migration;  // that must wait for it
  std::string table;      // which it names
};
void PrintTo(const LockCase& one, std::ostream* out) { *out << one.name; }

class SeenInTheWay : public Locks, public testing::WithParamInterface<LockCase> {};

TEST_P(SeenInTheWay, AndWaitedFor) {
  sql("create table customers (id int primary key); create table orders (id int primary key, customer int); "
      "create table bills (id int primary key, customer int constraint of_customer references customers); "
      "create index by_customer on orders (customer); "
      "create table events (day int) partition by range (day); "
      "create table monday partition of events for values from (1) to (2); "
      "create table other partition of events default; create table tuesday (day int)");
  auto target = prepared(url_);
  claimed(*target, run_info(1));
  Somebody holder(server(), database_, "begin; " + GetParam().holds + "; select pg_sleep(600)");
  ASSERT_TRUE(holder.settled());
  auto migration = applying(*target, planned("0001", GetParam().migration));
  EXPECT_TRUE(eventually([&] { return over_ || heard_.has(Said::kBlocked, "a lock on " + GetParam().table + ","); }));
  EXPECT_FALSE(over_) << done_;
  holder.end();
  migration.join();
  EXPECT_EQ(done_, "applied");
}

INSTANTIATE_TEST_SUITE_P(
    Cases, SeenInTheWay,
    testing::Values(LockCase{"partition", "select from monday", "alter table events add at int", "monday"},
                    LockCase{
                        "foreign_key", "delete from customers",
                        "alter table orders add constraint c foreign key (customer) references customers not valid",
                        "customers"},
                    LockCase{"column_that_refers", "delete from customers",
                             "alter table orders add buyer int references customers", "customers"},
                    LockCase{"new_table_that_refers", "delete from customers",
                             "create table carts (customer int references customers)", "customers"},
                    LockCase{"dropped_foreign_key", "select from customers",
                             "alter table bills drop constraint of_customer", "customers"},
                    LockCase{"dropped_table", "select from customers", "drop table bills", "customers"},
                    LockCase{"dropped_index", "select from orders", "drop index by_customer", "orders"},
                    LockCase{"attached_partition", "select from tuesday",
                             "alter table events attach partition tuesday for values from (2) to (3)", "tuesday"},
                    LockCase{"default_partition", "select from other",
                             "create table friday partition of events for values from (5) to (6)", "other"},
                    LockCase{"second_statement", "select from customers",
                             "alter table orders add a int; alter table customers add a int", "customers"}),
    [](const auto& one) { return one.param.name; });

TEST_F(Locks, APreparedTransactionIsNamed) {
  sql("create table a (id int)");
  server().sql(database_, "begin; select from a; prepare transaction 'left behind'");
  auto target = prepared(url_);
  claimed(*target, run_info(1));
  auto migration = applying(*target, planned("0001", "alter table a add b int"));
  EXPECT_TRUE(eventually([&] { return heard_.has(Said::kBlocked, "the prepared transaction left behind"); }))
      << heard_.last(Said::kBlocked);
  EXPECT_EQ(sessions_waiting(), "0");
  server().sql(database_, "rollback prepared 'left behind'");
  migration.join();
  EXPECT_EQ(done_, "applied");
}

TEST_F(Locks, WhereLocksCannotBeSeenItAsksAsItComes) {
  const std::string role = "blind_" + database_;
  server().administer(database_, "create role " + role + " login role postgres; grant all on database " + database_ +
                                     " to " + role + "; create table a (id int); alter table a owner to " + role +
                                     "; revoke select on pg_locks from public");
  auto target = prepared(server().url(database_, role));
  claimed(*target, run_info(1));
  Somebody report(server(), database_, "begin; select from a; select pg_sleep(600)");
  ASSERT_TRUE(report.settled());
  auto migration = applying(*target, planned("0001", "alter table a add b int"));
  EXPECT_TRUE(eventually([&] { return heard_.count(Said::kLockTimeout) >= 2; }));
  report.end();
  migration.join();
  EXPECT_EQ(done_, "applied");
}

TEST_F(Locks, OutsideATransactionNothingHasBegunWhileItWaits) {
  sql("create table a (id int)");
  auto target = prepared(url_);
  claimed(*target, run_info(1));
  Somebody report(server(), database_, "begin; select from a; select pg_sleep(600)");
  ASSERT_TRUE(report.settled());
  auto migration = applying(*target, planned("0001", "alter table a add b int", {.atomic = false}));
  ASSERT_TRUE(eventually([&] { return heard_.has(Said::kBlocked, "waiting for a lock on a,"); }));
  EXPECT_EQ(value("select count(*) from syzygy.begun"), "0");
  stop_.request_stop();
  migration.join();
  EXPECT_EQ(done_.substr(0, 9), "cancelled") << done_;
  EXPECT_EQ(value("select count(*) from syzygy.begun"), "0");
}

// ---- who waits for us

// Holds its lock on `a` until there is a row in `go`.
const std::string kUntilGo =
    "lock table a; do $$ begin while not exists (select from go) loop perform pg_sleep(0.01); end loop; end $$; "
    "insert into a values (1)";

TEST_F(Locks, ItGivesWayToThoseBehindItAndComesAgain) {
  sql("create table a (id int); create table go (id int)");
  db::TargetOptions options = quick();
  options.yield_after = Duration{50};
  auto target = prepared(url_, options);
  claimed(*target, run_info(1));
  auto migration = applying(*target, planned("0001", kUntilGo));
  ASSERT_TRUE(eventually([&] {
    return value(
               "select count(*) from pg_locks where relation = 'a'::regclass and mode = 'AccessExclusiveLock' "
               "and granted") == "1";
  }));
  EXPECT_EQ(value("select count(*) from a"), "0");  // which is answered, though the migration is not over
  EXPECT_FALSE(over_);
  EXPECT_TRUE(eventually([&] { return heard_.count(Said::kYielded) >= 1; }));
  sql("insert into go values (1)");
  migration.join();
  EXPECT_EQ(done_, "applied");
  EXPECT_EQ(value("select count(*) from a"), "1") << "it ran once";
}

TEST_F(Locks, AStatementThatNeedsItsLockForLongerFailsInTheEndAndSaysWhy) {
  sql("create table a (id int); create table go (id int)");
  db::TargetOptions options = quick();
  options.yield_after = Duration{20};
  options.lock_patience = Duration{60};
  auto target = prepared(url_, options);
  claimed(*target, run_info(1));
  std::string message;
  std::jthread migration([&] {
    const auto result = target->apply_step(run_info(1), planned("0001", kUntilGo), {}, heard_.listener(), {});
    if (const auto* failed = std::get_if<StepFailed>(&result)) message = failed->message;
    over_ = true;
  });
  EXPECT_TRUE(eventually([&] {
    value("select count(*) from a");
    return over_.load();
  }));
  migration.join();
  EXPECT_TRUE(message.contains("for longer than --yield-after")) << message;
  EXPECT_TRUE(message.contains("The migration was rolled back")) << message;
}

TEST_F(Locks, AProcedureIsNotStoppedForThoseBehindIt) {
  sql("create table a (id int); create table go (id int); create procedure slow() language plpgsql as $$ begin "
      "insert into a values (1); commit; lock table a; "
      "while not exists (select from go) loop perform pg_sleep(0.01); end loop; end $$");
  db::TargetOptions options = quick();
  options.yield_after = Duration{20};
  auto target = prepared(url_, options);
  claimed(*target, run_info(1));
  auto migration = applying(*target, planned("0001", "call slow()", {.atomic = false}));
  ASSERT_TRUE(eventually([&] {
    return value(
               "select count(*) from pg_locks where relation = 'a'::regclass and mode = 'AccessExclusiveLock' "
               "and granted") == "1";
  }));
  std::jthread reader([&] { EXPECT_EQ(value("select count(*) from a"), "1"); });
  EXPECT_TRUE(eventually([&] { return heard_.has(Said::kWaiting, "blocking 1 session"); }));
  EXPECT_FALSE(over_) << done_;
  sql("insert into go values (1)");
  migration.join();
  EXPECT_EQ(done_, "applied");
  EXPECT_EQ(heard_.count(Said::kYielded), 0);
}

// ---- how far it is

TEST_F(Locks, AnIndexBuildTellsHowFarItIs) {
  // It stops in the middle of the table for as long as somebody holds that lock.
  sql("create table a (id int); insert into a select generate_series(1, 20000); "
      "create function slow(id int) returns int immutable language plpgsql as $$ begin "
      "while id = 10000 and not pg_try_advisory_xact_lock_shared(7) loop perform pg_sleep(0.01); end loop; "
      "return id; end $$");
  Somebody holder(server(), database_, "select pg_advisory_lock(7); select pg_sleep(600)");
  ASSERT_TRUE(holder.settled());
  auto target = prepared(url_);
  claimed(*target, run_info(1));
  auto migration = applying(*target, planned("0001", "create index on a (slow(id))"));
  EXPECT_TRUE(eventually([&] { return heard_.has(Said::kWorking, " % done (building index: scanning table)"); }));
  holder.end();
  migration.join();
  EXPECT_EQ(done_, "applied");
}

// Of a table that is too large for the server's cache, the statement works on as many rows as it is allowed to.
class Estimates : public Locks {
 protected:
  void expect_told(const std::string& statement, const std::string& phase) {
    sql("create table \"A a\" as select id, repeat('x', 1500) filler from generate_series(1, 10000) id; "
        "create sequence allowed; "
        "create function slow(id bigint) returns int language plpgsql as $$ begin "
        "while id > (select last_value from allowed) loop perform pg_sleep(0.01); end loop; return id; end $$; "
        "alter table \"A a\" add constraint positive check (slow(id) > 0) not valid; analyze \"A a\"");
    auto target = prepared(url_);
    claimed(*target, run_info(1));
    auto migration = applying(*target, planned("0001", statement));
    EXPECT_TRUE(eventually([&] {
      return value(
                 "select count(*) from pg_stat_activity where datname = current_database() and state = 'idle' "
                 "and query like 'set local lock_timeout = 1;%'") == "1";
    })) << "its beginning was looked at";
    sql("select setval('allowed', 5500)");
    EXPECT_TRUE(eventually([&] {
      const std::string said = heard_.last(Said::kWorking);
      const int percent = std::atoi(said.c_str());
      return percent >= 45 && percent < 60 && said.contains("(" + phase + " \"A a\", estimated)");
    })) << heard_.last(Said::kWorking);
    EXPECT_FALSE(heard_.has(Said::kWorking, "blocking ")) << "who looks does not queue";
    sql("select setval('allowed', 10000)");
    migration.join();
    EXPECT_EQ(done_, "applied");
  }
};

TEST_F(Estimates, OfAValidation) { expect_told(R"(alter table "A a" validate constraint positive)", "reading"); }

TEST_F(Estimates, OfACopy) { expect_told(R"(create table b as select slow(id) from "A a")", "reading"); }

TEST_F(Estimates, OfARewrite) { expect_told(R"(alter table "A a" alter id type bigint using slow(id))", "rewriting"); }

TEST(IndexShare, GrowsFromPhaseToPhase) {
  double last = 0;
  for (const char* phase : {"building index: scanning table", "building index: loading tuples in tree",
                            "index validation: scanning index", "index validation: scanning table"}) {
    for (const double share : {0.0, 0.5, 1.0}) {
      const auto done = db::share_of_index(phase, true, share);
      ASSERT_TRUE(done) << phase;
      EXPECT_GE(*done, last);
      last = *done;
    }
  }
  EXPECT_EQ(last, 1);
  EXPECT_FALSE(db::share_of_index("initializing", true, 0));
}

// ---- when to ask

TEST(WhenToAsk, AtOnceWhereNobodyIsInTheWay) {
  db::Approach approach(Duration{500});
  EXPECT_EQ(approach.observe(Duration{0}, {}), Duration{5});
}

TEST(WhenToAsk, NeverBesideSomebodyWhoStays) {
  db::Approach approach(Duration{500});
  for (Duration now{0}; now < Duration{600'000}; now += approach.pause()) {
    ASSERT_EQ(approach.observe(now, {"report"}), std::nullopt) << now.count();
  }
  EXPECT_TRUE(approach.has_long_holder());
  EXPECT_EQ(approach.observe(Duration{600'000}, {}), Duration{5});
}

TEST(WhenToAsk, AtTheSecondLookWhereThoseOfTheFirstHaveGone) {
  db::Approach approach(Duration{500});
  EXPECT_EQ(approach.observe(Duration{0}, {"1", "2"}), std::nullopt);
  EXPECT_EQ(approach.observe(Duration{10}, {"3", "4"}), Duration{5});
}

TEST(WhenToAsk, LongerWhereATableIsNeverFreeThoughNobodyStays) {
  db::Approach approach(Duration{500});
  Duration longest{0};
  int asked = 0;
  for (int now = 0; now < 60'000; now += 10) {  // somebody every 50 ms, for 100 ms
    const auto wait = approach.observe(Duration{now}, {std::to_string(now / 50), std::to_string(now / 50 + 1)});
    if (!wait) continue;
    EXPECT_GE(now, 2'000);
    ++asked;
    longest = std::max(longest, *wait);
    approach.refused();
  }
  EXPECT_GT(asked, 0);
  EXPECT_EQ(longest, Duration{500});
}

TEST(WhenToAsk, NeverForLongerThanALockTimeout) {
  db::Approach approach(Duration{3});
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(approach.observe(Duration{i}, {}), Duration{3});
    approach.refused();
  }
}

}  // namespace
}  // namespace syzygy::applier
