// What the reporter of backfills and holds sends, repeats and drops.
#include "workflow/daemon/activity_outbox.h"

#include <gtest/gtest.h>

namespace syzygy::workflow {
namespace {

using activity::State;

activity::Backfill backfill_in(State state, std::uint64_t rows = 0, const std::string& id = "0002") {
  return {.id = id, .state = state, .background = true, .rows = rows};
}

TEST(ActivityOutbox, SendsOnlyTheNewestValueAndRepeatsItWhileRunning) {
  ActivityOutbox outbox;
  for (std::uint64_t rows = 1; rows <= 100; ++rows) outbox.put(backfill_in(State::kRunning, rows));
  outbox.delivered(outbox.revision());
  ASSERT_EQ(outbox.reports().at(0).backfills.size(), 1U);
  EXPECT_EQ(outbox.reports().at(0).backfills[0].rows, 100U);
}

TEST(ActivityOutbox, KeepsAChangeThatWasMadeDuringADelivery) {
  ActivityOutbox outbox;
  outbox.put(backfill_in(State::kRunning));
  const std::uint64_t sending = outbox.revision();
  outbox.put(backfill_in(State::kDone));
  outbox.delivered(sending);
  EXPECT_EQ(outbox.reports().at(0).backfills.at(0).state, State::kDone);
  outbox.delivered(outbox.revision());
  EXPECT_TRUE(outbox.reports().empty());
}

TEST(ActivityOutbox, ClosingQueuesTheBackfillAndEndsTheHold) {
  ActivityOutbox outbox;
  outbox.put(backfill_in(State::kRunning));
  outbox.put(activity::Hold{.id = "0003", .evidence = std::vector<activity::Evidence>(25)});
  outbox.close();
  const activity::Report report = outbox.reports().at(0);
  EXPECT_EQ(report.backfills.at(0).state, State::kQueued);
  EXPECT_TRUE(report.hold->ended);
  EXPECT_EQ(report.hold->evidence_omitted, 15U);
}

TEST(ActivityOutbox, AListSupersedesTheWorkersLastProgress) {
  ActivityOutbox outbox;
  outbox.put(backfill_in(State::kRunning));
  outbox.put_all({backfill_in(State::kCancelled)});
  outbox.close();
  ASSERT_EQ(outbox.reports().size(), 1U);
  EXPECT_EQ(outbox.reports()[0].backfills.at(0).state, State::kCancelled);
}

TEST(ActivityOutbox, TenantsShareReportsAndKeepTheirOwnBackfills) {
  ActivityOutbox outbox;
  outbox.put(backfill_in(State::kRunning), "acme");
  for (std::size_t i = 0; i < activity::kTenantBackfillsMax; ++i) outbox.put_all({}, "t" + std::to_string(i));
  ASSERT_EQ(outbox.reports().size(), 2U);
  EXPECT_FALSE(outbox.reports()[0].all_backfills);
  outbox.delivered(outbox.revision());
  ASSERT_EQ(outbox.reports().at(0).tenant_backfills.size(), 1U);
  EXPECT_EQ(outbox.reports()[0].tenant_backfills[0].tenant, "acme");
}

TEST(ActivityOutbox, RepeatsTenantsOnlyWhileSomeAreBehind) {
  for (const std::uint32_t behind : {0U, 1U}) {
    ActivityOutbox outbox;
    outbox.put(activity::Tenants{.total = 3, .behind = behind});
    ASSERT_EQ(outbox.reports().size(), 1U);
    outbox.delivered(outbox.revision());
    EXPECT_EQ(outbox.reports().size(), behind);
  }
}

TEST(ActivityOutbox, AReleaseReplacesTheHold) {
  ActivityOutbox outbox;
  outbox.put(activity::Hold{.id = "0003"});
  outbox.release_hold();
  outbox.close();
  EXPECT_TRUE(outbox.reports().at(0).hold_released);
  EXPECT_FALSE(outbox.reports().at(0).hold);
}

TEST(ActivityOutbox, AListIsCompleteOnlyIfEveryUnfinishedBackfillFits) {
  for (const State state : {State::kDone, State::kQueued}) {
    std::vector<activity::Backfill> all(activity::kBackfillsMax, backfill_in(state));
    all.push_back(backfill_in(State::kPaused, 0, "0099"));
    ActivityOutbox outbox;
    outbox.put_all(all);
    const activity::Report report = outbox.reports().at(0);
    EXPECT_EQ(report.backfills.size(), activity::kBackfillsMax);
    EXPECT_EQ(report.all_backfills, state == State::kDone);
    EXPECT_EQ(report.backfills.front().id == "0099", state == State::kDone);
  }
}

}  // namespace
}  // namespace syzygy::workflow
