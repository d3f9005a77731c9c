// Splitting without a database: which statements may change places, how files are written together, any bytes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "migration/plan/footprint.h"
#include "migration/rewrite/choose/chunks.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/rewrite/write/staged_write.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/replay.h"
#include "migration/source/formats.h"
#include "migration/sql/generated/backfill.h"
#include "tests/migration/temporary_directory.h"

namespace syzygy::migration {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

std::string bytes_of(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

bool may_swap(const std::string& earlier, const std::string& later) {
  const auto footprint = [](const std::string& sql) {
    return footprint_of(Dialect::kPostgres, {}, {analyze_statement(Dialect::kPostgres, sql)}, {});
  };
  return why_in_order(footprint(earlier), footprint(later)).empty();
}

TEST(Commute, OnlyWhatIsProvablyHarmless) {
  EXPECT_TRUE(may_swap("ALTER TABLE a DROP COLUMN x", "CREATE TABLE b (id int)"));
  EXPECT_TRUE(may_swap("ALTER TABLE a DROP COLUMN x", "ALTER TABLE a ADD COLUMN y int"));
  EXPECT_TRUE(may_swap("ALTER TABLE a DROP COLUMN x", "CREATE INDEX ON a (y)"));
  EXPECT_TRUE(may_swap("ALTER TABLE a ALTER x SET NOT NULL", "UPDATE a SET x = 1"));
  EXPECT_TRUE(may_swap("ALTER TABLE a ALTER x DROP DEFAULT", "CREATE INDEX ON a (x)"));
  EXPECT_FALSE(may_swap("ALTER TABLE a DROP COLUMN x", "ALTER TABLE a ADD COLUMN x int"));
  EXPECT_TRUE(may_swap("ALTER TABLE a DROP COLUMN x", "CREATE INDEX ON a (lower(y))"));
  EXPECT_FALSE(may_swap("ALTER TABLE a RENAME x TO y", "CREATE INDEX ON a (lower(y))"));
  EXPECT_FALSE(may_swap("CREATE FUNCTION f() RETURNS int RETURN 1", "ALTER FUNCTION f() OWNER TO x"));
  EXPECT_FALSE(may_swap("ALTER TABLE a DROP COLUMN x CASCADE", "ALTER TABLE a ADD COLUMN y int"));
  EXPECT_FALSE(may_swap("ALTER TABLE a DROP COLUMN x", "UPDATE a SET y = 1"));
  EXPECT_FALSE(may_swap("DROP TABLE a", "CREATE TABLE a (id int)"));
  EXPECT_FALSE(may_swap("DROP TABLE a", "CREATE TABLE b (id int REFERENCES a)"));
  EXPECT_FALSE(may_swap("ALTER TABLE a RENAME TO b", "CREATE TABLE a (id int)"));
  EXPECT_FALSE(may_swap("ALTER TABLE a RENAME TO b", "ALTER TABLE b ADD COLUMN x int"));
  EXPECT_TRUE(may_swap("DROP INDEX i", "CREATE INDEX j ON a (x)"));
  EXPECT_FALSE(may_swap("DROP INDEX i", "DROP TABLE a"));
  EXPECT_FALSE(may_swap("DROP INDEX i", "ALTER TABLE a DROP COLUMN x"));
  EXPECT_FALSE(may_swap("DROP TABLE a", "DO $$ BEGIN PERFORM f(); END $$"));
  EXPECT_FALSE(may_swap("ALTER TABLE a DROP CONSTRAINT c", "ALTER TABLE a ADD CONSTRAINT c CHECK (x > 0)"));
  EXPECT_FALSE(may_swap("ALTER TABLE a ADD CHECK (x > 0)", "ALTER TABLE a ALTER x TYPE text"));
}

TEST(Backfills, AreReadAsTheyWereWritten) {
  for (const Backfill& backfill :
       {Backfill{"orders", "total = price\n * 2", "total IS NULL", Filled::kByNobody},
        Backfill{"\"My App\".\"User's SET Li%t\"", "\"a b\" = 'x; AND '", "a IS NULL AND b", Filled::kByTrigger, 50},
        Backfill{"t", "a = b", "a IS NULL", Filled::kByTrigger, 200, Triggers::kSkip},
        Backfill{"t", "a = b", "a IS NULL", Filled::kByTrigger, 200, Triggers::kSkipIfAllowed}}) {
    const std::string text = backfill_sql(backfill);
    EXPECT_EQ(read_backfill(text), backfill) << text;
    std::string windows;
    for (const char c : text) windows += c == '\n' ? "\r\n" : std::string(1, c);
    auto reread = read_backfill(windows);
    ASSERT_TRUE(reread);
    std::erase(reread->set, '\r');
    EXPECT_EQ(reread, backfill);
    // What somebody has added is to be done as well.
    std::string more = text;
    EXPECT_EQ(read_backfill(more.insert(text.find("    COMMIT;"), "    PERFORM pg_sleep(1);\n")), std::nullopt);
    EXPECT_EQ(read_backfill(backfill_sql(backfill, true)), backfill);
  }
  EXPECT_EQ(read_backfill("DO $syzygy$ BEGIN END $syzygy$"), std::nullopt);
  EXPECT_EQ(read_backfill("SELECT 1"), std::nullopt);
}

TEST(Chunks, AreTheTextByteForByte) {
  const std::string text =
      "-- top\n\n/* a */ SELECT 1 ; -- one\nSELECT 2;SELECT ';' /* in; */\n  ;\n\n-- last\nSELECT 3 -- no end\n";
  const auto statements = split_statements(Dialect::kPostgres, text, "x.sql");
  ASSERT_TRUE(statements);
  const Chunks chunks = cut_chunks(Dialect::kPostgres, text, *statements);
  std::string together = chunks.header;
  for (const Chunk& chunk : chunks.statements) together += chunk.text();
  std::string wanted = text;
  wanted.insert(wanted.find("SELECT 3") + 8, ";");  // the only byte that a half needs and the file lacks
  EXPECT_EQ(together + chunks.rest, wanted);
  EXPECT_EQ(chunks.header, "-- top\n\n");
  EXPECT_EQ(chunks.statements[0].after, " -- one\n");
}

Migration migration_of(const std::string& text) {
  Migration migration;
  migration.id = StepId{"1"};
  migration.up.text = text;
  migration.up.path = "1.sql";
  return migration;
}

// The halves one behind the other, or why there are none.
std::string split_of(const std::string& before, const std::string& text) {
  Schema schema;
  replay(Dialect::kPostgres,
         split_statements(Dialect::kPostgres, "CREATE TABLE t (a int, b int NOT NULL);" + before, ""), schema);
  const auto split = split_migration(migration_of(text), schema, {});
  if (!split) return split.error().message;
  std::string all = split->why_not;
  for (const SplitPart& part : split->parts) all += part.up;
  return all;
}

TEST(Split, DoesNotPartWhatHoldsOnlyTogether) {
  const std::string more = "; ALTER TABLE u ADD c int";
  EXPECT_THAT(split_of("", "SELECT set_config('a.b', '', false), nextval('q'); DROP TABLE t" + more),
              HasSubstr("must happen only once"));
  EXPECT_THAT(split_of("", "DROP TABLE t; GRANT SELECT ON ALL TABLES IN SCHEMA public TO r"),
              HasSubstr("access would be wider"));
  const std::string view = "CREATE MATERIALIZED VIEW v AS SELECT a FROM t";
  EXPECT_THAT(split_of(view, "DROP MATERIALIZED VIEW v; ALTER TABLE t ALTER a TYPE bigint;" + view),
              HasSubstr("the materialized view would be missing"));
  EXPECT_THAT(split_of("CREATE TYPE e AS ENUM ('a'); ALTER TABLE t ADD k e",
                       "ALTER TYPE e RENAME TO f; CREATE TYPE e AS ENUM ('a', 'b'); ALTER TABLE t ALTER k TYPE e USING "
                       "k::text::e; ALTER TABLE t ADD m e; DROP TYPE f"),
              HasSubstr("would still need that type"));
  EXPECT_THAT(split_of("", "ALTER TABLE t ALTER b DROP NOT NULL; ALTER TABLE t ALTER b SET NOT NULL"),
              HasSubstr("IF NOT live.attnotnull"));
  EXPECT_THAT(split_of("", "ALTER TABLE t ALTER b SET NOT NULL"), HasSubstr("split rewrites none"));
}

TEST(Split, WritesNothingThatAPartitionedTableRefuses) {
  const std::string parted = "CREATE TABLE p (a int) PARTITION BY LIST (a); CREATE INDEX i ON p (a)";
  EXPECT_THAT(split_of(parted, "DROP INDEX i"), HasSubstr("split rewrites none"));
  EXPECT_THAT(split_of(parted, "ALTER TABLE p ADD b int DEFAULT 1 REFERENCES t"),
              HasSubstr("the key to each partition"));
}

TEST(Split, TheConstraintsOfANewColumnKeepWhatTheySay) {
  EXPECT_THAT(split_of("ALTER TABLE t ADD CHECK (a > 0); ALTER TABLE t RENAME a TO d",
                       "ALTER TABLE t ADD a int CHECK (a > 0) CHECK (a < 9)"),
              HasSubstr("t_a_check2 CHECK (a < 9)"));
  const std::string unique = split_of("", "ALTER TABLE t ADD c int CONSTRAINT k UNIQUE INITIALLY DEFERRED");
  EXPECT_THAT(unique, HasSubstr("ADD COLUMN c int;\n-- syzygy:ignore new-unique because"));
  EXPECT_THAT(unique, HasSubstr("USING INDEX k DEFERRABLE INITIALLY DEFERRED"));
  EXPECT_THAT(split_of("", "ALTER TABLE t ADD c int DEFAULT 1 REFERENCES u DEFERRABLE"),
              HasSubstr("DEFERRABLE NOT VALID"));
}

// As PostgreSQL 15 names them.
TEST(Deparse, AnIndexWithoutANameGetsTheServersOne) {
  const auto name = [](const std::string& rest) {
    const auto apart = concurrently("CREATE INDEX ON s.t " + rest, 0);
    return apart ? apart->name : "";
  };
  EXPECT_EQ(name("(a, b)"), "t_a_b_idx");
  EXPECT_EQ(name("(coalesce(a, 0))"), "t_coalesce_idx");
  EXPECT_EQ(name("(lower(b), (a + 1), (a + 2))"), "t_lower_expr_expr1_idx");
  EXPECT_EQ(name("((CASE WHEN a > 1 THEN 1 ELSE 2 END), (nullif(a, 1)), greatest(a, 1))"),
            "t_case_nullif_greatest_idx");
  EXPECT_EQ(name("(a) INCLUDE (b)"), "t_a_b_idx");
}

// As PostgreSQL 15 gave them.
TEST(Deparse, TheServersNamesAreCutAsItCutsThem) {
  EXPECT_EQ(
      servers_name({"referral_desired_outcome", "referral_id", "service_category_id", "desired_outcome_id", "key"}),
      "referral_desired_outcome_referral_id_service_category_id_de_key");
  EXPECT_EQ(servers_name({"users", "email", "key"}), "users_email_key");
  EXPECT_EQ(servers_name({std::string(70, 'a'), "b", "fkey"}), std::string(56, 'a') + "_b_fkey");
  EXPECT_EQ(servers_name({std::string(70, 'a'), "check"}), std::string(57, 'a') + "_check");
}

TEST(Deparse, TheServersNamesHaveIncludedAndRepeatedColumns) {
  const auto name = [](const char* sql) {
    return servers_name(analyze_statement(Dialect::kPostgres, sql).actions.front());
  };
  EXPECT_EQ(name("CREATE INDEX ON t (a, a) INCLUDE (b)"), "t_a_a1_b_idx");
  EXPECT_EQ(name("ALTER TABLE t ADD UNIQUE (a) INCLUDE (b)"), "t_a_b_key");
  EXPECT_EQ(name("ALTER TABLE t ADD PRIMARY KEY (a) INCLUDE (b)"), "t_pkey");
  EXPECT_EQ(servers_index_name("t", std::vector<std::string>(100'000, "a"), "idx"),
            "t_a_a1_a2_a3_a4_a5_a6_a7_a8_a9_a10_a11_a12_a13_a14_a15_a16__idx");
}

TEST(Deparse, NamesThatNeedQuotesGetThem) {
  EXPECT_EQ(sql_name("users"), "users");
  EXPECT_EQ(sql_name("user"), "\"user\"");
  EXPECT_EQ(sql_name("Users"), "\"Users\"");
  EXPECT_EQ(sql_name("a\"b"), "\"a\"\"b\"");
  EXPECT_EQ(sql_name({ObjectKind::kTable, "s", "order"}), "s.\"order\"");
  EXPECT_EQ(as_sql_text("it's"), "'it''s'");
}

// A name that loses its quotes is another one, or none.
TEST(Deparse, WhatIsWrittenMeansTheSame) {
  for (const std::string q : {"\"My Name\"", "\"MyName\"", "\"select\"", "\"a\"\"b\"", "\"\xC3\xA9\"", "plain"}) {
    for (std::string command : {"DROP CONSTRAINT @",
                                "VALIDATE CONSTRAINT @",
                                "ALTER @ SET NOT NULL",
                                "ALTER @ TYPE @",
                                "ADD @ @",
                                "DROP @",
                                "ADD @ int CONSTRAINT @ CHECK (@ > 0)",
                                "ADD @ int CONSTRAINT @ REFERENCES @ (@)",
                                "OWNER TO @",
                                "CLUSTER ON @",
                                "REPLICA IDENTITY USING INDEX @",
                                "SET TABLESPACE @",
                                "DISABLE TRIGGER @",
                                "INHERIT @",
                                "ALTER CONSTRAINT @ DEFERRABLE",
                                "ALTER @ SET DEFAULT 'x'",
                                "ALTER @ SET STATISTICS 5",
                                "ADD CONSTRAINT @ UNIQUE (@)",
                                "ADD CONSTRAINT @ PRIMARY KEY (@)",
                                "ADD CONSTRAINT @ UNIQUE USING INDEX @",
                                "ADD CONSTRAINT @ EXCLUDE USING gist (@ WITH =)",
                                "ADD CONSTRAINT @ CHECK (@ IN ('a', 'b') OR @ BETWEEN 1 AND 2)",
                                "ADD CONSTRAINT @ FOREIGN KEY (@) REFERENCES @.@ (@) ON DELETE CASCADE NOT VALID"}) {
      for (auto at = command.find('@'); at != std::string::npos; at = command.find('@')) command.replace(at, 1, q);
      const std::string statement = "ALTER TABLE " + q + " ADD other int, " + command;
      const auto alone = only_command(statement, 1);
      ASSERT_TRUE(alone) << statement;
      Analysis meant = analyze_statement(Dialect::kPostgres, statement);
      Analysis written = analyze_statement(Dialect::kPostgres, *alone);
      ASSERT_EQ(meant.actions.size(), 2U) << statement;
      meant.actions[1].position = 0;
      EXPECT_EQ(written.actions.front(), meant.actions[1]) << statement << "\n" << *alone;
      EXPECT_EQ(written.names, analyze_statement(Dialect::kPostgres, "ALTER TABLE " + q + " " + command).names)
          << *alone;
    }
    EXPECT_EQ(concurrently("CREATE INDEX " + q + " ON " + q + " (" + q + ")", 0)->sql,
              "CREATE INDEX CONCURRENTLY " + q + " ON " + q + " (" + q + ")");
    EXPECT_EQ(not_valid("ALTER TABLE " + q + " ADD CONSTRAINT " + q + " CHECK (" + q + " > 0)", 0, "x")->sql,
              "ALTER TABLE " + q + " ADD CONSTRAINT " + q + " CHECK (" + q + " > 0) NOT VALID");
    EXPECT_EQ(unique_apart("ALTER TABLE t ADD CONSTRAINT " + q + " UNIQUE (a)", 0, "t", "x")->constraint,
              "ALTER TABLE t ADD CONSTRAINT " + q + " UNIQUE USING INDEX " + q);
  }
  EXPECT_EQ(unique_apart("ALTER TABLE t ADD UNIQUE NULLS NOT DISTINCT (a) INCLUDE (b) USING INDEX TABLESPACE \"Fast\"",
                         0, "t", "k")
                ->index,
            "CREATE UNIQUE INDEX CONCURRENTLY k ON t (a) INCLUDE (b) NULLS NOT DISTINCT TABLESPACE \"Fast\"");
  EXPECT_EQ(concurrently("CREATE INDEX ON \"My\" (a)", 0)->sql, "CREATE INDEX CONCURRENTLY \"My_a_idx\" ON \"My\" (a)");
}

// The deparser writes some of these so that they do not parse again.
TEST(Deparse, AnIndexKeepsItsOwnText) {
  for (const std::string rest :
       {"ON t ((id::text))", "ON t (((a->>'b')::bigint) DESC)", "ON t (CAST(id AS text), (n IS NULL))",
        "ON t ((n COLLATE \"C\"))  -- why\n  WHERE (a->>'x')::int > 3",
        "ON ONLY t USING gin ((a->'c') jsonb_path_ops)"}) {
    const auto named = concurrently("create unique  INDEX i " + rest, 0);
    ASSERT_TRUE(named) << rest;
    EXPECT_EQ(named->sql, "create unique  INDEX CONCURRENTLY i " + rest);
    const auto unnamed = concurrently("CREATE /* INDEX */ INDEX " + rest, 0);
    ASSERT_TRUE(unnamed) << rest;
    EXPECT_EQ(unnamed->sql, "CREATE /* INDEX */ INDEX CONCURRENTLY " + unnamed->name + " " + rest);
  }
  EXPECT_EQ(concurrently("CREATE INDEX \"INDEX\" ON t (a)", 0)->sql, "CREATE INDEX CONCURRENTLY \"INDEX\" ON t (a)");
  EXPECT_FALSE(concurrently("CREATE TABLE index (a int)", 0));
}

TEST(Split, AnIndexKeepsItsCommentsOnce) {
  const auto split = split_migration(
      migration_of(
          "-- above\nCREATE INDEX ON t (  -- inside\n  (id::text)\n) -- last\n;  -- behind\nCREATE TABLE u (a int);\n"),
      Schema(), {});
  ASSERT_TRUE(split) << split.error().message;
  ASSERT_EQ(split->parts.size(), 2U);
  EXPECT_EQ(split->parts.front().up, "CREATE TABLE u (a int);\n");
  EXPECT_EQ(split->parts.back().up,
            "-- above\n-- last\nCREATE INDEX CONCURRENTLY t_id_idx ON t (  -- inside\n  (id::text)\n);  -- behind\n");
}

TEST(Deparse, MadeNamesFitAndStayApart) {
  const std::string long_one(70, 'a');
  const std::string name = made_name({long_one, "x", "key"});
  EXPECT_LE(name.size(), 63U);
  EXPECT_TRUE(name.ends_with("_key"));
  EXPECT_NE(name, made_name({long_one, "y", "key"}));
}

TEST(Deparse, AnExpressionIsOneAndNothingElse) {
  EXPECT_TRUE(is_expression("now() + interval '1 day'"));
  for (const char* text : {"", "1, 2", "1; DROP TABLE t", "1 FROM t", "1 AS x", "'", "1 -- x\n, 2", "1 LIMIT 1"}) {
    EXPECT_FALSE(is_expression(text)) << text;
  }
}

TEST(Split, AnyBytesGiveAnAnswer) {
  std::string deep = "ALTER TABLE t ADD COLUMN c int NOT NULL DEFAULT ";
  for (int i = 0; i < 20'000; ++i) deep += "1+";
  for (const std::string& text :
       {std::string("ALTER TABLE t ADD COLUMN"), std::string("\xFF\xFE;"), std::string("SELECT '"), deep + "1",
        std::string("ALTER TABLE t ADD CHECK (") + std::string(5'000, '(') + "1" + std::string(5'000, ')') + ")",
        std::string("ALTER TABLE t ALTER c TYPE int USING ") + std::string(100'000, '-') + "1"}) {
    Migration migration;
    migration.id = StepId{"1"};
    migration.up.text = text;
    migration.up.path = "1.sql";
    const auto split = split_migration(migration, Schema(), {});
    EXPECT_TRUE(split || !split.error().message.empty());
  }
}

// Nothing says whose index it is, and nothing drops one that went with its table.
TEST(Split, AnIndexIsDroppedBeforeWhatWouldTakeItAway) {
  for (const std::string later : {"DROP TABLE a;", "ALTER TABLE a DROP COLUMN x;"}) {
    const auto split = split_migration(migration_of("DROP INDEX i;\n" + later + "\n"), Schema(), {});
    ASSERT_TRUE(split) << split.error().message;
    const auto& parts = split->parts;
    ASSERT_GE(parts.size(), 2U) << later;
    EXPECT_THAT(parts[parts.size() - 2].up, HasSubstr("DROP INDEX CONCURRENTLY i"));
    EXPECT_THAT(parts.back().up, HasSubstr(later));
  }
}

TEST(Split, RefusesWhatOpensOrLosesSomethingBetweenTheHalves) {
  for (const char* text :
       {"CREATE POLICY p ON t USING (true); CREATE POLICY q ON t AS RESTRICTIVE USING (a = 1)",
        "DROP POLICY p ON t; GRANT SELECT ON t TO x", "ALTER TABLE t DROP a; GRANT SELECT ON t TO x",
        "GRANT ALL ON ALL TABLES IN SCHEMA public TO x; ALTER TABLE t DROP a",
        "ALTER TABLE t ENABLE ROW LEVEL SECURITY; GRANT SELECT ON ALL TABLES IN SCHEMA public TO x",
        "CREATE TABLE u (); SAVEPOINT s; DROP TABLE t; ROLLBACK TO s", "SET LOCAL search_path TO s; DROP INDEX i",
        "ALTER TABLE t DISABLE TRIGGER g; ALTER TABLE t ADD b int; ALTER TABLE t DROP a; ALTER TABLE t ENABLE TRIGGER "
        "g"}) {
    const auto split = split_migration(migration_of(text), Schema(), {});
    EXPECT_EQ(split ? "" : split.error().reason, "SPLIT_REFUSED") << text;
  }
  SplitOptions following;
  following.fills[""] = FillMode::kFollow;
  EXPECT_TRUE(split_migration(migration_of("ALTER TABLE t ADD b text; UPDATE t SET b = c; ALTER TABLE t DROP a"),
                              Schema(), following));
}

TEST(Split, AForeignKeyUnderDefaultNullIsValidatedApart) {
  const auto split = split_migration(migration_of("ALTER TABLE t ADD c int DEFAULT NULL REFERENCES u"), Schema(), {});
  ASSERT_TRUE(split) << split.error().message;
  ASSERT_EQ(split->parts.size(), 2U);
  EXPECT_FALSE(split->parts.front().up.contains("REFERENCES"));
  EXPECT_EQ(split->parts[1].kind, StepKind::kAddKey);
}

TEST(Split, AValidationDoesNotFollowTheLockOfADroppedCheck) {
  Schema schema;
  const std::string tables = "CREATE TABLE t (a int CONSTRAINT old CHECK (a > 0)); CREATE TABLE u (id int);";
  replay(Dialect::kPostgres, split_statements(Dialect::kPostgres, tables, ""), schema);
  const auto split = split_migration(migration_of("ALTER TABLE t DROP CONSTRAINT old;\n"
                                                  "ALTER TABLE u ADD b int;\n"
                                                  "ALTER TABLE u ADD CONSTRAINT sized CHECK (b > 0);\n"
                                                  "ALTER TABLE t DROP a;\n"),
                                     schema, {});
  ASSERT_TRUE(split) << split.error().message;
  const auto validation = std::ranges::find_if(
      split->parts, [](const SplitPart& part) { return part.up.contains("VALIDATE CONSTRAINT sized"); });
  ASSERT_NE(validation, split->parts.end());
  EXPECT_FALSE(validation->up.contains("DROP CONSTRAINT")) << validation->up;
}

TEST(Split, EachHalfHasItsSettings) {
  const std::string set = "SELECT set_config('search_path', 's', false);\n";
  const std::string reset = "RESET search_path;\n";
  const auto split =
      split_migration(migration_of(set + "CREATE TABLE u ();\n" + reset + "DROP TABLE t;\n"), Schema(), {});
  ASSERT_TRUE(split) << split.error().message;
  ASSERT_EQ(split->parts.size(), 2U);
  EXPECT_EQ(split->parts.front().up, set + "CREATE TABLE u ();\n" + reset);
  EXPECT_EQ(split->parts.back().up, set + reset + "DROP TABLE t;\n");
}

// Advice and behaviour agree: what is replaced stays together, in the stage that is said.
TEST(Split, WhatIsDroppedAndCreatedAnewStaysTogether) {
  const std::string text =
      "CREATE TABLE w (a int);\nDROP VIEW v;\nCREATE VIEW v AS SELECT a FROM t;\nGRANT SELECT ON v TO clerk;\n";
  SplitOptions options;
  const auto unsaid = split_migration(migration_of(text), Schema(), options);
  ASSERT_FALSE(unsaid);
  EXPECT_EQ(unsaid.error().reason, "SPLIT_STAGE_NEEDED");
  EXPECT_THAT(unsaid.error().message, HasSubstr("drops view v and recreates it"));
  options.unclear = Stage::kPreDeploy;
  const auto before = split_migration(migration_of(text), Schema(), options);
  ASSERT_TRUE(before) << before.error().message;
  ASSERT_EQ(before->parts.size(), 1U);
  EXPECT_EQ(before->parts.front().up, text);
  options.unclear = Stage::kPostDeploy;
  const auto after = split_migration(migration_of(text), Schema(), options);
  ASSERT_TRUE(after) << after.error().message;
  ASSERT_EQ(after->parts.size(), 2U);
  EXPECT_EQ(after->parts.front().up, "CREATE TABLE w (a int);\n");
  EXPECT_EQ(after->parts.back().up, text.substr(text.find("DROP")));
}

// A copy that is gone afterwards is made where it is used: made before the deployment, it would lack what old code
// wrote meanwhile.
TEST(Split, WhatIsGoneAfterwardsGoesWithWhatUsesIt) {
  const std::string rebuild =
      "CREATE TABLE kept AS SELECT * FROM t;\nDROP TABLE t;\nCREATE TABLE t (a int);\nINSERT INTO t SELECT a FROM "
      "kept;\nDROP TABLE kept;\n";
  SplitOptions options;
  options.unclear = Stage::kPostDeploy;
  const auto split = split_migration(migration_of("CREATE TABLE u (a int);\n" + rebuild), Schema(), options);
  ASSERT_TRUE(split) << split.error().message;
  ASSERT_EQ(split->parts.size(), 2U);
  EXPECT_EQ(split->parts.front().up, "CREATE TABLE u (a int);\n");
  EXPECT_EQ(split->parts.back().up, rebuild);
}

TEST(Split, AnIndexThatIsBuiltAnewUnderItsNameIsRefused) {
  SplitOptions options;
  options.unclear = Stage::kPreDeploy;
  const auto same = split_migration(migration_of("DROP INDEX i;\nCREATE INDEX i ON t (a);\n"), Schema(), options);
  ASSERT_FALSE(same);
  EXPECT_THAT(same.error().message, HasSubstr("fix: give the new index another name"));
  EXPECT_FALSE(split_migration(migration_of("DROP INDEX i;\nCREATE TABLE u (a int);\nCREATE INDEX i ON u (a);\n"),
                               Schema(), options));
  const auto other = split_migration(migration_of("DROP INDEX i;\nCREATE INDEX k ON t (a);\n"), Schema(), options);
  ASSERT_TRUE(other) << other.error().message;
  EXPECT_EQ(other->parts.size(), 2U);
}

// A view keeps the server from changing what it reads.
TEST(Split, ADroppedViewIsDroppedBeforeWhatItRead) {
  SplitOptions options;
  options.organize = true;
  const auto split =
      split_migration(migration_of("DROP VIEW v;\nALTER TABLE t ALTER a TYPE text;\n"), Schema(), options);
  ASSERT_FALSE(split);
  EXPECT_EQ(split.error().reason, "SPLIT_ORDER");
  EXPECT_THAT(split.error().message, HasSubstr("may require the view to be dropped first"));
  const auto other = split_migration(migration_of("DROP VIEW v;\nALTER TABLE t ADD b text;\n"), Schema(), {});
  ASSERT_TRUE(other) << other.error().message;
  EXPECT_EQ(other->parts.size(), 2U);
}

// A trigger is created behind the function that it calls, in whichever transaction that comes to stand.
TEST(Split, ATriggerComesBehindItsFunction) {
  const auto split = split_migration(
      migration_of(
          "CREATE INDEX t_a ON t (a);\nCREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN UPDATE t "
          "SET a = 1; RETURN NEW; END $$;\nCREATE TRIGGER g AFTER INSERT ON u EXECUTE FUNCTION f();\n"),
      Schema(), {});
  ASSERT_TRUE(split) << split.error().message;
  std::string all;
  for (const SplitPart& part : split->parts) all += part.up;
  EXPECT_LT(all.find("CREATE FUNCTION f"), all.find("CREATE TRIGGER g")) << all;
  EXPECT_THAT(analyze_statement(Dialect::kPostgres, "CREATE TRIGGER g AFTER INSERT ON u EXECUTE FUNCTION s.f()").names,
              testing::Contains(ObjectName{ObjectKind::kFunction, "s", "f"}));
}

TEST(Split, AColumnThatIsDroppedAndAddedAnewIsRefused) {
  const auto split = split_migration(migration_of("ALTER TABLE a DROP COLUMN x, ADD COLUMN x text[];\n"), Schema(), {});
  ASSERT_FALSE(split);
  EXPECT_EQ(split.error().reason, "SPLIT_REFUSED");
  EXPECT_THAT(split.error().message, HasSubstr("give the new column another name"));
  EXPECT_TRUE(split_migration(migration_of("ALTER TABLE a DROP COLUMN x, ADD COLUMN y text[];\n"), Schema(), {}));
}

// The default that a new column gets for old code is there until the deployment is through; one that the author gives
// it stays.
TEST(Split, ABridgingDefaultIsNeitherDroppedEarlyNorInPlaceOfAnotherOne) {
  SplitOptions options;
  options.defaults = {{"", "0"}};
  const std::string added = "ALTER TABLE t ADD COLUMN a int NOT NULL;\n";
  const auto dropped =
      split_migration(migration_of(added + "ALTER TABLE t ALTER a DROP DEFAULT;\n"), Schema(), options);
  ASSERT_TRUE(dropped) << dropped.error().message;
  ASSERT_EQ(dropped->parts.size(), 2U);
  EXPECT_THAT(dropped->parts.front().up, testing::Not(HasSubstr("DROP DEFAULT")));
  const auto given = split_migration(migration_of(added + "ALTER TABLE t ALTER a SET DEFAULT 7;\n"), Schema(), options);
  ASSERT_TRUE(given) << given.error().message;
  for (const SplitPart& part : given->parts) EXPECT_THAT(part.up, testing::Not(HasSubstr("DROP DEFAULT")));
}

// What needs an index that is built apart comes behind it, and a new table with it: else it would have to wait for the
// table's readers, as if there were any.
TEST(Split, ANewTableComesWithWhatIsDoneToIt) {
  const std::string made = "CREATE TABLE t (a int);\nALTER TABLE t ADD FOREIGN KEY (a) REFERENCES u (b);\n";
  SplitOptions options;
  options.unclear = Stage::kPreDeploy;
  const auto split = split_migration(migration_of("CREATE UNIQUE INDEX u_b ON u (b);\n" + made), Schema(), options);
  ASSERT_TRUE(split) << split.error().message;
  EXPECT_TRUE(std::ranges::any_of(split->parts, [&](const SplitPart& part) { return part.up == made; }));
  const std::string validated =
      "CREATE TABLE t (a int);\nALTER TABLE t ADD CONSTRAINT c CHECK (a > 0) NOT VALID;\nALTER TABLE t VALIDATE "
      "CONSTRAINT c;\n";
  const auto same = split_migration(migration_of(validated), Schema(), {});
  ASSERT_TRUE(same) << same.error().message;
  EXPECT_TRUE(same->parts.empty());
}

// What split makes of the last of these migrations.
Result<SplitResult> split_last(const std::vector<std::string>& texts, SplitOptions options = {}) {
  std::vector<Migration> migrations;
  Schema before;
  for (const std::string& text : texts) {
    if (!migrations.empty()) replay_with_attachments(statements_of(Dialect::kPostgres, migrations.back().up), before);
    migrations.push_back(migration_of(text));
  }
  options.earlier = {migrations.data(), migrations.size() - 1};
  return split_migration(migrations.back(), before, options);
}

// PostgreSQL would check it for every row while everybody waits. At no time may anything be written that it keeps out.
TEST(Split, ALongerTypeDoesNotCheckItsRowsUnderTheLock) {
  const std::string made =
      "CREATE TABLE t (a varchar(9) CHECK (a <> ''), b int, CONSTRAINT k CHECK (b > 0 OR a IN ('x', 'y')) NO "
      "INHERIT);\n";
  const std::string longer = "ALTER TABLE t ALTER a TYPE varchar(20);  -- more room\n";
  const auto split = split_last({made, longer});
  ASSERT_TRUE(split) << split.error().message;
  ASSERT_EQ(split->parts.size(), 2U);
  EXPECT_EQ(split->parts.front().up,
            "ALTER TABLE t DROP CONSTRAINT k;\nALTER TABLE t DROP CONSTRAINT t_a_check;\n" + longer +
                "ALTER TABLE t ADD CONSTRAINT k CHECK (b > 0 OR a IN ('x', 'y')) NO INHERIT NOT VALID;\n"
                "ALTER TABLE t ADD CONSTRAINT t_a_check CHECK (a <> '') NOT VALID;\n");
  EXPECT_EQ(split->parts.back().stage, Stage::kPostDeploy);
  EXPECT_EQ(split->parts.back().up,
            "ALTER TABLE t VALIDATE CONSTRAINT k;\nALTER TABLE t VALIDATE CONSTRAINT t_a_check;\n");
  // One that is not valid is not checked.
  const auto free =
      split_last({"CREATE TABLE t (a varchar(9));\n", "ALTER TABLE t ADD CHECK (a > '') NOT VALID;\n", longer});
  ASSERT_TRUE(free) << free.error().message;
  EXPECT_TRUE(free->parts.empty());
  const auto renamed = split_last({made, "ALTER TABLE t RENAME b TO c;\n", longer});
  ASSERT_TRUE(renamed) << renamed.error().message;
  EXPECT_THAT(renamed->parts.front().up, HasSubstr("CHECK (c > 0 OR a IN ('x', 'y')) NO INHERIT NOT VALID"));
  const auto executed =
      split_last({"CREATE TABLE t (a varchar(9));\n",
                  "DO $$ BEGIN EXECUTE 'ALTER TABLE t ADD CHECK (length(a) > 0)'; END $$;\n", longer});
  ASSERT_TRUE(executed) << executed.error().message;
  EXPECT_THAT(executed->parts.front().up, HasSubstr("CHECK (length(a) > 0) NOT VALID"));
  const auto unknown = split_last({"CREATE SCHEMA s CREATE TABLE t (a varchar(9) CHECK (a <> ''));\n",
                                   "ALTER TABLE s.t ALTER a TYPE varchar(20);\n"});
  ASSERT_FALSE(unknown);
  EXPECT_THAT(unknown.error().message, HasSubstr("fix: drop the constraint, change the type, and add"));
}

TEST(Split, AChangeOfTypeThatBuildsIndexesUsesACopy) {
  const auto split = split_last({"CREATE TABLE t (a varchar(9));\n", "CREATE INDEX i ON t (a) WHERE a > '';\n",
                                 "ALTER TABLE t ALTER a TYPE text;\n"});
  ASSERT_TRUE(split) << split.error().message;
  EXPECT_THAT(split->parts.front().up, HasSubstr("ADD COLUMN a_syzygy_new text"));
}

// Empty if the change is split.
std::string refusal_after(const std::string& earlier, const std::string& change, SplitOptions options = {}) {
  options.bridge_renames = true;
  options.fills.try_emplace("", FillMode::kFollow);
  const auto split =
      split_last({"CREATE TABLE t (id int, v int); CREATE TABLE u (id int, v int, w int);", earlier, change}, options);
  return split ? "" : split.error().message;
}

constexpr const char* kWidenV = "ALTER TABLE t ALTER v TYPE bigint;";

TEST(Attachments, WhatDependsOnAColumnRulesOutItsCopy) {
  for (const auto& [earlier, user] : std::vector<std::pair<std::string, std::string>>{
           {"CREATE VIEW x AS SELECT v FROM t", "view x"},
           {"CREATE VIEW x AS SELECT * FROM public.t", "view x"},
           {"CREATE VIEW x AS SELECT u.id FROM u JOIN t AS a ON a.v = w", "view x"},
           {"CREATE VIEW x AS SELECT w FROM u JOIN t USING (v)", "view x"},
           {"CREATE VIEW x AS WITH c AS (SELECT v FROM t) SELECT 1 FROM c UNION SELECT 2", "view x"},
           {"CREATE VIEW x AS SELECT (SELECT w FROM u WHERE u.v = t.v) FROM t", "view x"},
           {"CREATE VIEW x AS SELECT v FROM t; ALTER VIEW x RENAME TO y", "view y"},
           {"CREATE VIEW x AS SELECT id FROM t; ALTER TABLE t DROP v; ALTER TABLE t RENAME id TO v", "view x"},
           {"CREATE MATERIALIZED VIEW x AS SELECT sum(v) FROM t", "materialized view x"},
           {"CREATE POLICY x ON t USING (v > 0)", "policy x"},
           {"CREATE POLICY x ON u WITH CHECK (EXISTS (SELECT FROM t WHERE v = w))", "policy x"},
           {"CREATE RULE x AS ON INSERT TO t DO ALSO INSERT INTO u (w) VALUES (NEW.v)", "rule x"},
           {"CREATE TRIGGER x AFTER INSERT ON t FOR EACH ROW WHEN (NEW.v > 0) EXECUTE FUNCTION f()", "trigger x"},
           {"CREATE STATISTICS x ON id, v FROM t", "statistics object x"},
           {"CREATE FUNCTION x() RETURNS int RETURN (SELECT max(v) FROM t)", "function x"},
           {"ALTER TABLE t ADD x int GENERATED ALWAYS AS (v * 2) STORED", "generated column x"},
           {"CREATE PUBLICATION x FOR TABLE t (id, v)", "publication x"},
       }) {
    EXPECT_THAT(refusal_after(earlier, kWidenV), HasSubstr(user + " depends on the column")) << earlier;
  }
  const std::string view = "CREATE VIEW x AS SELECT v FROM t";
  EXPECT_THAT(refusal_after(view, std::string("DROP VIEW x;") + kWidenV), HasSubstr("DROP waits for the deployment"));
  EXPECT_EQ(refusal_after(view, std::string("DROP VIEW x;") + kWidenV + view), "");
}

TEST(Attachments, WhatOnlyLooksLikeADependentRulesOutNothing) {
  for (const char* earlier : {
           "CREATE VIEW x AS SELECT id, count(*), to_jsonb(t.*) FROM t GROUP BY 1, 3",
           "CREATE VIEW x AS SELECT u.v FROM u JOIN t USING (id) ORDER BY v",
           "CREATE VIEW x AS SELECT u.* FROM u, t",
           "CREATE VIEW x AS SELECT (SELECT max(v) FROM u) FROM t",
           "CREATE VIEW x AS SELECT (SELECT max(v) FROM elsewhere) FROM t",
           "CREATE VIEW x AS WITH t AS (SELECT v FROM u) SELECT v FROM t",
           "CREATE VIEW x AS SELECT t.v FROM u AS t",
           "CREATE TABLE other.t (v int); SET search_path = other; CREATE VIEW x AS SELECT v FROM t",
           "ALTER TABLE t DROP v; CREATE VIEW x AS SELECT * FROM t; ALTER TABLE t ADD v int",
           "CREATE TABLE x AS SELECT v FROM t",
           "CREATE VIEW x AS SELECT v FROM t; DROP VIEW x",
           "CREATE VIEW x AS SELECT v FROM t; CREATE OR REPLACE VIEW x AS SELECT 1 AS v",
           "CREATE VIEW y AS SELECT 1; CREATE VIEW z AS TABLE y; CREATE VIEW x AS SELECT v FROM t, z; DROP VIEW y "
           "CASCADE",
           "CREATE VIEW x AS SELECT v, w FROM t, (SELECT w FROM u) AS s; ALTER TABLE u DROP w CASCADE",
           "CREATE VIEW x AS SELECT v FROM t; DO $$ BEGIN EXECUTE format('DROP VIEW %I', 'x'); END $$",
           "CREATE POLICY x ON t USING (v > 0); ALTER POLICY x ON t USING (true)",
           "CREATE POLICY x ON t USING (v > 0); ALTER POLICY x ON t RENAME TO y; DROP POLICY y ON t",
           "CREATE STATISTICS x ON id, v FROM t; DROP STATISTICS x",
           "ALTER TABLE t ADD x int GENERATED ALWAYS AS (v * 2) STORED; ALTER TABLE t ALTER x DROP EXPRESSION",
           "CREATE PUBLICATION x FOR TABLE u, t (id)",
           "CREATE PUBLICATION x FOR TABLES IN SCHEMA other",
           "CREATE PUBLICATION x FOR TABLE t; ALTER PUBLICATION x SET TABLE u",
           "CREATE PUBLICATION x FOR TABLE t; ALTER PUBLICATION x DROP TABLE t",
           "CREATE PUBLICATION x FOR ALL TABLES; ALTER PUBLICATION x RENAME TO y; DROP PUBLICATION y",
       }) {
    EXPECT_EQ(refusal_after(earlier, kWidenV), "") << earlier;
  }
}

TEST(Attachments, AHelperColumnInAPublishedTableNeedsConsent) {
  SplitOptions allowed;
  allowed.allow_published = true;
  for (const char* earlier : {"CREATE PUBLICATION x FOR TABLE u, t", "CREATE PUBLICATION x FOR ALL TABLES",
                              "CREATE PUBLICATION x; ALTER PUBLICATION x ADD TABLES IN SCHEMA public"}) {
    for (const char* change : {kWidenV, "ALTER TABLE t RENAME v TO w", "ALTER TABLE t ADD w int; UPDATE t SET w = v"}) {
      EXPECT_THAT(refusal_after(earlier, change), HasSubstr("publication x, and a subscriber")) << earlier << change;
      EXPECT_EQ(refusal_after(earlier, change, allowed), "");
    }
    EXPECT_EQ(refusal_after(earlier, "ALTER TABLE t ADD w uuid DEFAULT gen_random_uuid()"), "");
  }
}

TEST(Attachments, ACopyCannotSkipEveryTrigger) {
  const std::string trigger = "CREATE TRIGGER x BEFORE UPDATE ON t EXECUTE FUNCTION f(); ALTER TABLE t ENABLE ";
  for (const char* mode : {"ALWAYS", "REPLICA"})
    EXPECT_THAT(refusal_after(trigger + mode + " TRIGGER x", kWidenV), HasSubstr("--allow-triggers"));
  EXPECT_EQ(refusal_after(trigger + "ALWAYS TRIGGER x, ENABLE TRIGGER ALL", kWidenV), "");
}

TEST(Attachments, ATriggerFunctionMustNotBeAheadOfARename) {
  const auto trigger_with = [](const std::string& body) {
    return "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + body +
           "; RETURN NEW; END $$; CREATE TRIGGER x BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();";
  };
  const std::string rename = "ALTER TABLE t RENAME v TO w";
  EXPECT_THAT(refusal_after(trigger_with("NEW.w := abs(NEW.w)"), rename), HasSubstr("trigger function f the name w"));
  EXPECT_EQ(refusal_after(trigger_with("UPDATE u SET w = NEW.id"), rename), "");
  EXPECT_EQ(refusal_after(trigger_with("IF TG_TABLE_NAME = 'u' THEN NEW.w := 1; END IF") +
                              "CREATE TRIGGER x BEFORE INSERT ON u FOR EACH ROW EXECUTE FUNCTION f()",
                          rename),
            "");
}

TEST(Attachments, AKeyThatADumpNumbersNeedsNoQuestion) {
  const std::string key = "ALTER TABLE ONLY public.t ADD CONSTRAINT k PRIMARY KEY (v);";
  EXPECT_THAT(refusal_after(key, kWidenV), HasSubstr("ON CONFLICT"));
  EXPECT_EQ(refusal_after(key + "ALTER TABLE ONLY public.t ALTER v SET DEFAULT nextval('s'::regclass)", kWidenV), "");
  EXPECT_EQ(refusal_after("ALTER TABLE t DROP v, ADD v int DEFAULT nextval('s') NOT NULL;" + key, kWidenV), "");
}

// The name is free only once the old one is gone.
TEST(Split, WhatIsCreatedAnewComesBehindItsDrop) {
  SplitOptions options;
  options.unclear = Stage::kPostDeploy;
  const std::string anew = "CREATE VIEW v AS SELECT b FROM u;\n";
  const auto split = split_last({"CREATE TABLE t (a int);\nCREATE VIEW v AS SELECT a FROM t;\n",
                                 "DROP VIEW v;\nCREATE TABLE u (b int);\n" + anew},
                                options);
  ASSERT_TRUE(split) << split.error().message;
  ASSERT_EQ(split->parts.size(), 2U);
  EXPECT_EQ(split->parts.back().up, "DROP VIEW v;\n" + anew);
}

// By the time that they are dropped they are not new any more, and old code must not wait for it.
TEST(Split, WhatAMigrationMakesForItselfIsDroppedAfterTheDeployment) {
  SplitOptions options;
  options.defaults = {{"", "0"}};
  const std::string table = "CREATE TABLE t (a int);\n";
  const auto index = split_last({table, "CREATE INDEX i ON t (a);\nDROP INDEX i;\n"});
  ASSERT_TRUE(index) << index.error().message;
  EXPECT_EQ(index->parts.back().stage, Stage::kPostDeploy);
  EXPECT_EQ(index->parts.back().up, "DROP INDEX CONCURRENTLY i;\n");
  for (const std::string column :
       {"b uuid DEFAULT gen_random_uuid()", "b int NOT NULL", "b int DEFAULT 1 CHECK (b > 0)"}) {
    const auto split = split_last({table, "ALTER TABLE t ADD " + column + ";\nALTER TABLE t DROP b;\n"}, options);
    ASSERT_TRUE(split) << split.error().message;
    EXPECT_EQ(split->parts.back().stage, Stage::kPostDeploy) << column;
    EXPECT_THAT(split->parts.back().up, testing::EndsWith("ALTER TABLE t DROP b;\n")) << column;
    EXPECT_THAT(split->parts.back().up, testing::Not(HasSubstr("DROP DEFAULT"))) << column;
  }
  // What is added as it is written is gone before anybody sees it.
  const auto plain = split_last({table, "ALTER TABLE t ADD b int;\nALTER TABLE t DROP b;\n"});
  ASSERT_TRUE(plain) << plain.error().message;
  EXPECT_TRUE(plain->parts.empty());
}

TEST(Split, AColumnThatIsNewMayBeRenamed) {
  SplitOptions options;
  options.defaults = {{"", "0"}};
  const std::string renamed = "ALTER TABLE t RENAME b TO c;\n";
  const auto plain = split_last({"CREATE TABLE t (a int);\n", "ALTER TABLE t ADD b int;\n" + renamed});
  ASSERT_TRUE(plain) << plain.error().message;
  EXPECT_TRUE(plain->parts.empty());
  const auto bridged =
      split_last({"CREATE TABLE t (a int);\n", "ALTER TABLE t ADD b int NOT NULL;\n" + renamed}, options);
  ASSERT_FALSE(bridged);
  EXPECT_THAT(bridged.error().message, HasSubstr("add the column as c"));
}

// As lint has it: nothing is written anew where the session's TimeZone is UTC.
TEST(Split, AZoneForATimestampIsFreeInUtc) {
  const std::string table = "CREATE TABLE t (a timestamp);\n";
  const std::string change = "ALTER TABLE t ALTER a TYPE timestamptz;\n";
  SplitOptions options;
  options.unclear = Stage::kPostDeploy;
  const auto anywhere = split_last({table, change}, options);
  ASSERT_FALSE(anywhere);
  EXPECT_THAT(anywhere.error().message, HasSubstr("TimeZone"));
  const auto utc = split_last({table, "SET TimeZone = 'UTC';\n" + change}, options);
  ASSERT_TRUE(utc) << utc.error().message;
  ASSERT_EQ(utc->parts.size(), 1U);
  EXPECT_THAT(utc->parts.front().up, testing::EndsWith(change));
}

TEST(StagedWrite, AllFilesOrNone) {
  const TemporaryDirectory directory;
  directory.write("0001_a.sql", "old");
  ASSERT_TRUE(commit_staged_write(directory.path(), {{"0001_a.sql", "new", true}, {"0002_b.sql", "half", false}}));
  // As after a crash between the commit and the moving: nobody reads a directory that is not whole.
  const auto read = read_directory(directory.path(), {});
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().reason, "MIGRATIONS_INTERRUPTED");
  EXPECT_THAT(read.error().message, HasSubstr("syzygy split --finish"));
  EXPECT_EQ(bytes_of(directory.path() / "0001_a.sql"), "old");
  // Another one must not be lost under it.
  EXPECT_FALSE(write_staged(directory.path(), {{"0003_c.sql", "x", false}}));
  // Half of it was moved already.
  std::filesystem::rename(directory.path() / kInterruptedSplit / "0001_a.sql", directory.path() / "0001_a.sql");
  const auto moved = finish_staged_write(directory.path());
  ASSERT_TRUE(moved);
  EXPECT_THAT(*moved, ElementsAre("0002_b.sql"));
  EXPECT_EQ(bytes_of(directory.path() / "0001_a.sql"), "new");
  EXPECT_EQ(bytes_of(directory.path() / "0002_b.sql"), "half");
  EXPECT_TRUE(read_directory(directory.path(), {}));
}

TEST(StagedWrite, NothingBeforeTheCommitCounts) {
  const TemporaryDirectory directory;
  directory.write("0001_a.sql", "SELECT 1;");
  std::filesystem::create_directory(directory.path() / ".syzygy-split.tmp");
  directory.write(".syzygy-split.tmp/0002_b.sql", "SELECT");
  const auto read = read_directory(directory.path(), {});
  ASSERT_TRUE(read);
  EXPECT_EQ(read->size(), 1U);
  const auto finished = finish_staged_write(directory.path());
  ASSERT_TRUE(finished);
  EXPECT_TRUE(finished->empty());
  ASSERT_TRUE(write_staged(directory.path(), {{"0003_c.sql", "SELECT 3;", false}}));
  EXPECT_FALSE(std::filesystem::exists(directory.path() / "0002_b.sql"));
  EXPECT_FALSE(std::filesystem::exists(directory.path() / ".syzygy-split.tmp"));
}

TEST(StagedWrite, OverwritesNothingThatItWasNotTold) {
  const TemporaryDirectory directory;
  directory.write("0002_b.sql", "mine");
  const auto written = write_staged(directory.path(), {{"0001_a.sql", "x", false}, {"0002_b.sql", "y", false}});
  ASSERT_FALSE(written);
  EXPECT_THAT(written.error().message, HasSubstr("0002_b.sql already exists"));
  EXPECT_EQ(bytes_of(directory.path() / "0002_b.sql"), "mine");
  EXPECT_FALSE(std::filesystem::exists(directory.path() / "0001_a.sql"));
  EXPECT_FALSE(std::filesystem::exists(directory.path() / kInterruptedSplit));
}

}  // namespace
}  // namespace syzygy::migration
