// Directories as goose, dbmate, Flyway and Atlas write them.
#include "migration/source/formats.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "migration/source/project.h"
#include "migration/sql/text/statements.h"
#include "tests/migration/refusal.h"
#include "tests/migration/temporary_directory.h"

namespace syzygy::migration {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

namespace fs = std::filesystem;

class Formats : public testing::Test {
 protected:
  std::vector<Migration> read(const SourceOptions& options = {}) {
    auto migrations = read_directory(directory_.path(), options);
    EXPECT_TRUE(migrations) << (migrations ? "" : migrations.error().message);
    return migrations ? std::move(*migrations) : std::vector<Migration>{};
  }
  std::string refusal(const SourceOptions& options = {}) {
    const Error error = refusal_in(read_directory(directory_.path(), options));
    EXPECT_NE(error.reason, "");
    return error.message;
  }
  void write(const std::string& name, std::string_view text) {
    if (const auto cut = name.rfind('/'); cut != std::string::npos) {
      fs::create_directories(directory_.path() / name.substr(0, cut));
    }
    directory_.write(name, text);
  }
  // A directory of just this file.
  std::string refusal_of(const std::string& name, std::string_view text) {
    write(name, text);
    std::string message = refusal();
    fs::remove(directory_.path() / name);
    return message;
  }
  static std::vector<std::string> statements(const Script& script) {
    auto cut = split_statements(Dialect::kPostgres, script.text, script.path, script.first_line);
    EXPECT_TRUE(cut) << (cut ? "" : cut.error().message);
    std::vector<std::string> texts;
    if (cut) {
      for (const Statement& statement : *cut) texts.push_back(at("", statement.place) + " " + statement.text);
    }
    return texts;
  }
  std::vector<std::string> ids() {
    std::vector<std::string> ids;
    for (const Migration& migration : read()) ids.push_back(migration.id.value);
    return ids;
  }

  TemporaryDirectory directory_;
};

TEST_F(Formats, WhatCannotRunIsKnownInItsPlace) {
  write("00001_a.sql", "-- +goose Up\nSELECT 1;\n");
  write("00002_fill.go", "package migrations");
  write("helpers.go", "package migrations");
  write("00003_c.sql", "-- +goose Up\nSELECT 'caf\xE9';\n");
  write("00004_d.sql", "SELECT 1;\n");
  write("00005_e.sql", "-- +goose Up\nSELECT 1;\n");
  const auto all = read();
  ASSERT_THAT(ids(), ElementsAre("00001", "00002", "00003", "00004", "00005"));
  EXPECT_FALSE(all[0].up.cannot_run);
  EXPECT_EQ(all[1].name, "fill");
  EXPECT_EQ(all[1].up.cannot_run->reason, "MIGRATIONS_BAD_NAME");
  EXPECT_EQ(all[2].up.cannot_run->reason, "MIGRATIONS_BAD_TEXT");
  EXPECT_EQ(all[3].up.cannot_run->reason, "MIGRATIONS_BAD_MARKER");
  EXPECT_FALSE(all[4].up.cannot_run);
}

TEST_F(Formats, FlywaysJavaIsKnownInItsPlace) {
  write("V1__a.sql", "SELECT 1;");
  write("V2__fill_names.java", "class V2__fill_names {}");
  write("V2.5__more.kt", "class X");
  write("V3__c.sql", "SELECT ${schema};");
  write("U2__fill_names.sql", "SELECT 2;");
  const auto all = read();
  ASSERT_THAT(ids(), ElementsAre("1", "2", "2.5", "3"));
  EXPECT_EQ(all[1].name, "fill_names");
  EXPECT_THAT(all[1].up.cannot_run->message, HasSubstr("Java"));
  EXPECT_FALSE(all[1].down->cannot_run);
  EXPECT_THAT(all[2].up.cannot_run->message, HasSubstr("Kotlin"));
  EXPECT_THAT(all[3].up.cannot_run->message, HasSubstr("placeholder"));
  write("V3__d.java", "class X {}");
  EXPECT_THAT(refusal(), HasSubstr("two migrations have the number 3"));
}

TEST_F(Formats, Goose) {
  write("00001_users.sql",
        "-- what it is for\n-- +goose Up\nCREATE TABLE users (id int);\n-- +goose StatementBegin\n"
        "CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS $$ BEGIN; RETURN 1; END $$\n-- +goose StatementEnd\n"
        "SELECT 1;\n\n-- +goose Down\nDROP TABLE users;\n");
  write("00002_index.sql", "-- +goose NO TRANSACTION\n-- +goose Up\nCREATE INDEX CONCURRENTLY i ON users (id);\n");
  const auto all = read();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0].id, StepId{"00001"});
  EXPECT_EQ(all[0].name, "users");
  EXPECT_EQ(all[0].script, "00001_users.sql");
  EXPECT_FALSE(all[0].up.no_transaction);
  // goose's own end of a statement counts: the function has no semicolon.
  EXPECT_THAT(statements(all[0].up),
              ElementsAre(":3:1 CREATE TABLE users (id int)",
                          ":5:1 CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS $$ BEGIN; RETURN 1; END $$",
                          ":7:1 SELECT 1"));
  ASSERT_TRUE(all[0].down);
  EXPECT_THAT(statements(*all[0].down), ElementsAre(":10:1 DROP TABLE users"));
  EXPECT_TRUE(all[1].up.no_transaction);
  EXPECT_FALSE(all[1].down);
}

