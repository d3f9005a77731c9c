// What `check` says about a tool step: its locks, the writes that it misses, and the later drop of its source.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/join.h"
#include "capture/sources.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

constexpr const char* kForum = R"(
CREATE TABLE stories (id int PRIMARY KEY, title text, author_id int, score int);
CREATE TABLE saved_replies (id int PRIMARY KEY, body text);
CREATE TABLE tags (id int PRIMARY KEY, title text);)";
constexpr const char* kLoop = "/* read */ SELECT * FROM stories;\n";
constexpr const char* kAccepted = "-- syzygy:ignore-file missed-writes because nothing writes\n";

std::string program(const std::string& sql, const std::string& stage = "pre_deploy", const std::string& reason = "") {
  return "-- syzygy:stage " + stage + "\n-- syzygy:record schema_migrations version='2'\n-- syzygy:tool " + reason +
         "\n" + sql;
}

// `code` is that of every tool step.
std::vector<Objection> objections_to(const std::vector<std::string>& release, std::vector<std::string> files = {},
                                     const std::string& code = "") {
  files.insert(files.begin(), kForum);
  std::vector<bool> pending(files.size(), false);
  files.insert(files.end(), release.begin(), release.end());
  pending.resize(files.size(), true);
  VerdictOptions options{.blocking = true};
  std::vector<Migration> migrations;
  for (const std::string& text : files) {
    Migration& migration = migrations.emplace_back();
    migration.id = StepId{std::to_string(migrations.size())};
    migration.up = read_markers(Dialect::kPostgres, text, migration.id.value + ".sql").value().up;
    if (!code.empty()) options.program_words[migration.up.path] = capture::identifiers_in(code);
  }
  return judge_release(migrations, pending, options).objections;
}

std::string printed(const std::vector<Objection>& objections) {
  return join_text(objections, "\n", [](const Objection& objection) { return describe(diagnostic_of(objection)); });
}

TEST(MissedWrites, AreAskedAboutOnceAndNeverStopADeployment) {
  for (const std::string& step :
       {program(std::string(kLoop) + "/* read */ SELECT * FROM tags"),
        program("/* read */ DECLARE c CURSOR FOR SELECT * FROM stories"), program("SELECT rescore(id) FROM stories"),
        program("", "pre_deploy", "because it reads table stories")}) {
    const auto objections = objections_to({step});
    ASSERT_EQ(objections.size(), 1U) << step;
    EXPECT_THAT(printed(objections), AllOf(HasSubstr("reads table stories"), HasSubstr("refill all rows")));
    EXPECT_FALSE(objections[0].stops_migrate);
    EXPECT_EQ(printed(objections_to({kAccepted + step})), "");
  }
}

TEST(MissedWrites, NeedOldCodeThatWritesTheTable) {
  EXPECT_EQ(printed(objections_to({program(kLoop, "post_deploy")})), "");
  EXPECT_EQ(printed(objections_to({"CREATE TABLE roles (id int)", program("/* read */ SELECT * FROM roles")})), "");
  EXPECT_EQ(printed(objections_to({program("INSERT INTO tags VALUES (1, 'e3b0')")})), "");
}

TEST(ToolLocks, CoverEveryReadThatMayLeadToALoop) {
  const std::string add = "ALTER TABLE stories ADD slug text;\n";
  for (const std::string& sql : {add + kLoop, kLoop + add, add + "/* read */ SELECT * FROM tags WHERE id = 1;\n"}) {
    EXPECT_THAT(printed(objections_to({kAccepted + program("BEGIN;\n" + sql + "COMMIT;")})),
                AllOf(HasSubstr("[work-under-lock]"), HasSubstr("separate migrations"), HasSubstr("batch.lock.each")));
    EXPECT_EQ(printed(objections_to({kAccepted + program("-- syzygy:no-transaction\n" + sql)})), "");
  }
}

TEST(ToolLocks, AreOneProblemWithOneComment) {
  const std::string step =
      kAccepted + program("CREATE INDEX ON stories (title);\nCREATE INDEX ON tags (title);\n") + kLoop;
  const auto objections = objections_to({step});
  ASSERT_EQ(objections.size(), 1U);
  EXPECT_THAT(objections[0].problem, HasSubstr("3 statements"));
  EXPECT_EQ(printed(objections_to({objections[0].fixes.back().code + "\n" + step})), "");
}

constexpr const char* kRuby =
    "# not the score\nStory.find_each { |story| copy(story.title, story.author, SavedReply.first.body) }";

TEST(DropAfterAProgram, IsAskedAboutIfTheCodeNamesIt) {
  const std::vector<std::string> merged{kAccepted + program(kLoop)};
  for (const std::string drop :
       {"DROP TABLE stories", "ALTER TABLE stories DROP title", "ALTER TABLE stories DROP author_id",
        "DROP TABLE saved_replies", "ALTER TABLE saved_replies DROP body"}) {
    EXPECT_THAT(printed(objections_to({drop}, merged, kRuby)), HasSubstr("tool step 2.sql may have copied")) << drop;
    EXPECT_EQ(printed(objections_to({"-- syzygy:ignore copy-loses-writes because compared\n" + drop}, merged, kRuby)),
              "");
    EXPECT_EQ(printed(objections_to({drop}, {program(kLoop, "post_deploy")}, kRuby)), "");
  }
  for (const std::string drop : {"DROP TABLE tags", "ALTER TABLE tags DROP title", "ALTER TABLE stories DROP score"})
    EXPECT_EQ(printed(objections_to({drop}, merged, kRuby)), "");
}

TEST(DropAfterAProgram, FollowsARenameAndNeedsNoCodeForWhatAQuerySelects) {
  const std::string rename = "ALTER TABLE stories RENAME title TO heading";
  const auto after = [&](const std::string& columns) {
    return printed(objections_to({"ALTER TABLE stories DROP heading"},
                                 {program("/* read */ SELECT " + columns + " FROM stories"), rename}));
  };
  EXPECT_THAT(after("id, title"), HasSubstr("may have copied"));
  EXPECT_EQ(after("id, title, author_id, score"), "");
}

TEST(DropAfterAProgram, IsNeverMerelyPostponed) {
  for (const std::string drop : {"DROP TABLE stories", "DROP TABLE tags", "ALTER TABLE stories DROP title"}) {
    EXPECT_THAT(printed(objections_to({"ALTER TABLE stories ADD slug text", kAccepted + program(kLoop), drop})),
                AllOf(HasSubstr("deploy code that writes both places"), Not(HasSubstr("later release"))));
  }
}

TEST(DropAfterAProgram, OffersSqlOnlyWhereSplitCanKeepItCurrent) {
  const auto advice = [](const std::string& addition, const std::string& drop) {
    return printed(objections_to({addition, kAccepted + program(kLoop), drop}));
  };
  const std::string column = "ALTER TABLE stories ADD slug text";
  const std::string table = "CREATE TABLE titles (story_id bigint PRIMARY KEY REFERENCES stories, title text)";
  EXPECT_THAT(advice(column, "ALTER TABLE stories DROP title"), HasSubstr("with an UPDATE"));
  EXPECT_THAT(advice(table, "ALTER TABLE stories DROP title"), HasSubstr("with an INSERT"));
  EXPECT_THAT(advice(column, "DROP TABLE stories"), Not(HasSubstr("keeps current")));
  EXPECT_THAT(advice("ALTER TABLE tags ADD slug text", "ALTER TABLE stories DROP title"),
              Not(HasSubstr("keeps current")));
}

}  // namespace
}  // namespace syzygy::migration
