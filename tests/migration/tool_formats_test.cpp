// Directories as sqlx, Prisma, Diesel, sql-migrate, tern, node-pg-migrate and Supabase write them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "migration/source/formats.h"
#include "migration/sql/text/statements.h"
#include "tests/migration/refusal.h"
#include "tests/migration/temporary_directory.h"

namespace syzygy::migration {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

namespace fs = std::filesystem;

class ToolFormats : public testing::Test {
 protected:
  void write(const std::string& name, std::string_view text) {
    if (const auto cut = name.rfind('/'); cut != std::string::npos) {
      fs::create_directories(directory_.path() / name.substr(0, cut));
    }
    directory_.write(name, text);
  }
  std::vector<Migration> read(std::string_view format) {
    const auto listing = list_directory(directory_.path(), {});
    EXPECT_TRUE(listing);
    EXPECT_EQ((*choose_format(*listing, ""))->name, format);
    auto migrations = read_directory(directory_.path(), {});
    EXPECT_TRUE(migrations) << (migrations ? "" : migrations.error().message);
    return migrations ? std::move(*migrations) : std::vector<Migration>{};
  }
  // "1 up: ... down: ...", a line for each migration; an asterisk where it runs outside a transaction.
  std::string said(std::string_view format) {
    std::string text;
    for (const Migration& one : read(format)) {
      text += one.id.value + " " + one.name + ": " + one.up.text + (one.up.no_transaction ? "*" : "");
      if (one.down) text += " / " + one.down->text + (one.down->no_transaction ? "*" : "");
      text += "\n";
    }
    return text;
  }
  std::string refusal() {
    const Error error = refusal_in(read_directory(directory_.path(), {}));
    EXPECT_NE(error.reason, "");
    return error.message;
  }
  std::vector<std::string> notes() {
    std::vector<std::string> notes;
    SourceOptions options;
    options.notes = &notes;
    EXPECT_TRUE(read_directory(directory_.path(), options));
    return notes;
  }

  TemporaryDirectory directory_;
};

TEST_F(ToolFormats, SqlMigrate) {
  write("20240105-members.sql",
        "-- +migrate Up\nCREATE TABLE members (id int);\n-- +migrate StatementBegin\nCREATE FUNCTION f() RETURNS int "
        "LANGUAGE sql AS 'SELECT 1'\n-- +migrate StatementEnd\nSELECT 2;\n\n-- +migrate Down\nDROP TABLE members;\n");
  write("20240106_index.sql", "-- +migrate Up notransaction\nSELECT 1;\n-- +migrate Down notransaction\nSELECT 2;\n");
  const auto all = read("sql-migrate");
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0].script, "20240105-members.sql");
  EXPECT_EQ(all[0].down->text, "DROP TABLE members;\n");
  EXPECT_THAT(all[0].up.text, Not(HasSubstr("DROP")));
  EXPECT_EQ(split_statements(Dialect::kPostgres, all[0].up.text, "")->size(), 3u);
  EXPECT_TRUE(all[1].up.no_transaction && all[1].down->no_transaction);
  // By its whole name sql-migrate knows a file.
  write("20240106_other.sql", "-- +migrate Up\nSELECT 1;\n");
  EXPECT_EQ(read("sql-migrate").back().id.value, "20240106-other");
  fs::remove(directory_.path() / "20240106_other.sql");
  write("20240107_c.sql", "-- +migrate Up\nSELECT 1;\n-- +migrate down\nSELECT 2;\n");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("20240107_c.sql:3"), HasSubstr("+migrate down"), HasSubstr("use one of")));
}

TEST_F(ToolFormats, SqlMigrateWithAlternatingSections) {
  write(
      "1_a.sql",
      "-- +migrate Down\nSELECT 1;\n-- +migrate Up\nSELECT 2;\n-- +migrate Down\nSELECT 3;\n-- +migrate Up\nSELECT 4;");
  const Migration one = read("sql-migrate").front();
  const auto located = [](const Script& script) {
    std::string text;
    for (const auto all = statements_of(Dialect::kPostgres, script); const Statement& statement : all.value())
      text += std::to_string(statement.place.line) + ": " + statement.text + "; ";
    return text;
  };
  EXPECT_EQ(located(one.up), "4: SELECT 2; 8: SELECT 4; ");
  EXPECT_EQ(located(one.down.value()), "2: SELECT 1; 6: SELECT 3; ");
}

