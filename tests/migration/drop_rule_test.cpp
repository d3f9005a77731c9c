// The closed rule about drops. Its forms are turned off for problems(); verdict_test.cpp has them.
#include "migration/rules/drops/drop_rule.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json.hpp>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "base/join.h"
#include "migration/rules/linter/lint_checkpoints.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/source/markers.h"
#include "tests/paths.h"

namespace syzygy::migration {
namespace {

using Files = std::vector<std::string>;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr const char* kBase = R"(
CREATE TYPE mood AS ENUM ('sad', 'ok');
CREATE DOMAIN temper AS mood;
CREATE TABLE users (id int PRIMARY KEY, fax text, phone text, active boolean, meta jsonb, feeling temper,
  digits text GENERATED ALWAYS AS (trim(phone)) STORED);
CREATE TABLE contacts (id int PRIMARY KEY, number text);
CREATE TABLE notes (id int PRIMARY KEY, body text);
CREATE VIEW numbers AS SELECT id, fax AS number FROM users;
CREATE FUNCTION fax_of(int) RETURNS text LANGUAGE sql AS 'SELECT fax FROM users WHERE id = $1';
)";
constexpr const char* kDropOfFax = "-- syzygy:stage post_deploy\nALTER TABLE users DROP fax";

std::string pre(const std::string& sql) { return "-- syzygy:stage pre_deploy\n" + sql; }
std::string post(const std::string& sql) { return "-- syzygy:stage post_deploy\n" + sql; }

struct Project {
  Project(const Files& merged, const Files& release, Dialect dialect = Dialect::kPostgres) {
    options.dialect = dialect;
    for (const Files* files : {&merged, &release}) {
      for (const std::string& text : *files) {
        Migration& migration = migrations.emplace_back();
        migration.id = StepId{std::to_string(100 + migrations.size())};
        migration.up = read_markers(dialect, text, migration.id.value + ".sql").value().up;
        pending.push_back(files == &release);
      }
    }
  }

  [[nodiscard]] std::vector<std::string> problems() const {
    std::vector<std::string> found;
    VerdictOptions plain = options;
    for (const Rule* rule : all_rules()) {
      if (explains_drops(*rule)) plain.severities[std::string(rule->id)] = Severity::kOff;
    }
    for (const DropQuestion& one : questions_about_drops(migrations, pending, plain)) found.push_back(one.problem);
    return found;
  }
  [[nodiscard]] std::vector<Objection> objections() const {
    return judge_release(migrations, pending, options).objections;
  }

