#include "capture/recording.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "capture/files.h"
#include "capture/successor.h"

namespace syzygy::capture {
namespace {

const Tool kTool{.history = {"", "versions", "id"}, .ignore = {"version_lock"}};
const SystemCatalog kCatalog{{"pg_class", "pg_stat_user_tables"},
                             {{"count", false},
                              {"current_setting", false},
                              {"nextval", true},
                              {"pg_advisory_lock", true},
                              {"query_to_xml", false},
                              {"set_config", true}}};

std::string records(const std::string& id) {
  return "INSERT INTO versions (at, id) VALUES (now(), '" + id + "'::text)";
}

Transcript transcript_of(const std::vector<std::string>& statements) {
  Transcript transcript;
  for (const std::string& sql : statements) {
    transcript.statements.push_back(
        {.sql = sql, .returns_rows = sql.contains("RETURNING") || sql.starts_with("SELECT")});
  }
  return transcript;
}

Result<Recording> cut(const std::vector<std::string>& run, const std::vector<std::string>& idle = {}) {
  return cut_transcript(transcript_of(run), transcript_of(idle), true, kTool, kCatalog);
}

std::string program_in(const std::string& sql) { return cut({sql, records("1")}).value().migrations.front().program; }

TEST(Recording, WhatCanShowRowsToTheToolMakesAProgram) {
  for (const std::string sql : {
           "SELECT count(*) FROM users",
           "SELECT 1 FROM pg_search_documents",
           "SELECT 1 FROM pg_class WHERE EXISTS (SELECT FROM app.users)",
           "SELECT * FROM versions, users",
           "SELECT * FROM app.versions",
           "WITH users AS (SELECT * FROM users) SELECT * FROM users",
           "WITH gone AS (DELETE FROM users RETURNING 1) SELECT 1",
           "INSERT INTO users VALUES (1) RETURNING id",
           "SELECT count_users()",
           "SELECT app.count(1)",
           "SELECT nextval('s')",
           "SELECT query_to_xml('table users', true, true, '')",
           "SELECT reltuples FROM pg_class",
           "SELECT n_live_tup FROM pg_stat_user_tables",
           "SELECT current_user",
           "DECLARE c CURSOR FOR SELECT * FROM users",
           "FETCH ALL FROM opened_by_a_do_block",
           "SHOW app.rows",
           "SELECT current_setting('app.rows')",
           "SET standard_conforming_strings = off",
           "EXPLAIN SELECT * FROM users",
           "PREPARE p AS SELECT * FROM users",
           "COPY users TO STDOUT",
           "SAVEPOINT s",
           "UPDATE users SET a = 1 WHERE id IN (SELECT id FROM users WHERE a IS NULL LIMIT 500)",
           "SELECT a syntax of a later version",
           "INSERT INTO users VALUES ('a\r\nb')",
       }) {
    EXPECT_NE(program_in(sql), "") << sql;
  }
}

TEST(Recording, PlainSqlAndReadsOfTheCatalogDoNot) {
  for (const std::string sql : {
           "SELECT count(*) FROM pg_class JOIN information_schema.tables ON true",
           "WITH RECURSIVE t AS (SELECT 1 FROM pg_class UNION SELECT * FROM t) SELECT * FROM t",
           "SELECT pg_advisory_lock(1)",
           "SHOW search_path",
           "SELECT current_setting('server_version')",
           "SET standard_conforming_strings = on",
           "SELECT * FROM version_lock FOR UPDATE",
           "INSERT INTO a SELECT * FROM b",
           "UPDATE a SET x = (SELECT y FROM b LIMIT 1)",
           "CREATE VIEW v AS SELECT * FROM users LIMIT 10",
           "DO $$ BEGIN DELETE FROM users; END $$",
       }) {
    EXPECT_EQ(program_in(sql), "") << sql;
  }
}

TEST(Recording, TheIdleRunExplainsEachOfItsStatementsOnce) {
  const std::vector<std::string> boot{"SELECT * FROM settings"};
  EXPECT_EQ(cut({boot[0], "DROP TABLE a", records("1")}, boot)->migrations[0].program, "");
  EXPECT_NE(cut({boot[0], boot[0], "DROP TABLE a", records("1")}, boot)->migrations[0].program, "");
  EXPECT_NE(cut({boot[0], "DROP TABLE a", records("1"), boot[0]}, boot)->migrations[0].program, "");
  EXPECT_NE(cut({records("1"), boot[0], "DROP TABLE a", records("2")}, boot)->migrations[1].program, "");
}

TEST(Recording, EachFileGetsTheSettingsThatWereInForce) {
  const std::vector<std::string> boot{"SET client_min_messages TO warning", "SET search_path TO app"};
  const auto recording =
      cut({boot[0], boot[1], "CREATE TABLE versions (id text)", "SET LOCAL lock_timeout = 1", "DROP TABLE a",
           records("1"), "DROP TABLE b", "UPDATE versions SET id = '2' WHERE id = '1'"},
          boot);
  EXPECT_THAT(recording->setup, testing::ElementsAre("CREATE TABLE versions (id text)"));
  EXPECT_THAT(migration_file(recording->migrations[0], "0010").text,
              testing::EndsWith("SET search_path TO app;\nSET LOCAL lock_timeout = 1;\nDROP TABLE a;\n"));
  EXPECT_THAT(
      migration_file(recording->migrations[1], "0020").text,
      testing::EndsWith("-- syzygy:record versions id='2' replaces '1'\n\nSET search_path TO app;\nDROP TABLE b;\n"));
}

TEST(Recording, ALocalSettingStaysInItsTransaction) {
  Transcript run = transcript_of({"SET LOCAL search_path TO app", "DELETE FROM a", "VACUUM b", records("1")});
  run.statements[2].transaction = 1;
  EXPECT_THAT(migration_file(cut_transcript(run, {}, true, kTool, kCatalog)->migrations[0], "0010").text,
              testing::EndsWith("\nBEGIN;\nSET LOCAL search_path TO app;\nDELETE FROM a;\nCOMMIT;\nVACUUM b;\n"));
}

TEST(Recording, ASecondConnectionMustHaveTheSameSettings) {
  const auto program_with = [](const std::string& setting) {
    Transcript run = transcript_of({"SET search_path TO app", "DELETE FROM a", setting, "DELETE FROM b", records("1")});
    for (const std::size_t i : {2, 3}) run.statements[i].connection = run.statements[i].transaction = 1;
    return cut_transcript(run, {}, true, kTool, kCatalog)->migrations[0].program;
  };
  EXPECT_EQ(program_with("SET search_path TO app"), "");
  EXPECT_EQ(program_with("SET search_path TO archive"), "it writes on two connections with different settings");
}

TEST(Recording, WhatCannotBeAttributedIsRefused) {
  EXPECT_FALSE(cut({records("1"), "DROP TABLE a"}));
  EXPECT_FALSE(cut({"INSERT INTO versions (id) VALUES ('1'), ('2')"}));
  EXPECT_FALSE(cut({"INSERT INTO versions (id) SELECT 'x'"}));
  EXPECT_FALSE(cut({records("1"), records("1")}));
  EXPECT_FALSE(cut({"DELETE FROM versions WHERE id = '1'"}));
}

TEST(Recording, AnErrorARollbackOrASecondWriterMakesAProgram) {
  const auto program_if = [](const auto& change) {
    Transcript run = transcript_of({"DROP TABLE a", "DROP TABLE b", "DROP TABLE c", records("1")});
    change(run.statements[1]);
    return cut_transcript(run, {}, true, kTool, kCatalog)->migrations[0].program;
  };
  EXPECT_EQ(program_if([](Sent& sent) { sent.outcome = Sent::Outcome::kFailed; }), "it continues after an error");
  EXPECT_EQ(program_if([](Sent& sent) { sent.outcome = Sent::Outcome::kRolledBack; }), "it rolls back a change");
  EXPECT_EQ(program_if([](Sent& sent) { sent.transaction = 9; }), "it writes on two connections at once");
}

TEST(Recording, TheSecondRunMayChangeOnlyTheOrder) {
  Recording first = *cut({"DROP TABLE a", "DROP TABLE b", records("1"), "DELETE FROM c", records("2")});
  mark_differences(
      first, *cut({"DROP TABLE b", "DROP TABLE a", records("1"), "DELETE FROM c", "DELETE FROM c", records("2")}));
  EXPECT_EQ(first.migrations[0].program, "");
  EXPECT_NE(first.migrations[1].program, "");
}

TEST(Recording, AGeneratedValueInASettingIsADifference) {
  const std::string change = "UPDATE a SET key = current_setting('app.key')";
  Recording first = *cut({"SET app.key = 'e3b0'", change, records("1")});
  mark_differences(first, *cut({"SET app.key = '9f86'", change, records("1")}));
  EXPECT_NE(first.migrations[0].program, "");
}

TEST(Recording, TheLastRunReportsOneRow) {
  const std::set<std::size_t> spared;
  const RowCountFilter filter = misreport_row_counts(WrongCount::kOne, kTool, kCatalog, spared);
  EXPECT_EQ(filter({"DELETE FROM a"}, 0), 1U);
  EXPECT_EQ(filter({"DELETE FROM b"}, 7), 1U);
  EXPECT_GT(filter({"DELETE FROM c"}, 1), 1U);
}

TEST(Recording, ACountIsAlteredOnceForEachStatementInAMigration) {
  const std::set<std::size_t> spared{2};
  const RowCountFilter filter = misreport_row_counts(WrongCount::kOpposite, kTool, kCatalog, spared);
  EXPECT_GT(filter({"DELETE FROM a WHERE id < 10"}, 0), 0U);
  EXPECT_EQ(filter({"DELETE FROM a WHERE id < 10"}, 0), 0U);
  const auto copied = filter({"INSERT INTO b SELECT * FROM a"}, 0);
  const auto deleted = filter({"DELETE FROM a WHERE id < 20"}, 0);
  EXPECT_TRUE(copied > 0 && deleted > 0 && copied != deleted);
  int batches = 0;
  while (batches < 1'000 && filter({"UPDATE a SET b = 1 WHERE id < " + std::to_string(batches)}, 0) > 0) ++batches;
  EXPECT_LT(batches, 1'000);
  EXPECT_EQ(filter({"INSERT INTO a VALUES (1)"}, 1), 1U);
  EXPECT_EQ(filter({"INSERT INTO a VALUES (1) ON CONFLICT DO NOTHING"}, 1), 0U);
  EXPECT_EQ(filter({records("1")}, 1), 1U);
  EXPECT_GT(filter({"DELETE FROM a WHERE id < 30"}, 0), 0U);
  EXPECT_EQ(filter({records("2")}, 1), 1U);
  EXPECT_EQ(filter({"DELETE FROM a WHERE id < 30"}, 0), 0U);
}

std::string doubt_of(const std::string& sql, const std::optional<std::string>& source) {
  Recording recording = *cut({sql, records("1")});
  if (source) recording.migrations[0].source = SourceFile{"1.py", *source};
  mark_doubts(recording, 2031, 3);
  return recording.migrations[0].program;
}

TEST(Recording, ThisMonthOrADateThatTheSourceLacksIsADoubt) {
  EXPECT_EQ(doubt_of("CREATE TABLE events_2031_03 ()", ""), "it may use the current date");
  EXPECT_EQ(doubt_of("CREATE TABLE fk_a203103 ()", ""), "");
  EXPECT_EQ(doubt_of("DELETE FROM a WHERE at < '2030-12-04'", ""), "it may use the current date");
  EXPECT_EQ(doubt_of("INSERT INTO a VALUES ('2020-01-01', '2031-04-09')", "'2020-01-01'"),
            "it may use the current date");
  EXPECT_EQ(doubt_of("DELETE FROM a WHERE at < '2030-12-04'", "delete_before('2030-12-04')"), "");
  EXPECT_EQ(doubt_of("CREATE TABLE events_2032 ()", "year = date.today().year + 1"), "it uses date.today");
}

TEST(Recording, ARowCountIsADoubtUnlessTheSourceHasNoCondition) {
  for (const std::string sql : {"UPDATE a SET b = 1", "INSERT INTO a SELECT * FROM b", "CREATE TABLE a AS TABLE b"}) {
    EXPECT_EQ(doubt_of(sql, "n = run()\nprint(n)"), "") << sql;
    EXPECT_THAT(doubt_of(sql, "n = run()\nif n == 3: more()"), testing::HasSubstr("has a condition")) << sql;
    EXPECT_THAT(doubt_of(sql, std::nullopt), testing::HasSubstr("set sources")) << sql;
  }
  EXPECT_EQ(doubt_of("ALTER TABLE a ADD b int", "if postgres: run()"), "");
  EXPECT_EQ(doubt_of("INSERT INTO a VALUES (1)", std::nullopt), "");
}

TEST(Recording, AConditionInAlembicIsADoubtOnlyBesideARowCount) {
  const auto is_program = [](const std::string& condition) {
    Recording recording = *cut({"UPDATE a SET b = 1", records("1")});
    RecordedMigration& migration = recording.migrations[0];
    migration.record.table = {"", "alembic_version", "version_num"};
    const std::string released = digest_of({.record = {}, .transactions = migration.transactions, .program = "any"});
    migration.source = SourceFile{"1.py", "if " + condition + ": run()"};
    mark_doubts(recording, 2031, 3);
    EXPECT_TRUE(matches_digest(migration, released));
    return !migration.program.empty();
  };
  EXPECT_FALSE(is_program("bind.dialect.name == 'sqlite'"));
  EXPECT_TRUE(is_program("result.rowcount == 3"));
  EXPECT_TRUE(is_program("session.query(A).update(values) == 3"));
}

// Each statement comes with its transaction, and the record is in transaction 0.
std::string file_for(const std::vector<std::pair<std::size_t, std::string>>& statements) {
  Transcript run;
  for (const auto& [transaction, sql] : statements) run.statements.push_back({.sql = sql, .transaction = transaction});
  run.statements.push_back({.sql = records("1")});
  return migration_file(cut_transcript(run, {}, true, kTool, kCatalog).value().migrations[0], "0010").text;
}

TEST(Recording, AReadStaysUnderTheLocksThatWereHeld) {
  const std::string add = "ALTER TABLE a ADD b int";
  for (const std::string read : {"SELECT * FROM a", "DECLARE c CURSOR FOR SELECT * FROM a", "COPY a TO STDOUT"}) {
    const std::string both = add + ";\n/* read */ " + read + ";\n";
    EXPECT_THAT(file_for({{0, add}, {0, read}, {0, read}}), testing::EndsWith("\nBEGIN;\n" + both + "COMMIT;\n"));
    EXPECT_THAT(file_for({{0, add}, {1, read}}), testing::EndsWith("\nBEGIN;\n" + both + "COMMIT;\n"));
    EXPECT_THAT(file_for({{1, add}, {2, read}}),
                testing::AllOf(testing::HasSubstr("no-transaction"), testing::EndsWith(both)));
  }
}

TEST(Recording, ReadsStayOutOfTheDigest) {
  EXPECT_EQ(digest_of(cut({"SELECT * FROM a", "DELETE FROM a", records("1")})->migrations[0]),
            digest_of({.record = {}, .transactions = {{"DELETE FROM a"}}, .program = "it reads table a"}));
}

TEST(Recording, ANewCaptureDoesNotLoseAnEditedConstant) {
  migration::SourceFile old{"0010.sql", "0010.sql", file_for({{0, "ALTER TABLE a ADD b text DEFAULT 'free'"}}), {}};
  const std::string captured = file_for({{0, "ALTER TABLE a ADD c text DEFAULT 'free'"}});
  EXPECT_EQ(successor_of(old, captured), captured);
  old.text.replace(old.text.find("free"), 4, "paid");
  EXPECT_EQ(successor_of(old, captured), std::nullopt);
}

TEST(Recording, ANewCaptureReplacesTheReadsAndKeepsTheStageOfAProgram) {
  const std::string marker = "-- syzygy:stage pre_deploy\n";
  const migration::SourceFile old{"0010.sql", "0010.sql", marker + file_for({{0, "SELECT * FROM a"}}), {}};
  for (const std::string sql : {"SELECT * FROM b", "SELECT clean_up()"})
    EXPECT_EQ(successor_of(old, file_for({{0, sql}})), marker + file_for({{0, sql}}));
  EXPECT_EQ(successor_of(old, file_for({{0, "DROP TABLE a"}})), file_for({{0, "DROP TABLE a"}}));
}

TEST(Recording, AnErrorHandlerIsADoubt) {
  EXPECT_EQ(doubt_of("CREATE UNIQUE INDEX ON a (b)", "add_index rescue nil"), "it may continue after an error");
}

TEST(Recording, AProgramIsOutdatedOnceItsCodeHasChanged) {
  const auto program = [](const std::string& value, const std::string& source) {
    RecordedMigration migration = cut({"SELECT * FROM a", "UPDATE a SET b = " + value, records("1")})->migrations[0];
    migration.source = SourceFile{"1.py", source};
    return migration;
  };
  const std::string digest = digest_of(program("17", "set_b(rand(20))"));
  EXPECT_TRUE(matches_digest(program("4", "# any\nset_b( rand(20) )\n"), digest));
  EXPECT_FALSE(matches_digest(program("17", "set_b(rand(30))"), digest));
}

TEST(Recording, AProgramThatWasCapturedWithoutItsCodeStaysCurrent) {
  RecordedMigration program = cut({"SELECT * FROM a", "DELETE FROM a", records("1")})->migrations[0];
  const std::string digest = digest_of(program);
  program.source = SourceFile{"1.py", "clean_up()"};
  EXPECT_TRUE(matches_digest(program, digest));
}

TEST(Recording, TheSettingsOfAToolStepAreInsideItsOnlyTransaction) {
  const RecordedMigration program{.record = {{"", "t", "id"}, "1"},
                                  .settings = {"SET search_path TO app"},
                                  .transactions = {{"DELETE FROM a", "DROP TABLE b"}},
                                  .program = "it reads table a"};
  EXPECT_THAT(migration_file(program, "0010").text,
              testing::EndsWith("\n\nBEGIN;\nSET search_path TO app;\nDELETE FROM a;\nDROP TABLE b;\nCOMMIT;\n"));
}

TEST(Recording, AFileIsOutdatedOnceItsMigrationHasBecomeAProgram) {
  const RecordedMigration plain = cut({"DELETE FROM a WHERE b = 1", records("1")})->migrations[0];
  const RecordedMigration program = cut({"SELECT * FROM a", "DELETE FROM a WHERE b = 1", records("1")})->migrations[0];
  EXPECT_TRUE(matches_digest(plain, digest_of(plain)));
  EXPECT_FALSE(matches_digest(program, digest_of(plain)));
  EXPECT_FALSE(matches_digest(cut({"DELETE FROM a WHERE b = 2", records("1")})->migrations[0], digest_of(plain)));
}

}  // namespace
}  // namespace syzygy::capture