TEST_F(ToolFormats, SqlMigrateWithAMisspelledDirective) {
  write("1_a.sql", "-- +migrate Up\nSELECT 1;\n--+ migrate Up\nSELECT 2;\n");
  EXPECT_THAT(read("sql-migrate").front().up.text, HasSubstr("SELECT 2"));
  write("1_a.sql", "-- +migrate Up\nSELECT 1;\n--+ migrate Down\nSELECT 2;\n");
  EXPECT_THAT(refusal(), HasSubstr("1_a.sql:3"));
  write("1_a.sql", "-- +migrate Up\nSELECT 1;\n-- +migrate Down\nSELECT 2;\n--+ migrate Up\nSELECT 3;\n");
  EXPECT_THAT(refusal(), HasSubstr("1_a.sql:5"));
}

TEST_F(ToolFormats, SqlMigrateWithRepeatedDirectives) {
  write("1_a.sql",
        "-- +migrate Up\nSELECT 1;\n-- +migrate Up\nSELECT 2;\n-- +migrate Down notransaction\nSELECT 3;\n"
        "-- +migrate Down\nSELECT 4;\n");
  const auto all = read("sql-migrate");
  ASSERT_EQ(all.size(), 1u);
  EXPECT_EQ(all[0].up.text, "-- +migrate Up\nSELECT 1;\n-- +migrate Up\nSELECT 2;\n");
  EXPECT_EQ(all[0].down->text, "SELECT 3;\n-- +migrate Down\nSELECT 4;\n");
  EXPECT_TRUE(all[0].down->no_transaction);
}

TEST_F(ToolFormats, Tern) {
  write("001_a.sql", "SELECT 1;\n---- create above / drop below ----\nSELECT 2;\n");
  write("002_b.sql", "---- tern: disable-tx ----\nSELECT 3;\n");
  EXPECT_EQ(said("tern"), "001 a: SELECT 1;\n / SELECT 2;\n\n002 b: ---- tern: disable-tx ----\nSELECT 3;\n*\n");
  write("003_c.sql", "-- {{ harmless }}\nSELECT 1;\nSELECT {{.answer}};\n");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("003_c.sql:3"), HasSubstr("{{.answer}}"), HasSubstr("below [data]")));
  write("tern.conf", "[database]\nanswer = 1\n[data]\n# answer = 2\nanswer = 42\n");
  write("shared/d.sql", "SELECT '{{.answer}}';");
  write("003_c.sql", "{{ template \"shared/d.sql\" . }}\nSELECT {{.answer}};\n");
  const Migration first = read("tern").back();
  EXPECT_EQ(first.up.text, "SELECT '42';\nSELECT 42;\n");
  EXPECT_THAT(notes(), IsEmpty());
  // Another value is another plan, and the same file.
  write("tern.conf", "[data]\nanswer = 43\n");
  const Migration second = read("tern").back();
  EXPECT_NE(first.up.content, second.up.content);
  EXPECT_TRUE(same_file(first.up.content, second.up.content));
}

TEST_F(ToolFormats, NodePgMigrate) {
  write("1391877300255_a.sql", "-- Up Migration\nSELECT 1;\n\n-- Down Migration\nSELECT 2;\n");
  write("1391877300256_b.sql", "SELECT 3;\n");
  EXPECT_EQ(said("node-pg-migrate"),
            "1391877300255 a: -- Up Migration\nSELECT 1;\n\n / SELECT 2;\n\n1391877300256 b: SELECT 3;\n\n");
  write("1391877300257_c.sql", "SELECT 3;\n-- Down Migration\nSELECT 4;\n");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("1391877300257_c.sql:2"), HasSubstr("write -- Up Migration")));
  fs::remove(directory_.path() / "1391877300257_c.sql");
  write("1391877300257_c.js", "");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("1391877300257_c.js"), HasSubstr("JavaScript")));
  EXPECT_EQ(read("node-pg-migrate").size(), 3u);  // known, so that it may have been applied
}

TEST_F(ToolFormats, NodePgMigratesNumbersOfBothKinds) {
  write("1706693400000_a.sql", "-- Up Migration\nSELECT 1;\n");  // 2024-01-31 09:30:00 UTC
  write("20240131093000001_b.sql", "SELECT 2;\n");
  EXPECT_EQ(refusal_in(read_directory(directory_.path(), {})).message, "");
  write("20240131092959999_c.sql", "SELECT 3;\n");
  EXPECT_EQ(read("node-pg-migrate").front().id.value, "20240131092959999");
}

