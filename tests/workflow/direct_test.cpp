// Runs without a daemon, and the check before an instance starts, on a SQLite file.
#include "tests/support/held_port.h"
#include "tests/workflow/project.h"
#include "workflow/release/start_check.h"

namespace syzygy::workflow {
namespace {

Attempt<void> start(const Context& context, const StartOptions& options = {}) {
  const test::HeldPort refusing;
  ClientOptions without_daemon;
  without_daemon.endpoints = {{"127.0.0.1", refusing.port()}};
  const auto client = Client::open(std::move(without_daemon)).value();
  return StartCheck(context, options, *client, read_migrations(context).value()).await_migrations();
}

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
  const auto refusal = start(context);
  ASSERT_FALSE(refusal);
  EXPECT_EQ(refusal.error().exit_code, kExitNoQuorum);
  EXPECT_THAT(refusal.error().error.message, testing::HasSubstr("migration 0002 is not applied"));
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  EXPECT_TRUE(start(context));
}

TEST_F(WithoutDaemon, AReleaseThatLacksADropStartsOnlyIfAllowed) {
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  write("0002_drop_fax", "ALTER TABLE users DROP COLUMN fax;");
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  std::filesystem::remove(config.dir + "/0002_drop_fax.up.sql");
  const auto refusal = start(context);
  ASSERT_FALSE(refusal);
  EXPECT_EQ(refusal.error().exit_code, kExitPlan);
  EXPECT_TRUE(start(context, {.allow_incompatible = true}));
  EXPECT_THAT(reporter.warnings, testing::Contains(testing::StartsWith("starting despite this")));
}

}  // namespace
}  // namespace syzygy::workflow
