// Schema::triggers() against pg_trigger, after each statement of a random history.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <pqxx/pqxx>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "base/join.h"
#include "migration/schema/replay.h"
#include "tests/support/postgres.h"

namespace syzygy::migration {
namespace {

// Without the copies on partitions.
constexpr const char* kTriggersInCatalog = R"sql(
SELECT format('%s.%s %s %s %s of (%s) runs %s.%s: %s', relnamespace::regnamespace, relname, tgname, tgenabled, tgtype,
              (SELECT string_agg(attname, ',') FROM pg_attribute WHERE attrelid = tgrelid AND attnum = ANY (tgattr)),
              pronamespace::regnamespace, proname, prosrc)
FROM pg_trigger JOIN pg_class ON pg_class.oid = tgrelid JOIN pg_proc ON pg_proc.oid = tgfoid
WHERE NOT tgisinternal AND tgparentid = 0)sql";

std::set<std::string> triggers_in(const Schema& schema) {
  const auto qualified = [](const ObjectName& one) {
    return (one.schema.empty() ? "public" : one.schema) + "." + one.name;
  };
  std::set<std::string> lines;
  for (const KnownTrigger* trigger : schema.triggers().of_application()) {
    const op::CreateTrigger& its = trigger->definition;
    const int type = (its.for_each_row ? 1 : 0) + (its.is_before ? 2 : 0) + (its.fires_on_insert ? 4 : 0) +
                     (its.fires_on_delete ? 8 : 0) + (its.fires_on_update ? 16 : 0);
    EXPECT_EQ(schema.triggers().find(trigger->table, trigger->name), trigger);
    lines.insert(fmt::format("{} {} {} {} of ({}) runs {}: {}", qualified(trigger->table), trigger->name,
                             static_cast<char>(trigger->mode), type,
                             join_text(its.fires_on_update.value_or(std::vector<std::string>{}), ","),
                             qualified(its.function), trigger->code));
  }
  return lines;
}

// The server rejects most of them in a given state.
constexpr const char* kTriggerCreations[] = {
    "CREATE SCHEMA {s}",
    "CREATE TABLE {s}.{t} (a int, b int)",
    "CREATE OR REPLACE FUNCTION {s}.{f}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END -- {n}'",
    "CREATE TRIGGER {g} BEFORE INSERT OR UPDATE OF {c} ON {s}.{t} FOR EACH ROW EXECUTE FUNCTION {S}.{f}()",
    "CREATE TRIGGER {g} AFTER UPDATE ON {t} FOR EACH ROW WHEN (NEW.{c} > 0) EXECUTE FUNCTION {f}('x')",
    "SET LOCAL search_path = {s}; CREATE TRIGGER {g} AFTER DELETE ON {t} EXECUTE FUNCTION {f}()",
    ("DO $$ BEGIN DROP TRIGGER IF EXISTS {g} ON {t}; CREATE TRIGGER {g} BEFORE DELETE ON {t} EXECUTE FUNCTION {f}(); "
     "END $$"),
};
constexpr const char* kTriggerChanges[] = {
    "CREATE OR REPLACE TRIGGER {g} AFTER INSERT ON {s}.{t} EXECUTE FUNCTION {f}()",
    "ALTER TRIGGER {g} ON {s}.{t} RENAME TO {G}",
    "ALTER FUNCTION {s}.{f}() RENAME TO {F}",
    "ALTER FUNCTION {s}.{f}() SET SCHEMA {S}",
    "ALTER TABLE {s}.{t} RENAME TO {T}",
    "ALTER TABLE {s}.{t} SET SCHEMA {S}",
    "ALTER TABLE {s}.{t} RENAME {c} TO {C}",
    "ALTER SCHEMA one RENAME TO two",
    "ALTER TABLE {s}.{t} DISABLE TRIGGER {g}",
    "ALTER TABLE {s}.{t} ENABLE ALWAYS TRIGGER {g}",
    "ALTER TABLE {s}.{t} ENABLE REPLICA TRIGGER {g}",
    "ALTER TABLE {s}.{t} ENABLE TRIGGER USER",
    "ALTER TABLE {s}.{t} DROP {c} CASCADE",
    "DROP TRIGGER {g} ON {s}.{t}",
    "DROP FUNCTION {s}.{f} CASCADE",
    "DROP TABLE {s}.{t}",
    "DROP SCHEMA two CASCADE",
    "CREATE FUNCTION {f}(int) RETURNS int LANGUAGE sql AS 'SELECT 1'; DROP FUNCTION {f}(int)",
    ("CREATE TABLE whole (LIKE {t}) PARTITION BY LIST (a); ALTER TABLE whole ATTACH PARTITION {t} DEFAULT; DROP TABLE "
     "whole"),
    "DO $$ BEGIN EXECUTE format('DROP TRIGGER IF EXISTS %I ON {t}', 'none'); END $$",
};

std::string random_trigger_statement(std::mt19937& random) {
  const auto pick = [&](const std::vector<const char*>& all) { return all[random() % all.size()]; };
  const auto numbered = [&](const char* prefix) { return prefix + std::to_string(random() % 3); };
  const std::vector<const char*> schemas{"public", "public", "one", "two"};
  const char* text = random() % 2 == 0 ? kTriggerCreations[random() % std::size(kTriggerCreations)]
                                       : kTriggerChanges[random() % std::size(kTriggerChanges)];
  using fmt::arg;
  return fmt::format(fmt::runtime(text), arg("s", pick(schemas)), arg("S", pick(schemas)), arg("t", numbered("t")),
                     arg("T", numbered("t")), arg("f", numbered("f")), arg("F", numbered("f")), arg("g", numbered("g")),
                     arg("G", numbered("g")), arg("c", pick({"a", "b", "c"})), arg("C", pick({"a", "b", "c"})),
                     arg("n", random()));
}

TEST(KnownTriggersTruth, AgreeWithTheCatalog) {
  const char* given = std::getenv("SYZYGY_SEED");
  const auto seed = static_cast<unsigned>(std::stoul(given != nullptr ? given : "1"));
  std::mt19937 random(seed);
  auto& server = test::PostgresServer::shared();
  pqxx::connection connection(server.url(server.create_database("triggers")));
  pqxx::nontransaction(connection).exec("SET client_min_messages = error");
  Schema schema;
  std::size_t most = 0;
  for (int i = 0; i < 3000; ++i) {
    const std::string sql = random_trigger_statement(random);
    pqxx::work work(connection);
    try {
      work.exec(sql);
    } catch (const pqxx::sql_error&) {
      continue;
    }
    std::set<std::string> expected;
    for (const auto& row : work.exec(kTriggersInCatalog)) expected.insert(row[0].c_str());
    work.commit();
    replay(Dialect::kPostgres, split_statements(Dialect::kPostgres, sql, ""), schema);
    ASSERT_EQ(triggers_in(schema), expected) << "SYZYGY_SEED=" << seed << ", after " << sql;
    most = std::max(most, expected.size());
  }
  EXPECT_GT(most, 4U);
}

}  // namespace
}  // namespace syzygy::migration