TEST_F(ToolFormats, Prisma) {
  write("migration_lock.toml", "provider = \"postgresql\"\n");
  write("20240131093000_init/migration.sql", "SELECT 1;\n");
  write("20240131093000_init/down.sql", "SELECT 2;\n");
  write("20240201093000_index/migration.sql", "CREATE INDEX CONCURRENTLY i ON a (b);");
  EXPECT_EQ(said("prisma"),
            "20240131093000 init: SELECT 1;\n / SELECT 2;\n\n20240201093000 index: CREATE INDEX CONCURRENTLY i ON a "
            "(b);*\n");
  const auto all = read("prisma");
  EXPECT_EQ(all[0].script, "20240131093000_init");
  EXPECT_EQ(all[0].checksum, "sha256:" + all[0].up.content);
}

TEST_F(ToolFormats, Diesel) {
  write("00000000000000_diesel_initial_setup/up.sql", "SELECT 1;");
  write("00000000000000_diesel_initial_setup/down.sql", "SELECT 2;");
  write("2024-01-31-093000_index/up.sql", "SELECT 3;");
  write("2024-01-31-093000_index/metadata.toml", "run_in_transaction = false # an index\n");
  EXPECT_EQ(said("diesel"),
            "00000000000000 diesel_initial_setup: SELECT 1; / SELECT 2;\n20240131093000 index: SELECT 3;*\n");
}

TEST_F(ToolFormats, DieselsMetadataIsToml) {
  write("1_a/up.sql", "SELECT 1;");
  write("1_a/metadata.toml", "\xEF\xBB\xBF\"run_in_transaction\" = false\r\n");
  EXPECT_EQ(said("diesel"), "1 a: SELECT 1;*\n");
  write("1_a/metadata.toml", "[other]\nrun_in_transaction = false\n");
  EXPECT_EQ(said("diesel"), "1 a: SELECT 1;\n");
  write("1_a/metadata.toml", "\nrun_in_transaction = False\n");
  EXPECT_THAT(notes(), ElementsAre(HasSubstr("metadata.toml is skipped: line 2 is not valid TOML")));
  write("1_a/metadata.toml", "\xFF\xFEr");
  EXPECT_THAT(notes(), ElementsAre(HasSubstr("metadata.toml is skipped: it is UTF-16; save it as UTF-8")));
}

TEST_F(ToolFormats, SqlxWithFilesOfBothKinds) {
  write("0003_a.up.sql", "SELECT 1;");
  write("0003_a.down.sql", "SELECT 2;");
  write("0004_b.sql", "-- no-transaction\nSELECT 3;");
  EXPECT_EQ(said("sqlx"), "0003 a: SELECT 1; / SELECT 2;\n0004 b: -- no-transaction\nSELECT 3;*\n");
  // As sqlx writes it: printf 'SELECT 1;' | sha384sum
  EXPECT_EQ(read("sqlx")[0].checksum.size(), std::string("sha384:").size() + 96);
  write("0005_c.down.sql", "SELECT 4;");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("0005_c.down.sql"), HasSubstr("no 0005_....up.sql")));
}

// A file whose bytes are no text is known, and never taken for an empty one.
TEST_F(ToolFormats, WhatCannotRunIsKnownInItsPlace) {
  const struct {
    const char* format;
    std::vector<std::pair<const char*, std::string>> files;  // the second one has a byte of Latin-1
  } cases[] = {
      {"sqlx", {{"1_a.up.sql", "SELECT 1;"}, {"2_b.sql", "SELECT '\xE9';"}}},
      {"prisma", {{"1_a/migration.sql", "SELECT 1;"}, {"2_b/migration.sql", "SELECT '\xE9';"}}},
      {"diesel", {{"1_a/up.sql", "SELECT 1;"}, {"2_b/up.sql", "SELECT '\xE9';"}}},
      {"sql-migrate", {{"1_a.sql", "-- +migrate Up\nSELECT 1;"}, {"2_b.sql", "-- +migrate Up\nSELECT '\xE9';"}}},
      {"tern", {{"1_a.sql", "---- create above / drop below ----\n"}, {"2_b.sql", "SELECT '\xE9';"}}},
      {"node-pg-migrate", {{"1_a.sql", "-- Up Migration\nSELECT 1;"}, {"2_b.sql", "SELECT '\xE9';"}}},
  };
  for (const auto& c : cases) {
    for (const auto& [name, text] : c.files) write(name, text);
    const auto all = read(c.format);
    ASSERT_EQ(all.size(), 2u) << c.format;
    EXPECT_FALSE(all[0].up.cannot_run) << c.format;
    ASSERT_TRUE(all[1].up.cannot_run) << c.format;
    EXPECT_EQ(all[1].up.cannot_run->reason, "MIGRATIONS_BAD_TEXT") << c.format;
    for (const auto& entry : fs::directory_iterator(directory_.path())) fs::remove_all(entry.path());
  }
}