// sqlx's directories are plain ones, or have golang-migrate's names; its marker counts where sqlx looks for it.
TEST_F(Formats, SqlxRunsAFileOutsideATransaction) {
  write("1_a.sql", "-- no-transaction\nCREATE INDEX CONCURRENTLY i ON t (a);");
  write("2_b.sql", "SELECT 1;\n-- no-transaction\nSELECT 2;");
  const auto plain = read();
  ASSERT_EQ(plain.size(), 2U);
  EXPECT_TRUE(plain[0].up.no_transaction);
  EXPECT_FALSE(plain[1].up.no_transaction);
}

TEST_F(Formats, SqlxRunsAPairOfFilesOutsideATransaction) {
  write("1_a.up.sql", "-- no-transaction\nCREATE INDEX CONCURRENTLY i ON t (a);\nSELECT 1;");
  write("1_a.down.sql", "-- no-transaction because of CONCURRENTLY\nDROP INDEX CONCURRENTLY i;\nSELECT 1;");
  const auto pairs = read();
  ASSERT_EQ(pairs.size(), 1U);
  EXPECT_TRUE(pairs[0].up.no_transaction);
  ASSERT_TRUE(pairs[0].down);
  EXPECT_TRUE(pairs[0].down->no_transaction);
}

TEST_F(Formats, OurMarkersHoldInEachDirectionOfGoose) {
  write("1_a.sql", "-- +goose Up\nSELECT 1;");
  write("2_b.sql",
        "-- syzygy:stage post_deploy\n-- syzygy:depends 1\n-- +goose Up\nSELECT 1;\n-- +goose Down\n"
        "-- syzygy:stage post_deploy\n-- syzygy:no-transaction\nSELECT 2;");
  const auto all = read();
  EXPECT_EQ(all.at(1).up.stage, Stage::kPostDeploy);
  EXPECT_EQ(all[1].depends, std::vector<StepId>{StepId{"1"}});
  EXPECT_FALSE(all[1].up.no_transaction);
  ASSERT_TRUE(all[1].down);
  EXPECT_EQ(all[1].down->stage, Stage::kPostDeploy);
  EXPECT_EQ(all[1].down->stage_line, 6u);
  EXPECT_TRUE(all[1].down->no_transaction);
}

