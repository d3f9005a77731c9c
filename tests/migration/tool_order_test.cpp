// The order and the ids of directories whose tools do not sort by number, and the files that `new` adds to them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/plan/stage_order.h"
#include "migration/source/detect.h"
#include "migration/source/drizzle.h"
#include "migration/source/new_migration.h"
#include "migration/source/order.h"
#include "tests/migration/temporary_directory.h"

namespace syzygy::migration {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr Instant kNow{1'772'357'400'123};  // 2026-03-01 09:30:00.123 UTC

class ToolOrder : public testing::Test {
 protected:
  void write(const std::string& name, const std::string& text = "") {
    std::filesystem::create_directories((path() / name).parent_path());
    root_.write("m/" + name, text.empty() ? "CREATE TABLE t" + std::to_string(++tables_) + " ();" : text);
  }
  void journal(const std::vector<std::string>& tags) {
    write(std::string(kDrizzleJournal), *journal_with(Listing{}, Dialect::kPostgres, tags, Instant{1000}));
  }
  [[nodiscard]] std::filesystem::path path() const { return root_.path() / "m"; }

  std::vector<Migration> read() {
    auto migrations = read_directory(path(), options_);
    EXPECT_TRUE(migrations) << (migrations ? "" : migrations.error().message);
    if (!migrations) return {};
    match_history(*migrations, history_);
    return std::move(*migrations);
  }
  std::vector<std::string> ids() {
    std::vector<std::string> all;
    for (const Migration& one : read()) all.push_back(one.id.value);
    return all;
  }
  std::string refusal() {
    const auto migrations = read_directory(path(), options_);
    return migrations ? "" : migrations.error().message;
  }
  Result<MigrationPlan> plan() {
    request_.target = TargetName{"orders"};
    return make_plan(read(), history_, request_);
  }
  // Records the plan's up steps. Returns the ids of its steps, or the reason for its refusal.
  std::vector<std::string> apply() {
    const auto made = plan();
    if (!made) return {made.error().reason};
    std::vector<std::string> steps;
    for (const Step& step : made->plan.steps) {
      steps.push_back(step.id.value);
      if (step.direction == Direction::kUp) history_.push_back({step.id, step.content, step.stage});
    }
    return steps;
  }
  // Creates the next migration, and returns its first file.
  std::string create(Instant now = kNow) {
    const auto made = new_migration(path(), options_, "add e-mail!", now);
    if (!made) return made.error().message;
    for (const LaidFile& file : made->files) write(file.name, file.bytes);
    const std::vector<Migration> all = read();
    EXPECT_TRUE(!all.empty() && all.back().id == made->id && !all.back().up.cannot_run) << made->id.value;
    EXPECT_TRUE(!all.empty() && statements_of(Dialect::kPostgres, all.back().up).value().empty());
    return made->files.front().name;
  }

