// What a plan removes, and which statements use it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "workload/removal_uses.h"

namespace syzygy::workload {
namespace {

using migration::DependencyGraph;
using migration::graph::Definition;
using testing::ElementsAre;
using testing::IsEmpty;

Result<PlanRemovals> plan_of(const std::vector<std::string>& scripts) {
  std::vector<migration::PlannedStep> steps;
  for (const std::string& script : scripts) {
    migration::PlannedStep& step = steps.emplace_back();
    step.step.id = StepId{std::to_string(steps.size())};
    step.statements = migration::split_statements(migration::Dialect::kPostgres, script, "m.sql").value();
    for (const migration::Statement& one : step.statements)
      step.analyses.push_back(migration::analyze_statement(migration::Dialect::kPostgres, one.text));
  }
  return removals_of(steps, {"schema_migrations"});
}

std::vector<std::string> removed_by(const std::vector<std::string>& scripts) {
  std::vector<std::string> found;
  const PlanRemovals plan = plan_of(scripts).value();
  for (const StepRemovals& step : plan.steps) {
    for (const Removal& removal : step.removals) found.push_back(removal.description);
  }
  return found;
}

TEST(Removals, AreDropsAndRenames) {
  EXPECT_THAT(removed_by({"ALTER TABLE t DROP a, DROP b", "ALTER TABLE s.t RENAME c TO d", "ALTER TABLE u RENAME TO w",
                          "DO $$ BEGIN DROP VIEW v; END $$", "ALTER TABLE x SET SCHEMA s", "DROP SCHEMA old"}),
              ElementsAre("column t.a", "column t.b", "column s.t.c", "table u", "view v", "table x", "schema old"));
  EXPECT_THAT(removed_by({"DROP INDEX i; ALTER TABLE t DROP CONSTRAINT c; DROP TABLE schema_migrations"}), IsEmpty());
}

TEST(Removals, ExcludeNamesThatThePlanProvides) {
  EXPECT_THAT(removed_by({"CREATE TABLE t (a int)", "ALTER TABLE t DROP a", "DROP TABLE t"}), IsEmpty());
  EXPECT_THAT(removed_by({"DROP VIEW v; CREATE VIEW v AS SELECT 1"}), IsEmpty());
  EXPECT_THAT(removed_by({"ALTER TABLE t RENAME TO u; CREATE VIEW t AS TABLE u"}), IsEmpty());
  EXPECT_THAT(removed_by({"ALTER TABLE t DROP v; ALTER TABLE t RENAME v_syzygy_new TO v"}), IsEmpty());
  EXPECT_THAT(removed_by({"ALTER TABLE t DROP b; ALTER TABLE t RENAME a TO b"}), ElementsAre("column t.a"));
}

TEST(Removals, IncludeWhatReturnsLaterOrEmpty) {
  EXPECT_THAT(removed_by({"DROP VIEW v", "CREATE VIEW v AS SELECT 1"}), ElementsAre("view v"));
  EXPECT_THAT(removed_by({"DROP TABLE t; CREATE TABLE t ()"}), ElementsAre("table t"));
  EXPECT_THAT(removed_by({"CREATE TABLE IF NOT EXISTS t ()", "DROP TABLE t"}), ElementsAre("table t"));
  EXPECT_THAT(removed_by({"CREATE TABLE s.t ()", "DROP TABLE t"}), ElementsAre("table t"));
}

TEST(Removals, RefuseWhatCannotBeNamed) {
  for (const char* script : {"DROP TYPE mood CASCADE", "DROP OWNED BY r",
                             "DO $$ BEGIN EXECUTE 'ALTER TABLE ' || now() || ' RENAME TO b'; END $$",
                             "DO $$ BEGIN EXECUTE format('DROP TABLE %I', now()); END $$"}) {
    const auto plan = plan_of({script});
    ASSERT_FALSE(plan) << script;
    EXPECT_EQ(plan.error().reason, "USAGE_UNCHECKABLE");
  }
  EXPECT_TRUE(plan_of({"DO $$ BEGIN EXECUTE format('DROP INDEX %I', now()); END $$"}));
  EXPECT_TRUE(
      plan_of({"DO $$ BEGIN EXECUTE now(); RAISE 'cannot drop column a' USING HINT = 'Drop it first'; END $$"}));
}

DependencyGraph shop_catalog() {
  using enum Definition::Kind;
  DependencyGraph catalog(migration::Dialect::kPostgres);
  catalog.columns = {{"orders", {"id", "note", "total"}}, {"customers", {"id", "note"}}, {"orders_1", {}}};
  catalog.add("notes", {.kind = kView, .bound = {.relations = {"orders"}, .columns = {{"orders", "note"}}}});
  catalog.add("shown", {.kind = kView, .bound = {.routines = {"outer_note"}}});
  catalog.add("note_of", {.kind = kRoutine, .body = "BEGIN EXECUTE 'SELECT note FROM orders'; END"});
  catalog.add("outer_note", {.kind = kRoutine, .body = "SELECT note_of(1)"});
  catalog.add("totals", {.kind = kRoutine, .body = "SELECT count(*), sum(total * 2) FROM orders"});
  catalog.add("trim_note", {.kind = kRoutine, .body = "BEGIN NEW.note := trim(NEW.note); RETURN NEW; END"});
  catalog.children["orders"] = {"orders_1"};
  catalog.schemas["old"].relations = {"customers"};
  return catalog;
}

// How the statement uses the last removal of the script.
std::string route_of(const std::string& script, const char* statement,
                     const DependencyGraph& catalog = shop_catalog()) {
  const StepRemovals step = plan_of({script}).value().steps.at(0);
  const RemovalUses uses(step.removals.back(), step.redefined, catalog);
  const Mentions mentions = mentions_of(statement);
  if (const auto route = uses.used_by(mentions)) return route->empty() ? "directly" : *route;
  return uses.may_be_renamed_in(mentions, catalog, {"scratch"}) ? "unknown" : "not";
}

constexpr const char* kDropNote = "ALTER TABLE orders DROP note";

TEST(Uses, OfAColumn) {
  for (const char* statement :
       {"SELECT note FROM orders", "SELECT o.note FROM s.orders o", "SELECT * FROM orders", "TABLE orders",
        "SELECT o.* FROM orders o", "SELECT to_json(o) FROM orders o", "INSERT INTO orders VALUES ($1)",
        "INSERT INTO orders (note) VALUES ($1)", "UPDATE orders SET note = $1", "DELETE FROM orders RETURNING *",
        "INSERT INTO orders (id) VALUES ($1) ON CONFLICT (note) DO NOTHING", "COPY orders TO STDOUT",
        "SELECT 1 FROM orders JOIN customers USING (note)", "SELECT 1 FROM orders NATURAL JOIN customers",
        "SELECT 1 UNION SELECT * FROM orders", "DECLARE c CURSOR FOR SELECT note FROM orders",
        "DO $$ BEGIN PERFORM note FROM orders; END $$", "SELECT note FROM orders WHERE (("}) {
    EXPECT_EQ(route_of(kDropNote, statement), "directly") << statement;
  }
  for (const char* statement :
       {"SELECT count(*), total * 2 FROM orders", "SELECT c.note, c.* FROM orders o JOIN customers c ON c.id = o.id",
        "SELECT * FROM (SELECT id FROM orders) s", "SELECT id AS note FROM orders", "UPDATE orders SET total = $1",
        "SELECT id FROM orders WHERE total::text = 'note' -- note", "SELECT totals()",
        "ALTER TABLE orders DROP note"}) {
    EXPECT_EQ(route_of(kDropNote, statement), "not") << statement;
  }
}

TEST(Uses, ThroughTheAliasOfAJoin) {
  const auto route = [](const std::string& list, const std::string& alias) {
    return route_of(kDropNote, ("SELECT " + list + " FROM (orders JOIN customers USING (id)) " + alias).c_str());
  };
  for (const char* list : {"j.note", "j.*", "to_json(j)"}) EXPECT_EQ(route(list, "j"), "directly") << list;
  EXPECT_EQ(route("j.b", "j (a, b)"), "directly");
  EXPECT_EQ(route("j.total", "j"), "not");
}

TEST(Uses, OfDerivedColumns) {
  DependencyGraph catalog = shop_catalog();
  catalog.columns["orders"].insert({"size", "addr"});
  catalog.add("orders", {.kind = Definition::Kind::kGeneratedColumn,
                         .name = "size",
                         .bound = {.relations = {"orders"}, .routines = {"size_of"}, .columns = {{"orders", "note"}}}});
  catalog.add("orders", {.kind = Definition::Kind::kColumn, .name = "addr", .bound = {.types = {"address"}}});
  catalog.schemas["old"].relations.insert("address");

  for (const char* script : {"ALTER TABLE orders DROP note CASCADE", "DROP FUNCTION size_of CASCADE"}) {
    EXPECT_EQ(route_of(script, "SELECT size FROM orders", catalog), "column orders.size") << script;
    EXPECT_EQ(route_of(script, "SELECT id FROM orders", catalog), "not") << script;
  }
  for (const char* script : {"DROP SCHEMA old CASCADE", "ALTER TYPE address DROP ATTRIBUTE zip",
                             "ALTER TYPE address RENAME ATTRIBUTE zip TO code"}) {
    EXPECT_EQ(route_of(script, "SELECT (addr).zip FROM orders", catalog), "column orders.addr") << script;
    EXPECT_EQ(route_of(script, "SELECT id FROM orders", catalog), "not") << script;
  }
  // These succeed only if the columns stay.
  for (const char* script : {kDropNote, "DROP TYPE address", "ALTER TABLE orders RENAME note TO n"}) {
    EXPECT_EQ(route_of(script, "SELECT size, addr FROM orders", catalog), "not") << script;
  }
}

TEST(Uses, OfAColumnThatPostgres14DropsWithoutCascade) {
  DependencyGraph catalog = shop_catalog();
  catalog.add("orders", {.kind = Definition::Kind::kGeneratedColumn,
                         .name = "total",
                         .bound = {.relations = {"orders"}, .routines = {"size_of"}, .columns = {{"orders", "note"}}},
                         .drops_with_inputs = true});
  for (const char* script : {kDropNote, "DROP FUNCTION size_of"}) {
    EXPECT_EQ(route_of(script, "SELECT total FROM orders", catalog), "column orders.total") << script;
  }
  EXPECT_EQ(route_of("ALTER TABLE orders RENAME note TO n", "SELECT total FROM orders", catalog), "not");
}

TEST(Uses, ThroughOtherObjects) {
  EXPECT_EQ(route_of(kDropNote, "SELECT 1 FROM notes"), "view notes");
  EXPECT_EQ(route_of(kDropNote, "SELECT outer_note()"), "function outer_note");
  EXPECT_EQ(route_of(kDropNote, "SELECT 1 FROM shown"), "view shown");
  EXPECT_EQ(route_of(kDropNote, "SELECT note FROM orders_1"), "table orders_1");
  EXPECT_EQ(route_of("DROP SCHEMA old CASCADE", "SELECT 1 FROM customers"), "customers");
  EXPECT_EQ(route_of("DROP TABLE orders_1", "SELECT 1 FROM orders"), "not");
}

TEST(Uses, OfARenameAreFollowedByViewsButNotByBodies) {
  DependencyGraph catalog = shop_catalog();
  catalog.columns["notes"] = {"note"};
  EXPECT_EQ(route_of("ALTER TABLE orders RENAME note TO n", "SELECT note FROM notes", catalog), "not");
  EXPECT_EQ(route_of("ALTER TABLE orders RENAME note TO n", "SELECT 1 FROM shown", catalog), "view shown");
}

TEST(Uses, EndWithTheDefinitionsThatThePlanReplaces) {
  DependencyGraph catalog = shop_catalog();
  catalog.read("CREATE TRIGGER trim BEFORE UPDATE ON orders EXECUTE FUNCTION trim_note()");
  const std::string drop = std::string(";") + kDropNote;
  EXPECT_EQ(route_of(drop, "UPDATE orders SET total = $1", catalog), "trigger trim on orders");
  EXPECT_EQ(route_of(drop, "SELECT total FROM orders", catalog), "not");
  EXPECT_EQ(route_of("DROP TRIGGER trim ON orders" + drop, "UPDATE orders SET total = $1", catalog), "not");
  const std::string replace = "CREATE OR REPLACE FUNCTION note_of(int) RETURNS text LANGUAGE sql AS ";
  EXPECT_EQ(route_of(replace + "'SELECT null'" + drop, "SELECT outer_note()"), "not");
  EXPECT_EQ(route_of(replace + "'SELECT note FROM orders'" + drop, "SELECT outer_note()"), "function outer_note");
}

TEST(Uses, AreUnknownUnderAnOutdatedText) {
  EXPECT_EQ(route_of(kDropNote, "SELECT remark FROM orders"), "unknown");
  EXPECT_EQ(route_of(kDropNote, "SELECT o.remark FROM orders o, customers"), "unknown");
  EXPECT_EQ(route_of("DROP TABLE orders", "SELECT id FROM purchases"), "unknown");
  for (const char* statement : {"SELECT remark FROM customers", "SELECT id AS n FROM orders ORDER BY n",
                                "TABLE scratch", "SELECT id FROM orders o FOR UPDATE OF o",
                                "SELECT (SELECT u.total FROM orders u), (SELECT u.city FROM customers u)",
                                "SELECT key FROM orders, json_each($1)", "WITH w AS (SELECT 1) TABLE w"}) {
    EXPECT_EQ(route_of(kDropNote, statement), "not") << statement;
  }
}

TEST(Mentions, RecogniseInternalStatements) {
  EXPECT_TRUE(mentions_of("SELECT * FROM \"syzygy\".history").internal);
  EXPECT_TRUE(mentions_of("WITH found AS (SELECT 1 FROM pg_catalog.pg_locks) SELECT count(*) FROM found").internal);
  EXPECT_FALSE(mentions_of("SELECT pg_catalog.now(), note_of(1)").internal);
  EXPECT_FALSE(mentions_of("SELECT 1 FROM pg_catalog.pg_class, orders").internal);
  EXPECT_FALSE(mentions_of("WITH orders AS (SELECT note FROM public.orders) SELECT trim(note) FROM orders").internal);
  EXPECT_EQ(shape_of("update t set a = 'x', b = true"), shape_of("UPDATE t SET a = $1, b = $2"));
}

}  // namespace
}  // namespace syzygy::workload