TEST_F(Formats, GooseThatCannotBeRead) {
  const struct {
    const char* text;
    const char* says;
  } cases[] = {
      {"SELECT 1;\n-- +goose Up\n", "1_a.sql:1: a statement appears before -- +goose Up"},
      {"-- +goose Down\nSELECT 1;", "1_a.sql:1: -- +goose down appears before -- +goose Up"},
      {"-- +goose Up\n-- +goose Up\n", "1_a.sql:2: a second -- +goose Up (the first is in line 1)"},
      {"-- +goose Up\n-- +goose Down\n-- +goose Down\n", "1_a.sql:3: a second -- +goose Down"},
      {"-- +goose Up\n-- +goose StatementBegin\nSELECT 1;\n", "1_a.sql:2: -- +goose StatementBegin is never followed"},
      {"-- +goose Up\n-- +goose StatementEnd\n", "1_a.sql:2: -- +goose StatementEnd without"},
      {"-- +goose Up\n-- +goose StatementBegin\n-- +goose Down\n",
       "1_a.sql:2: -- +goose StatementBegin is not followed"},
      {"-- +goose Up\n-- +goose ENVSUB ON\nSELECT '${ROLE}';",
       "1_a.sql:3: \"${ROLE}\" (-- +goose ENVSUB ON) is not set"},
      {"-- +goose Up\n-- +goose Sideways\n", "1_a.sql:2: \"+goose sideways\" is not a known goose directive"},
      {"-- +goose Up\n-- syzygy:down\nSELECT 1;", "1_a.sql:2: -- syzygy:down is not allowed in goose's format"},
      {"-- +goose Up\n-- +goose Down\n-- syzygy:depends none", "1_a.sql:3: -- syzygy:depends belongs to the whole"},
      {"-- +goose Up\n-- migrate:down\nSELECT 1;", "is a directive of dbmate"},
  };
  for (const auto& c : cases) EXPECT_THAT(refusal_of("1_a.sql", c.text), HasSubstr(c.says)) << c.text;
  write("1_a.sql", "-- +goose Up\nSELECT 1;");
  EXPECT_THAT(refusal_of("2_b.sql", "SELECT 1;"), AllOf(HasSubstr("2_b.sql:1"), HasSubstr("no -- +goose Up")));
  EXPECT_THAT(refusal_of("2_b.go", "package x"), AllOf(HasSubstr("2_b.go"), HasSubstr("written in Go")));
  EXPECT_THAT(refusal({.dialect = Dialect::kPostgres, .format = "plain"}), HasSubstr("--format goose"));
}

TEST_F(Formats, Dbmate) {
  write("20240101_users.sql",
        "-- a comment\n-- migrate:up\nCREATE TABLE users (id int);\n-- migrate:down\nDROP TABLE users;\n");
  write("20240102_index.sql",
        "-- migrate:up transaction:false\nCREATE INDEX CONCURRENTLY i ON users (id);\n-- migrate:down "
        "transaction:false\nDROP INDEX CONCURRENTLY i;\n");
  write("20240103_none.sql", "--migrate:up\nSELECT 1\n");
  const auto all = read();
  ASSERT_EQ(all.size(), 3u);
  EXPECT_THAT(statements(all[0].up), ElementsAre(":3:1 CREATE TABLE users (id int)"));
  EXPECT_THAT(statements(*all[0].down), ElementsAre(":5:1 DROP TABLE users"));
  EXPECT_FALSE(all[0].up.no_transaction);
  EXPECT_TRUE(all[1].up.no_transaction);
  EXPECT_TRUE(all[1].down->no_transaction);
  EXPECT_FALSE(all[2].down);
}

TEST_F(Formats, DbmateWithSeveralPairsOfSections) {
  write(
      "1_teams.sql",
      "-- migrate:up\nCREATE TABLE teams (id int)\n-- migrate:down\nDROP TABLE teams\n\n"
      "-- migrate:up transaction:false\nCREATE INDEX CONCURRENTLY i ON users (id);\n-- migrate:down\nDROP INDEX i;\n");
  const auto all = read();
  ASSERT_EQ(all.size(), 1u);
  EXPECT_THAT(statements(all[0].up),
              ElementsAre(":2:1 CREATE TABLE teams (id int)", ":7:1 CREATE INDEX CONCURRENTLY i ON users (id)"));
  EXPECT_THAT(statements(*all[0].down), ElementsAre(":4:1 DROP TABLE teams", ":9:1 DROP INDEX i"));
  EXPECT_TRUE(all[0].up.no_transaction);
  EXPECT_FALSE(all[0].down->no_transaction);
}