  TemporaryDirectory root_;
  SourceOptions options_;
  PlanRequest request_;
  std::vector<AppliedStep> history_;
  int tables_ = 0;
};

TEST_F(ToolOrder, DieselSortsVersionsAsText) {
  write("2026-01-05-100000_a/up.sql");
  write("2026-02-05-100000-0000_b/up.sql");
  write("2026-02-05-100000-000a_c/up.sql");
  EXPECT_THAT(apply(), ElementsAre("20260105100000", "202602051000000000", "20260205100000000a"));
  write("2026-03-05-100000_d/up.sql");
  EXPECT_THAT(apply(), ElementsAre("20260305100000"));
  EXPECT_EQ(plan()->last_known, StepId{"20260305100000"});
  write("2026-01-06-100000_late/up.sql");
  EXPECT_THAT(apply(), ElementsAre("20260106100000"));  // it is independent, and Diesel would run it too
}

TEST_F(ToolOrder, ToAndRevertToFollowTheDirectory) {
  for (const std::string folder : {"2026-01-05-100000_a", "2026-02-05-100000-0000_b", "2026-03-05-100000_c"}) {
    write(folder + "/up.sql");
    write(folder + "/down.sql", "SELECT 1;");
  }
  request_.to = StepId{"202602051000000000"};
  EXPECT_THAT(apply(), ElementsAre("20260105100000", "202602051000000000"));
  request_.to.reset();
  EXPECT_THAT(apply(), ElementsAre("20260305100000"));
  request_.revert_to = StepId{"202602051000000000"};
  EXPECT_THAT(apply(), ElementsAre("20260305100000"));
  request_.revert_to = StepId{"zero"};
  EXPECT_THAT(apply(), ElementsAre("20260305100000", "202602051000000000", "20260105100000"));
}

TEST_F(ToolOrder, StagesFollowTheDirectory) {
  write("2026-01-05-100000_a/up.sql");
  apply();
  write("2026-02-05-100000-0000_b/up.sql");
  write("2026-03-05-100000_drop/up.sql", "DROP TABLE t1;");
  request_.stage = PlanStage::kPostDeploy;
  EXPECT_EQ(check_stage_order(*plan()).error().reason, "PRE_DEPLOY_PENDING");
  request_.stage = PlanStage::kPreDeploy;
  request_.stages.after = "202602051000000000";
  EXPECT_THAT(apply(), ElementsAre("202602051000000000"));
}

TEST_F(ToolOrder, AnOlderImageSeesOnlyLaterMigrationsAsNewer) {
  write("2026-02-05-100000-0000_b/up.sql");
  history_.push_back({StepId{"202601051000000000"}, "squashed", Stage::kPreDeploy});
  EXPECT_THAT(apply(), ElementsAre("202602051000000000"));
  EXPECT_EQ(plan()->newer, std::nullopt);
  history_.push_back({StepId{"20260305100000"}, "next release", Stage::kPreDeploy});
  EXPECT_EQ(plan()->newer, StepId{"20260305100000"});
}

TEST_F(ToolOrder, ADropThatTheGateWouldMissIsRefused) {
  write("2026-01-05-100000-0000_a/up.sql");
  apply();
  write("2026-02-05-100000_drop/up.sql", "DROP TABLE t1;");
  EXPECT_THAT(plan().error().message, HasSubstr("release gate"));
  write("2026-02-05-100000_drop/up.sql");
  EXPECT_THAT(apply(), ElementsAre("20260205100000"));
}

TEST_F(ToolOrder, ADatabaseAppliedByNumberContinues) {
  write("9_a.sql", "-- migrate:up\nCREATE TABLE a ();");
  apply();
  write("10_b.sql", "-- migrate:up\nCREATE TABLE b ();");
  EXPECT_THAT(ids(), ElementsAre("10", "9"));
  EXPECT_THAT(apply(), ElementsAre("10"));
  EXPECT_THAT(create(), HasSubstr("sorts migrations by name"));
}

TEST_F(ToolOrder, PrismaSortsAsJavaScriptDoes) {
  for (const std::string folder : {"20250625120000_b", "20250625_short", "20250625120000_A", "init", "0_x.sql"}) {
    write(folder + "/migration.sql");
  }
  EXPECT_THAT(ids(), ElementsAre("0", "20250625", "20250625120000", "20250625120000-b", "init"));
  apply();
  write("20250701000000_next/migration.sql");
  EXPECT_THAT(apply(), ElementsAre("20250701000000"));
}

TEST_F(ToolOrder, AMigrationKeepsItsIdWhenItsNumberCollides) {
  write("5_m/migration.sql");
  EXPECT_THAT(apply(), ElementsAre("5"));
  write("5_z/migration.sql");
  EXPECT_THAT(apply(), ElementsAre("5-z"));
  write("5_a/migration.sql");
  write("6_b/migration.sql", "-- syzygy:depends 5-m\nCREATE TABLE b ();");
  request_.allow_out_of_order = true;
  EXPECT_THAT(ids(), ElementsAre("5-a", "5", "5-z", "6"));
  EXPECT_THAT(*read().back().depends, ElementsAre(StepId{"5"}));
  EXPECT_THAT(apply(), ElementsAre("5-a", "6"));
  for (const char* folder : {"5_a", "5_m", "6_b"}) std::filesystem::remove_all(path() / folder);
  EXPECT_THAT(ids(), ElementsAre("5-z"));
  EXPECT_THAT(apply(), IsEmpty());
}

TEST_F(ToolOrder, ACollisionDoesNotHideAChangedFile) {
  write("5_m/migration.sql");
  apply();
  write("5_m/migration.sql");
  write("5_a/migration.sql");
  EXPECT_THAT(apply(), ElementsAre("STEP_CHANGED"));
}

TEST_F(ToolOrder, DrizzleFollowsItsJournal) {
  write("0001_b.sql", "SELECT 1 --> statement-breakpoint\nSELECT '--> statement-breakpoint';");
  for (const char* name : {"0000_a.sql", "0000_stray.sql", "0001_a.sql"}) write(name);
  journal({"0001_b", "0000_a", "0001_a"});
  EXPECT_THAT(ids(), ElementsAre("0001", "0000", "0001-a"));
  EXPECT_EQ(statements_of(Dialect::kPostgres, read().at(0).up)->size(), 2u);
  EXPECT_EQ(create(Instant{5}), "0002_add_e_mail.sql");
  EXPECT_EQ(read_journal(*list_directory(path(), {}))->back().when, 1003);
  journal({"0000_a", "0003_gone"});
  EXPECT_THAT(refusal(), HasSubstr("0003_gone.sql is listed here but missing"));
  journal({"0000_a", "0000_a"});
  EXPECT_THAT(refusal(), HasSubstr("listed twice"));
  write(std::string(kDrizzleJournal), "<<<<<<< HEAD\n");
  EXPECT_THAT(refusal(), HasSubstr("merge conflicts"));
}

TEST_F(ToolOrder, RefinerysUFilesGoForward) {
  write("V1__a.sql", "CREATE TABLE a (x text DEFAULT '${x}');");
  write("V3__c.sql");
  write("U2__b.sql");
  EXPECT_THAT(refusal(), HasSubstr("--format refinery"));
  root_.write("refinery.toml", "[main]\n");
  EXPECT_THAT(ids(), ElementsAre("1", "2", "3"));
  for (const Migration& one : read()) {
    if (one.id.value != "2") history_.push_back({one.id, one.up.content, Stage::kPreDeploy});
    EXPECT_FALSE(one.up.cannot_run);
  }
  EXPECT_THAT(apply(), ElementsAre("2"));
}

TEST_F(ToolOrder, HasuraAndSqitchAreRefusedByName) {
  write("1700000000000_a/up.sql");
  root_.write("config.yaml", "version: 2\nmetadata_directory: metadata\n");
  EXPECT_THAT(refusal(), AllOf(HasSubstr("Hasura"), HasSubstr("--format plain"), HasSubstr("adopt --at")));
  options_.format = "plain";
  EXPECT_THAT(ids(), ElementsAre("1700000000000"));
  EXPECT_EQ(create(), "1772357400123_add_e_mail/up.sql");
  std::filesystem::remove_all(path());
  write("sqitch.plan");
  EXPECT_THAT(refusal(), HasSubstr("a directory of Sqitch"));
}

TEST_F(ToolOrder, EveryFormatReadsWhatNewWrites) {
  for (const Format* format : formats()) {
    SCOPED_TRACE(format->name);
    options_.format = format->name;
    EXPECT_THAT(create(), HasSubstr("add_e_mail"));
    EXPECT_THAT(create(), HasSubstr("add_e_mail"));  // in the same millisecond
    EXPECT_THAT(create(kNow + std::chrono::hours(-48)), HasSubstr("add_e_mail"));
    EXPECT_EQ(ids().size(), 3u);
    std::filesystem::remove_all(path());
  }
}

TEST_F(ToolOrder, NewContinuesTheStyleOfTheDirectory) {
  const std::pair<const char*, const char*> cases[] = {
      {"0099_a.sql", "0100_add_e_mail.sql"},
      {"20240131093000_a.up.sql", "20260301093000_add_e_mail.up.sql"},
      {"V1_9__a.sql", "V1.10__add_e_mail.sql"},
      {"2024-01-31-093000_a/up.sql", "2026-03-01-093000_add_e_mail/up.sql"},
      {"00000000000000_diesel_initial_setup/up.sql", "2026-03-01-093000-0000_add_e_mail/up.sql"},
  };
  for (const auto& [last, next] : cases) {
    write(last);
    EXPECT_EQ(create(), next);
    std::filesystem::remove_all(path());
  }
  EXPECT_EQ(new_migration(path(), {}, "../", kNow).error().reason, "MIGRATIONS_BAD_NAME");
}

TEST_F(ToolOrder, AProjectsFilesDecideBeforeItsFirstMigration) {
  const auto detected = [&] {
    const DetectedProject project = detect_project(root_.path(), "", {}).value();
    return project.format + " " + project.directory.lexically_relative(root_.path()).string();
  };
  EXPECT_EQ(detected(), "plain migrations");
  root_.write("drizzle.config.ts", "");
  EXPECT_EQ(detected(), "drizzle drizzle");
  std::filesystem::create_directory(root_.path() / "migrations");
  root_.write("migrations/1_a.up.sql", "");
  EXPECT_EQ(detected(), "golang-migrate migrations");
  root_.write("Cargo.toml", "[dependencies]\nsqlx = \"0.8\"\n");
  EXPECT_EQ(detected(), "sqlx migrations");
}

}  // namespace
}  // namespace syzygy::migration