  std::vector<Migration> migrations;
  std::vector<bool> pending;
  VerdictOptions options;
};

std::string asked(const Files& release, const Files& earlier = {}) {
  Files merged{kBase};
  merged.insert(merged.end(), earlier.begin(), earlier.end());
  return join_text(Project(merged, release).problems(), "\n");
}

std::string trigger(const std::string& name, const std::string& when, const std::string& body) {
  return fmt::format(
      "CREATE FUNCTION {0}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {2} RETURN NEW; END $$;\n"
      "CREATE TRIGGER {0} {1} EXECUTE FUNCTION {0}();\n",
      name, when, body);
}

// ---- the table that the Django client reads too

std::string text_at(const boost::json::value& object, std::string_view key) {
  const auto* const found = object.as_object().if_contains(key);
  return found != nullptr ? std::string(found->as_string()) : "";
}

std::string table_sql(std::string_view name, const boost::json::value& table) {
  std::string sql = fmt::format("CREATE TABLE {} (id int PRIMARY KEY", name);
  for (const auto& column : table.at("columns").as_array()) sql += fmt::format(", {} text", column.as_string().c_str());
  if (const auto* const references = table.as_object().if_contains("references")) {
    for (const auto& other : references->as_array())
      sql += fmt::format(", {0}_id int REFERENCES {0}", other.as_string().c_str());
  }
  return sql + ");\n";
}

std::string migration_sql(const boost::json::value& step) {
  const auto table = [&](std::string_view key) { return text_at(step, key).substr(0, text_at(step, key).find('.')); };
  const auto column = [&](std::string_view key) { return text_at(step, key).substr(table(key).size() + 1); };
  const auto has = [&](std::string_view key) { return step.as_object().contains(key); };
  std::string sql = has("stage") ? "-- syzygy:stage " + text_at(step, "stage") + "\n" : "";
  if (has("ignore"))
    sql += fmt::format("-- syzygy:ignore {} because {}\n", text_at(step, "ignore"), text_at(step, "reason"));
  if (has("create")) return table_sql(text_at(step, "create"), step);
  if (has("add")) return fmt::format("ALTER TABLE {} ADD {} text", table("add"), column("add"));
  if (has("rename"))
    return fmt::format("ALTER TABLE {} RENAME {} TO {}", table("rename"), column("rename"), text_at(step, "to"));
  if (has("opaque")) return sql + "DO $$ BEGIN EXECUTE current_setting('app.code'); END $$";
  if (has("copy")) {
    const std::string from = table("to") == table("copy") ? "" : " FROM " + table("copy");
    return sql + fmt::format("UPDATE {} SET {} = {}{}", table("to"), column("to"), text_at(step, "copy"), from);
  }
  if (!text_at(step, "drop").contains('.')) return sql + "DROP TABLE " + table("drop");
  return sql + fmt::format("ALTER TABLE {} DROP {}", table("drop"), column("drop"));
}

TEST(DropRule, AgreesWithTheSharedVectors) {
  std::stringstream text;
  text << std::ifstream(test::source_path("tests/vectors/drops.json")).rdbuf();
  const boost::json::array vectors = boost::json::parse(text.str()).as_array();
  ASSERT_GT(vectors.size(), 30);
  for (const auto& vector : vectors) {
    Files merged(1);
    Files release;
    for (const auto& table : vector.at("base").as_object()) merged.front() += table_sql(table.key(), table.value());
    if (const auto* const earlier = vector.as_object().if_contains("earlier")) {
      for (const auto& step : earlier->as_array()) merged.push_back(migration_sql(step));
    }
    for (const auto& step : vector.at("release").as_array()) release.push_back(migration_sql(step));
    std::vector<testing::Matcher<std::string>> expected;
    for (const auto& one : vector.at("asks").as_array()) {
      const std::string name(one.as_string());
      const std::size_t dot = name.find('.');
      const std::string column = dot == std::string::npos ? "" : "column " + name.substr(dot + 1) + " of ";
      expected.push_back(testing::StartsWith("drops " + column + "table " + name.substr(0, dot)));
    }
    for (const Dialect dialect : {Dialect::kPostgres, Dialect::kSqlite}) {
      EXPECT_THAT(Project(merged, release, dialect).problems(), testing::ElementsAreArray(expected))
          << text_at(vector, "name") << (dialect == Dialect::kSqlite ? " on SQLite" : "");
    }
  }
}

// ---- removed

TEST(DropRule, AsksAboutEveryWayToReadADroppedColumn) {
  for (const char* copy : {
           "UPDATE users SET phone = fax",
           "UPDATE users SET phone = fax WHERE phone IS NULL",
           "UPDATE users SET (phone, active) = (fax, true)",
           "UPDATE users SET meta = meta || jsonb_build_object('fax', fax)",
           "UPDATE users u SET meta = to_jsonb(u)",
           "UPDATE users SET active = false WHERE fax IS NULL",
           "ALTER TABLE users ALTER phone TYPE varchar USING phone || fax",
           "INSERT INTO contacts SELECT id, fax FROM users ON CONFLICT DO NOTHING",
           "INSERT INTO contacts SELECT * FROM numbers",
           "WITH u AS (SELECT * FROM users) INSERT INTO notes SELECT id, to_jsonb(u) FROM u",
           "INSERT INTO contacts VALUES (1, fax_of(1))",
           "UPDATE contacts SET number = fax_of(id)",
           "UPDATE contacts c SET number = u.fax FROM users u WHERE u.id = c.id",
           "WITH f AS (SELECT id, fax AS n FROM users) UPDATE contacts SET number = n FROM f WHERE f.id = contacts.id",
           "WITH f AS (UPDATE users SET active = true RETURNING *) INSERT INTO notes SELECT id, f::text FROM f",
           "MERGE INTO contacts c USING users u ON u.id = c.id WHEN NOT MATCHED THEN INSERT VALUES (u.id, u.fax)",
           "CREATE TEMP TABLE t AS SELECT id, fax AS n FROM users; INSERT INTO contacts SELECT id, n FROM t",
           ("ALTER TABLE users ADD t text; UPDATE users SET t = fax; UPDATE users SET phone = t; "
            "ALTER TABLE users DROP t"),
           ("DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM users LOOP "
            "INSERT INTO contacts VALUES (r.id, r.fax); END LOOP; END $$"),
           "DO $$ DECLARE v text; BEGIN SELECT fax INTO v FROM users; UPDATE contacts SET number = v; END $$",
           "DO $$ BEGIN EXECUTE 'UPDATE users ' || 'SET phone = fax'; END $$",
           "CREATE PROCEDURE p() LANGUAGE sql AS 'UPDATE users SET phone = fax'; CALL p()",
           "CREATE PROCEDURE p() BEGIN ATOMIC UPDATE notes SET body = ''; UPDATE users SET phone = fax; END; CALL p()",
           ("CREATE FUNCTION a() RETURNS void LANGUAGE sql AS 'UPDATE users SET phone = fax';"
            "CREATE FUNCTION b() RETURNS void LANGUAGE sql AS 'SELECT a()'; SELECT b()"),
           "SET search_path = public; UPDATE ONLY public.users AS u SET phone = u.\"fax\"",
       }) {
    for (const std::string& staged : {pre(copy), post(copy)}) {
      EXPECT_THAT(asked({staged, kDropOfFax}),
                  AllOf(HasSubstr("drops column fax of table users"), HasSubstr("102.sql:2")))
          << staged;
    }
  }
}

TEST(DropRule, PassesWhatDoesNotReadTheColumn) {
  for (const char* sql : {
           "UPDATE users SET fax = trim(fax)",
           "UPDATE users SET fax = NULL WHERE NOT active",
           "UPDATE users SET fax = trim(fax), phone = trim(phone)",
           "UPDATE users SET phone = 'fax' WHERE active",
           "INSERT INTO users (id, fax) VALUES (1, 'a') ON CONFLICT (id) DO UPDATE SET fax = excluded.fax",
           "INSERT INTO contacts SELECT id, phone AS fax FROM users",
           "ALTER TABLE users ALTER fax TYPE varchar USING trim(fax), ALTER phone TYPE varchar USING trim(phone)",
           "CREATE TEMP TABLE t AS SELECT fax FROM users",
           "WITH p AS (SELECT id, phone FROM users) INSERT INTO contacts SELECT * FROM p",
           "UPDATE notes SET users = (SELECT count(phone) FROM users)",
           "DO $$ BEGIN UPDATE users SET active = true; ALTER TABLE users ALTER fax DROP NOT NULL; END $$",
           "DO $$ BEGIN IF EXISTS (SELECT FROM users WHERE fax <> '') THEN RAISE 'DROP COLUMN fax'; END IF; END $$",
           "CREATE PROCEDURE p() LANGUAGE sql AS 'UPDATE users SET phone = fax'",
           "ALTER TABLE users ADD shout text GENERATED ALWAYS AS (upper(phone)) STORED",
       }) {
    EXPECT_EQ(asked({pre(sql), kDropOfFax}), "") << sql;
  }
  const std::string cleanup = "DELETE FROM users WHERE fax IS NULL";
  EXPECT_EQ(asked({post(cleanup), kDropOfFax}), "");
  EXPECT_THAT(asked({pre(cleanup), kDropOfFax}), HasSubstr("drops column fax"));
}

TEST(DropRule, CountsTheTriggersThatAStatementFires) {
  const std::string log = trigger("log", "AFTER UPDATE OF active ON users FOR EACH ROW",
                                  "INSERT INTO notes VALUES (NEW.id, to_jsonb(NEW));");
  const std::string chain = trigger("chain", "AFTER DELETE ON contacts", "UPDATE users SET active = false;");
  EXPECT_EQ(asked({kDropOfFax}, {log}), "");
  EXPECT_EQ(asked({pre("UPDATE users SET phone = ''"), kDropOfFax}, {log}), "");
  EXPECT_EQ(asked({pre("UPDATE users SET active = true"), kDropOfFax}, {log, "DROP TRIGGER log ON users"}), "");
  EXPECT_EQ(asked({pre("UPDATE users SET active = true"), pre("UPDATE users SET active = false")}, {log}), "");
  for (const std::string& sql : Files{"UPDATE users SET active = true", "DELETE FROM contacts WHERE id = 1"})
    EXPECT_THAT(asked({post(sql), kDropOfFax}, {log, chain}), HasSubstr("to write table notes")) << sql;
  EXPECT_THAT(asked({log, kDropOfFax}), HasSubstr("to write table notes"));
}

TEST(DropRule, CodeThatIsNotUnderstoodMayReadAnything) {
  for (const char* sql :
       {"SELECT made_elsewhere()", "UPDATE notes SET body = made_elsewhere(id)",
        "DO $$ BEGIN EXECUTE format('UPDATE %I SET a = b', 'notes'); END $$", "DO LANGUAGE plpython3u $$ pass $$"}) {
    EXPECT_THAT(asked({post(sql), kDropOfFax}), HasSubstr("102.sql:2 runs code that Syzygy cannot read")) << sql;
    EXPECT_EQ(asked({kDropOfFax, post(sql)}), "") << sql;
    EXPECT_EQ(asked({kDropOfFax}, {pre(sql)}), "") << sql;
  }
  EXPECT_THAT(asked({post("DO $$ BEGIN EXECUTE format('ALTER TABLE users DROP %I', 'fax'); END $$")}),
              HasSubstr("may drop tables or columns"));
  EXPECT_THAT(asked({post("DO $$ BEGIN EXECUTE format('DROP TYPE %I CASCADE', 'mood'); END $$")}),
              HasSubstr("may drop tables or columns"));
}

TEST(DropRule, FindsEveryWayToDrop) {
  const std::string added = "ALTER TABLE users ADD telefax text; CREATE TABLE memos (id int)";
  const std::vector<std::pair<std::string, std::string>> drops = {
      {"DO $$ BEGIN IF true THEN ALTER TABLE users DROP COLUMN IF EXISTS fax; END IF; END $$", "column fax"},
      {"CREATE PROCEDURE p() LANGUAGE sql AS 'DROP TABLE notes'; CREATE PROCEDURE q() LANGUAGE sql AS 'CALL p()'; CALL "
       "q()",
       "table notes"},
      {"ALTER TABLE users RENAME fax TO old; ALTER TABLE users DROP old", "column old"},
      {"DROP TYPE mood CASCADE", "column feeling"},
      {"DROP SCHEMA archive CASCADE", "table archive.faxes"},
      {"DROP TABLE IF EXISTS notes; CREATE TABLE notes (id int)", "table notes"},
  };
  for (const auto& [sql, object] : drops) {
    EXPECT_THAT(asked({added, post(sql)}, {"CREATE SCHEMA archive; CREATE TABLE archive.faxes (id int)"}),
                HasSubstr("drops " + object))
        << sql;
  }
  for (const char* sql : {"DROP TABLE IF EXISTS never", "ALTER TABLE users DROP IF EXISTS never", "DROP VIEW numbers",
                          "ALTER TABLE users DROP digits", "DROP TABLE memos"}) {
    EXPECT_EQ(asked({added, post(sql)}), "") << sql;
  }
}

TEST(DropRule, APartitionReplacesNoTable) {
  const std::string events =
      "CREATE TABLE events (day int) PARTITION BY LIST (day); CREATE TABLE e1 PARTITION OF events FOR VALUES IN (1)";
  EXPECT_EQ(asked({"CREATE TABLE e2 PARTITION OF events FOR VALUES IN (2)", "DROP TABLE e1"}, {events}), "");
  EXPECT_THAT(asked({pre("INSERT INTO notes SELECT day FROM events"), "DROP TABLE e1"}, {events}),
              HasSubstr("drops table e1"));
}

TEST(DropRule, ErasingWhatWasCopiedCountsAsADrop) {
  const std::string copy = pre("INSERT INTO contacts SELECT id, fax FROM users");
  EXPECT_THAT(asked({copy, post("UPDATE users SET fax = NULL")}), HasSubstr("overwrites column fax of table users"));
  EXPECT_THAT(asked({copy, post("DELETE FROM users WHERE active")}), HasSubstr("deletes rows of table users"));
  EXPECT_THAT(asked({copy, post("TRUNCATE users")}), HasSubstr("deletes rows of table users"));
  EXPECT_THAT(asked({copy, post("ALTER TABLE users ALTER fax TYPE int USING NULL")}),
              HasSubstr("overwrites column fax"));
  EXPECT_EQ(asked({copy, post("ALTER TABLE users ALTER fax TYPE int USING length(fax)")}), "");
  EXPECT_THAT(asked({copy, post("DO $$ DECLARE s text := 'UPDATE users SET fax = NULL'; BEGIN EXECUTE s; END $$")}),
              HasSubstr("overwrites column fax"));
  const std::string fired =
      trigger("copy", "AFTER UPDATE OF active ON users", "INSERT INTO contacts SELECT id, fax FROM users;");
  EXPECT_THAT(
      asked({post("UPDATE users SET active = true; DROP TRIGGER copy ON users; UPDATE users SET fax = NULL")}, {fired}),
      HasSubstr("overwrites column fax"));
  EXPECT_THAT(asked({pre("UPDATE users SET phone = meta->>'phone', meta = meta - 'phone'")}),
              HasSubstr("overwrites column meta"));
  EXPECT_THAT(asked({pre("WITH m AS (DELETE FROM notes RETURNING *) INSERT INTO contacts SELECT * FROM m")}),
              HasSubstr("deletes rows of table notes"));
  EXPECT_EQ(asked({pre("UPDATE users SET fax = trim(fax)"), copy, post("UPDATE users SET phone = NULL")}), "");
  EXPECT_EQ(asked({post("UPDATE contacts SET id = users.id FROM users; DELETE FROM users WHERE active")}), "");
}

TEST(DropRule, AcceptingLostWritesDoesNotAcceptARemovalAheadOfItsCopy) {
  const std::string fired = trigger("copy", "AFTER UPDATE ON notes", "INSERT INTO contacts SELECT id, fax FROM users;");
  const std::string lost_writes = "-- syzygy:ignore copy-loses-writes because nothing writes them\n";
  const std::string lost_values = "-- syzygy:ignore dropped-data because nothing needs them\n";
  const auto is_first = HasSubstr("the removed values never reach the copy");
  for (const char* copy : {"UPDATE notes SET body = ''", "INSERT INTO contacts SELECT id, number FROM numbers"}) {
    for (const char* removal : {"DELETE FROM users", "UPDATE users SET fax = NULL", "ALTER TABLE users DROP fax"}) {
      SCOPED_TRACE(std::string(copy) + "; " + removal);
      EXPECT_THAT(asked({post(copy), pre(removal)}, {fired}), is_first);
      EXPECT_THAT(asked({post(copy), pre(lost_writes + removal)}, {fired}), is_first);
      EXPECT_THAT(asked({post(lost_writes + copy), pre(removal)}, {fired}), is_first);
      EXPECT_EQ(asked({post(copy), pre(lost_writes + lost_values + removal)}, {fired}), "");
      EXPECT_EQ(asked({post(copy), post(lost_writes + removal)}, {fired}), "");
      EXPECT_EQ(asked({pre(copy), pre(lost_writes + removal)}, {fired}), "");
    }
  }
}

TEST(DropRule, ExemptsACopyIntoATableThatTheDropsTransactionCreates) {
  const std::string archive = "DROP VIEW numbers; CREATE TABLE kept AS SELECT id, fax FROM users;";
  EXPECT_EQ(asked({post(archive + "ALTER TABLE users DROP fax")}), "");
  EXPECT_EQ(asked({post("CREATE TABLE kept (LIKE notes); INSERT INTO kept TABLE notes; DROP TABLE notes")}), "");
  EXPECT_THAT(asked({post("CREATE TABLE kept AS SELECT feeling FROM users; DROP TYPE mood CASCADE")}),
              HasSubstr("drops column feeling"));
  EXPECT_THAT(asked({post(archive + "INSERT INTO contacts TABLE kept; ALTER TABLE users DROP fax")}),
              HasSubstr("to write table contacts"));
  EXPECT_THAT(asked({post(archive), kDropOfFax}), HasSubstr("to write table kept"));
  EXPECT_THAT(asked({"-- syzygy:no-transaction\n" + post(archive + "ALTER TABLE users DROP fax")}),
              HasSubstr("to write table kept"));
  EXPECT_THAT(asked({post(archive + "DROP TABLE notes")}), HasSubstr("adds table kept"));
}

TEST(DropRule, AnArchiveNeedsALockIfAnythingCanStillWriteItsSource) {
  const std::string copy = "CREATE TABLE kept AS TABLE notes;";
  const std::string lock = "LOCK notes IN ACCESS EXCLUSIVE MODE;";
  const std::string inserts =
      trigger("log", "AFTER INSERT ON contacts FOR EACH ROW", "INSERT INTO notes VALUES (NEW.id, '');");
  const std::vector<std::pair<std::string, std::string>> written = {
      {"", "DELETE FROM notes WHERE id < 5"},
      {"", "TRUNCATE notes"},
      {"", "UPDATE notes SET body = NULL"},
      {"ALTER TABLE notes ADD title text", "ALTER TABLE notes DROP body; ALTER TABLE notes RENAME title TO body"},
      {"CREATE VIEW memos AS SELECT * FROM notes", "DROP TABLE notes CASCADE"},
      {"CREATE VIEW memos AS SELECT * FROM notes", "ALTER TABLE notes DROP body CASCADE"},
      {"CREATE TABLE texts (LIKE notes) PARTITION BY LIST (id); ALTER TABLE texts ATTACH PARTITION notes DEFAULT",
       "DROP TABLE notes"},
      {inserts, "DROP TRIGGER log ON contacts; DROP TABLE notes"},
      {inserts, "DROP TRIGGER log ON contacts; ALTER TABLE notes DROP body"},
      {trigger("clear", "BEFORE UPDATE ON notes FOR EACH ROW", "NEW.body := '';"), "ALTER TABLE notes DROP body"},
  };
  for (const auto& [base, removal] : written) {
    EXPECT_EQ(asked({post(lock + copy + removal)}, {base}), "") << base << removal;
    for (const std::string& unsafe :
         {post(copy), post(copy + lock), post("LOCK notes IN EXCLUSIVE MODE;" + copy), pre(lock + copy)})
      EXPECT_THAT(asked({unsafe + removal}, {base}), HasSubstr("to write table kept")) << base << unsafe << removal;
    EXPECT_THAT(Project({kBase, base}, {post(copy + removal)}).objections().at(0).archive.value().code,
                HasSubstr("LOCK TABLE notes IN ACCESS EXCLUSIVE MODE;"));
  }
  EXPECT_EQ(Project({kBase}, {copy + "ALTER TABLE notes DROP body"}).objections().at(0).archive.value().code,
            "-- syzygy:stage post_deploy");
}

TEST(DropRule, ANameThatPassesOnCountsAsADrop) {
  const std::string base =
      "CREATE VIEW memos AS SELECT id FROM notes; CREATE POLICY own ON notes USING (true); CREATE TABLE tags (note int "
      "REFERENCES notes)";
  const std::string copy = "LOCK notes; CREATE TABLE fresh AS SELECT id FROM notes;";
  const std::string away = "ALTER TABLE notes RENAME TO old;";
  for (const std::string& sql : {
           copy + "DROP TABLE notes CASCADE; ALTER TABLE fresh RENAME TO notes",
           copy + away + "ALTER TABLE fresh RENAME TO notes",
           copy + away + "ALTER TABLE fresh RENAME TO notes; DROP TABLE old CASCADE",
           copy + "DROP TABLE notes CASCADE; CREATE VIEW notes AS SELECT * FROM fresh",
           away + "CREATE VIEW notes AS SELECT id FROM contacts",
           away + "ALTER VIEW numbers RENAME TO notes",
           std::string("ALTER TABLE notes SET SCHEMA attic; CREATE TABLE notes (id int)"),
       }) {
    EXPECT_THAT(Project({kBase, base}, {post(sql)}).problems(),
                ElementsAre(AllOf(HasSubstr("table notes, and gives its name to"),
                                  HasSubstr("view memos, policy own, foreign key tags_note_fkey, key notes_pkey"))))
        << sql;
  }
  EXPECT_THAT(asked({pre(away), pre("CREATE TABLE notes (id int)")}), HasSubstr(": column body, key"));
  for (const char* sql : {"", "CREATE VIEW notes AS SELECT * FROM old", "ALTER TABLE old RENAME TO notes",
                          "CREATE TEMP TABLE notes (id int)"})
    EXPECT_EQ(asked({pre(away + sql)}), "") << sql;
  EXPECT_EQ(asked({"CREATE TABLE notes (id int)"}, {pre(away)}), "");
  EXPECT_EQ(asked({pre("-- syzygy:ignore dropped-data because they are old\n" + away + "CREATE TABLE notes (id int)")}),
            "");
}

TEST(DropRule, AsksIfANewTriggerOnlyWritesIntoWhatIsDropped) {
  const std::string back =
      trigger("back", "AFTER UPDATE ON contacts FOR EACH ROW", "UPDATE users SET fax = NEW.number;");
  EXPECT_THAT(asked({back, kDropOfFax}), HasSubstr("Trigger back on table contacts"));
  EXPECT_EQ(asked({back, "ALTER TABLE users DROP active"}), "");
  EXPECT_EQ(asked({kDropOfFax}, {back}), "");
}

TEST(DropRule, AConditionalAdditionReplacesWhatACascadeHasDropped) {
  const std::string archive = "CREATE SCHEMA IF NOT EXISTS archive; CREATE TABLE IF NOT EXISTS archive.faxes (id int)";
  const std::string feeling = "ALTER TABLE users ADD IF NOT EXISTS feeling text";
  const Files replaced{post("DROP SCHEMA archive CASCADE; " + archive), post("DROP TYPE mood CASCADE; " + feeling)};
  EXPECT_THAT(asked({replaced[0]}, {archive}), HasSubstr("drops table archive.faxes"));
  EXPECT_THAT(asked({replaced[1]}), HasSubstr("drops column feeling"));
  EXPECT_EQ(asked({archive, feeling, kDropOfFax, post("DROP TABLE notes")}, {archive, replaced[0], replaced[1]}), "");
}

std::string executed(const std::string& expression) { return "DO $$ BEGIN EXECUTE " + expression + "; END $$"; }

TEST(DropRule, AcceptingADynamicDropDoesNotAcceptALossyCopy) {
  const std::string copy = pre("UPDATE users SET phone = fax");
  const std::string procedure =
      "CREATE PROCEDURE clean() LANGUAGE plpgsql AS $$ BEGIN EXECUTE format('ALTER TABLE users DROP %I', 'fax'); END "
      "$$";
  for (const std::string& sql :
       {executed("format('%s', 'ALTER TABLE users DROP fax')"),
        executed("format('ALTER TABLE %2$I DROP COLUMN %1$I', 'fax', 'users')"),
        executed("format('ALTER TABLE %I.users DROP COLUMN fax', current_schema())"),
        executed("'ALTER TABLE users DROP COLUMN ' || quote_ident('fax')"), std::string("CALL clean()")}) {
    const std::string drop = post("-- syzygy:ignore dropped-data because it is unused\n" + sql);
    EXPECT_EQ(asked({drop}, {procedure}), "") << sql;
    EXPECT_THAT(asked({copy, drop}, {procedure}), HasSubstr("No triggers keep both current")) << sql;
    EXPECT_THAT(asked({drop}, {procedure, copy}), HasSubstr("copied it to column phone")) << sql;
  }
}

TEST(DropRule, AcceptingALossyCopyDoesNotAcceptOtherDynamicDrops) {
  const std::string copy = pre("UPDATE users SET phone = fax");
  const std::string drop = "-- syzygy:ignore copy-loses-writes because fax is constant\n" +
                           executed("format('ALTER TABLE users DROP fax; DROP TABLE %I', current_user)");
  EXPECT_EQ(asked({copy, post(drop)}), "may drop tables or columns that it does not name");
  EXPECT_EQ(asked({copy, post("-- syzygy:ignore dropped-data because they are unused\n" + drop)}), "");
}

TEST(DropRule, AsksAboutADropThatOnlyALiteralShows) {
  for (const char* expression :
       {"format('DO $x$ BEGIN %s; END $x$', 'ALTER TABLE users DROP COLUMN fax')",
        "format('ALTER TABLE users DROP %I', 'expression')", "current_user || format(', DROP %I', 'fax')"})
    EXPECT_EQ(asked({post(executed(expression))}), "may drop tables or columns that it does not name") << expression;
}

TEST(DropRule, OnlyACertainDynamicDropStopsMigrate) {
  const auto stops = [](const std::string& copy, const std::string& expression) {
    const Project project({kBase}, {pre(copy), post(executed(expression))});
    const std::vector<Objection> objections = project.objections();
    EXPECT_THAT(objections, testing::Not(IsEmpty())) << expression;
    return std::ranges::any_of(objections, &Objection::stops_migrate);
  };
  const std::string copy = "INSERT INTO contacts SELECT id, body FROM notes";
  EXPECT_TRUE(stops(copy, "format('DROP TABLE %I', 'notes')"));
  EXPECT_FALSE(stops(copy, "'DROP TABLE notes' || current_user"));
  EXPECT_FALSE(stops(copy, "format('DROP TABLE %I.notes', current_user)"));
  EXPECT_FALSE(stops("INSERT INTO contacts SELECT id, body FROM staging", "format('DROP TABLE %I', 'staging')"));
}

TEST(DropRule, ADynamicDropIsAskedAboutItsCopyFirst) {
  EXPECT_THAT(
      asked({post(executed("format('ALTER TABLE users DROP %I', 'fax')"))}, {pre("UPDATE users SET phone = fax")}),
      HasSubstr("copied it to column phone"));
}

TEST(DropRule, ReadsTheArgumentsOfAnEarlierDynamicUpdate) {
  const auto after = [](const std::string& expression) { return asked({kDropOfFax}, {pre(executed(expression))}); };
  for (const char* copy : {"format('UPDATE %I SET %I = %s', 'users', 'phone', 'fax')",
                           "format('UPDATE %I.users SET phone = fax', current_schema())",
                           "'UPDATE ' || quote_ident(current_schema()) || '.users SET phone = fax'"})
    EXPECT_THAT(after(copy), HasSubstr("copied it to column phone")) << copy;
  EXPECT_EQ(after("format('UPDATE users SET %1$I = trim(%1$I)', 'fax')"), "");
  EXPECT_THAT(after("format('UPDATE users SET %I = %I', current_user, 'fax')"), HasSubstr("may have copied it"));
}

// Each release needs another part of what the tracer remembers.
TEST(DropRule, AsksTheSameAfterACheckpoint) {
  Files merged{kBase, pre("UPDATE contacts SET number = body FROM notes"),
               pre("CREATE POLICY own ON contacts USING (true); CREATE TABLE pets (feeling mood);"
                   "CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.phone := NEW.fax; RETURN "
                   "NEW; END $$;"
                   "CREATE TRIGGER pass BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION pass()")};
  merged.resize(Checkpoints<Schema>::kInterval, "SELECT 1");
  LintCheckpoints checkpoints;
  for (const Files& release : std::vector<Files>{
           {post("ALTER TABLE notes DROP body")},
           {pre("UPDATE contacts SET number = fax_of(id)"), kDropOfFax},
           {pre("UPDATE users SET active = true"), kDropOfFax},
           {pre("ALTER TABLE contacts RENAME TO former; CREATE TABLE contacts (id int)")},
           {pre("ALTER TABLE users ADD mood text; ALTER TABLE pets ADD mood text"), post("DROP TYPE mood CASCADE")}}) {
    Project project(merged, release);  // a new copy of the history
    const std::vector<std::string> expected = project.problems();
    EXPECT_THAT(expected, testing::Not(IsEmpty())) << release.front();
    project.options.checkpoints = &checkpoints;
    EXPECT_EQ(project.problems(), expected);
  }
}

TEST(DropRule, AColumnMayOutliveAGuardedDrop) {
  const std::string guarded =
      "DO $$ BEGIN IF NOT EXISTS (SELECT FROM users) THEN ALTER TABLE users DROP fax; END IF; END $$";
  for (const char* drop : {"ALTER TABLE users DROP fax", "ALTER TABLE users DROP IF EXISTS fax"}) {
    EXPECT_THAT(asked({pre("UPDATE users SET phone = fax"), post(drop)}, {post(guarded)}),
                HasSubstr("No triggers keep both current"));
  }
}

TEST(DropRule, AnEarlierCopyCountsUnlessTriggersKeptItCurrent) {
  const std::string fill = "UPDATE users SET phone = fax";
  const std::string forward = trigger("copy", "BEFORE INSERT OR UPDATE ON users FOR EACH ROW", "NEW.phone := NEW.fax;");
  const std::string stop = "DROP TRIGGER copy ON users";
  EXPECT_THAT(asked({kDropOfFax}, {pre(fill)}), HasSubstr("102.sql:2 copied it to column phone"));
  EXPECT_THAT(asked({kDropOfFax}, {pre(fill), "ALTER TABLE users RENAME phone TO mobile"}), HasSubstr("column mobile"));
  EXPECT_THAT(asked({kDropOfFax}, {pre("DO $$ BEGIN EXECUTE format('%s', '" + fill + "'); END $$")}),
              HasSubstr("copied it to column phone"));
  EXPECT_THAT(asked({kDropOfFax}, {forward, pre(fill), pre(stop)}), HasSubstr("ended with an earlier release"));
  for (const std::string& copy : {pre(fill), post(fill), pre("UPDATE users SET fax = fax")})
    EXPECT_THAT(asked({kDropOfFax}, {forward, copy, post(stop)}), HasSubstr("ended with an earlier release")) << copy;
  EXPECT_EQ(asked({post(stop), kDropOfFax}, {forward, pre(fill), pre("ALTER FUNCTION copy() RENAME TO copy_fax")}), "");
  EXPECT_EQ(asked({post(stop), kDropOfFax}, {forward, pre(fill)}), "");
  EXPECT_EQ(asked({kDropOfFax}, {pre(fill), "ALTER TABLE users DROP phone"}), "");
  EXPECT_EQ(asked({kDropOfFax}, {pre("-- syzygy:ignore copy-loses-writes because nothing writes it\n" + fill)}), "");
}

// Each statement is tried after a copy that is outdated, and after one that a trigger would erase.
struct EarlierCopy {
  std::string fill = "UPDATE users SET phone = fax";
  std::string events = "BEFORE INSERT OR UPDATE ON users";
  std::string body = "NEW.phone := NEW.fax;";