TEST_F(Formats, DbmateThatCannotBeRead) {
  const struct {
    const char* text;
    const char* says;
  } cases[] = {
      {"SELECT 1;\n-- migrate:up\n", "1_a.sql:1: a statement appears before -- migrate:up"},
      {"-- migrate:down\nSELECT 1;", "1_a.sql:1: -- migrate:down appears before -- migrate:up"},
      {"-- migrate:up\n-- migrate:up\n", "1_a.sql:2: a second -- migrate:up (the first is in line 1)"},
      {"-- migrate:up\n-- migrate:down\n-- migrate:down\n", "1_a.sql:3: a second -- migrate:down"},
      {"-- migrate:up transaction:off\n", "1_a.sql:1: \"transaction:off\" is not a known dbmate option"},
      {"-- migrate:up\n-- syzygy:down\n", "write -- migrate:down"},
  };
  for (const auto& c : cases) EXPECT_THAT(refusal_of("1_a.sql", c.text), HasSubstr(c.says)) << c.text;
}

TEST_F(Formats, Flyway) {
  write("V1__users.sql", "CREATE TABLE a (x int);\nSELECT 1;\n");
  write("V1_10__late.sql", "CREATE TABLE b (x int);");
  write("V1.9__early.sql", "SELECT 1;");
  write("2024/V2__deep.sql", "SELECT 1;");
  write("U1__users.sql", "DROP TABLE a;");
  write("R__views.sql", "CREATE OR REPLACE VIEW v AS SELECT 1;");
  EXPECT_THAT(ids(), ElementsAre("1", "1.9", "1.10", "2", "R__views@" + read().back().up.content.substr(0, 12)));
  const auto all = read();
  EXPECT_EQ(all[0].name, "users");
  EXPECT_THAT(all[0].checksum, StartsWith("-1557044044 refinery:"));  // by Python's zlib
  EXPECT_EQ(all[2].checksum, "674032387");                            // refinery knows no 1.10
  EXPECT_EQ(all[3].script, "2024/V2__deep.sql");
  ASSERT_TRUE(all[0].down);
  EXPECT_EQ(all[0].down->text, "DROP TABLE a;");
  EXPECT_TRUE(all[4].repeatable);
  // A changed text is another migration.
  write("R__views.sql", "CREATE OR REPLACE VIEW v AS SELECT 2;");
  EXPECT_NE(read().back().id, all[4].id);
}

TEST_F(Formats, FlywaysTransactions) {
  write("V1__a.sql", "CREATE INDEX CONCURRENTLY i ON t (x);");  // Flyway finds that out itself
  write("V2__b.sql", "SELECT 1;");
  write("V2__b.sql.conf", "# a comment\nexecuteInTransaction=false\n");
  write("V3__c.sql", "SELECT 'CONCURRENTLY', 'VACUUM';");
  write("V4__d.sql",
        "SELECT 1;\nCREATE INDEX CONCURRENTLY i ON t (x);");  // mixed: Flyway refuses it, and so do we, later
  const auto all = read();
  EXPECT_TRUE(all.at(0).up.no_transaction);
  EXPECT_TRUE(all.at(1).up.no_transaction);
  EXPECT_FALSE(all.at(2).up.no_transaction);
  EXPECT_FALSE(all.at(3).up.no_transaction);
}

TEST_F(Formats, FlywaysPlaceholdersAreNotGuessed) {
  EXPECT_THAT(refusal_of("V1__a.sql", "SELECT 1;\nCREATE TABLE ${prefix}a (x int);"),
              AllOf(HasSubstr("V1__a.sql:2"), HasSubstr("\"${prefix}\" is a placeholder")));
  EXPECT_THAT(refusal_of("V1__a.sql", "SELECT '${x'"), HasSubstr("placeholder"));
  EXPECT_THAT(refusal_of("V1__a.sql", "-- see ${project.version}\nSELECT 1;"), HasSubstr("${project.version}"));
  EXPECT_THAT(refusal_of("V1__a.sql", "SELECT '${flyway:timestamp}';"), HasSubstr("from region to region"));
  write("V1__a.sql", "SELECT '${x}';");
  write("V1__a.sql.conf", "placeholderReplacement = false");
  EXPECT_EQ(read().size(), 1u);
  write("V1__a.sql.conf", "cherryPick=${x}");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("V1__a.sql.conf:1"), HasSubstr("not a supported setting")));
}

