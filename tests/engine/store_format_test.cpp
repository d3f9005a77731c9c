// Which record format the daemons of a shared store write.
#include "engine/store_format.h"

#include "engine/lane.h"
#include "engine/stepped.h"
#include "round/codec.h"
#include "round/format.h"
#include "world.h"

namespace syzygy::engine {
namespace {

struct StoreFormat : testing::Test {
  HandClock clock;
  store::MemoryStore store{clock.of_store()};

  void write(const std::string& target, std::string bytes) {
    const store::Change change{
        .key = std::string(kTargetPrefix) + target, .expected = std::nullopt, .bytes = std::move(bytes)};
    ASSERT_TRUE(store.commit({&change, 1}));
  }

  void write_record(const std::string& target, round::GateMode mode) {
    round::Record record;
    record.target = TargetName{target};
    record.gate.mode = mode;
    write(target, round::encode(record));
  }
};

TEST_F(StoreFormat, ANewStoreKeepsTheNewestWhateverItsRecordsNeed) {
  EXPECT_EQ(settle_format(store).value(), round::kRecordVersion);
  write_record("orders", round::GateMode::kEnforce);
  EXPECT_EQ(settle_format(store).value(), round::kRecordVersion);
}

TEST_F(StoreFormat, AnExistingStoreKeepsTheHighestThatItHolds) {
  write_record("orders", round::GateMode::kEnforce);
  write("damaged", "\x06 is not a record");
  EXPECT_EQ(settle_format(store).value(), round::kOldestFormat);
  write_record("parcels", round::GateMode::kWarn);
  EXPECT_EQ(settle_format(store).value(), round::kFormatOfGate);
}

TEST_F(StoreFormat, ARunningDaemonAdoptsARaiseAndNothingLowersIt) {
  write_record("orders", round::GateMode::kWarn);
  Options options = quick_options();
  options.rounds.format = settle_format(store).value();
  const auto engine = make_stepped_engine(store, options, clock);
  ASSERT_TRUE(engine->start());
  EXPECT_EQ(engine->health().format, round::kFormatOfGate);

  ASSERT_TRUE(raise_format(*store.another_handle(), round::kRecordVersion));
  engine->turn();
  EXPECT_EQ(engine->health().format, round::kRecordVersion);
  ASSERT_TRUE(raise_format(store, round::kOldestFormat));
  EXPECT_EQ(settle_format(store).value(), round::kRecordVersion);
}

}  // namespace
}  // namespace syzygy::engine
