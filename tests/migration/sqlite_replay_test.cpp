// Rebuilds of SQLite's tables, told by what they change.
#include "migration/sql/analysis/sqlite_replay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace syzygy::migration {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr const char* kBefore = R"sql(CREATE TABLE people (id integer PRIMARY KEY);
CREATE TABLE t (id integer PRIMARY KEY, name varchar(20) NOT NULL, note text, kind text DEFAULT 'a', boss integer);
CREATE INDEX t_note ON t (note))sql";

std::vector<Analysis> replay(SqliteReplay& replay, const std::string& sql) {
  const auto statements = split_statements(Dialect::kSqlite, sql, "x.sql");
  EXPECT_TRUE(statements.has_value());
  std::vector<Analysis> meanings;
  for (const Statement& statement : *statements)
    meanings.push_back(analyze_statement(Dialect::kSqlite, statement.text));
  return replay.effect(*statements, std::move(meanings));
}

std::string word_of(const Action& action) {
  if (action.is<op::DropColumn>()) return "drops";
  if (action.is<op::AddColumn>()) return "adds";
  if (action.is<op::AlterColumnType>()) return "retypes";
  if (action.is<op::SetNotNull>()) return "not null";
  if (action.is<op::DropNotNull>()) return "null";
  if (action.is<op::SetDefault>()) return "default";
  if (action.is<op::DropDefault>()) return "no default";
  if (action.is<op::AddConstraint>()) return "constrains";
  if (action.is<op::DropConstraint>()) return "frees";
  if (action.is<op::Drop>()) return "drop";
  if (action.is<op::Rename>()) return "rename";
  return "";
}

// The migrations of other people, before ours.
void fill(SqliteReplay& all, int tables) {
  for (int i = 0; i < tables; ++i) {
    const std::string name = "other" + std::to_string(i);
    replay(all, "CREATE TABLE " + name + " (id integer); CREATE INDEX i" + name + " ON " + name + " (id)");
  }
}

// What is not neutral, in words. The same behind any number of other tables.
std::vector<std::string> effect_of(const std::string& sql, int others = 0) {
  SqliteReplay all;
  replay(all, kBefore);
  fill(all, others);
  std::vector<std::string> words;
  for (const Analysis& meaning : replay(all, sql)) {
    for (const Action& action : meaning.actions) {
      if (const std::string word = word_of(action); !word.empty()) {
        words.push_back(word + (action.part.empty() ? "" : " " + action.part));
      }
    }
  }
  return words;
}

std::string rebuilt_as(const std::string& columns) {
  return "CREATE TABLE new__t (" + columns +
         ");\nINSERT INTO new__t SELECT * FROM t;\nDROP TABLE t;\n"
         "ALTER TABLE new__t RENAME TO t;\nCREATE INDEX t_note ON t (note)";
}

constexpr const char* kSame =
    "id integer PRIMARY KEY, name varchar(20) NOT NULL, note text, kind text DEFAULT 'a', boss integer";

TEST(SqliteReplay, ARebuildIsWhatItChanges) {
  const struct {
    const char* columns;
    std::vector<std::string> says;
  } cases[] = {
      {kSame, {}},
      {"id integer PRIMARY KEY, name varchar(99) NOT NULL, note text, kind text DEFAULT 'a', boss integer", {}},
      {"id integer PRIMARY KEY, name varchar(20) NOT NULL, note text, boss integer", {"drops kind"}},
      {"id integer PRIMARY KEY, name text NOT NULL, note text, kind text DEFAULT 'a', boss integer, x int NOT NULL",
       {"adds x"}},
      {"id integer PRIMARY KEY, name text NOT NULL, note integer, kind text DEFAULT 'a', boss integer",
       {"retypes note"}},
      {"id integer PRIMARY KEY, name text, note text NOT NULL, kind text DEFAULT 'a', boss integer",
       {"null name", "not null note"}},
      {"id integer PRIMARY KEY, name text NOT NULL, note text DEFAULT 'n', kind text, boss integer",
       {"default note", "no default kind"}},
      {"id integer PRIMARY KEY, name text NOT NULL UNIQUE, note text, kind text DEFAULT 'a', boss integer",
       {"constrains"}},
      {"id integer PRIMARY KEY, name text NOT NULL, note text, kind text DEFAULT 'a', boss integer REFERENCES people "
       "(id)",
       {"constrains"}},
      {"id integer PRIMARY KEY, name text NOT NULL CHECK (name <> ''), note text, kind text DEFAULT 'a', boss integer",
       {"constrains"}},
  };
  for (const auto& c : cases) {
    EXPECT_EQ(effect_of(rebuilt_as(c.columns)), c.says) << c.columns;
    EXPECT_EQ(effect_of(rebuilt_as(c.columns), 50), c.says) << c.columns;
  }
}

TEST(SqliteReplay, TheOtherWayRoundAsWell) {
  EXPECT_THAT(effect_of("ALTER TABLE t RENAME TO old_t; CREATE TABLE t (" + std::string(kSame) +
                        ", x text); INSERT INTO t SELECT *, '' FROM old_t; DROP TABLE old_t"),
              ElementsAre("adds x"));
}

TEST(SqliteReplay, WhatIsNoRebuildStaysAsItIsWritten) {
  EXPECT_THAT(effect_of("DROP TABLE t"), ElementsAre("drop"));
  EXPECT_THAT(effect_of("ALTER TABLE t RENAME TO u"), ElementsAre("rename"));
  EXPECT_THAT(effect_of("ALTER TABLE t ADD COLUMN x text"), ElementsAre("adds x"));
  EXPECT_THAT(effect_of("CREATE TABLE u (a); DROP TABLE u"), ElementsAre("drop"));
}

