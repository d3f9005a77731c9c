// one_message_test.cpp - a step that reaches PostgreSQL as one message behaves like its statements sent one by one.
#include <string>
#include <thread>

#include "applier/statements.h"
#include "db/postgres/message.h"
#include "tests/migration/servers/suite.h"
#include "tests/support/postgres.h"

namespace syzygy::applier {
namespace {

TEST(Literals, ReplaceParametersOutsideQuotesOnly) {
  EXPECT_EQ(db::with_literals({R"(select $2, '$1', "a$1", $1, $3)", {"it's", "$1"}}),
            R"(select '$1', '$1', "a$1", 'it''s', $3)");
  EXPECT_EQ(db::with_literals({"$1", {"a\\'b"}}), R"( E'a\\''b')");
  EXPECT_EQ(db::with_literals({"$1;", {std::string("a\0b", 3)}}), "'a';");
}

TEST(Message, PlacesAnErrorByCharactersNotBytes) {
  db::PostgresMessage message;
  message.add("begin", {});
  message.add({"select 'ééééééééééééééééé'", 0});
  message.add({"select\n1,\nX\n", 1});
  const std::string text = message.text();
  const std::size_t extra_bytes = 34;  // the first statement is also quoted in the leading comment
  const auto place = message.place_of(text.rfind('X') - extra_bytes + 1);
  EXPECT_EQ(place.item, 2U);
  EXPECT_EQ(place.line, 3U);
}

TEST(CertainLocks, ExcludeWhatAStatementMaySkip) {
  const auto certain = [](const std::string& sql) {
    const auto locks = lock_request(step(migration::Dialect::kPostgres, "0001", sql), 0, 1).wanted;
    return !locks.empty() && locks.front().lock.certain.table;
  };
  EXPECT_TRUE(certain("alter table t add c int"));
  EXPECT_TRUE(certain("create table u (t int references t)"));
  EXPECT_FALSE(certain("create table if not exists u (t int references t)"));
  EXPECT_FALSE(certain("drop trigger if exists g on t"));
  EXPECT_FALSE(certain("do $$ begin if false then alter table t add c int; end if; end $$"));
}

class OneMessage : public testing::Test {
 protected:
  static test::PostgresServer& server() { return test::PostgresServer::shared(); }
  void SetUp() override { claimed(*target_, run_); }

  std::string value(const std::string& sql) const { return server().value(database_, sql); }
  ApplyResult applied(const std::string& id, const std::string& sql, const StepOptions& options = {}) {
    return target_->apply_step(run_, step(migration::Dialect::kPostgres, id, sql, options), {}, heard_.listener(), {});
  }

  // Another session that has run `sql` on table a, and commits once the condition holds.
  std::jthread holding(const std::string& sql, const std::string& until) const {
    std::jthread holder([=, this] {
      value("begin; " + sql + "; do $$ begin for i in 1..3000 loop exit when " + until +
            "; perform pg_sleep(0.01); end loop; end $$; commit");
    });
    EXPECT_TRUE(eventually([&] {
      return value(
                 "select count(*) from pg_stat_activity where datname = current_database() and wait_event = "
                 "'PgSleep'") != "0";
    }));
    return holder;
  }