TEST_F(ToolFormats, WhatTheirToolPassesOverIsPassedOverAloud) {
  write("1_a/migration.sql", "SELECT 1;");
  write("1_a/down.sql", "SELECT 2;");
  write("1_a/notes.sql", "SELECT 3;");
  write("2_b/down.sql", "SELECT 4;");
  EXPECT_THAT(notes(), ElementsAre(HasSubstr("1_a/notes.sql is skipped: Prisma runs only FOLDER/migration.sql"),
                                   HasSubstr("2_b/down.sql is skipped")));
  for (const char* name : {"1_a", "2_b"}) fs::remove_all(directory_.path() / name);
  write("1_a.up.sql", "SELECT 1;");
  write("2_b.sql", "SELECT 2;");
  write("seed.sql", "SELECT 3;");
  EXPECT_THAT(notes(), ElementsAre(HasSubstr("seed.sql is skipped: sqlx reads only")));
  write("3_c.rb", "");
  EXPECT_THAT(notes(), ElementsAre(HasSubstr("seed.sql"), HasSubstr("3_c.rb is skipped: only Rails can run it")));
}

TEST_F(ToolFormats, WhatIsNotReadIsRefusedByName) {
  const struct {
    const char* file;
    const char* tool;
  } cases[] = {
      {"db.changelog-master.yaml", "Liquibase"},
      {"3f2b8c61d09e_add_email.py", "Alembic"},
      {"2024_01_31_0930-3f2b8c61d09e_add_email.py", "Alembic"},
      {"0001_initial.py", "Django"},
      {"20240131093000_add_email.rb", "Rails"},
      {"20240131093000_add_email.exs", "Ecto"},
      {"2024_01_31_093000_add_email.php", "Laravel"},
      {"20240131093000_add_email.js", "Knex"},
      {"20240131093000-add-email.js", "Sequelize"},
      {"1706693400000-AddEmail.ts", "TypeORM"},
  };
  write("README", "");
  for (const auto& c : cases) {
    write(c.file, "");
    EXPECT_THAT(refusal(), AllOf(HasSubstr(std::string("a directory of ") + c.tool + " ("), HasSubstr("syzygy exec")));
    fs::remove(directory_.path() / c.file);
  }
  EXPECT_THAT(refusal(), HasSubstr("contains no migrations"));
}

// Their files are SQL, and the way back is a part of each: it never runs as part of the way up.
TEST_F(ToolFormats, AWayBackOfAnotherToolNeverRuns) {
  const std::pair<const char*, const char*> cases[] = {
      {"-- // add email\nSELECT 1;\n-- //@UNDO\nDROP TABLE a;\n", "MyBatis"},
      {"SELECT 1;\n--//@UNDO\nDROP TABLE a;\n", "MyBatis"},  // dbdeploy's
      {"# --- !Ups\nSELECT 1;\n# --- !Downs\nDROP TABLE a;\n", "Play"},
      {"-- !Ups\nSELECT 1;\n-- !Downs\nDROP TABLE a;\n", "Play"},
      {"--liquibase formatted sql\n--changeset a:1\nSELECT 1;\n", "Liquibase"},
  };
  for (const auto& [text, tool] : cases) {
    write("1.sql", text);
    EXPECT_THAT(refusal(), AllOf(HasSubstr("1.sql"), HasSubstr(tool))) << text;
  }
  write("1.sql", cases[0].first);
  write("bootstrap.sql", "SELECT 1;");
  EXPECT_THAT(refusal(), HasSubstr("a directory of MyBatis Migrations"));
}

TEST(ToolFormatsOfPlaces, SupabaseIsKnownByItsPlace) {
  const TemporaryDirectory project;
  fs::create_directories(project.path() / "supabase/migrations");
  project.write("supabase/migrations/20240131093000_a.sql", "CREATE INDEX CONCURRENTLY i ON a (b);");
  const auto migrations = read_directory(project.path() / "supabase/migrations/", {});
  ASSERT_TRUE(migrations) << migrations.error().message;
  EXPECT_TRUE(migrations->front().up.no_transaction);
}

}  // namespace
}  // namespace syzygy::migration