TEST_F(Formats, WhatFlywayShouldNotExecuteIsPassedOver) {
  std::vector<std::string> notes;
  SourceOptions options;
  options.notes = &notes;
  options.placeholders["env"] = "prod";
  write("V1__a.sql", "SELECT 1;");
  write("V2__demo.sql", "SELECT 2;");
  write("U2__demo.sql", "SELECT 3;");
  const std::vector<std::pair<std::string, std::size_t>> rules = {
      {"true", 2}, {"False", 1}, {"${env}==prod", 2}, {"${env} == demo", 1}, {"${env}!=prod", 1}};
  for (const auto& [rule, count] : rules) {
    write("V2__demo.sql.conf", "shouldExecute=" + rule);
    EXPECT_EQ(read(options).size(), count) << rule;
  }
  EXPECT_THAT(notes.back(), HasSubstr("V2__demo.sql is skipped: disabled by shouldExecute"));
  for (const char* rule : {"${none}==x", "${env}", "${env}==prod && a==a"}) {
    write("V2__demo.sql.conf", std::string("shouldExecute=") + rule);
    EXPECT_THAT(refusal(options), AllOf(HasSubstr("V2__demo.sql.conf:1"), HasSubstr("shouldExecute="))) << rule;
  }
}

TEST_F(Formats, FlywaysSchemasAreTold) {
  write("V1__a.sql", "SELECT '${flyway:defaultSchema}';");
  const auto project = [&](const SourceOptions& options) {
    const auto listing = list_directory(directory_.path(), options);
    return listing ? project_of(*listing, options) : Project{};
  };
  EXPECT_EQ(project({}).format, "flyway");
  EXPECT_EQ(project({}).schemas.first, "");
  write("flyway.conf", "flyway.schemas=a,b\nflyway.defaultSchema=app\nflyway.table=t\nflyway.createSchemas=false\n");
  const ProjectSchemas schemas = project({}).schemas;
  EXPECT_EQ(schemas.first, "app");
  EXPECT_THAT(schemas.all, ElementsAre("app", "a", "b"));
  EXPECT_EQ(schemas.history, "t");
  EXPECT_FALSE(schemas.create);
  EXPECT_EQ(read().front().up.text, "SELECT 'app';");
  EXPECT_EQ(read().front().schema, "app");
  SourceOptions options;
  options.placeholders["flyway:defaultSchema"] = "tenant";  // the address sets search_path
  EXPECT_EQ(read(options).front().up.text, "SELECT 'tenant';");
}

// By refinery itself.
TEST(Refinery, ItsSumOfAFile) {
  EXPECT_EQ(refinery_sum("first", "1", "CREATE TABLE a (x int);\n"), " refinery:2009097849574695815");
  EXPECT_EQ(refinery_sum("b_c", "20", "SELECT 'é';"), " refinery:7868850104274128955");
  EXPECT_EQ(refinery_sum("b", "1.2", "SELECT 1;"), "");
}

TEST_F(Formats, FlywaysVersionsThatAreOne) {
  write("V1__a.sql", "SELECT 1;");
  EXPECT_THAT(refusal_of("V1.0__b.sql", "SELECT 1;"), HasSubstr("two migrations have the number"));
  EXPECT_THAT(refusal_of("V01__b.sql", "SELECT 1;"), HasSubstr("two migrations have the number"));
  EXPECT_THAT(refusal_of("beforeMigrate.sql", "SELECT 1;"), HasSubstr("callbacks are not run"));
  EXPECT_THAT(refusal_of("V2__b.java", "class X {}"), HasSubstr("written in Java"));
}

