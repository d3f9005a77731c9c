// foreign_test.cpp - other tools' tables, as they create them themselves.
#include "history/foreign.h"

#include "history/ledger.h"
#include "tests/migration/servers/suite.h"

namespace syzygy::applier {
namespace {

std::vector<history::KnownStep> directory(const std::vector<std::string>& ids) {
  std::vector<history::KnownStep> steps;
  for (const std::string& id : ids) steps.push_back({StepId{id}, "text of " + id});
  return steps;
}

std::vector<StepId> steps(const std::vector<std::string>& ids) { return {ids.begin(), ids.end()}; }

std::string adopted(const Result<std::vector<history::KnownStep>>& result) {
  if (!result) return result.error().reason;
  std::string text;
  for (const history::KnownStep& step : *result) text += (text.empty() ? "" : " ") + step.id.value;
  return text;
}

TEST(Foreign, TwoIdsAreOneMigrationExactlyIfTheirKeysAreEqual) {
  const std::vector<std::string> all = {"1",   "01",   "0001", "10",   "0",  "00",  "",     "a",   "1a",
                                        "01a", "1a01", "1a1",  "1a10", "a1", "a01", "1_02", "1_2", "20240131093000"};
  for (const std::string& a : all) {
    for (const std::string& b : all) {
      EXPECT_EQ(history::step_key(StepId{a}) == history::step_key(StepId{b}), same_id(StepId{a}, StepId{b}))
          << a << " " << b;
    }
  }
}

TEST(Foreign, AdoptsWhatTheToolsTableSays) {
  const auto four = directory({"0001", "0002", "0003", "0004"});
  const history::ForeignHistory one_number{"golang-migrate", "schema_migrations", {"3"}, true};
  const history::ForeignHistory list{"goose", "goose_db_version", {"1", "3"}};
  EXPECT_EQ(adopted(history::plan_adoption({one_number}, four, std::nullopt)), "0001 0002 0003");
  EXPECT_EQ(adopted(history::plan_adoption({list}, four, std::nullopt)), "0001 0003");
  EXPECT_EQ(adopted(history::plan_adoption({list}, four, StepId{"2"})), "0001 0002");
  EXPECT_EQ(adopted(history::plan_adoption({}, four, StepId{"0004"})), "0001 0002 0003 0004");
  EXPECT_EQ(adopted(history::plan_adoption({list}, four, StepId{"zero"})), "");
  EXPECT_EQ(adopted(history::plan_adoption({list}, four, StepId{"9"})), "STEP_UNKNOWN");
  EXPECT_EQ(adopted(history::plan_adoption({}, four, std::nullopt)), "NOTHING_TO_ADOPT");
  EXPECT_EQ(adopted(history::plan_adoption({list, one_number}, four, std::nullopt)), "NOTHING_TO_ADOPT");
  EXPECT_EQ(adopted(history::plan_adoption({{"goose", "t", {"9"}}}, four, std::nullopt)), "FOREIGN_UNKNOWN_VERSION");
  EXPECT_EQ(adopted(history::plan_adoption({{"golang-migrate", "t", {"3"}, true, true}}, four, std::nullopt)),
            "FOREIGN_DIRTY");
  history::ForeignHistory only_seen{"Atlas", "t", {}};
  only_seen.readable = false;
  EXPECT_EQ(adopted(history::plan_adoption({only_seen}, four, std::nullopt)), "NOTHING_TO_ADOPT");
}

TEST(Foreign, OneNumberCanSayOnlyAPrefix) {
  const auto three = directory({"0001", "0002", "0010"});
  const auto says = [&](const std::vector<std::string>& applied) -> std::string {
    const history::ForeignVersion version = history::foreign_version(three, steps(applied));
    return !version.possible ? "cannot" : version.version.value_or("none");
  };
  EXPECT_EQ(says({}), "none");
  EXPECT_EQ(says({"0001"}), "1");
  EXPECT_EQ(says({"2", "1"}), "2");
  EXPECT_EQ(says({"0001", "0002", "0010"}), "10");
  EXPECT_EQ(says({"0002"}), "cannot");
  EXPECT_EQ(says({"0001", "0010"}), "cannot");
  EXPECT_EQ(says({"0001", "0099"}), "cannot");  // an image that does not know 0099 cannot say where it is
  EXPECT_FALSE(history::foreign_version(directory({"a"}), steps({"a"})).possible);  // not a number
}

history::KnownStep repeatable(const std::string& script, const std::string& checksum) {
  return {StepId{script + "@" + checksum}, "", "", script, checksum, 0, true};
}

std::string text(const history::Drift& drift) {
  std::string text;
  for (const history::KnownStep& step : drift.applied) text += "+" + step.id.value;
  for (const StepId& id : drift.reverted) text += "-" + id.value;
  return text;
}

TEST(Foreign, ABaselineStandsForEverythingUpToIt) {
  history::ForeignHistory flyway{"Flyway", "t", {"3"}};
  flyway.baseline = "2";
  EXPECT_EQ(adopted(history::plan_adoption({flyway}, directory({"1", "2", "3", "4"}), std::nullopt)), "1 2 3");
  EXPECT_EQ(adopted(history::plan_adoption({flyway}, directory({"3", "4"}), std::nullopt)), "3");
}

TEST(Foreign, ARepeatableCountsWithThisTextOnly) {
  history::ForeignHistory flyway{"Flyway", "t", {"1"}};
  flyway.repeatables = {{"R__a.sql", "7"}, {"R__b.sql", "8"}};
  std::vector<history::KnownStep> all = directory({"1"});
  all.push_back(repeatable("R__a.sql", "7"));
  all.push_back(repeatable("R__b.sql", "9"));
  EXPECT_EQ(adopted(history::plan_adoption({flyway}, all, std::nullopt)), "1 R__a.sql@7");
}

TEST(Foreign, DriftIsWhatTheToolDidByItself) {
  const auto four = directory({"1", "2", "3", "4"});
  const auto list = [&](const std::vector<std::string>& theirs, const std::vector<std::string>& ours) {
    return text(history::drift_of({"goose", "t", theirs}, four, steps(ours)));
  };
  EXPECT_EQ(list({"1", "3"}, {"1", "3"}), "");
  EXPECT_EQ(list({"1", "2", "3"}, {"1", "3"}), "+2");
  EXPECT_EQ(list({"1"}, {"1", "3"}), "-3");
  EXPECT_EQ(list({"1", "4"}, {"1", "3"}), "+4-3");
  EXPECT_EQ(list({"1", "9"}, {"1"}), "");       // a newer image's
  EXPECT_EQ(list({"1", "9"}, {"1", "9"}), "");  // which ours knows of
  const auto row = [&](const std::string& theirs, const std::vector<std::string>& ours) {
    history::ForeignHistory golang{"golang-migrate", "t", {}, true};
    if (!theirs.empty()) golang.versions = {theirs};
    return text(history::drift_of(golang, four, steps(ours)));
  };
  EXPECT_EQ(row("2", {"1", "2"}), "");
  EXPECT_EQ(row("3", {"1", "2"}), "+3");
  EXPECT_EQ(row("1", {"1", "2", "3"}), "-2-3");
  EXPECT_EQ(row("", {"1", "2"}), "-1-2");
  EXPECT_EQ(row("1", {"1", "3"}), "");      // stayed behind at a gap
  EXPECT_EQ(row("4", {"1", "3"}), "+2+4");  // and went on by itself
  EXPECT_EQ(row("9", {"1", "2"}), "");      // a newer image's
}

TEST(Foreign, AKeptTableIsSpelledWithItsTool) {
  EXPECT_EQ(history::kept_table(history::to_text({"goose", "public.goose_db_version"}))->tool, "goose");
  EXPECT_EQ(history::kept_table(history::to_text({"goose", "public.goose_db_version"}))->table,
            "public.goose_db_version");
  EXPECT_EQ(history::kept_table("public.schema_migrations")->tool, "golang-migrate");
  EXPECT_FALSE(history::kept_table("").has_value());
}

TEST(Foreign, OnlyATableThatSaysExactlyWhatIsAdoptedIsKept) {
  const auto four = directory({"1", "2", "3", "4"});
  const auto says = [&](const history::ForeignHistory& theirs, const std::vector<std::string>& adopted) {
    return history::matching_history({theirs}, four, steps(adopted)) != nullptr;
  };
  EXPECT_TRUE(says({"golang-migrate", "t", {"3"}, true}, {"1", "2", "3"}));
  EXPECT_FALSE(says({"golang-migrate", "t", {"40"}, true}, {"1", "2", "3"}));  // another service's
  EXPECT_FALSE(says({"golang-migrate", "t", {"2"}, true}, {"1", "2", "3"}));
  EXPECT_TRUE(says({"goose", "t", {"1", "3"}}, {"1", "3"}));
  EXPECT_FALSE(
      says({"sqlx", "t", {"1"}}, {"1"}));  // without the checksums of such a directory its rows cannot be written
}

TEST(Foreign, OfSeveralTablesTheOneThatTheDirectoryKnowsIsTaken) {
  const auto four = directory({"1", "2", "3", "4"});
  const history::ForeignHistory others{"golang-migrate", "billing", {"40"}, true};
  EXPECT_EQ(adopted(history::plan_adoption({others, {"goose", "t", {"1", "2"}}}, four, std::nullopt)), "1 2");
  EXPECT_EQ(adopted(history::plan_adoption({others, others}, four, std::nullopt)), "NOTHING_TO_ADOPT");
}

struct Theirs {
  std::string tool;
  std::string sql;
  std::vector<std::string> versions;
};

TEST(Foreign, RecognisesTheToolsByTheirTables) {
  const std::vector<Theirs> all = {
      {"golang-migrate",
       "create table schema_migrations (version bigint not null primary key, dirty boolean not null); "
       "insert into schema_migrations values (20240131, false)",
       {"20240131"}},
      {"dbmate",
       "create table schema_migrations (version varchar(128) primary key); "
       "insert into schema_migrations values ('0002'), ('0001')",
       {"0001", "0002"}},
      {"goose",
       "create table goose_db_version (id integer not null, version_id bigint not null, is_applied boolean not null, "
       "tstamp timestamp); "
       "insert into goose_db_version values (1, 0, true, null), (2, 1, true, null), (3, 2, true, null), (4, 2, false, "
       "null)",
       {"1"}},
      {"Flyway",
       "create table flyway_schema_history (installed_rank integer not null primary key, version varchar(50), "
       "description varchar(200) not null, type varchar(20) not null, script varchar(1000) not null, "
       "checksum integer, installed_by varchar(100) not null, execution_time integer not null, "
       "success boolean not null); "
       "insert into flyway_schema_history values (1, '1', 'a', 'SQL', 'V1__a.sql', 7, 'x', 0, true), (2, '2', 'b', "
       "'SQL', 'V2__b.sql', 7, 'x', 0, false), (3, null, 'view', 'SQL', 'R__view.sql', 7, 'x', 0, true), (4, '3', "
       "'c', 'SQL', 'V3__c.sql', 7, 'x', 0, true), (5, '3', 'c', 'UNDO_SQL', 'U3__c.sql', 7, 'x', 0, true)",
       {"1"}},
      {"Atlas",
       "create table atlas_schema_revisions (version varchar(99) not null primary key, description varchar(99), "
       "type bigint not null, applied bigint not null, total bigint not null, hash varchar(99) not null); "
       "insert into atlas_schema_revisions values ('.atlas_cloud_identifier', '', 2, 0, 0, ''), ('1', 'a', 2, 3, 3, "
       "'x'), ('2', 'b', 2, 1, 3, 'x')",
       {"1"}},
      {"Django",
       "create table django_migrations (id integer, app varchar(255), name varchar(255), applied timestamp)",
       {}},
      {"Alembic", "create table alembic_version (version_num varchar(32) not null)", {}},
      {"sqlx",
       "create table _sqlx_migrations (version bigint primary key, description text not null, "
       "installed_on timestamp not null default current_timestamp, success boolean not null, checksum text not null, "
       "execution_time bigint not null); insert into _sqlx_migrations values (1, 'a', current_timestamp, true, 'x', 1)",
       {"1"}},
      {"Prisma",
       "create table _prisma_migrations (id varchar(36) primary key not null, checksum varchar(64) not null, "
       "finished_at timestamp, migration_name varchar(255) not null, logs text, rolled_back_at timestamp, "
       "started_at timestamp not null default current_timestamp, applied_steps_count integer not null default 0); "
       "insert into _prisma_migrations values ('a', 'x', current_timestamp, '20240131_a', null, null, "
       "current_timestamp, 1), ('b', 'x', null, '20240201_b', null, current_timestamp, current_timestamp, 0)",
       {"20240131"}},
      {"Diesel",
       "create table __diesel_schema_migrations (version varchar(50) primary key not null, "
       "run_on timestamp not null default current_timestamp); "
       "insert into __diesel_schema_migrations (version) values ('20240131093000')",
       {"20240131093000"}},
      {"sql-migrate",
       "create table gorp_migrations (id varchar(255) not null primary key, applied_at timestamp); "
       "insert into gorp_migrations values ('20240131-members.sql', null), ('20240131-other.sql', null)",
       {"20240131", "20240131"}},
      {"node-pg-migrate",
       "create table pgmigrations (id integer primary key, name varchar(255) not null, run_on timestamp not null); "
       "insert into pgmigrations values (1, '1391877300255_a', current_timestamp)",
       {"1391877300255"}},
      {"Supabase",
       "create table schema_migrations (version text not null primary key, statements text, name text); "
       "insert into schema_migrations values ('20240131093000', null, 'a')",
       {"20240131093000"}},
      {"tern", "create table schema_version (version integer not null); insert into schema_version values (3)", {"3"}},
      {"refinery",
       "create table refinery_schema_history (version integer primary key, name varchar(255), "
       "applied_on varchar(255), checksum varchar(255)); "
       "insert into refinery_schema_history values (1, 'a', '2024-01-31T09:30:00Z', '7')",
       {"1"}},
      {"Rails",
       "create table schema_migrations (version varchar not null primary key); "
       "create table ar_internal_metadata (key varchar not null primary key, value varchar, "
       "created_at timestamp not null, updated_at timestamp not null)",
       {}},
      {"Ecto", "create table schema_migrations (version bigint primary key, inserted_at timestamp)", {}},
      // Under the name that a tool was told, and in a schema or file of its own.
      {"golang-migrate", "create table our_versions (version bigint not null primary key, dirty boolean not null)", {}},
      {"goose",
       "create table history_of_orders (id integer not null, version_id bigint not null, is_applied boolean not null, "
       "tstamp timestamp)",
       {}},
  };
  for (const Kind& kind : kinds()) {
    for (const Theirs& theirs : all) {
      const std::string url = kind.url();
      kind.value(url, theirs.sql);
      const auto snap = opened(url)->snapshot();
      ASSERT_TRUE(snap) << snap.error().message;
      ASSERT_EQ(snap->foreign.size(), 1u) << theirs.tool;
      EXPECT_EQ(snap->foreign[0].tool, theirs.tool);
      EXPECT_EQ(snap->foreign[0].versions, theirs.versions) << theirs.tool;
      const auto refused = refuses_unadopted(*snap);
      ASSERT_TRUE(refused) << theirs.tool;
      EXPECT_TRUE(refused->message.contains(" " + theirs.tool + " (")) << refused->message;
      EXPECT_TRUE(refused->message.contains("syzygy history adopt --at zero")) << refused->message;
    }
    // What an application may well have of its own.
    const std::string url = kind.url();
    kind.value(
        url,
        "create table schema_migrations (something text); create table orders (id integer, version integer, total "
        "integer, hash text); create table jobs (id integer, name text, run_on timestamp, state text); create table "
        "notes (id integer, hash text, created_at timestamp); create table visits (id integer, name text, timestamp "
        "bigint)");
    EXPECT_TRUE(opened(url)->snapshot()->foreign.empty());
  }
}

}  // namespace
}  // namespace syzygy::applier
