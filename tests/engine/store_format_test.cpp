// The format that a shared store names for daemons of 0.8.0.
#include "engine/store_format.h"

#include "world.h"

namespace syzygy::engine {
namespace {

std::string format_after_a_start_on(const std::optional<std::string>& stored) {
  store::MemoryStore store;
  const store::Change change{.key = std::string(kFormatKey), .bytes = stored.value_or("")};
  EXPECT_TRUE(!stored || store.commit({&change, 1}));
  const bool was_raised = raise_format(store).value();
  EXPECT_FALSE(raise_format(store).value());
  return store.load(change.key).value().value().bytes + (was_raised ? ", raised" : "");
}

TEST(StoreFormat, IsRaisedAndNeverLowered) {
  EXPECT_EQ(format_after_a_start_on(std::nullopt), "6, raised");
  EXPECT_EQ(format_after_a_start_on("2"), "6, raised");
  EXPECT_EQ(format_after_a_start_on("6"), "6");
  EXPECT_EQ(format_after_a_start_on("7"), "7");
}

}  // namespace
}  // namespace syzygy::engine