TEST(SqliteReplay, WhatCannotBeReplayedIsJudgedByItsText) {
  EXPECT_THAT(effect_of("CREATE TABLE new__t (a nonsense REFERENCES, DROP TABLE t)"), IsEmpty());
  EXPECT_THAT(effect_of("CREATE VIRTUAL TABLE v USING no_such_module(a); DROP TABLE t; CREATE TABLE t (id integer)"),
              ElementsAre("drop"));
}

// A look at every table for each migration took 38 s for 1,000 files.
TEST(SqliteReplay, LooksOnlyAtTablesThatGo) {
  SqliteReplay all;
  for (int i = 0; i < 200; ++i) {
    const std::string name = "t" + std::to_string(i);
    replay(all, "CREATE TABLE " + name + " (id integer); CREATE INDEX i" + name + " ON " + name + " (id)");
    replay(all, "ALTER TABLE " + name + " ADD COLUMN b text; INSERT INTO " + name + " VALUES (1, 'a')");
  }
  EXPECT_EQ(all.tables_read(), 0u);
  replay(all, "CREATE TABLE new_t7 (id text); DROP TABLE t7; ALTER TABLE new_t7 RENAME TO t7");
  EXPECT_EQ(all.tables_read(), 2u);  // t7, before and after
}

// SQLite reads its whole schema again at each ALTER TABLE: 2,000 files took 10 s, 4,000 a minute.
TEST(SqliteReplay, HoldsOnlyWhatAStatementNames) {
  SqliteReplay all;
  fill(all, 300);
  for (int i = 0; i < 300; ++i) replay(all, "ALTER TABLE other" + std::to_string(i) + " ADD COLUMN b text");
  std::string one_file;
  for (int i = 0; i < 300; ++i) one_file += "ALTER TABLE other" + std::to_string(i) + " ADD COLUMN c text;\n";
  replay(all, one_file);
  EXPECT_LT(all.held_most(), 50u);
  const auto tables = all.tables();
  ASSERT_EQ(tables.size(), 300u);
  for (const SqliteReplay::Table& table : tables) EXPECT_EQ(table.columns.size(), 3u) << table.name;
}

// A new name of a column is written into whatever refers to it, also where that was put aside long ago.
TEST(SqliteReplay, ARenamedColumnIsFollowedEverywhere) {
  SqliteReplay all;
  replay(all,
         "CREATE TABLE people (id integer PRIMARY KEY, code text UNIQUE);"
         "CREATE TABLE pets (id integer PRIMARY KEY, owner text REFERENCES people (code));"
         "CREATE TABLE log (what text);"
         "CREATE VIEW codes AS SELECT code FROM people;"
         "CREATE TRIGGER noted AFTER INSERT ON pets BEGIN INSERT INTO log SELECT code FROM people; END");
  fill(all, 50);
  replay(all, "ALTER TABLE people RENAME COLUMN code TO badge");
  fill(all, 50);
  const auto meanings = replay(all,
                               "CREATE TABLE n (id integer PRIMARY KEY, owner text REFERENCES people (badge));"
                               "INSERT INTO n SELECT * FROM pets; DROP TABLE pets; ALTER TABLE n RENAME TO pets");
  for (const Analysis& meaning : meanings) EXPECT_EQ(word_of(meaning.actions.front()), "");
}

TEST(SqliteReplay, FullTextTablesAndTheirShadowsStayTogether) {
  SqliteReplay all;
  replay(all, "CREATE VIRTUAL TABLE notes USING fts5(body); CREATE TABLE notes_seen (id integer)");
  fill(all, 50);
  const auto meanings = replay(all,
                               "CREATE TABLE n (id integer, at text); DROP TABLE notes_seen;"
                               "ALTER TABLE n RENAME TO notes_seen; DROP TABLE notes");
  EXPECT_EQ(word_of(meanings[1].actions.front()), "adds");
  EXPECT_EQ(all.tables().size(), 51u);  // the other people's, and notes_seen
}

TEST(SqliteReplay, WhatIsTemporaryGoesWithItsMigration) {
  SqliteReplay all;
  replay(all, kBefore);
  for (int i = 0; i < 2; ++i) {
    const auto meanings = replay(all, "CREATE TEMP TABLE kept AS SELECT * FROM t; DROP TABLE t; CREATE TABLE t (" +
                                          std::string(kSame) + ", x" + std::to_string(i) + " text)");
    EXPECT_EQ(word_of(meanings[1].actions.front()), i == 0 ? "adds" : "drops");
  }
}

TEST(SqliteReplay, StopsWhenItIsTold) {
  std::stop_source quit;
  SqliteReplay all(quit.get_token());
  replay(all, kBefore);
  quit.request_stop();
  replay(all, "CREATE TABLE late (id integer)");
  EXPECT_EQ(all.tables().size(), 2u);
}

TEST(SqliteReplay, ReachesNothingOutsideAndEnds) {
  const std::string path = testing::TempDir() + "syzygy_replay_reaches.db";
  EXPECT_THAT(effect_of("ATTACH '" + path + "' AS other; CREATE TABLE other.x (a)"), IsEmpty());
  EXPECT_EQ(::fopen(path.c_str(), "rb"), nullptr);
  effect_of("CREATE TABLE n AS WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT i FROM c");
}

}  // namespace
}  // namespace syzygy::migration
