// Every rule's own examples: those that fire do, and the near misses stay silent.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>
#include <string>

#include "base/sha256.h"
#include "migration/rules/diagnostics/tool_syntax.h"
#include "migration/rules/linter/linter.h"
#include "migration/rules/page.h"
#include "migration/rules/rule.h"
#include "migration/source/markers.h"
#include "tests/paths.h"

namespace syzygy::migration {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

Migration migration(std::string id, std::string_view text, Dialect dialect = Dialect::kPostgres) {
  Migration made;
  made.id = StepId{id};
  const std::string path = id + "_example.sql";
  auto marked = read_markers(dialect, text, path);
  if (!marked) {
    ADD_FAILURE() << marked.error().message << "\n" << text;
    return made;
  }
  made.up = marked->up;
  made.down = marked->down;
  return made;
}

LintOptions all_on() {
  LintOptions options;
  options.quality = true;
  options.server_known = true;
  for (const Rule* rule : all_rules()) {
    if (rule->severity == Severity::kOff) options.severities[std::string(rule->id)] = Severity::kWarning;
  }
  return options;
}

LintReport lint_example(const Example& example, const LintOptions& options = all_on()) {
  std::vector<Migration> migrations = {migration("0001", kExampleTables), migration("0002", example.before),
                                       migration("0003", example.sql)};
  if (example.then.empty()) return lint(migrations, {false, false, true}, options);
  migrations.push_back(migration("0004", "-- syzygy:stage post_deploy\n" + std::string(example.then)));
  LintOptions as_release = options;
  as_release.one_plan = true;
  return lint(migrations, {false, false, true, true}, as_release);
}

std::set<std::string> ids(const LintReport& report) {
  std::set<std::string> found;
  for (const Finding& finding : report.findings) {
    if (!finding.ignored_because) found.emplace(finding.rule->id);
  }
  return found;
}

std::set<std::string> lint_text(std::string_view sql, const LintOptions& options = all_on()) {
  return ids(lint_example({.sql = sql}, options));
}

TEST(Rules, AdviseWhatMeansTheSame) {
  const auto advice = [](const char* sql, const char* before = "") {
    std::string all;
    for (const Finding& finding : lint_example({.sql = sql, .before = before}, {}).findings) all += finding.safe;
    return all;
  };
  EXPECT_THAT(advice(R"(ALTER TABLE "user" ALTER "order" SET NOT NULL)"),
              HasSubstr(R"("user" ALTER COLUMN "order" SET)"));
  EXPECT_THAT(advice("ALTER TABLE t ADD UNIQUE NULLS NOT DISTINCT (a) INCLUDE (b) DEFERRABLE"),
              testing::AllOf(HasSubstr("(a) INCLUDE (b) NULLS NOT DISTINCT;"), HasSubstr(" DEFERRABLE;")));
  EXPECT_THAT(advice("ALTER TABLE t ADD UNIQUE (a, b WITHOUT OVERLAPS)"), HasSubstr("cannot build"));
  EXPECT_THAT(advice("ALTER TABLE events DETACH PARTITION events_2025", "CREATE TABLE d PARTITION OF events DEFAULT"),
              HasSubstr("DETACH PARTITION events_2025;"));
}

TEST(Rules, KnowTheSameInOtherWords) {
  const auto told = [](const char* rule, const char* before, const std::string& sql) {
    return ids(lint_example({.sql = "-- syzygy:stage pre_deploy\n" + sql, .before = before})).contains(rule);
  };
  const char* longer = "ALTER TABLE t ALTER a TYPE varchar(9)";
  EXPECT_TRUE(told("rewrite-type", "CREATE TABLE t (a varchar(3)); CREATE INDEX ON t (lower(a))", longer));
  EXPECT_FALSE(told("rewrite-type",
                    "CREATE TABLE t (a varchar(3)); CREATE INDEX ON t (a) WHERE a > ''; DROP INDEX t_a_idx", longer));
  EXPECT_TRUE(told("rewrite-type", "CREATE TABLE t (a varchar(3), b text CHECK (b > a))", longer));
  EXPECT_TRUE(told("varchar-limit", "", longer));
  EXPECT_TRUE(told("timestamp-without-zone", "", "ALTER TABLE t ALTER a TYPE timestamp[]"));
  EXPECT_TRUE(told("domain-column", "CREATE DOMAIN d int; ALTER DOMAIN d SET NOT NULL", "ALTER TABLE t ADD a d"));
  EXPECT_TRUE(told("delete-everything", "", "CREATE VIEW v AS SELECT * FROM t; DELETE FROM v"));
  EXPECT_TRUE(told("delete-everything", "", "WITH d AS (DELETE FROM t RETURNING 1) SELECT 1"));
  EXPECT_TRUE(told("attach-partition", "",
                   "CREATE TABLE p (a int) PARTITION BY LIST (a); ALTER TABLE p ATTACH PARTITION t FOR VALUES IN (1)"));
  const std::string outside = "-- syzygy:no-transaction\n";
  const std::string zoned = " timezone = 'UTC'; COMMIT; ALTER TABLE orders ALTER placed_at TYPE timestamptz";
  EXPECT_TRUE(told("rewrite-type", "", outside + "BEGIN; SET LOCAL" + zoned));
  EXPECT_FALSE(told("rewrite-type", "", outside + "BEGIN; SET" + zoned));
  EXPECT_FALSE(told("rewrite-type", "CREATE TABLE t (a text)", "ALTER TABLE t ALTER a TYPE public.citext"));
  EXPECT_FALSE(told("not-understood", "", "ALTER TABLE t ADD a text STORAGE EXTERNAL"));
  EXPECT_TRUE(told("work-under-lock", "", outside + "ALTER TABLE t VALIDATE CONSTRAINT c, ADD a int"));
  const std::string locked = "ALTER TABLE orders ADD a int; CREATE TABLE n (a int);";
  EXPECT_TRUE(told("work-under-lock", "", locked + "INSERT INTO orders (id) SELECT -id FROM orders"));
  EXPECT_TRUE(told("work-under-lock", "", locked + "UPDATE n SET a = total FROM orders"));
  EXPECT_FALSE(told("work-under-lock", "", locked + "SELECT 1 FROM orders LIMIT 1"));
  EXPECT_FALSE(told("work-under-lock", "", locked + "UPDATE orders SET a = 1 WHERE id = ANY (ARRAY[1, 2])"));
  EXPECT_FALSE(told("work-under-lock", "", locked + "ALTER TABLE n VALIDATE CONSTRAINT c"));
  EXPECT_TRUE(told("work-under-lock", "", locked + "INSERT INTO n VALUES ((SELECT sum(total) FROM orders))"));
  EXPECT_FALSE(told("work-under-lock", "", locked + "INSERT INTO n VALUES ((SELECT total FROM orders WHERE id = 1))"));
  const char* indexed = "CREATE TABLE t (a int, b int); CREATE INDEX i ON t (a)";
  const std::string again = "CREATE INDEX IF NOT EXISTS i ON t (a)";
  EXPECT_FALSE(told("create-index", indexed, again));
  EXPECT_TRUE(told("create-index", indexed, "ALTER TABLE t DROP a, ADD a int;" + again));
}

TEST(Rules, FireOnWhatTheySayAndOnNoNearMiss) {
  for (const Rule* rule : all_rules()) {
    const std::string id(rule->id);
    EXPECT_FALSE(rule->fires.empty()) << id;
    EXPECT_FALSE(rule->silent.empty()) << id;
    for (const Example& example : rule->fires) {
      EXPECT_THAT(ids(lint_example(example)), Contains(id)) << example.sql;
    }
    for (const Example& example : rule->silent) {
      EXPECT_THAT(ids(lint_example(example)), Not(Contains(id))) << id << ": " << example.sql;
    }
  }
}

TEST(Rules, FindTheNewKeysThatBlockDeletesInSqlite) {
  const auto finds = [](std::string_view sql) {
    LintOptions options = all_on();
    options.dialect = Dialect::kSqlite;
    const std::vector migrations = {migration("0001", "CREATE TABLE Roles (id TEXT PRIMARY KEY)", Dialect::kSqlite),
                                    migration("0002", sql, Dialect::kSqlite)};
    return ids(lint(migrations, {false, true}, options)).contains("new-key-blocks-deletes");
  };
  EXPECT_TRUE(
      finds("CREATE TABLE t (a TEXT REFERENCES roles (id) ON DELETE RESTRICT, b REFERENCES t ON DELETE CASCADE)"));
  EXPECT_TRUE(finds("ALTER TABLE roles ADD parent TEXT REFERENCES \"Roles\""));
  EXPECT_FALSE(finds("CREATE TABLE t (a TEXT REFERENCES roles (id) ON DELETE SET NULL, b REFERENCES t)"));
}

TEST(Rules, AreFoundByIdAndAlias) {
  std::set<std::string> names;
  for (const Rule* rule : all_rules()) {
    EXPECT_TRUE(names.emplace(rule->id).second) << rule->id;
    EXPECT_EQ(find_rule(rule->id), rule);
    EXPECT_FALSE(rule->title.empty() || rule->why.empty() || rule->safe.empty() || rule->triggers.empty()) << rule->id;
  }
  EXPECT_EQ(find_rule("Drop_Column"), find_rule("ban-drop-column"));
  EXPECT_EQ(find_rule("no-such"), nullptr);
  for (const char* code :
       {"NOT_NULL", "DROP_COLUMN", "DROP_TABLE", "RENAME_COLUMN", "RENAME_TABLE", "ALTER_COLUMN", "ADD_UNIQUE",
        "CREATE_INDEX", "CREATE_INDEX_EXCLUSIVE", "DROP_INDEX", "REINDEX", "RUNSQL_REVERSIBLE"}) {
    EXPECT_NE(find_rule(code), nullptr) << code;
  }
}

TEST(Rules, ThatSpeakOfLocksScansOrRewritesClaimSomething) {
  for (const Rule* rule : all_rules()) {
    if (rule->group != HazardGroup::kBlocks && rule->group != HazardGroup::kRewrites) continue;
    for (const Example& example : rule->fires) {
      EXPECT_TRUE(rule->claim || example.claim) << rule->id << ": " << example.sql;
    }
  }
}

TEST(Rules, ThatSayOldCodeBreaksShowHow) {
  for (const Rule* rule : all_rules()) {
    if (rule->group != HazardGroup::kBreaksOldCode) continue;
    for (const Example& example : rule->fires) {
      // Only the client fails on an unknown enum value, or builds a write from the columns that it has read.
      const bool outside = example.sql.find("DROP DATABASE") != std::string_view::npos ||
                           rule->id == "new-enum-value" || rule->id == "rows-written-back";
      EXPECT_TRUE(outside || !example.breaks.empty() || !example.refused_as.empty()) << rule->id << ": " << example.sql;
    }
  }
}

// What the linter says of itself, of bad taste, or of a file's own ways back is nothing that a server could show.
TEST(Rules, ThatSayNewCodeBreaksDataIsLostOrItCannotWorkShowHow) {
  const std::set<std::string_view> of_ours = {"bad-ignore",    "not-understood", "stage-ambiguous",  "unreadable",
                                              "unused-ignore", "no-way-back",    "backfill-obstacle"};
  for (const Rule* rule : all_rules()) {
    const bool shows = rule->group == HazardGroup::kBreaksNewCode || rule->group == HazardGroup::kCannotWork ||
                       rule->group == HazardGroup::kLosesData;
    if (!shows || of_ours.contains(rule->id)) continue;
    EXPECT_TRUE(std::ranges::any_of(rule->fires, [](const Example& example) {
      return !example.seen.empty() || !example.refused_as.empty() || !example.breaks.empty();
    })) << rule->id;
  }
}

// A constraint of other hands than these files: validated before SET NOT NULL and dropped behind it, it is the proof.
TEST(Rules, KnowAProofByWhatBecomesOfIt) {
  const std::string proved = "ALTER TABLE t VALIDATE CONSTRAINT p; ALTER TABLE t ALTER a SET NOT NULL";
  EXPECT_THAT(lint_text(proved + "; ALTER TABLE t DROP CONSTRAINT p"), Not(Contains("set-not-null-scan")));
  EXPECT_THAT(lint_text(proved), Contains("set-not-null-scan"));
  EXPECT_THAT(lint_text(proved + "; ALTER TABLE u DROP CONSTRAINT p"), Contains("set-not-null-scan"));
}

TEST(Rules, SetExpressionWritesTheTableAnew) {
  const std::string sets = "ALTER TABLE orders ALTER COLUMN total SET EXPRESSION AS (quantity * 2)";
  EXPECT_THAT(lint_text(sets), Contains("generated-column"));
  EXPECT_THAT(lint_text(sets), Not(Contains("not-understood")));
}

// What is told to be written instead must not lose what the statement says.
TEST(Rules, SafeFormsKeepTheClause) {
  const auto safe_of = [](std::string_view sql, std::string_view rule) {
    for (const Finding& finding : lint_example({.sql = sql}).findings) {
      if (finding.rule->id == rule) return finding.safe;
    }
    return std::string("no finding");
  };
  EXPECT_EQ(safe_of("CREATE UNIQUE INDEX IF NOT EXISTS i ON orders USING btree (lower(note) DESC) INCLUDE (id) "
                    "WHERE note > ''",
                    "create-index"),
            "-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY i ON orders USING btree "
            "(lower(note) DESC) INCLUDE (id) WHERE note > '';");
  EXPECT_EQ(safe_of("CREATE /* INDEX */ INDEX ON orders (note)", "create-index"),
            "-- syzygy:no-transaction\nCREATE /* INDEX */ INDEX CONCURRENTLY ON orders (note);");
  EXPECT_EQ(safe_of("ALTER TABLE orders ADD COLUMN x int, ADD CONSTRAINT f FOREIGN KEY (customer_id) REFERENCES "
                    "customers (id) ON DELETE CASCADE, ADD y int",
                    "foreign-key-scan"),
            "ALTER TABLE orders ADD CONSTRAINT f FOREIGN KEY (customer_id) REFERENCES customers (id) ON DELETE CASCADE "
            "NOT VALID;\n-- in a separate transaction\nALTER TABLE orders VALIDATE CONSTRAINT f;");
  EXPECT_EQ(safe_of("ALTER TABLE orders ADD CHECK (note IN ('a', 'b'))", "check-scan"),
            "ALTER TABLE orders ADD CHECK (note IN ('a', 'b')) NOT VALID;\n-- in a separate transaction\nALTER TABLE "
            "orders VALIDATE CONSTRAINT orders_note_check;");
  // In a body the statement is another one.
  EXPECT_THAT(safe_of("DO $$ BEGIN CREATE INDEX i ON orders (note); END $$", "create-index"),
              testing::Not(HasSubstr("BEGIN")));
}

// --- stages
// ------------------------------------------------------------------------------------------------------------

// As Django writes a longer index, a field that becomes NOT NULL, and another rule for a foreign key's rows.
TEST(Lint, WhatIsMadeAnewIsComparedWithWhatItWas) {
  const auto found = [](std::string_view before, std::string_view sql) {
    LintOptions options = all_on();
    options.one_phase = true;
    return ids(lint_example({.sql = sql, .before = before}, options));
  };
  const std::string_view partial = "CREATE UNIQUE INDEX one ON orders (note) WHERE state = 'new'";
  EXPECT_THAT(found(partial, "DROP INDEX one; CREATE UNIQUE INDEX one ON orders (note) WHERE state IN ('new', 'open')"),
              Contains("new-unique"));
  EXPECT_THAT(found(partial, "DROP INDEX one; CREATE UNIQUE INDEX one ON orders (note) WHERE state = 'new'"),
              testing::AllOf(Not(Contains("new-unique")), Not(Contains("drop-unique"))));
  EXPECT_THAT(found("",
                    "ALTER TABLE orders ALTER customer_id SET DEFAULT 3; ALTER TABLE orders ALTER customer_id SET NOT "
                    "NULL; ALTER TABLE orders ALTER customer_id DROP DEFAULT"),
              Not(Contains("drop-default")));
  const std::string_view key = "ALTER TABLE orders ADD CONSTRAINT fk FOREIGN KEY (customer_id) REFERENCES customers";
  EXPECT_THAT(found(key, "ALTER TABLE orders DROP CONSTRAINT fk; " + std::string(key) + " ON DELETE CASCADE"),
              Not(Contains("loosen-constraint")));
  EXPECT_THAT(found(key, "ALTER TABLE orders DROP CONSTRAINT fk"), Contains("loosen-constraint"));
}

TEST(OwnWords, AreThoseOfTheDirectorysTool) {
  const std::string advice = "-- syzygy:no-transaction\nCREATE INDEX CONCURRENTLY i ON t (a);";
  EXPECT_EQ(in_words_of("goose", advice),
            "-- +goose NO TRANSACTION\n-- +goose Up\nCREATE INDEX CONCURRENTLY i ON t (a);");
  EXPECT_EQ(in_words_of("atlas", advice), "-- atlas:txmode none\n\nCREATE INDEX CONCURRENTLY i ON t (a);");
  EXPECT_EQ(in_words_of("dbmate", advice), "-- migrate:up transaction:false\nCREATE INDEX CONCURRENTLY i ON t (a);");
  EXPECT_EQ(in_words_of("plain", advice), advice);
  EXPECT_EQ(in_words_of("", advice), advice);
  for (const char* format :
       {"flyway", "diesel", "prisma", "golang-migrate", "supabase", "sqlx", "sql-migrate", "tern"}) {
    EXPECT_THAT(in_words_of(format, advice), Not(HasSubstr("syzygy"))) << format;
    EXPECT_THAT(in_words_of(format, advice), HasSubstr("\nCREATE INDEX")) << format;
  }
  EXPECT_EQ(in_words_of("goose", "Remove it, or write -- syzygy:no-transaction."),
            "Remove it, or write -- +goose NO TRANSACTION.");
  EXPECT_EQ(in_words_of("prisma", "or write -- syzygy:no-transaction."), "or write -- syzygy:no-transaction.");
  const std::string refusal = "write -- syzygy:no-transaction into the file, best alone";
  EXPECT_EQ(in_words_of("goose", refusal), "write -- +goose NO TRANSACTION into the file, best alone");
  EXPECT_EQ(in_words_of("flyway", refusal),
            "write executeInTransaction=false into NAME.sql.conf beside the file, best alone");
  EXPECT_EQ(in_words_of("dbmate", refusal), "write transaction:false after -- migrate:up, best alone");
}

TEST(Lint, ADropAfterItsPreludeIsNoError) {
  const std::vector<Migration> history = {
      migration("1", kExampleTables), migration("2", "ALTER TABLE orders ALTER COLUMN number DROP NOT NULL"),
      migration("3", "-- syzygy:stage post_deploy\nALTER TABLE orders DROP COLUMN number")};
  EXPECT_THAT(ids(lint(history, {false, false, true}, {})), testing::ElementsAre("dropped-data"));  // a note
  LintOptions one_phase;
  one_phase.one_phase = true;
  EXPECT_THAT(ids(lint(history, {false, false, true}, one_phase)), Contains("drop-column"));
}

// DROP ... IF EXISTS before the CREATE of what nothing has made hits nothing in a database that the directory made.
TEST(Lint, WhatNothingHasMadeIsNotDropped) {
  const std::string makes_room =
      "-- syzygy:stage pre_deploy\nDROP TABLE IF EXISTS a; CREATE TABLE a (x int); DROP TYPE IF EXISTS e; CREATE TYPE "
      "e "
      "AS ENUM ('a'); DROP INDEX IF EXISTS a_x; CREATE INDEX a_x ON a (x); DROP VIEW IF EXISTS v; CREATE VIEW v AS "
      "SELECT 1; DROP SEQUENCE IF EXISTS s; CREATE SEQUENCE s; DROP FUNCTION IF EXISTS f(); CREATE FUNCTION f() "
      "RETURNS "
      "int LANGUAGE sql AS 'SELECT 1'";
  const auto found = [&](std::string_view before, const std::string& text, const LintOptions& options = {}) {
    return ids(lint({migration("1", before), migration("2", text)}, {options.catalogue == nullptr, true}, options));
  };
  EXPECT_THAT(found("CREATE TABLE b (x int)", makes_room), IsEmpty());
  EXPECT_THAT(found("CREATE TABLE a (x int)", makes_room), Contains("drop-table"));
  EXPECT_THAT(found("CREATE TABLE b (x int); ALTER TABLE b RENAME TO a", makes_room), Contains("drop-table"));
  EXPECT_THAT(found("SELECT make_tables()", makes_room), Contains("drop-table"));
  EXPECT_THAT(found("CREATE TABEL b", makes_room), Contains("drop-table"));
  EXPECT_THAT(found("SELECT 'never ends", makes_room), Contains("drop-table"));
  EXPECT_THAT(found("CREATE TABLE b (x int)", "-- syzygy:stage pre_deploy\nDROP TABLE a; CREATE TABLE a (x int)"),
              Contains("drop-table"));
  EXPECT_THAT(found("CREATE TABLE b (x int)", "-- syzygy:stage pre_deploy\nDROP TABLE IF EXISTS a"),
              Contains("drop-table"));
  LintOptions options;
  options.unseen = true;
  EXPECT_THAT(found("CREATE TABLE b (x int)", makes_room, options), Contains("drop-table"));
  // With a database its catalogue rules, whatever the files say.
  Schema catalogue;
  options.catalogue = &catalogue;
  EXPECT_THAT(found("CREATE TABLE a (x int)", makes_room, options), IsEmpty());
  catalogue.add(KnownTable{.name = {ObjectKind::kTable, "public", "a"},
                           .columns = {},
                           .constraints = {},
                           .partitioned = false,
                           .bytes = 1 << 30});
  EXPECT_THAT(found("SELECT 1", makes_room, options), Contains("drop-table"));
}

// A type that another one takes the name of: the columns are of the old one until they are changed.
TEST(Lint, AColumnKeepsItsTypeWhenThatIsRenamed) {
  const auto found = [](const std::string& text) {
    const std::string_view before =
        "CREATE TYPE mood AS ENUM ('a'); CREATE TABLE t (m mood); CREATE TABLE s.t (n public.mood[]); CREATE TABLE "
        "mood "
        "(x int)";
    return ids(lint({migration("1", before), migration("2", text)}, {false, true}, LintOptions{}));
  };
  const std::string again = "; CREATE TYPE mood AS ENUM ('a', 'b'); ";
  const std::string plain = "ALTER TABLE t ALTER COLUMN m TYPE mood USING m::text::mood";
  const std::string array = "ALTER TABLE s.t ALTER COLUMN n TYPE public.mood[] USING n::text[]::public.mood[]";
  for (const std::string& change : {plain, array}) {
    const std::string direct = change.substr(0, change.find(" USING"));  // by way of text it rewrites anyway
    EXPECT_THAT(found("ALTER TYPE mood RENAME TO mood_old" + again + direct), Contains("rewrite-type")) << change;
    EXPECT_THAT(found("ALTER TYPE moods RENAME TO mood_old" + again + direct), Not(Contains("rewrite-type"))) << change;
  }
  EXPECT_THAT(found("ALTER TYPE mood RENAME TO mood_old" + again + plain), Not(Contains("rename-routine-or-type")));
}

TEST(Lint, NewerSyntaxComesWithItsWayOut) {
  const std::string text = "ALTER TABLE events MERGE PARTITIONS (events_2025, events_2026) INTO kept";
  const auto report = lint_example({.sql = text});
  ASSERT_EQ(report.findings.size(), 1U);
  EXPECT_EQ(report.findings.front().rule->id, "not-understood");
  EXPECT_THAT(report.findings.front().message, HasSubstr("came with PostgreSQL 19"));
  const std::string& safe = report.findings.front().safe;
  EXPECT_THAT(safe, HasSubstr("-- syzygy:ignore not-understood because PostgreSQL 19 reads it"));
  EXPECT_THAT(lint_text(safe + "\n" + text), IsEmpty());
}

TEST(Lint, WhatTheSamePlanAndStageCreatesIsNew) {
  const std::vector<Migration> history = {migration("1", "CREATE TABLE t (a int)"),
                                          migration("2", "CREATE INDEX t_a ON t (a)"),
                                          migration("3", "-- syzygy:stage post_deploy\nCREATE INDEX t_b ON t (a)")};
  const auto lines = [&](bool one_plan) {
    LintOptions options;
    options.one_plan = one_plan;
    std::string found;
    for (const Finding& finding : lint(history, {true, true, true}, options).findings) found += finding.id.value;
    return found;
  };
  EXPECT_EQ(lines(true), "3");    // by then new code uses it
  EXPECT_EQ(lines(false), "23");  // nothing says that they are applied together
}

TEST(Lint, ACatalogueKeepsItQuietOnSmallTables) {
  Schema catalogue;
  catalogue.add(KnownTable{.name = {ObjectKind::kTable, "public", "small"},
                           .columns = {},
                           .constraints = {},
                           .partitioned = false,
                           .bytes = 8192});
  catalogue.add(KnownTable{.name = {ObjectKind::kTable, "public", "large"},
                           .columns = {},
                           .constraints = {},
                           .partitioned = false,
                           .bytes = 1 << 30});
  LintOptions options;
  options.catalogue = &catalogue;
  const auto found = [&](std::string_view sql) { return ids(lint({migration("1", sql)}, {true}, options)); };
  EXPECT_THAT(found("CREATE INDEX i ON small (a)"), IsEmpty());
  EXPECT_THAT(found("CREATE INDEX i ON large (a)"), Contains("create-index"));
  EXPECT_THAT(found("CREATE INDEX i ON unheard (a)"), Contains("create-index"));
}

TEST(Lint, AnAmbiguityNamesBothSides) {
  const auto report = lint_example({.sql = "ALTER TABLE orders ADD a int;\nALTER TABLE orders DROP note"});
  ASSERT_THAT(ids(report), Contains("stage-ambiguous"));
  for (const Finding& finding : report.findings) {
    if (finding.rule->id != "stage-ambiguous") continue;
    EXPECT_THAT(finding.message, HasSubstr("0003_example.sql:1:1"));
    EXPECT_THAT(finding.message, HasSubstr("0003_example.sql:2:1"));
  }
}

// --- places, ignores
// ---------------------------------------------------------------------------------------------------

TEST(Lint, PointsAtTheClause) {
  const auto report = lint_example({.sql = "-- first\nALTER TABLE orders\n  ADD a int,\n  RENAME_ME int"});
  ASSERT_FALSE(report.findings.empty());
  EXPECT_EQ(report.findings.front().rule->id, "not-understood");
  const auto second = lint_example({.sql = "ALTER TABLE orders\n  ADD a int,\n  ALTER note SET NOT NULL"});
  for (const Finding& finding : second.findings) {
    if (finding.rule->id != "set-not-null-scan") continue;
    EXPECT_EQ(finding.place, (Place{3, 3}));
    EXPECT_EQ(finding.line, "  ALTER note SET NOT NULL");
    EXPECT_EQ(finding.length, 23U);
  }
}

// A file may be one line of megabytes: a finding has what stands around its place.
TEST(Lint, ShowsPartOfALongLine) {
  std::string sql;
  for (int i = 0; i < 300; ++i)
    sql += "COMMENT ON TABLE orders IS '\u20ac'; ALTER TABLE orders ALTER note SET NOT NULL; ";
  const auto report = lint_example({.sql = sql});
  EXPECT_GE(report.findings.size(), 300U);
  for (const Finding& finding : report.findings) {
    EXPECT_LT(finding.line.size(), 5'000U);
    std::size_t at = 0;
    for (std::size_t column = finding.line_column; column < finding.place.column; ++column) {
      while ((static_cast<unsigned char>(finding.line[++at]) & 0xC0) == 0x80) {
      }
    }
    if (finding.rule->id == "set-not-null-scan")
      EXPECT_EQ(finding.line.substr(at, finding.length), "ALTER note SET NOT NULL");
  }
}

TEST(Lint, ALookIntoDoBlocksAndCalledFunctions) {
  EXPECT_THAT(lint_text("DO $$ BEGIN CREATE INDEX i ON orders (total); END $$"), Contains("create-index"));
  EXPECT_THAT(lint_text("CREATE FUNCTION f() RETURNS void LANGUAGE sql AS 'TRUNCATE orders'; SELECT f()"),
              Contains("truncate"));
  EXPECT_THAT(lint_text("CREATE FUNCTION f() RETURNS void LANGUAGE sql AS 'TRUNCATE orders'"),
              Not(Contains("truncate")));
}

TEST(Lint, WhatARoleOwnsIsNotDroppedUnseen) {
  EXPECT_THAT(lint_text("DROP OWNED BY clerk"), Contains("drop-schema"));
  EXPECT_THAT(lint_text("REASSIGN OWNED BY clerk TO boss"), Not(Contains("drop-schema")));
}

TEST(Lint, WhatEndsADetachKeepsNobodyOut) {
  EXPECT_THAT(lint_text("ALTER TABLE events DETACH PARTITION events_2025"), Contains("detach-partition"));
  EXPECT_THAT(lint_text("ALTER TABLE events DETACH PARTITION events_2025 FINALIZE"), Not(Contains("detach-partition")));
}

TEST(Lint, ANameIsMeasuredInBytesAsTheServerKeepsIt) {
  std::string umlauts;
  for (int i = 0; i < 31; ++i) umlauts += "\xC3\xB6";
  const std::string a(63, 'a');
  EXPECT_THAT(lint_text("ALTER TABLE orders ADD COLUMN " + umlauts + " text"), Not(Contains("identifier-too-long")));
  EXPECT_THAT(lint_text("ALTER TABLE orders ADD COLUMN \"" + umlauts + "\xC3\xB6\" text"),
              Contains("identifier-too-long"));
  EXPECT_THAT(lint_text("ALTER TABLE orders ADD CONSTRAINT " + a + "b CHECK (total >= 0) NOT VALID"),
              Contains("identifier-too-long"));
  EXPECT_THAT(lint_text("ALTER TABLE orders RENAME COLUMN note TO " + a + "B"), Contains("identifier-too-long"));
  EXPECT_THAT(lint_text("CREATE TABLE parcels (id bigint, \"" + a + " \" text)"), Contains("identifier-too-long"));
  EXPECT_THAT(lint_text("ALTER TABLE orders DROP COLUMN " + a + "b"), Not(Contains("identifier-too-long")));
  EXPECT_THAT(lint_text("ALTER TABLE orders ADD " + a + " text DEFAULT '" + a + "b' -- " + a + "b"),
              Not(Contains("identifier-too-long")));
}

TEST(Lint, AnIgnoreHoldsForItsStatementOrItsFile) {
  const auto lint_text = [](const std::string& sql) { return ids(lint_example({.sql = sql}, {})); };
  const std::string drop = "CREATE INDEX a ON orders (total);\n";
  EXPECT_THAT(lint_text("-- syzygy:ignore create-index because it is small\n" + drop), IsEmpty());
  EXPECT_THAT(lint_text("-- syzygy:ignore CREATE_INDEX because it is small\n" + drop), IsEmpty());
  EXPECT_THAT(lint_text("-- syzygy:ignore drop-index because it is small\n" + drop), Contains("create-index"));
  EXPECT_THAT(lint_text("-- syzygy:ignore create-index because it is small\n" + drop + drop), Contains("create-index"));
  EXPECT_THAT(lint_text("-- syzygy:ignore-file create-index because all are small\n" + drop + drop), IsEmpty());
}

TEST(Lint, FingerprintsOutliveMovesAndTellTwinsApart) {
  const auto prints = [](std::string_view sql) {
    std::vector<std::string> all;
    for (const Finding& finding : lint_example({.sql = sql}, {}).findings) all.push_back(finding.fingerprint);
    return all;
  };
  const auto two = prints("CREATE INDEX a ON orders (total);\nCREATE INDEX a ON orders (total)");
  ASSERT_EQ(two.size(), 2U);
  EXPECT_NE(two[0], two[1]);
  EXPECT_EQ(prints("\n\n-- moved\nCREATE  INDEX a ON orders (total)"), (std::vector<std::string>{two[0]}));
}

// --- SQLite: rebuilds by what they change

std::set<std::string> lint_rebuild(const std::string& columns, const std::string& marker = "") {
  LintOptions options;
  options.dialect = Dialect::kSqlite;
  const std::vector<Migration> migrations = {
      migration("1", "CREATE TABLE t (id integer PRIMARY KEY, name text, note text)", Dialect::kSqlite),
      migration("2",
                marker + "CREATE TABLE new__t (" + columns +
                    "); INSERT INTO new__t SELECT * FROM t; DROP TABLE t; ALTER TABLE new__t RENAME TO t",
                Dialect::kSqlite)};
  return ids(lint(migrations, {false, true}, options));
}

TEST(Lint, ARebuildOfSqliteIsJudgedByItsEffect) {
  EXPECT_THAT(lint_rebuild("id integer PRIMARY KEY, name varchar(9), note text"), IsEmpty());
  EXPECT_THAT(lint_rebuild("id integer PRIMARY KEY, name text, note text, x int DEFAULT 1"), IsEmpty());
  EXPECT_THAT(lint_rebuild("id integer PRIMARY KEY, name text, note text, x int NOT NULL"),
              Contains("add-not-null-column"));
  EXPECT_THAT(lint_rebuild("id integer PRIMARY KEY, name text"), testing::ElementsAre("dropped-data"));
  EXPECT_THAT(lint_rebuild("id integer PRIMARY KEY, name text", "-- syzygy:stage pre_deploy\n"),
              testing::ElementsAre("drop-column"));
  EXPECT_THAT(lint_rebuild("id integer PRIMARY KEY, name text NOT NULL, note text", "-- syzygy:stage pre_deploy\n"),
              testing::ElementsAre("set-not-null"));
}

// --- safety
// ------------------------------------------------------------------------------------------------------------

TEST(Lint, AnswersWhateverItIsGiven) {
  const auto only_not_understood = [](const std::string& sql) {
    Migration made;
    made.id = StepId{"0003"};
    made.up.path = "x.sql";
    made.up.text = sql;
    return ids(lint({made}, {true}, {}));
  };
  EXPECT_THAT(only_not_understood("SELECT " + std::string(10'000, '(') + "1" + std::string(10'000, ')')),
              Contains("not-understood"));
  EXPECT_THAT(only_not_understood("ALTER TABLE t ADD a text DEFAULT '\xC3('"), Contains("not-understood"));
  EXPECT_THAT(only_not_understood(std::string("SELECT 1\0 2", 11)), Contains("not-understood"));
  EXPECT_THAT(only_not_understood("SELECT '" + std::string(2 << 20, 'x') + "'"), Contains("not-understood"));
  EXPECT_THAT(only_not_understood("DO $$ " + std::string(100'000, '(')), Contains("unreadable"));
  EXPECT_THAT(only_not_understood("SELECT 'x"), Contains("unreadable"));
  EXPECT_THAT(only_not_understood(""), IsEmpty());
}

// --- documentation
// ----------------------------------------------------------------------------------------------------

// SYZYGY_REWRITE=1 writes the page anew; read it as a diff.
TEST(RulesPage, IsCurrent) {
  const std::string path = test::source_path("docs/rules.md");
  if (std::getenv("SYZYGY_REWRITE") != nullptr) std::ofstream(path) << rules_page();
  std::ostringstream there;
  there << std::ifstream(path).rdbuf();
  EXPECT_EQ(there.str(), rules_page()) << "run this test with SYZYGY_REWRITE=1";
}

TEST(RulesPage, AndExplainSayWhatARuleHolds) {
  const std::string text = explain(*find_rule("create-index"));
  for (const char* part : {"create-index", "CREATE_INDEX", "SHARE on orders; reads all of orders", "CONCURRENTLY"}) {
    EXPECT_THAT(text, HasSubstr(part));
  }
  for (const Rule* rule : all_rules()) EXPECT_THAT(list_of_rules(), HasSubstr(std::string(rule->id)));
}

}  // namespace
}  // namespace syzygy::migration
