// Which migrations may run before a queued backfill, given what the schema attaches to its table.
#include "migration/plan/backfill_dependents.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

class Overtaking : public testing::Test {
 protected:
  void queue(const std::string& schema, const std::string& backfill, Dialect dialect = Dialect::kPostgres) {
    definitions_ = DependencyGraph(dialect);
    const std::vector<Statement> statements = split_statements(dialect, schema, "schema.sql").value();
    for (const Statement& statement : statements) definitions_.read(statement.text);
    dependents_ = {};
    dependents_.add(StepId{"2"}, backfill, {"id"}, definitions_);
  }

  // "" if the migration may run.
  [[nodiscard]] std::string why_held(const std::string& text) const {
    const Dialect dialect = definitions_.dialect;
    Migration migration;
    migration.id = StepId{"3"};
    migration.depends = read_markers(dialect, text, "later.sql").value().depends;
    const std::vector<Statement> statements = split_statements(dialect, text, "later.sql").value();
    DependencyGraph by_then = definitions_;
    std::vector<Analysis> analyses;
    for (const Statement& statement : statements) {
      by_then.read(statement.text);
      analyses.push_back(analyze_statement(dialect, statement.text));
    }
    const auto dependency = dependents_.find(migration, statements, analyses, by_then);
    return dependency ? dependency->why : "";
  }

  void expect_held(std::initializer_list<const char*> texts) const {
    for (const char* text : texts) EXPECT_NE(why_held(text), "") << text;
  }
  void expect_free(std::initializer_list<const char*> texts) const {
    for (const char* text : texts) EXPECT_EQ(why_held(text), "") << text;
  }

 private:
  DependencyGraph definitions_{Dialect::kPostgres};
  BackfillDependents dependents_;
};

TEST_F(Overtaking, FollowsATriggerAndTheFunctionsThatItCalls) {
  queue(R"(CREATE FUNCTION rate() RETURNS int LANGUAGE sql AS 'SELECT factor FROM rates';
      CREATE FUNCTION sync() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN NEW.cents := NEW.price * rate(); RETURN NEW; END $$;
      DO $$ BEGIN IF true THEN
        CREATE TRIGGER sync BEFORE UPDATE ON orders FOR EACH ROW WHEN (NEW.open) EXECUTE FUNCTION sync();
      END IF; END $$;
      CREATE TRIGGER greet AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION greet();)",
        "UPDATE orders SET note = note");
  expect_held({"DROP TRIGGER sync ON orders", "ALTER TABLE orders DISABLE TRIGGER sync", "DROP FUNCTION sync CASCADE",
               "ALTER TABLE orders DROP price", "ALTER TABLE orders RENAME open TO active",
               "ALTER TABLE orders ALTER cents SET NOT NULL", "INSERT INTO report SELECT cents FROM orders",
               "UPDATE rates SET factor = 1", "DROP TABLE rates", "ALTER FUNCTION rate() SET search_path = other",
               "CREATE OR REPLACE FUNCTION rate() RETURNS int LANGUAGE sql AS 'SELECT 1'",
               "CREATE FUNCTION rate(a int DEFAULT 0) RETURNS int LANGUAGE sql AS 'SELECT 1'",
               "-- syzygy:depends none\nALTER TABLE orders DROP price"});
  expect_free({"ALTER TABLE orders ADD extra int", "ALTER TABLE orders DROP fax", "DROP TRIGGER greet ON orders",
               "DROP TRIGGER sync ON other", "UPDATE rates SET label = ''", "CREATE INDEX ON orders (cents)",
               "COMMENT ON TABLE orders IS 'rates'", "-- syzygy:depends none\nDROP TRIGGER sync ON orders"});
}

TEST_F(Overtaking, FollowsTheTriggersAndForeignKeysOfTheLaterStatement) {
  queue(R"(CREATE TABLE customers (id int, region int REFERENCES regions ON DELETE CASCADE);
      CREATE TABLE orders (id int, customer int, clerk int REFERENCES clerks ON DELETE SET NULL,
        FOREIGN KEY (customer) REFERENCES customers (id) ON UPDATE CASCADE ON DELETE SET NULL);
      CREATE FUNCTION reprice() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE orders SET price = 1; END';
      CREATE TRIGGER reprice AFTER INSERT ON sales EXECUTE FUNCTION reprice();
      CREATE VIEW prices AS SELECT id, price AS amount FROM orders;)",
        "UPDATE orders SET cents = price WHERE customer IS NULL");
  expect_held({"DELETE FROM customers", "DELETE FROM regions", "UPDATE customers SET id = -id",
               "INSERT INTO sales VALUES (1)", "UPDATE prices SET amount = 0"});
  expect_free({"DELETE FROM clerks", "UPDATE customers SET name = ''", "DELETE FROM sales",
               "DELETE FROM orders WHERE id = 7", "CREATE TABLE items (id int, parent int REFERENCES orders)"});
}