TEST_F(Formats, FlywayNeedsNoDescriptionAndIgnoresOtherFiles) {
  for (const char* name : {"V1__a.sql", "V2.sql", "seed.sql", "afterthoughts.sql"}) write(name, "SELECT 1;");
  EXPECT_THAT(ids(), ElementsAre("1", "2"));
  std::vector<std::string> notes;
  SourceOptions options;
  options.notes = &notes;
  read(options);
  EXPECT_THAT(notes, ElementsAre(HasSubstr("afterthoughts.sql is skipped"), HasSubstr("seed.sql is skipped")));
  EXPECT_THAT(refusal_of("afterMigrate__grants.sql", "SELECT 1;"),
              HasSubstr("exclude = [\"afterMigrate__grants.sql\"]"));
}

TEST_F(Formats, FlywaysOtherCallbacksAndScriptsAreNoted) {
  for (const char* name : {"V1__a.sql", "afterMigrate.sh", "V2__b.py", "build.sh"}) write(name, "");
  std::vector<std::string> notes;
  SourceOptions options;
  options.notes = &notes;
  options.environment["FLYWAY_CALLBACK_LOCATIONS"] = "filesystem:hooks";
  read(options);
  EXPECT_THAT(notes, ElementsAre(StartsWith("filesystem:hooks is skipped"), HasSubstr("V2__b.py is skipped"),
                                 HasSubstr("afterMigrate.sh is skipped")));
}

constexpr const char* kAtlasA = "CREATE TABLE a (x int);\n";
constexpr const char* kAtlasB = "-- atlas:txmode none\n\nCREATE INDEX CONCURRENTLY a_x ON a (x);\n";
constexpr const char* kAtlasSum =  // by Python's hashlib
    "h1:IQAe5m9wA/pE+BmdVcc+W15xxGXmYYH4VJMQec9N/Rg=\n"
    "20240101_a.sql h1:xHXV9i3L7HBp1qsmzG+o6ZbpG6ROyc46W1+RLmCvw8Q=\n"
    "20240102_b.sql h1:4knRKSe/rVWZ83wxGfkARH0bh7CaKw7IhsgE6lsR40s=\n";

TEST_F(Formats, Atlas) {
  write("20240101_a.sql", kAtlasA);
  write("20240102_b.sql", kAtlasB);
  write("atlas.sum", kAtlasSum);
  const auto all = read();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0].id, StepId{"20240101"});
  EXPECT_FALSE(all[0].up.no_transaction);
  EXPECT_TRUE(all[1].up.no_transaction);
  EXPECT_EQ(all[1].checksum, "4knRKSe/rVWZ83wxGfkARH0bh7CaKw7IhsgE6lsR40s=");
}

TEST_F(Formats, AtlasSumIsVerified) {
  write("20240101_a.sql", kAtlasA);
  write("20240102_b.sql", kAtlasB);
  write("atlas.sum", kAtlasSum);
  write("20240101_a.sql", "CREATE TABLE a (x bigint);\n");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("atlas.sum:2"), HasSubstr("20240101_a.sql was changed"),
                               HasSubstr("atlas migrate hash")));
  // The same text with other line ends is another one to Atlas.
  write("20240101_a.sql", "CREATE TABLE a (x int);\r\n");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("20240101_a.sql has different line endings"), HasSubstr("eol=lf")));
  write("20240101_a.sql", kAtlasA);
  EXPECT_THAT(refusal_of("20240103_c.sql", "SELECT 1;"), HasSubstr("20240103_c.sql is not listed here"));
  EXPECT_THAT(refusal_of("20240101_0.sql", "SELECT 1;"), HasSubstr("20240101_0.sql is not listed here"));
  fs::remove(directory_.path() / "20240102_b.sql");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("atlas.sum:3"), HasSubstr("missing from the directory")));
  write("20240102_b.sql", kAtlasB);
  write("atlas.sum", "nonsense\n");
  EXPECT_THAT(refusal(), HasSubstr("not a valid checksum line"));
  write("atlas.sum", std::string("h1:x=\n") + (std::string(kAtlasSum).substr(std::string(kAtlasSum).find('\n') + 1)));
  EXPECT_THAT(refusal(), HasSubstr("the directory checksum does not match"));
  fs::remove(directory_.path() / "atlas.sum");
  EXPECT_THAT(refusal({.dialect = Dialect::kPostgres, .format = "atlas"}), HasSubstr("atlas.sum is missing"));
}

