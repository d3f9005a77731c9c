// Reports of backfills and holds: what is kept, for how long, what alerts, and what daemons share.
#include "api/activity.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <limits>
#include <thread>

#include "api/activity_cause.h"
#include "daemon/activity_log.h"
#include "store/memory.h"

namespace syzygy::daemon {
namespace {

using namespace std::chrono_literals;
using activity::State;

constexpr Instant kStart{1'000'000};

activity::Report of_backfill(State state, const std::string& id = "0002", bool background = true) {
  activity::Report report;
  report.backfills.push_back(
      {.id = id, .state = state, .background = background, .percent = 37.9, .rows = 1'200, .rows_per_second = 84});
  return report;
}

activity::Report of_hold(const std::string& party) {
  activity::Report report;
  report.party = party;
  report.hold = activity::Hold{.id = "0003", .window = 10min, .remaining = 4min};
  return report;
}

std::string text_at(const api::ActivityRecord& record, Instant now) {
  const api::ActivityRecord current = api::activity_at(record, now);
  return current.backfills.empty() ? "" : api::backfill_cause("orders", current.backfills.front(), now).text;
}

TEST(Activity, ASilentWorkerLeavesItsBackfillQueued) {
  const auto record = api::with_report({}, of_backfill(State::kRunning), kStart);
  EXPECT_EQ(text_at(record, kStart + 89s), "Backfill 0002 is running. 37% done, 1,200 rows processed, 84 rows/s.");
  EXPECT_EQ(text_at(record, kStart + 90s), "Backfill 0002 has no worker. 37% done, 1,200 rows processed.");
  EXPECT_EQ(text_at(record, kStart + api::kActivityAgeMax), "");
  const auto entry = api::activity_at(record, kStart + 90s).backfills.at(0);
  EXPECT_EQ(api::backfill_cause("orders", entry, kStart + 14min).attention, api::Attention::kWaits);
  EXPECT_EQ(api::backfill_cause("orders", entry, kStart + 15min).attention, api::Attention::kNeedsSomebody);
}

TEST(Activity, ABackfillInsideARoundGoesWithItsProcess) {
  const auto record = api::with_report({}, of_backfill(State::kRunning, "0002", false), kStart);
  EXPECT_EQ(text_at(record, kStart + 90s), "");
  EXPECT_TRUE(api::backfill_alerts("orders", record, 1s, kStart).empty());
  EXPECT_TRUE(api::with_report(record, of_backfill(State::kQueued, "0002", false), kStart).empty());
}

TEST(Activity, AFinishedBackfillLingersAndDoesNotReturn) {
  auto record = api::with_report({}, of_backfill(State::kDone), kStart);
  activity::Report listing = of_backfill(State::kDone);
  listing.all_backfills = true;
  record = api::with_report(record, listing, kStart + 59min);
  EXPECT_EQ(text_at(record, kStart + 59min), "Backfill 0002 is complete: 1,200 rows processed.");
  EXPECT_TRUE(api::with_report(record, listing, kStart + 60min).empty());
}

TEST(Activity, AListingRemovesWhatIsGoneAndDoesNotRenewAWorker) {
  auto record = api::with_report({}, of_backfill(State::kRunning), kStart);
  record = api::with_report(record, of_backfill(State::kQueued, "0005"), kStart);
  activity::Report listing = of_backfill(State::kRunning);
  listing.all_backfills = true;
  record = api::with_report(record, listing, kStart + 10s);
  ASSERT_EQ(record.backfills.size(), 1U);
  EXPECT_EQ(record.backfills[0].at, kStart);
}

TEST(Activity, OnePeriodWithoutAWorkerIsOneAlert) {
  const auto running = api::with_report({}, of_backfill(State::kRunning), kStart);
  const api::BackfillAlert first = api::backfill_alerts("orders", running, 15min, kStart).at(0);
  EXPECT_EQ(first.from, kStart + 15min);
  EXPECT_TRUE(first.cause.text.contains("has no worker"));
  const auto queued = api::with_report(running, of_backfill(State::kQueued), kStart + 20min);
  EXPECT_EQ(api::backfill_alerts("orders", queued, 15min, kStart).at(0).occurrence, first.occurrence);
  const auto renewed = api::with_report(queued, of_backfill(State::kRunning), kStart + 21min);
  EXPECT_NE(api::backfill_alerts("orders", renewed, 15min, kStart).at(0).occurrence, first.occurrence);
}

TEST(Activity, AWorkerGetsAFullLeaseBeforeAnAlert) {
  const auto running = api::with_report({}, of_backfill(State::kRunning), kStart);
  EXPECT_EQ(api::backfill_alerts("orders", running, 1s, kStart).at(0).from, kStart + 90s);
  EXPECT_EQ(api::backfill_alerts("orders", running, 15min, kStart + 2h).at(0).from, kStart + 2h + 90s);
}

TEST(Activity, AFailureAlertsAtOnceAndAPauseNever) {
  const auto alerts = [](State state) {
    return api::backfill_alerts("orders", api::with_report({}, of_backfill(state), kStart), 15min, kStart);
  };
  EXPECT_EQ(alerts(State::kFailed).at(0).from, kStart);
  for (const State state : {State::kPaused, State::kDone, State::kCancelled}) EXPECT_TRUE(alerts(state).empty());
}

TEST(Activity, TheHoldOfADeadProcessEndsAndThenExpires) {
  auto record = api::with_report({}, of_hold("eu"), kStart);
  EXPECT_FALSE(api::activity_at(record, kStart + 89s).holds.at(0).value.ended);
  EXPECT_TRUE(api::activity_at(record, kStart + 90s).holds.at(0).value.ended);
  EXPECT_TRUE(api::activity_at(record, kStart + 1h).empty());

  for (const char* party : {"us", "ap"}) record = api::with_report(record, of_hold(party), kStart + 2min);
  record = api::with_report(record, {.party = "us", .hold_released = true}, kStart + 2min);
  ASSERT_EQ(record.holds.size(), 1U);
  EXPECT_EQ(record.holds[0].party, "ap");
}

TEST(Activity, ARecordIsBoundedAndKeepsUnfinishedWork) {
  auto record = api::with_report({}, of_backfill(State::kQueued), kStart);
  for (int i = 1; i <= 200; ++i) {
    record = api::with_report(record, of_backfill(State::kDone, "done" + std::to_string(i)), kStart + Duration{i});
    record = api::with_report(record, of_hold(std::to_string(i)), kStart + Duration{i});
  }
  EXPECT_EQ(record.backfills.size(), activity::kBackfillsMax);
  EXPECT_EQ(record.backfills.front().value.id, "0002");
  EXPECT_EQ(record.holds.size(), api::kHoldsMax);
  EXPECT_TRUE(api::decode_activity(api::encode_activity(record)));
}

TEST(Activity, NumbersAreClampedSoThatTheRecordStaysReadable) {
  activity::Report report = of_backfill(State::kRunning);
  report.backfills[0].percent = 250;
  report.backfills[0].rows_per_second = std::numeric_limits<double>::quiet_NaN();
  report.backfills[0].throttle_value = std::numeric_limits<double>::infinity();
  report.backfills[0].throttle_limit = -1;
  report.backfills[0].unreadable.assign(100, activity::Throttle::kReplicaLag);
  ASSERT_TRUE(api::check_activity(report));
  const auto record = api::decode_activity(api::encode_activity(api::with_report({}, report, kStart)));
  ASSERT_TRUE(record);
  EXPECT_EQ(text_at(*record, kStart),
            "Backfill 0002 is running. 100% done, 1,200 rows processed. The worker cannot read replica lag; see its "
            "output.");
}

TEST(Activity, TenantsOfASilentRunNeedAnOperator) {
  const auto record = api::with_report({}, {.tenants = activity::Tenants{.total = 3, .behind = 2}}, kStart);
  const auto cause_after = [&](Duration silence) {
    const auto entry = api::activity_at(record, kStart + silence).tenants;
    return entry ? api::tenants_cause("orders", *entry) : api::Cause{};
  };
  EXPECT_EQ(cause_after(89s).attention, api::Attention::kWorks);
  EXPECT_EQ(cause_after(90s).attention, api::Attention::kNeedsSomebody);
  EXPECT_EQ(cause_after(48h).text, "2 of 3 tenants are behind. The run has stopped. Rerun the same command.");
  EXPECT_EQ(cause_after(api::kActivityAgeMax).text, "");
}

activity::Report of_tenant(const std::string& tenant, State state) {
  activity::Report report;
  report.tenant_backfills.push_back({.tenant = tenant, .backfills = of_backfill(state).backfills});
  EXPECT_TRUE(api::check_activity(report));
  return report;
}

TEST(Activity, TenantsThatWaitTheirTurnShareOneAlertFromTheLastWork) {
  api::ActivityRecord record;
  for (const char* tenant : {"acme", "birch", "cedar"})
    record = api::with_report(record, of_tenant(tenant, State::kQueued), kStart);
  record = api::with_report(record, of_tenant("acme", State::kDone), kStart + 1h);
  const auto alerts = api::backfill_alerts("orders", record, 15min, kStart);
  ASSERT_EQ(alerts.size(), 1U);
  EXPECT_EQ(alerts.front().from, kStart + 75min);
}

TEST(Activity, TenantsLeaveThePartThatReleasedDaemonsRead) {
  const auto before = api::with_report({}, of_backfill(State::kQueued), kStart);
  activity::Report report = of_tenant("acme", State::kRunning);
  report.tenants = activity::Tenants{.total = 3, .behind = 2};
  EXPECT_EQ(api::encode_activity(api::with_report(before, report, kStart)), api::encode_activity(before));
}

Result<void> store_report(ActivityLog& log, activity::Report report) {
  auto stored = std::make_shared<std::promise<Result<void>>>();
  auto result = stored->get_future();
  log.report("orders", std::move(report), [stored](Result<void> done) { stored->set_value(std::move(done)); });
  return result.get();
}

std::size_t backfills_in(const ActivityLog& log) {
  const api::ActivityPage page = log.list("", 10, [](const std::string&) { return true; });
  return page.targets.empty() ? 0 : page.targets.front().record.backfills.size();
}

TEST(ActivityLog, TwoDaemonsLoseNoReport) {
  store::MemoryStore store;
  ActivityLog a(store, 1h, {});
  ActivityLog b(store, 1h, {});
  const auto send = [](ActivityLog& log, const std::string& prefix) {
    for (int i = 0; i < 15; ++i) {
      EXPECT_TRUE(store_report(log, of_backfill(State::kQueued, prefix + std::to_string(i))));
    }
  };
  std::thread other([&] { send(b, "b"); });
  send(a, "a");
  other.join();
  EXPECT_EQ(backfills_in(ActivityLog(store, 1h, {})), 30U);
}

TEST(ActivityLog, EntriesExpireByTheStoresClock) {
  std::atomic<std::int64_t> now = kStart.ms;
  store::MemoryStore store([&] { return Instant{now.load()}; });
  ActivityLog log(store, 1h, {});
  ASSERT_TRUE(store_report(log, of_backfill(State::kDone)));
  EXPECT_EQ(backfills_in(log), 1U);
  now = (kStart + 2h).ms;
  EXPECT_EQ(backfills_in(ActivityLog(store, 1h, {})), 0U);
}

TEST(ActivityLog, ADamagedRecordIsReplaced) {
  store::MemoryStore store;
  const store::Change damaged{.key = "activity/orders", .bytes = "damaged"};
  ASSERT_TRUE(store.commit({&damaged, 1}));
  ActivityLog log(store, 1h, {});
  EXPECT_EQ(backfills_in(log), 0U);
  ASSERT_TRUE(store_report(log, of_backfill(State::kQueued)));
  EXPECT_EQ(backfills_in(log), 1U);
  log.stop();
  EXPECT_EQ(store_report(log, of_backfill(State::kDone)).error().reason, "ACTIVITY_UNAVAILABLE");
}

}  // namespace
}  // namespace syzygy::daemon