TEST_F(Overtaking, FollowsTheForeignKeysOfADelete) {
  queue("ALTER TABLE ONLY public.items ADD CONSTRAINT k FOREIGN KEY (parent) REFERENCES orders (id) ON DELETE CASCADE",
        "DELETE FROM orders WHERE expired");
  expect_held({"ALTER TABLE items DROP CONSTRAINT k", "ALTER TABLE items DROP parent",
               "INSERT INTO report SELECT count(*) FROM items",
               "CREATE TABLE notes (parent int REFERENCES orders ON DELETE CASCADE)",
               "ALTER TABLE notes ADD parent int REFERENCES orders"});
  expect_free({"ALTER TABLE items ADD extra int", "ALTER TABLE other DROP CONSTRAINT k"});
}

TEST_F(Overtaking, FollowsTypesDefaultsAndGeneratedColumns) {
  queue(R"(CREATE DOMAIN phase AS state;
      CREATE TABLE orders (id int, step phase, mood mood, cents money_amount, tax int, number int DEFAULT nextval('ids'),
        gross int GENERATED ALWAYS AS (net + tax) STORED, euros int GENERATED ALWAYS AS (cents / 100) STORED);)",
        "UPDATE orders SET cents = gross, number = DEFAULT WHERE step = 'open'");
  expect_held({"ALTER TYPE state RENAME VALUE 'open' TO 'closed'", "DROP TYPE state CASCADE",
               "ALTER DOMAIN money_amount ADD CHECK (VALUE > 0)", "UPDATE orders SET tax = 0",
               "INSERT INTO report SELECT euros FROM orders", "ALTER TABLE orders ALTER number SET DEFAULT 0",
               "ALTER SEQUENCE ids RESTART", "SELECT setval('ids', 1)"});
  expect_free({"ALTER TYPE state ADD VALUE 'new'", "ALTER TYPE mood RENAME VALUE 'a' TO 'b'",
               "ALTER SEQUENCE other_ids RESTART"});
}

TEST_F(Overtaking, FollowsPartitionsViewsAndRenames) {
  queue(R"(CREATE TABLE orders_1 PARTITION OF orders DEFAULT; ALTER TABLE old_rates RENAME TO rates;
      CREATE VIEW old_rates AS SELECT factor AS rate FROM factors;)",
        "UPDATE orders SET cents = rate FROM rates");
  expect_held({"DROP TABLE orders_1", "INSERT INTO report SELECT cents FROM orders_1", "UPDATE factors SET factor = 2",
               "ALTER TABLE factors DROP factor CASCADE", "ALTER TABLE orders ADD rate int"});
  expect_free({"CREATE TABLE orders_2 PARTITION OF orders FOR VALUES IN (2)", "UPDATE factors SET label = ''"});
}

TEST_F(Overtaking, WaitsWhenEitherSideIsUnknown) {
  queue("CREATE PROCEDURE tidy() LANGUAGE plpgsql AS 'BEGIN ALTER TABLE orders DROP price; END'",
        "UPDATE orders SET cents = price");
  expect_held({"DO $$ BEGIN EXECUTE format('TRUNCATE %I', 'ord' || 'ers'); END $$", "CALL tidy()",
               "SELECT reorganize('orders')"});
  expect_free({"DO $$ BEGIN EXECUTE 'CREATE TABLE other (a int)'; END $$", "SELECT reorganize('other')"});

  queue(R"(CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN EXECUTE TG_ARGV[0]; END';
      CREATE TRIGGER audit AFTER UPDATE ON orders EXECUTE FUNCTION audit('x');)",
        "UPDATE orders SET cents = price");
  EXPECT_THAT(why_held("DROP TABLE other"), testing::HasSubstr("the backfill runs dynamic SQL"));
  expect_held({"ALTER TABLE orders DROP fax", "DELETE FROM other"});
  expect_free(
      {"ALTER TABLE orders ADD extra int", "CREATE TABLE other (a int)", "-- syzygy:depends none\nDROP TABLE other"});
}

TEST_F(Overtaking, FollowsASqliteTrigger) {
  queue("CREATE TRIGGER Sync AFTER UPDATE OF note ON Orders BEGIN UPDATE totals SET cents = NEW.price; END;",
        "UPDATE orders SET note = note", Dialect::kSqlite);
  expect_held({"DROP TRIGGER sync", "ALTER TABLE orders DROP COLUMN price", "DROP TABLE totals",
               "INSERT OR REPLACE INTO totals VALUES (1)", "DELETE FROM orders WHERE id = 1",
               "CREATE TABLE notes AS SELECT note FROM orders"});
  expect_free({"ALTER TABLE orders ADD COLUMN extra int", "DROP TRIGGER other", "CREATE TABLE notes (note text)"});
}

}  // namespace
}  // namespace syzygy::migration