// `exclude` of syzygy.toml: Atlas knows nothing of it, and its checksums are over all files.
TEST_F(Formats, AtlasSumCountsWhatIsLeftOut) {
  write("20240101_a.sql", kAtlasA);
  write("20240102_b.sql", kAtlasB);
  write("atlas.sum", kAtlasSum);
  SourceOptions options;
  options.leave_out = {(directory_.path() / "20240101_a.sql").string()};
  const auto all = read_directory(directory_.path(), options);
  ASSERT_TRUE(all) << all.error().message;
  ASSERT_EQ(all->size(), 1u);
  EXPECT_EQ(all->front().checksum, "4knRKSe/rVWZ83wxGfkARH0bh7CaKw7IhsgE6lsR40s=");
}

TEST_F(Formats, AtlasDirectivesCountOnlyAboveAnEmptyLine) {
  write("20240101_a.sql", "-- atlas:checkpoint\n\nCREATE TABLE a (x int);\n");
  write("20240102_b.sql", "-- atlas:checkpoint\nCREATE TABLE b (x int);\n");
  write("20240103_c.sql", "CREATE TABLE c (x int);\n-- atlas:txmode none\n\nSELECT 1;\n");
  write("20240104_d.sql", "-- what for\n-- atlas:txmode none\n\nSELECT 1;\n");
  write("atlas.sum", atlas_sum(*list_directory(directory_.path(), {})));
  const auto all = read();
  ASSERT_EQ(all.size(), 4U);
  EXPECT_TRUE(all[0].baseline);
  EXPECT_FALSE(all[1].baseline);
  EXPECT_FALSE(all[2].up.no_transaction);
  EXPECT_TRUE(all[3].up.no_transaction);
}

TEST_F(Formats, FlywaysPlaceholdersAreFilledIn) {
  write("flyway.conf", "flyway.placeholders.name=ships\nflyway.placeholders.other=x\n");
  write("V1__a.sql", "CREATE TABLE ${flyway:defaultSchema}.${NAME} (x int); -- ${flyway:filename} of ${flyway:user}");
  SourceOptions options;
  options.placeholders = {{"flyway:user", "app"}};
  const Migration first = read(options).at(0);
  EXPECT_EQ(first.up.text, "CREATE TABLE public.ships (x int); -- V1__a.sql of app");
  options.environment = {{"FLYWAY_PLACEHOLDERS_NAME", "boats"}};
  const Migration second = read(options).at(0);
  EXPECT_EQ(statements(second.up).at(0), ":1:1 CREATE TABLE public.boats (x int)");
  options.placeholders["name"] = "rafts";
  EXPECT_EQ(statements(read(options).at(0).up).at(0), ":1:1 CREATE TABLE public.rafts (x int)");
  // Another value is another plan, and the same file.
  EXPECT_NE(first.up.content, second.up.content);
  EXPECT_TRUE(same_file(first.up.content, second.up.content));
  EXPECT_EQ(first.checksum, second.checksum);
  write("V1__a.sql", "CREATE TABLE ${name} (y int);");
  EXPECT_FALSE(same_file(first.up.content, read(options).at(0).up.content));
  // A repeatable one runs again when a value has changed.
  write("R__v.sql", "CREATE OR REPLACE VIEW v AS SELECT '${other}';");
  const StepId before = read(options).back().id;
  options.placeholders["other"] = "y";
  EXPECT_NE(read(options).back().id, before);
  write("flyway.conf", "flyway.placeholderReplacement=false");
  EXPECT_EQ(read().at(0).up.text, "CREATE TABLE ${name} (y int);");
}

TEST_F(Formats, FlywaysBaselineStandsBesideItsVersion) {
  for (const char* name : {"V1__a.sql", "V3__c.sql", "B3__all.sql", "V3.1__d.sql", "V4__e.sql"})
    write(name, "SELECT 1;");
  EXPECT_THAT(ids(), ElementsAre("1", "3", "3-baseline", "3.1", "4"));
  EXPECT_TRUE(read().at(2).baseline);
}