  std::string database_ = server().create_database();
  std::string url_ = server().url(database_);
  std::unique_ptr<Target> target_ = prepared(url_);
  history::RunInfo run_ = run_info(1);
  Heard heard_;
};

TEST_F(OneMessage, AnErrorKeepsItsStatementAndLine) {
  for (const std::string wrong : {"select\n missing", "select 1\n 2", "\nselect 1 / 0"}) {
    const auto result =
        applied("0001", "create table é (a text default 'ü'); -- ends in a comment\n" + wrong + ";\nselect 3");
    const auto* failed = std::get_if<StepFailed>(&result);
    ASSERT_NE(failed, nullptr) << text(result);
    EXPECT_EQ(failed->line, 3U) << wrong;
    EXPECT_TRUE(wrong.ends_with(failed->statement)) << failed->statement;
  }
}

TEST_F(OneMessage, AHiddenRollbackCommitsNothing) {
  migration::PlannedStep hidden =
      step(migration::Dialect::kPostgres, "0001", "create table a (id int); create table b (id int)");
  hidden.statements[0].text += "; rollback";
  EXPECT_TRUE(text(apply(*target_, run_, hidden)).starts_with("failed: "));
  EXPECT_EQ(value("select count(*) from pg_tables where tablename in ('a', 'b')"), "0");
  EXPECT_EQ(value("select count(*) from syzygy.history"), "0");
}

TEST_F(OneMessage, ASettingOfTheParserAppliesToTheNextStatementAndNotToTheHistory) {
  run_.who = "zoë\\";
  EXPECT_EQ(text(applied("0001",
                         "set standard_conforming_strings = off; set client_encoding = 'LATIN1';"
                         "create table a as select length('a\\tb') as escaped, length('é') as bytes")),
            "applied");
  EXPECT_EQ(value("select escaped || ' ' || bytes from a"), "3 2");
  EXPECT_EQ(value("select who from syzygy.history"), run_.who);
}

TEST_F(OneMessage, AStepAboveTheMessageLimitIsStillAtomic) {
  std::string sql = "create table a (v text);";
  for (int i = 0; i < 40; ++i) sql += "insert into a values ('" + std::string(500'000, 'x') + "');";
  EXPECT_TRUE(text(applied("0001", sql + "select 1 / 0")).starts_with("failed: "));
  EXPECT_EQ(value("select to_regclass('a') is null"), "t");
  EXPECT_EQ(text(applied("0001", sql)), "applied");
  EXPECT_EQ(value("select count(*) from a"), "40");
}

TEST_F(OneMessage, ALockAfterSetTransactionPrecedesTheSnapshot) {
  value("create table a (id int)");
  const auto writer = holding("insert into a values (1)",
                              "exists (select from pg_locks where relation = 'a'::regclass and not granted)");
  db::TargetOptions queues = quick();
  queues.lock_timeout = Duration{0};
  target_ = opened(url_, queues);
  EXPECT_EQ(text(applied("0001", "set transaction isolation level repeatable read; lock a; create table b as table a")),
            "applied");
  EXPECT_EQ(value("select count(*) from b"), "1");
}

TEST_F(OneMessage, AStepDoesNotRunWithoutItsPredecessor) {
  const migration::PlannedStep first = step(migration::Dialect::kPostgres, "0001", "select 1");
  for (const bool atomic : {true, false}) {
    const migration::PlannedStep second =
        step(migration::Dialect::kPostgres, "0002", "create table b (id int)", {.atomic = atomic});
    EXPECT_TRUE(
        text(target_->apply_step(run_, second, {.predecessor = first.step}, {}, {})).starts_with("changed: step 0001"));
  }
  EXPECT_EQ(value("select to_regclass('b') is null"), "t");
}

TEST_F(OneMessage, ACommitThatCannotBeFlushedIsLost) {
  value("alter table syzygy.begun add check (application <> '')");
  EXPECT_TRUE(std::holds_alternative<Lost>(applied("0001", "create table a (id int)")));
}

TEST_F(OneMessage, ATransactionOfTheFileIsRetriedAsAWhole) {
  value("create table a (id int); create table log (id serial)");
  const auto blocker = holding("lock a", "(select last_value from log_id_seq) > 1");
  EXPECT_EQ(text(applied("0001", "begin; insert into log default values; insert into a values (1); commit",
                         {.atomic = false})),
            "applied");
  EXPECT_EQ(value("select count(*) || ' ' || (min(id) > 1) from log"), "1 true");
}

TEST_F(OneMessage, TheHistoryBelongsToOneSchemaUnlessThatWasMoved) {
  const auto other = [&](const std::string& suffix) { return opened(url_ + suffix)->snapshot()->other_schema; };
  ASSERT_EQ(text(applied("0001", "create schema tenant")), "applied");
  EXPECT_FALSE(other(""));
  ASSERT_TRUE(other("?search_path=tenant"));
  EXPECT_TRUE(other("?search_path=tenant")->excluded);
  ASSERT_TRUE(other("?search_path=tenant,public"));
  EXPECT_FALSE(other("?search_path=tenant,public")->excluded);
  EXPECT_TRUE(other("?search_path=mistyped"));

  value("alter database " + database_ + " set search_path = tenant");
  EXPECT_TRUE(other("")) << "it is empty";
  value("create table tenant.moved (id int)");
  EXPECT_FALSE(other(""));

  db::TargetOptions named = quick();
  named.target = "orders";
  ASSERT_TRUE(opened(url_ + "?search_path=tenant", named)->rebind("an operator", "moved"));
  EXPECT_FALSE(other("?search_path=tenant"));
  EXPECT_TRUE(other("?search_path=public"));

  value("alter schema tenant rename to renamed");
  EXPECT_FALSE(other("?search_path=renamed"));
}

}  // namespace
}  // namespace syzygy::applier