  [[nodiscard]] std::string under_trigger(const Files& release) const {
    return asked(release, {trigger("copy", events + " FOR EACH ROW", body), pre(fill)});
  }
  void expect_questions(const Files& statements) const {
    for (const std::string& sql : statements) {
      EXPECT_THAT(asked({post(sql)}, {pre(fill)}), HasSubstr("102.sql:2 copied it to")) << sql;
      EXPECT_THAT(under_trigger({post(sql)}), HasSubstr("trigger copy passes that change on")) << sql;
    }
  }
  void expect_question_only_under_trigger(const Files& statements) const {
    for (const std::string& sql : statements) {
      EXPECT_EQ(asked({post(sql)}, {pre(fill)}), "") << sql;
      EXPECT_THAT(under_trigger({post(sql)}), HasSubstr("trigger copy passes that change on")) << sql;
    }
  }
  void expect_none(const Files& statements) const {
    for (const std::string& sql : statements)
      EXPECT_EQ(asked({post(sql)}, {pre(fill)}) + under_trigger({post(sql)}), "") << sql;
  }
};

TEST(DropRule, ClearingTheSourceOfAnEarlierCopyCountsAsADrop) {
  const std::string clear = "UPDATE users SET fax = NULL WHERE ";
  EarlierCopy{}.expect_questions({"UPDATE users SET fax = ''", clear + "fax IS NOT NULL", clear + "fax <> ''",
                                  clear + "fax != ''", clear + "id >= 1", clear + "phone IS NOT NULL",
                                  clear + "phone = fax", clear + "1 = 1"});
  EarlierCopy{}.expect_none({"UPDATE users SET fax = trim(fax)", "UPDATE users SET active = false", "TRUNCATE users"});
  EarlierCopy{}.expect_question_only_under_trigger({clear + "id = 1", clear + "id IN (1, 2)", clear + "fax = ''",
                                                    clear + "fax LIKE '0%'", clear + "active",
                                                    "UPDATE users SET fax = '' WHERE fax IS NULL"});
  EXPECT_THAT(asked({post("ALTER TABLE users ALTER fax TYPE int USING NULL")}, {pre(EarlierCopy{}.fill)}),
              HasSubstr("copied it to column phone"));
}

TEST(DropRule, DeletingTheRowsOfAnEarlierCopyCountsAsADrop) {
  const EarlierCopy copy{"INSERT INTO contacts SELECT * FROM notes", "AFTER DELETE ON notes",
                         "DELETE FROM contacts WHERE id = OLD.id;"};
  const std::string from = "DELETE FROM notes ";
  copy.expect_questions({from, from + "WHERE body IS NOT NULL", from + "WHERE id IN (SELECT id FROM contacts)"});
  copy.expect_question_only_under_trigger({from + "WHERE body = ''", from + "WHERE body < '2020'",
                                           from + "USING users WHERE users.active",
                                           from + "WHERE id NOT IN (SELECT id FROM users)"});
  EXPECT_THAT(asked({post("TRUNCATE notes")}, {pre(copy.fill)}), HasSubstr("copied it to table contacts"));
}

TEST(DropRule, RemovingTheJsonKeyOfAnEarlierCopyCountsAsADrop) {
  const EarlierCopy copy{.fill = "UPDATE users SET phone = meta->>'tel'", .body = "NEW.phone := NEW.meta->>'tel';"};
  const std::string set = "UPDATE users SET meta = ";
  copy.expect_questions({set + "meta - 'tel'", set + "meta #- '{tel}' WHERE users.meta->>'tel' IS NOT NULL",
                         set + "meta - ARRAY['fax', 'tel'] WHERE meta ? 'tel'",
                         set + "jsonb_set(meta, '{tel}', 'null')", set + "'{}' WHERE meta <> '{}'"});
  copy.expect_question_only_under_trigger({set + "meta - 'tel' WHERE id = 1"});
  copy.expect_none({set + "meta - 'theme' WHERE meta->>'tel' IS NOT NULL", set + "meta || '{}'"});

  for (const std::string change : {"json_remove(meta, '$.tel')", "NULL WHERE meta IS NOT NULL"}) {
    const Project sqlite({"CREATE TABLE users (id int PRIMARY KEY, phone text, meta text)", pre(copy.fill)},
                         {post(set + change)}, Dialect::kSqlite);
    EXPECT_THAT(sqlite.problems(), ElementsAre(HasSubstr("copied it to column phone"))) << change;
  }
}

TEST(DropRule, OnlyAcceptingTheLossOrEndingTheTriggerLetsAnEarlierCopyBeErased) {
  const std::string erasure = "UPDATE users SET fax = NULL";
  const std::string declared = "-- syzygy:ignore copy-loses-writes because nothing writes it\n";
  for (const std::string& fill :
       Files{"UPDATE users SET phone = fax", "UPDATE users SET fax = fax", declared + "UPDATE users SET phone = fax"}) {
    const EarlierCopy copy{fill};
    for (const std::string& before : Files{"", declared, declared + "INSERT INTO contacts SELECT id, fax FROM users;"})
      EXPECT_THAT(copy.under_trigger({post(before + erasure)}), HasSubstr("passes that change on to column phone"));
    EXPECT_EQ(copy.under_trigger({post("-- syzygy:ignore dropped-data because nothing needs them\n" + erasure)}), "");
    EXPECT_EQ(copy.under_trigger({post("DROP TRIGGER copy ON users"), post(erasure)}), "");
  }
  // It fires the trigger, but is no fill.
  EXPECT_EQ(EarlierCopy{"UPDATE users SET active = true"}.under_trigger({post(erasure)}), "");
}

TEST(DropRule, AMergedStatementThatErasesACopyStillRuns) {
  const Project project({kBase, trigger("copy", "BEFORE UPDATE ON users FOR EACH ROW", "NEW.phone := NEW.fax;"),
                         pre("UPDATE users SET phone = fax")},
                        {post("UPDATE users SET fax = NULL WHERE id = 1")});
  EXPECT_THAT(project.objections(), ElementsAre(testing::Field(&Objection::stops_migrate, false)));
}

TEST(DropRule, AdvisesToDropAnErasingTriggerUnlessTheReleaseDoes) {
  const std::string erasure = "UPDATE users SET fax = NULL";
  const auto fix_for = [](const Files& release) {
    const Project project({kBase, trigger("copy", "BEFORE UPDATE ON users FOR EACH ROW", "NEW.phone := NEW.fax;"),
                           pre("UPDATE users SET phone = fax")},
                          release);
    return questions_about_drops(project.migrations, project.pending, project.options).at(0).instead;
  };
  const std::string stop = "DROP TRIGGER copy ON users;";
  EXPECT_THAT(fix_for({post(erasure), post(stop)}).words, HasSubstr("after the release has dropped the trigger"));
  const std::string replacement =
      "CREATE OR REPLACE FUNCTION copy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.phone := trim(NEW.fax); "
      "RETURN NEW; END'";
  EXPECT_EQ(fix_for({post(erasure), post(replacement)}).code, post(stop));
  EXPECT_THAT(fix_for({post(erasure)}).words, testing::StartsWith("first drop the trigger"));
  EXPECT_THAT(fix_for({pre(erasure)}).words, testing::StartsWith("move the statement to a post_deploy migration"));
}

// ---- carried

struct HandWrittenMove {
  std::string table = "CREATE TABLE faxes (id int PRIMARY KEY REFERENCES users, number text);";
  std::string events = "AFTER INSERT OR UPDATE OF fax ON users FOR EACH ROW";
  std::string forward = "INSERT INTO faxes VALUES (NEW.id, NEW.fax) ON CONFLICT (id) DO UPDATE SET number = NEW.fax;";
  std::string back = "UPDATE users SET fax = NEW.number WHERE id = NEW.id;";
  std::string before = {};
  std::string fill = "INSERT INTO faxes SELECT id, fax FROM users WHERE fax IS NOT NULL ON CONFLICT DO NOTHING";
  std::string end = post("DROP TRIGGER forth ON users; DROP TRIGGER back ON faxes; ALTER TABLE users DROP fax");

