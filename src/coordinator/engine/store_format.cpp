#include "engine/store_format.h"

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

#include "round/round.h"

namespace syzygy::engine {
namespace {

std::uint64_t parse_format(std::string_view bytes) {
  std::uint64_t format = 0;
  std::from_chars(bytes.data(), bytes.data() + bytes.size(), format);
  return format;
}

}  // namespace

Result<bool> raise_format(store::Store& store) {
  constexpr int kTries = 5;
  if (!store.shared()) return false;
  for (int i = 0; i < kTries; ++i) {
    const auto loaded = SYZYGY_TRY(store.load(std::string(kFormatKey)));
    if (loaded && parse_format(loaded->bytes) >= round::kRecordVersion) return false;
    const store::Change change{.key = std::string(kFormatKey),
                               .expected = loaded ? std::optional(loaded->version) : std::nullopt,
                               .bytes = std::to_string(round::kRecordVersion)};
    const auto done = SYZYGY_TRY(store.commit({&change, 1}));
    if (done.front().outcome == store::CommitOutcome::kCommitted) return true;
  }
  return failure(ErrorCode::kUnavailable, "STORE_BUSY",
                 store.describe() + " did not confirm that its format is recorded; try again");
}

}  // namespace syzygy::engine
