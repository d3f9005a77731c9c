// The pure parts of backfills: reading the statement, key ranges, the choice of a key, pacing, and planning.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "applier/backfill/pace.h"
#include "db/backfilling.h"
#include "history/backfill_record.h"
#include "migration/plan/plan.h"
#include "migration/source/markers.h"

namespace syzygy::applier {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr migration::Dialect kPg = migration::Dialect::kPostgres;

std::string in_batch(std::string_view statement, migration::Dialect dialect = kPg) {
  const auto batched = migration::read_batched(dialect, statement);
  return batched ? batched->within("R") : "refused: " + batched.error();
}

TEST(BatchedStatement, KeepsItsConditionApartFromTheRange) {
  EXPECT_EQ(in_batch("UPDATE t SET n = n + 1"), "UPDATE t SET n = n + 1 WHERE R");
  EXPECT_EQ(in_batch("DELETE FROM t -- why\nWHERE a OR b"), "DELETE FROM t -- why\n WHERE R AND ( a OR b)");
  EXPECT_EQ(in_batch("UPDATE t SET a = (SELECT x FROM u WHERE u.id = t.id), b = 'where' WHERE t.limit"),
            "UPDATE t SET a = (SELECT x FROM u WHERE u.id = t.id), b = 'where'  WHERE R AND ( t.limit)");
}

TEST(BatchedStatement, NamesItsTableAndColumns) {
  const auto batched = migration::read_batched(
      kPg,
      R"(UPDATE ONLY Shop."Orders" o SET (a, "B") = (1, id), c[i] = ARRAY[1, id], d = e IS DISTINCT FROM f, g = 1)");
  ASSERT_TRUE(batched.has_value());
  EXPECT_TRUE(batched->only);
  EXPECT_EQ(batched->table, (migration::ObjectName{migration::ObjectKind::kTable, "shop", "Orders"}));
  EXPECT_EQ(batched->qualifier, "o");
  EXPECT_THAT(batched->assigned, ElementsAre("B", "a", "c", "d", "g"));
  EXPECT_THAT(batched->references.read, IsEmpty());
}

TEST(BatchedStatement, RefusesWhatBatchesWouldChange) {
  const std::vector<std::pair<const char*, const char*>> cases = {
      {"INSERT INTO t VALUES (1)", "not an UPDATE or DELETE"},
      {"WITH x AS (SELECT 1) UPDATE t SET a = 1", "WITH"},
      {"UPDATE t SET a = 1 RETURNING a", "RETURNING"},
      {"DELETE FROM t ORDER BY a LIMIT 5", "LIMIT"},
      {"UPDATE OR REPLACE t SET a = 1", "conflict clause"},
      {"UPDATE t SET a = 1 WHERE a) OR (b", "incomplete"},
      {"UPDATE t SET a = p.a FROM u, t p WHERE p.id = t.parent", "also reads t"},
      {"UPDATE t SET a = 1 FROM (u JOIN t p ON true)", "also reads t"},
      {"DELETE FROM t USING t b WHERE t.id > b.id", "also reads t"},
      {"DELETE FROM t WHERE id NOT IN (SELECT min(id) FROM t GROUP BY a)", "also reads t"},
      {"UPDATE t SET a = pg_catalog.now()", "now()"},
      {"DELETE FROM t WHERE a < CURRENT_DATE - 90", "current_date"},
      {"UPDATE t SET a = age(born)", "age()"},
      {"UPDATE t SET a = 'NOW'::timestamp", "'now'"},
      {"UPDATE t SET a = (SELECT gen_random_uuid())", "gen_random_uuid()"},
      {"UPDATE t SET a = r FROM random() r", "random()"},
      {"DELETE FROM t WHERE id IN (SELECT id FROM u LIMIT 5)", "LIMIT without ORDER BY"},
  };
  for (const auto& [statement, why] : cases) {
    EXPECT_THAT(in_batch(statement), testing::AllOf(testing::StartsWith("refused"), HasSubstr(why))) << statement;
  }
  EXPECT_THAT(in_batch("UPDATE t SET a = unixepoch()", migration::Dialect::kSqlite),
              HasSubstr("refused: it uses unixepoch()"));
}

TEST(BatchedStatement, AcceptsWhatOnlyLooksSimilar) {
  for (const char* statement : {"UPDATE t SET t = extract(year FROM t) WHERE a IS DISTINCT FROM t",
                                "UPDATE t SET a = old.a FROM archive.t old WHERE old.id = t.id",
                                "UPDATE t SET a = gen_random_uuid(), b = clock_timestamp(), c = age(d, e)",
                                "UPDATE t SET a = (SELECT x FROM u WHERE u.id = t.id ORDER BY x LIMIT 1)",
                                "UPDATE t SET period = 'today'::text, now = 1"}) {
    EXPECT_THAT(in_batch(statement), testing::StartsWith("UPDATE"));
  }
}

TEST(KeyRange, BoundsTheIndexScanOfACompositeKey) {
  EXPECT_EQ(migration::key_range({"a"}, {}, {"9"}), "a <= 9");
  EXPECT_EQ(migration::key_range({"a", "b"}, {"1", "5"}, {"1", "9"}), "a = 1 AND b > 5 AND b <= 9");
  EXPECT_EQ(migration::key_range({"a", "b", "c"}, {"1", "5", "7"}, {"1", "6", "2"}),
            "a = 1 AND (b, c) > (5, 7) AND b >= 5 AND (b, c) <= (6, 2) AND b <= 6");
}

TEST(KeyRange, ValuesSurviveBeingStored) {
  const migration::KeyValues values{"'a, ''b'", R"(E'\\')", "-1.5e+300", "(cast(x'6100' as text) || '')", "''"};
  EXPECT_EQ(migration::split_key(kPg, migration::join_key(values)), values);
  EXPECT_THAT(migration::split_key(kPg, ""), IsEmpty());
}

TEST(BackfillMarkers, HaveTwoOptions) {
  EXPECT_EQ(migration::read_backfill_marker(kPg, R"(by=Tenant, "Id" background)").value(),
            (migration::BackfillMarker{true, {"tenant", "Id"}}));
  for (const char* wrong : {"later", "background background", "by", "by=", "by=a,"}) {
    EXPECT_FALSE(migration::read_backfill_marker(kPg, wrong).has_value()) << wrong;
  }
  EXPECT_THAT(migration::read_markers(kPg, "-- syzygy:backfil\n", "f").error().message,
              HasSubstr("write -- syzygy:backfill"));
}

TEST(KeyChoice, TakesTheFirstKeyThatNothingSets) {
  const auto choose = [](const char* statement, const char* trigger) {
    const db::TableFacts table{.keys = {{"id"}, {"a", "b"}}, .triggers = {{"tr", trigger}}};
    const auto key = migration::choose_key(kPg, migration::read_batched(kPg, statement).value(), table, {});
    return key ? migration::join_key(*key) : key.error();
  };
  EXPECT_EQ(choose("UPDATE t SET n = id", "BEGIN IF NEW.id = 1 THEN NEW.n := 2; END IF; END"), "id");
  EXPECT_EQ(choose("UPDATE t SET id = 1", ""), "a, b");
  EXPECT_EQ(choose("UPDATE t SET n = 1", "BEGIN UPDATE public.t x SET m = 1, id = 2; END"), "a, b");
  EXPECT_THAT(choose("DELETE FROM t WHERE children = 0",
                     "BEGIN UPDATE t SET children = children - 1 WHERE id = OLD.parent; END"),
              HasSubstr("column children, which the trigger tr may change in other rows"));
  EXPECT_THAT(choose("UPDATE t SET b = 1", "BEGIN NEW.id = 2; END"),
              HasSubstr("the trigger tr sets the key column id"));
}

// The size after many batches whose rows take `per_row` each.
std::uint64_t settled_size(Micros per_row, Duration round_trip = {}) {
  BatchSize size({10, 5'000}, Duration{8});
  for (int i = 0; i < 100; ++i) size.committed(per_row * static_cast<int>(size.next()) + round_trip, round_trip);
  return size.next();
}

TEST(Pace, TheBatchFitsItsTimeAtAnyDistance) {
  EXPECT_THAT(settled_size(Micros{10}), testing::AllOf(testing::Ge(800U), testing::Le(1'000U)));
  EXPECT_EQ(settled_size(Micros{10}, Duration{80}), settled_size(Micros{10}));
  EXPECT_EQ(settled_size(Micros{0}), 5'000U);
  EXPECT_EQ(settled_size(Micros{50'000}), 10U);
}

TEST(Pace, AFixedCostDoesNotShrinkTheBatch) {
  const auto settled = [](Micros fixed, Micros per_row) {
    BatchSize size({10, 5'000}, Duration{8});
    for (int i = 0; i < 100; ++i) size.committed(fixed + per_row * static_cast<int>(size.next()), {});
    return size.next();
  };
  EXPECT_THAT(settled(Micros{8'000}, Micros{10}), testing::AllOf(testing::Ge(800U), testing::Le(1'000U)));
  EXPECT_THAT(settled(Micros{100'000}, Micros{100}), testing::AllOf(testing::Ge(1'000U), testing::Le(1'250U)));
  EXPECT_EQ(settled(Micros{8'000}, Micros{50'000}), 10U);
}

TEST(Pace, TheFixedCostIsMeasuredAgainAfterABatchThatSkippedIt) {
  BatchSize size({10, 5'000}, Duration{8});
  for (int i = 0; i < 100; ++i) {
    const bool matches_nothing = i == 1 || i == 40;
    size.committed(matches_nothing ? Micros{200} : Micros{100'000} + Micros{10} * static_cast<int>(size.next()), {});
  }
  EXPECT_EQ(size.next(), 5'000U);
}

TEST(Pace, AStallIsNotMistakenForAFixedCost) {
  constexpr Micros kPerPage{3'000};
  for (int stalled = 0; stalled < 10; ++stalled) {
    BatchSize size({2, 200}, Duration{8});
    for (int i = 0; i < 50; ++i) {
      EXPECT_LE(size.next(), 4U) << "batch " << i << ", after a stall in batch " << stalled;
      size.committed(kPerPage * static_cast<int>(size.next()) + Micros{i == stalled ? 30'000 : 0}, {});
    }
  }
}

TEST(Pace, OnlyABatchThatCanShrinkHasATimeLimit) {
  BatchSize size({10, 5'000}, Duration{50});
  for (int i = 0; i < 20; ++i) size.committed(Micros{100}, {});
  EXPECT_EQ(size.time_max(), Duration{200});
  size.overran();
  EXPECT_EQ(size.next(), 625U);
  size.overran();
  size.overran();
  EXPECT_EQ(size.next(), 10U);
  EXPECT_EQ(size.time_max(), std::nullopt);
}

TEST(Pace, ALockedRowShrinksTheBatchToOne) {
  BatchSize size({10, 5'000}, Duration{8});
  for (int i = 0; i < 10; ++i) size.conflicted();
  EXPECT_EQ(size.next(), 1U);
}

TEST(Pace, PauseWhenComparesNumbersAsNumbers) {
  for (const char* value : {"", "f", "0", "0.00", "-0", "0e-20"}) EXPECT_FALSE(asks_to_pause(value)) << value;
  for (const char* value : {"t", "0.01", "-1", "0 left", "NaN"}) EXPECT_TRUE(asks_to_pause(value)) << value;
}

TEST(Pace, ABurstOfWalIsPaidForByAPause) {
  WalBudget budget(100);
  budget.add(0, std::chrono::hours{1});  // idle time is not saved up
  budget.add(300, std::chrono::seconds{1});
  EXPECT_DOUBLE_EQ(budget.rate(), 300);
  budget.add(0, std::chrono::seconds{1});
  EXPECT_TRUE(budget.exceeded());
  budget.add(0, std::chrono::seconds{1});
  EXPECT_FALSE(budget.exceeded());
}

TEST(Pace, TheEstimateFollowsTheRecentRate) {
  RateMeter meter;
  for (int i = 0; i < 1'000; ++i) meter.add(i < 500 ? 9'000 : 100, std::chrono::seconds{1});
  history::BackfillRecord record;
  record.rate = meter.per_second();
  record.done = 250;
  record.total = 1'000;
  EXPECT_EQ(record.time_left(), Duration{7'500});
  record.done = 1'200;
  EXPECT_DOUBLE_EQ(record.percent(), 99.9);
  EXPECT_FALSE(record.time_left().has_value());
}

// 0001 is applied, and 0002 is queued.
class QueuedBackfill : public testing::Test {
 protected:
  QueuedBackfill() {
    add("CREATE TABLE orders (id int PRIMARY KEY, price int, cents int, note text, customer int);"
        "CREATE TABLE rates (id int PRIMARY KEY, rate int); CREATE TABLE other (price int);"
        "CREATE TABLE copies (cents int); CREATE VIEW all_rates AS SELECT rate FROM rates;"
        "CREATE VIEW paid AS SELECT cents AS c FROM orders; CREATE VIEW report AS SELECT c FROM paid;"
        "CREATE MATERIALIZED VIEW kept AS SELECT c FROM report;"
        "CREATE FUNCTION top() RETURNS int LANGUAGE sql AS 'SELECT max(c) FROM report';"
        "CREATE PROCEDURE copy_all() LANGUAGE sql AS 'INSERT INTO copies SELECT cents FROM orders';"
        "CREATE PROCEDURE raise_rates() LANGUAGE plpgsql AS 'BEGIN UPDATE rates SET rate = 2; END';");
    const std::string statement = "UPDATE orders SET cents = price * rate FROM rates WHERE cents IS NULL";
    add("-- syzygy:backfill background\n" + statement);
    for (const migration::Migration& one : directory_) applied_.push_back({one.id, one.up.content, Stage::kPostDeploy});
    const Step step{directory_[1].id, Direction::kUp, Stage::kPostDeploy, directory_[1].up.content, false};
    request_.target = TargetName{"t"};
    request_.backfills.emplace().push_back({step, statement, {"id"}, true, true});
  }
  void add(const std::string& text) {
    migration::Marked marked = migration::read_markers(kPg, text, "file.sql").value();
    migration::Migration& one = directory_.emplace_back();
    one.id = StepId{"000" + std::to_string(directory_.size())};
    one.up = std::move(marked.up);
    one.depends = std::move(marked.depends);
  }
  // "0004 | 0003": the steps, and those that wait. Or the reason of the error.
  [[nodiscard]] std::string planned() const {
    const auto plan = migration::make_plan(directory_, applied_, request_);
    if (!plan) return plan.error().reason;
    std::string text;
    for (const Step& step : plan->plan.steps) text += step.id.value + " ";
    text += "|";
    for (const migration::WaitingStep& waiting : plan->waiting) text += " " + waiting.id.value;
    return text;
  }
  std::string planned_with(const std::string& text) {
    add(text);
    std::string result = planned();
    directory_.pop_back();
    return result;
  }

  std::vector<migration::Migration> directory_;
  std::vector<migration::AppliedStep> applied_;
  migration::PlanRequest request_;
};

TEST_F(QueuedBackfill, HoldsTheMigrationsThatDependOnIt) {
  for (const char* text :
       {"ALTER TABLE orders DROP COLUMN price", "ALTER TABLE orders RENAME COLUMN id TO key",
        "ALTER TABLE orders ALTER cents SET NOT NULL", "ALTER TABLE orders ADD CHECK (cents > 0) NOT VALID",
        "CREATE UNIQUE INDEX i ON orders (cents)", "DROP TABLE rates", "ALTER TABLE orders RENAME TO sales",
        "UPDATE orders SET price = 0", "UPDATE rates SET rate = 2", "INSERT INTO other SELECT cents FROM orders",
        "DO $$ BEGIN EXECUTE 'TRUNCATE orders'; END $$", "-- syzygy:depends 2\nCREATE TABLE x (a int)",
        "-- syzygy:depends none\nALTER TABLE orders DROP COLUMN price"}) {
    EXPECT_EQ(planned_with(text), "| 0003") << text;
  }
}

TEST_F(QueuedBackfill, HoldsTheMigrationsThatDoNotNameItsColumn) {
  for (const char* text :
       {"INSERT INTO copies SELECT c FROM report", "INSERT INTO copies VALUES (top())", "CALL raise_rates()",
        "CALL copy_all()", "REFRESH MATERIALIZED VIEW kept",
        "DO $$ BEGIN INSERT INTO copies SELECT c FROM paid; END $$",
        "CREATE VIEW v AS SELECT c FROM paid; INSERT INTO copies SELECT c FROM v; DROP VIEW v",
        "CREATE TABLE archive AS TABLE orders", "CREATE TABLE archive AS SELECT to_jsonb(o) FROM orders o"}) {
    EXPECT_EQ(planned_with(text), "| 0003") << text;
  }
  for (const char* text : {"INSERT INTO copies SELECT rate FROM all_rates", "CREATE VIEW v AS SELECT c FROM report",
                           "-- syzygy:depends none\nINSERT INTO copies SELECT c FROM report"}) {
    EXPECT_EQ(planned_with(text), "0003 |") << text;
  }
}

TEST_F(QueuedBackfill, LetsTheOthersPass) {
  for (const char* text : {"ALTER TABLE orders ADD COLUMN x int", "CREATE INDEX i ON orders (cents)",
                           "ALTER TABLE orders DROP COLUMN note", "ALTER TABLE other DROP COLUMN price",
                           "ALTER TABLE orders ALTER customer SET NOT NULL", "UPDATE orders SET note = '' WHERE id = 7",
                           "-- syzygy:depends none\nUPDATE orders SET price = 0 WHERE price < 0"}) {
    EXPECT_EQ(planned_with(text), "0003 |") << text;
  }
}

TEST_F(QueuedBackfill, AHeldMigrationHoldsItsOwnDependentsAndMayBeOvertaken) {
  add("ALTER TABLE orders DROP COLUMN price; CREATE TABLE later (a int);");
  add("CREATE INDEX i ON later (a)");
  add("DROP TABLE other");
  EXPECT_EQ(planned(), "0005 | 0003 0004");

  const migration::AppliedStep overtaking{directory_[4].id, directory_[4].up.content, Stage::kPostDeploy};
  applied_.insert(applied_.begin() + 1, overtaking);
  request_.backfills->clear();
  EXPECT_EQ(planned(), "0003 0004 |");
  std::swap(applied_[1], applied_[2]);  // applied after the backfill was complete, so 0003 was merged late
  EXPECT_EQ(planned(), "OUT_OF_ORDER");
}

TEST_F(QueuedBackfill, IsRevertedOnlyAfterItIsCancelled) {
  request_.revert_to = StepId{"0001"};
  EXPECT_EQ(planned(), "BACKFILL_INCOMPLETE");
  request_.backfills->front().cancelled = true;
  EXPECT_EQ(planned(), "0002 |");
}

}  // namespace
}  // namespace syzygy::applier