  [[nodiscard]] bool passes() const { return problem().empty(); }
  [[nodiscard]] std::string problem() const {
    const std::string triggers =
        trigger("forth", events, forward) + trigger("back", "AFTER INSERT OR UPDATE ON faxes FOR EACH ROW", back);
    return asked({pre(table), pre(before), pre(triggers), pre(fill), end});
  }
};

TEST(DropRule, AColumnIsCarriedByAWholeFillAndTriggersInBothDirections) {
  using Move = HandWrittenMove;
  const std::string touch = "UPDATE users SET fax = fax";
  EXPECT_TRUE(Move{}.passes());
  EXPECT_TRUE(Move{.fill = touch}.passes());
  EXPECT_TRUE(Move{.end = post("DROP FUNCTION forth, back CASCADE; UPDATE users SET fax = NULL")}.passes());

  EXPECT_FALSE(Move{.events = "AFTER INSERT ON users FOR EACH ROW"}.passes());
  EXPECT_FALSE(Move{.events = "AFTER UPDATE ON users FOR EACH ROW"}.passes());
  EXPECT_FALSE(Move{.events = "AFTER INSERT OR UPDATE OF phone ON users FOR EACH ROW"}.passes());
  EXPECT_FALSE(Move{.events = "AFTER INSERT OR UPDATE ON users FOR EACH ROW WHEN (NEW.active)"}.passes());
  EXPECT_FALSE(Move{.forward = "INSERT INTO faxes VALUES (NEW.id, NEW.fax) ON CONFLICT DO NOTHING;"}.passes());
  EXPECT_FALSE((Move{.forward = "IF NEW.fax <> OLD.fax THEN " + Move{}.forward + " END IF;", .fill = touch}.passes()));
  EXPECT_FALSE(Move{.back = "NULL;"}.passes());
  EXPECT_FALSE(Move{.back = "UPDATE users SET phone = NEW.number;"}.passes());
  EXPECT_FALSE(Move{.before = Move{}.fill}.passes());
  EXPECT_FALSE(Move{.fill = "SELECT 1"}.passes());
  for (const char* rows : {" WHERE active", " WHERE id = 1", " WHERE fax > 'm'"}) {
    EXPECT_FALSE(Move{.fill = std::string("INSERT INTO faxes SELECT id, fax FROM users") + rows}.passes()) << rows;
    EXPECT_FALSE(Move{.fill = touch + rows}.passes()) << rows;
  }
  EXPECT_FALSE(Move{.fill = "INSERT INTO faxes SELECT id, fax FROM users LIMIT 5"}.passes());
  for (const char* stop :
       {"DROP TRIGGER back ON faxes", "ALTER TABLE users DISABLE TRIGGER USER", "DROP FUNCTION forth CASCADE",
        "CREATE OR REPLACE FUNCTION forth() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'"}) {
    EXPECT_FALSE(Move{.fill = Move{}.fill + ";" + stop}.passes()) << stop;
  }
  EXPECT_FALSE(Move{.end = post("UPDATE users SET fax = NULL")}.passes());
  EXPECT_FALSE(Move{.end = post("DROP TRIGGER back ON faxes; DROP TRIGGER forth ON users;" + Move{}.fill +
                                "; ALTER TABLE users DROP fax")}
                   .passes());
}

TEST(DropRule, AcceptingLostWritesDoesNotAcceptThatATriggerErasesTheCopy) {
  const auto after = [](const std::string& sql) { return HandWrittenMove{.end = post(sql)}.problem(); };
  const std::string lost_writes = "-- syzygy:ignore copy-loses-writes because nothing writes them\n";
  const std::string erasure = "UPDATE users SET fax = NULL";
  EXPECT_THAT(after(erasure), HasSubstr("trigger forth passes that change on to table faxes"));
  EXPECT_THAT(after(lost_writes + erasure), HasSubstr("the copy loses them too"));
  EXPECT_EQ(after("-- syzygy:ignore dropped-data because nothing needs them\n" + erasure), "");
  EXPECT_EQ(after("DROP TRIGGER forth ON users;" + erasure), "");
  EXPECT_EQ(after(lost_writes + "TRUNCATE users"), "");  // fires no trigger
}

TEST(DropRule, ATriggerThatEndsAfterTheDeploymentStillFiresBeforeIt) {
  const auto with = [](const std::string& removal) {
    return asked({pre(trigger("follow", "BEFORE UPDATE ON users FOR EACH ROW", "NEW.phone := NEW.fax;")),
                  pre("UPDATE users SET phone = fax"), post("DROP TRIGGER follow ON users"), removal});
  };
  const std::string erasure = "-- syzygy:ignore copy-loses-writes because it is complete\nUPDATE users SET fax = NULL";
  EXPECT_THAT(with(pre(erasure)), HasSubstr("the copy loses them too"));
  EXPECT_EQ(with(post(erasure)), "");
}

TEST(DropRule, OnlyATriggerThatChangesTheCopyErasesIt) {
  const auto erases = [](const std::string& event, const std::string& body, const std::string& removal) {
    return asked({pre(trigger("follow", "AFTER " + event + " ON users FOR EACH ROW", body)),
                  pre("INSERT INTO contacts SELECT id, fax FROM users"), post(removal)})
        .contains("the copy loses them too");
  };
  const std::string update = "UPDATE contacts SET number = NEW.fax WHERE id = NEW.id;";
  EXPECT_TRUE(erases("UPDATE", update, "UPDATE users SET fax = NULL"));
  EXPECT_FALSE(erases("UPDATE OF phone", update, "UPDATE users SET fax = NULL"));
  EXPECT_FALSE(erases("UPDATE", update, "DELETE FROM users"));
  EXPECT_TRUE(erases("DELETE", "DELETE FROM contacts WHERE id = OLD.id;", "DELETE FROM users"));
  EXPECT_FALSE(erases("DELETE", "INSERT INTO contacts VALUES (OLD.id, OLD.fax);", "DELETE FROM users"));
  EXPECT_FALSE(erases("DELETE",
                      "INSERT INTO contacts VALUES (OLD.id, OLD.fax) ON CONFLICT (id) DO UPDATE SET number = OLD.fax;",
                      "DELETE FROM users"));
}

TEST(DropRule, ATableIsCarriedOnlyWithEveryColumnAndItsDeletes) {
  const auto with = [](const std::string& events, const std::string& earlier) {
    const std::string triggers =
        trigger("forth", "AFTER " + events + " ON notes FOR EACH ROW",
                "UPDATE users SET note = NEW.body WHERE id = coalesce(NEW.id, OLD.id);") +
        trigger(
            "back", "AFTER INSERT OR UPDATE ON users FOR EACH ROW",
            "INSERT INTO notes (id, body) VALUES (NEW.id, NEW.note) ON CONFLICT (id) DO UPDATE SET body = NEW.note;");
    return asked(
        {"ALTER TABLE users ADD note text", pre(triggers), pre("UPDATE notes SET body = body"), "DROP TABLE notes"},
        {earlier});
  };
  EXPECT_EQ(with("INSERT OR UPDATE OR DELETE", ""), "");
  EXPECT_THAT(with("INSERT OR UPDATE", ""), HasSubstr("drops table notes"));
  EXPECT_THAT(with("INSERT OR UPDATE OR DELETE", "ALTER TABLE notes ADD author text"),
              AllOf(HasSubstr("drops table notes"), HasSubstr("nothing copies column author")));
}

TEST(DropRule, TriggersWithinARowMustRunBeforeTheWrite) {
  const auto with = [](const std::string& timing, const std::string& fill) {
    const std::string both =
        "IF NEW.telefax <> OLD.telefax THEN NEW.fax := NEW.telefax; ELSE NEW.telefax = NEW.fax; END IF;";
    return asked({pre("ALTER TABLE users ADD telefax text;" + fill +
                      trigger("sync", timing + " INSERT OR UPDATE ON users FOR EACH ROW", both)),
                  kDropOfFax});
  };
  EXPECT_EQ(with("BEFORE", "UPDATE users SET telefax = fax WHERE telefax IS NULL;"), "");
  EXPECT_THAT(with("AFTER", "UPDATE users SET telefax = fax;"), HasSubstr("No triggers keep both current"));
  EXPECT_THAT(with("BEFORE", "UPDATE users SET telefax = fax WHERE active;"), HasSubstr("only in some rows"));
}

TEST(DropRule, NamesTheConditionThatKeepsRowsOutOfAMove) {
  const auto with = [](const std::string& when, const std::string& where) {
    const std::string forward =
        "INSERT INTO faxes (id, number) VALUES (NEW.id, NEW.fax) ON CONFLICT (id) DO UPDATE SET number = NEW.fax;";
    return asked({pre("CREATE TABLE faxes (id int PRIMARY KEY, number text);" +
                      trigger("forward", "AFTER INSERT OR UPDATE ON users FOR EACH ROW " + when, forward) +
                      trigger("back", "AFTER INSERT OR UPDATE ON faxes FOR EACH ROW",
                              "UPDATE users SET fax = NEW.number WHERE id = NEW.id;") +
                      "INSERT INTO faxes (id, number) SELECT id, fax FROM users " + where + " FOR SHARE;"),
                  kDropOfFax});
  };
  EXPECT_EQ(with("", ""), "");
  EXPECT_THAT(with("", "WHERE active ORDER BY id"), HasSubstr("A condition on users.active leaves some rows out"));
  EXPECT_THAT(with("WHEN (NEW.active)", "WHERE active"), HasSubstr("A condition on users.active leaves some rows out"));
}

// ---- declared

TEST(DropRule, TheReasonNamesEachOfSeveralDroppedObjects) {
  const auto with = [](const std::string& comment) {
    return asked(
        {"ALTER TABLE users ADD mobile text", "-- syzygy:" + comment + "\nALTER TABLE users DROP fax, DROP phone"});
  };
  EXPECT_EQ(with("ignore dropped-data because Fax and `phone` are unused"), "");
  EXPECT_THAT(with("ignore dropped-data because the fax is unused"),
              AllOf(HasSubstr("drops column phone"), HasSubstr("does not name phone")));
  EXPECT_THAT(with("ignore-file dropped-data because faxes and phones are unused"),
              HasSubstr("does not name fax, phone"));
  EXPECT_THAT(with("ignore dropped-data"), HasSubstr("drops column fax"));
}

TEST(DropRule, ACommentOnTheCopyAnswersOnlyForWhatItReads) {
  for (const char* rule :
       {"copy-loses-writes", "fill-loses-writes", "overwritten-writes", "one-way-copy", "stale-fill"}) {
    const std::string copy = fmt::format(
        "ALTER TABLE users ADD telefax text;\n-- syzygy:ignore {} because it is frozen\nUPDATE users SET telefax = fax",
        rule);
    EXPECT_THAT(Project({kBase}, {pre(copy), "ALTER TABLE users DROP fax, DROP active"}).problems(),
                ElementsAre(HasSubstr("drops column active")))
        << rule;
  }
}

TEST(DropRule, JudgesASqliteRebuildByItsNetEffect) {
  const auto rebuilt = [](const std::string& columns, const std::string& copy) {
    const std::string sql = fmt::format(
        R"(CREATE TABLE new ({}); INSERT INTO new {} FROM "User"; DROP TABLE "User"; ALTER TABLE new RENAME TO "User")",
        columns, copy);
    return Project({R"(CREATE TABLE "User" (id INTEGER PRIMARY KEY, "Name" TEXT, fax TEXT, up TEXT AS (upper(fax))))"},
                   {post(sql)}, Dialect::kSqlite)
        .problems();
  };
  const std::string kept = "id INTEGER PRIMARY KEY, Name TEXT";
  EXPECT_THAT(rebuilt(kept, "SELECT id, Name"), IsEmpty());
  EXPECT_THAT(rebuilt(kept + " NOT NULL, fax TEXT, age INT", "SELECT id, Name, fax, 0"), IsEmpty());
  EXPECT_THAT(rebuilt(kept + ", age INT", "(id, Name) SELECT id, Name"), ElementsAre(HasSubstr("adds column age")));
  EXPECT_THAT(rebuilt(kept, "SELECT id, Name || fax"), ElementsAre(HasSubstr("drops column fax")));
  EXPECT_THAT(rebuilt(kept + ", fax TEXT", "(id, fax) SELECT id, fax"), ElementsAre(HasSubstr("drops column Name")));
}

// ---- in the verdict

TEST(DropRule, StopsCheckAndSplitButNotMigrate) {
  const auto objections = Project({kBase}, {"CREATE TABLE memos (id int)", post("DROP TABLE notes")}).objections();
  ASSERT_EQ(objections.size(), 1);
  EXPECT_TRUE(objections[0].stops_split);
  EXPECT_FALSE(objections[0].stops_migrate || objections[0].answered_by_stage);
  EXPECT_THAT(describe(diagnostic_of(objections[0])),
              AllOf(HasSubstr("103.sql:2:1: error: drops table notes"), HasSubstr("ALTER TABLE notes RENAME TO memos;"),
                    HasSubstr("-- syzygy:ignore dropped-data because REASON")));
}

TEST(DropRule, DoesNotHideWhatMigrateRefuses) {
  const auto objections = Project({kBase}, {"ALTER TABLE users DROP fax, ADD age int NOT NULL"}).objections();
  ASSERT_EQ(objections.size(), 2);
  EXPECT_EQ(objections[0].rule, "dropped-data");
  EXPECT_TRUE(objections[1].stops_migrate);
}

TEST(DropRule, AsksWithoutTheRuleThatExplainsIt) {
  Project project({kBase}, {post("ALTER TABLE users DROP fax, DROP active, ADD telefax text")});
  ASSERT_EQ(project.objections().size(), 1);
  EXPECT_THAT(project.objections()[0].fixes.back().code,
              HasSubstr("ignore replaced-column because fax, active: REASON"));
  project.options.severities["replaced-column"] = Severity::kOff;
  ASSERT_EQ(project.objections().size(), 1);
  EXPECT_EQ(project.objections()[0].rule, "dropped-data");
  EXPECT_TRUE(project.objections()[0].stops_migrate);
}

TEST(DropRule, OnlyACommentAboutTheCopyAnswersForIt) {
  const auto with = [](const std::string& rule) {
    return Project({kBase}, {pre("CREATE TABLE faxes AS SELECT fax FROM users"),
                             "-- syzygy:ignore " + rule + " because they are old\nALTER TABLE users DROP fax"})
        .objections();
  };
  const auto remaining = with("copy-loses-writes");  // only the question about the marked file itself
  ASSERT_EQ(remaining.size(), 1U);
  EXPECT_EQ(remaining.front().rule, "missed-writes");
  EXPECT_FALSE(remaining.front().stops_migrate);
  EXPECT_TRUE(with("dropped-data").at(0).stops_migrate);
}

TEST(DropRule, AnAcceptedLossHidesNoOtherRefusal) {
  Project project({kBase}, {"ALTER TABLE users ADD telefax text, ADD age int NOT NULL; UPDATE users SET telefax = fax",
                            kDropOfFax});
  project.options.accepted_losses = {2};
  std::vector<std::string_view> refused;
  for (const Objection& one : project.objections()) {
    if (one.stops_migrate) refused.push_back(one.rule);
  }
  EXPECT_THAT(refused, ElementsAre("add-not-null-column"));
}

}  // namespace
}  // namespace syzygy::migration
