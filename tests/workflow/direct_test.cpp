// Runs without a daemon, and the check before an instance starts, on a SQLite file.
#include "workflow/run/direct.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/store/temporary_directory.h"
#include "workflow/release/start_check.h"

namespace syzygy::workflow {
namespace {

struct RecordingReporter final : Reporter {
  void info(const std::string& line) override { lines.push_back(line); }
  void warn(const std::string& line) override { warnings.push_back(line); }
  void set_status(const std::string&) override {}
  void show(const std::string&) override {}
  void tick() override {}

  std::vector<std::string> lines;
  std::vector<std::string> warnings;
};

class WithoutDaemon : public testing::Test {
 protected:
  WithoutDaemon() {
    config.dir = folder / "migrations";
    config.database = "sqlite:" + (folder / "app.db").string();
    config.local = true;
    config.timeout = Duration{0};
    std::filesystem::create_directory(config.dir);
    write("0001_users", "CREATE TABLE users (id int, fax text);");
  }

  void write(const std::string& name, const std::string& sql) const {
    std::ofstream(config.dir + "/" + name + ".up.sql") << sql << "\n";
  }

  Ended migrate(const MigrateOptions& options = {}) {
    auto migrations = Migrations::open(context, Reach::kWithRetries);
    const auto ended = migrations ? run_direct(context, *migrations, options) : std::unexpected(migrations.error());
    return ended ? *ended : plan_failure(ended.error());
  }

  Attempt<void> start(const StartOptions& options = {}) {
    auto directory = migration::read_directory(config.dir, source_options(config));
    return StartCheck(context, options, nullptr, std::move(directory).value()).await_migrations();
  }

  store_tests::TemporaryDirectory folder;
  Config config;
  RecordingReporter reporter;
  StopSource stop;
  const Context context{config, reporter, stop, {}};
};

TEST_F(WithoutDaemon, AppliesOnceAndReportsEachStep) {
  const Ended first = migrate();
  EXPECT_EQ(first.outcome, Outcome::kApplied) << first.message;
  EXPECT_EQ(first.steps_done, 1U);
  EXPECT_THAT(reporter.lines, testing::Contains(testing::StartsWith("applied 0001_users")));
  EXPECT_EQ(migrate().outcome, Outcome::kNothingPending);
}

TEST_F(WithoutDaemon, AFailureCountsTheStepsBeforeIt) {
  write("0002_broken", "ALTER TABLE missing ADD COLUMN phone text;");
  const Ended ended = migrate();
  EXPECT_EQ(ended.outcome, Outcome::kFailed);
  EXPECT_EQ(ended.exit_code, kExitFailed) << ended.message;
  EXPECT_EQ(ended.steps_done, 1U);
}

TEST_F(WithoutDaemon, BreakGlassHoldsBackADropUnlessTheGateIsIgnored) {
  config.local = false;
  config.target = "orders";
  config.reason = "the daemon is down";
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  write("0002_drop_fax", "ALTER TABLE users DROP COLUMN fax;");
  EXPECT_EQ(migrate().exit_code, kExitGate);
  EXPECT_EQ(migrate({.ignore_gate = true}).outcome, Outcome::kApplied);
}

TEST_F(WithoutDaemon, AnInstanceStartsOnlyAfterItsMigrations) {
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  write("0002_phone", "ALTER TABLE users ADD COLUMN phone text;");
  const auto refusal = start();
  ASSERT_FALSE(refusal);
  EXPECT_EQ(refusal.error().exit_code, kExitNoQuorum);
  EXPECT_THAT(refusal.error().error.message, testing::HasSubstr("migration 0002 is not applied"));
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  EXPECT_TRUE(start());
}

TEST_F(WithoutDaemon, AReleaseThatLacksADropStartsOnlyIfAllowed) {
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  write("0002_drop_fax", "ALTER TABLE users DROP COLUMN fax;");
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  std::filesystem::remove(config.dir + "/0002_drop_fax.up.sql");
  const auto refusal = start();
  ASSERT_FALSE(refusal);
  EXPECT_EQ(refusal.error().exit_code, kExitPlan);
  EXPECT_TRUE(start({.allow_incompatible = true}));
  EXPECT_THAT(reporter.warnings, testing::Contains(testing::StartsWith("starting despite this")));
}

}  // namespace
}  // namespace syzygy::workflow
