#include "engine/store_format.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>

#include "engine/lane.h"
#include "engine/record_pages.h"
#include "round/codec.h"
#include "round/format.h"

namespace syzygy::engine {
namespace {

std::size_t known_format(std::size_t format) {
  return std::clamp<std::size_t>(format, round::kOldestFormat, round::kRecordVersion);
}

// Nullopt if the store has no target.
Result<std::optional<std::size_t>> highest_format_held(store::Store& store) {
  std::optional<std::size_t> highest;
  for (std::string after;;) {
    const auto page = SYZYGY_TRY(store.scan(kTargetPrefix, after, kScanPage));
    SYZYGY_TRY(for_each_record(store, page, [&](const std::string&, const std::string& bytes) {
      const bool readable = round::decode(bytes).has_value();  // a damaged one may begin with any number
      highest = std::max(highest.value_or(0), known_format(readable ? round::format_of(bytes) : 0));
    }));
    if (page.size() < kScanPage || highest == round::kRecordVersion) return highest;
    after = page.back().key;
  }
}

}  // namespace

std::size_t parse_format(std::string_view bytes) {
  std::size_t format = 0;
  std::from_chars(bytes.data(), bytes.data() + bytes.size(), format);
  return known_format(format);
}

Result<std::size_t> settle_format(store::Store& store) {
  if (!store.shared()) return round::kRecordVersion;
  // The records come first: a daemon that finds the store new writes the key before it creates any.
  const auto held = SYZYGY_TRY(highest_format_held(store));
  const auto recorded = SYZYGY_TRY(store.load(std::string(kFormatKey)));
  const std::size_t format =
      recorded ? std::max(parse_format(recorded->bytes), held.value_or(0)) : held.value_or(round::kRecordVersion);
  // A daemon must also start on a store that is read-only for now.
  if (const auto raised = raise_format(store, format); !raised && !store::takes_no_writes(raised.error())) {
    return std::unexpected(raised.error());
  }
  return format;
}

Result<void> raise_format(store::Store& store, std::size_t format) {
  constexpr int kTries = 5;
  for (int i = 0; i < kTries; ++i) {
    const auto loaded = SYZYGY_TRY(store.load(std::string(kFormatKey)));
    if (loaded && parse_format(loaded->bytes) >= format) return {};
    const store::Change change{.key = std::string(kFormatKey),
                               .expected = loaded ? std::optional(loaded->version) : std::nullopt,
                               .bytes = std::to_string(format)};
    const auto done = SYZYGY_TRY(store.commit({&change, 1}));
    if (done.front().outcome == store::CommitOutcome::kCommitted) return {};
  }
  return failure(ErrorCode::kUnavailable, "STORE_BUSY",
                 store.describe() + " did not confirm that its format is recorded; try again");
}

}  // namespace syzygy::engine