TEST_F(Formats, AScriptBesideFoldersOfMigrationsHidesNone) {
  write("data_oauth_github.sql", "SELECT 1;");
  write("2024-01-31-093000_a/up.sql", "SELECT 1;");
  write("20240201000000_b/up.sql", "SELECT 1;");
  EXPECT_THAT(ids(), ElementsAre("20240131093000", "20240201000000"));
}

TEST_F(Formats, GoosesEnvironmentIsFilledIn) {
  write("1_a.sql",
        "-- +goose Up\n-- +goose ENVSUB ON\nGRANT app TO ${ROLE};\n-- +goose Down\nREVOKE app FROM $ROLE;\n");
  SourceOptions options;
  options.environment = {{"ROLE", "eu"}};
  const Migration eu = read(options).at(0);
  EXPECT_THAT(statements(eu.up), ElementsAre(":3:1 GRANT app TO eu"));
  EXPECT_THAT(statements(*eu.down), ElementsAre(":5:1 REVOKE app FROM eu"));
  options.environment = {{"ROLE", "us"}};
  const Migration us = read(options).at(0);
  EXPECT_NE(eu.up.content, us.up.content);
  EXPECT_TRUE(same_file(eu.up.content, us.up.content));
}

TEST_F(Formats, WhatItsToolPassesOverIsPassedOverAloud) {
  const struct {
    const char* format;
    std::vector<std::pair<const char*, const char*>> files;
    std::vector<const char*> told;
  } cases[] = {
      {"golang-migrate",
       {{"1_a.up.sql", ""}, {"2.up.sql", ""}, {"3-draft.up.sql", ""}, {"seed.sql", ""}},
       {"2.up.sql", "3-draft.up.sql", "seed.sql"}},
      {"goose", {{"1_a.sql", "-- +goose Up\n"}, {"2.sql", ""}, {"x.sql", ""}}, {"2.sql", "x.sql"}},
      {"dbmate", {{"1_a.sql", "-- migrate:up\n"}, {"2b.sql", "-- migrate:up\n"}, {"x.sql", ""}}, {"x.sql"}},
      {"plain",
       {{"1_a.sql", ""}, {"2_b.sql.txt", ""}, {"2024/3_c.sql", ""}, {"notes.txt", ""}},
       {"2024/", "2_b.sql.txt"}},
  };
  for (const auto& c : cases) {
    TemporaryDirectory directory;
    for (const auto& [name, text] : c.files) {
      fs::create_directories((directory.path() / name).parent_path());
      directory.write(name, text);
    }
    std::vector<std::string> notes;
    SourceOptions options;
    options.notes = &notes;
    ASSERT_TRUE(read_directory(directory.path(), options)) << c.format;
    ASSERT_EQ(notes.size(), c.told.size()) << c.format;
    for (std::size_t i = 0; i < notes.size(); ++i) {
      EXPECT_THAT(notes[i], AllOf(HasSubstr(std::string("/") + c.told[i]), HasSubstr(" is skipped: "))) << c.format;
    }
  }
}

// As sqlx allows it: what has no way back is one file.
TEST_F(Formats, ASingleFileBesidePairs) {
  write("1_a.up.sql", "SELECT 1;");
  write("1_a.down.sql", "SELECT 2;");
  write("2_b.sql", "SELECT 3;");
  const auto all = read();
  ASSERT_EQ(all.size(), 2U);
  EXPECT_EQ(all[1].name, "b");
  EXPECT_FALSE(all[1].down);
}

TEST_F(Formats, GolangMigrateRunsASingleStatementOutsideATransaction) {
  write("1_a.up.sql", "CREATE INDEX CONCURRENTLY i ON t (x);");
  write("2_b.up.sql", "CREATE INDEX i ON t (x);");
  const auto all = read();
  EXPECT_TRUE(all.at(0).up.no_transaction);
  EXPECT_FALSE(all.at(1).up.no_transaction);
}

}  // namespace
}  // namespace syzygy::migration
