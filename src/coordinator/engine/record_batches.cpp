#include "engine/record_batches.h"

#include <algorithm>
#include <utility>

namespace syzygy::engine {
namespace {

constexpr std::size_t kFirstBatchKeys = 16;
constexpr std::size_t kBatchKeysMax = 256;
constexpr std::size_t kBatchGrowthMax = 8;
constexpr std::size_t kBatchBytes = 512 << 10;  // a reply takes several times this much memory while it is decoded

std::size_t next_batch_size(const std::vector<std::optional<store::Loaded>>& batch) {
  std::size_t bytes = 1;
  for (const auto& record : batch) bytes += record ? record->bytes.size() : 0;
  const std::size_t fitting = batch.size() * kBatchBytes / bytes;
  return std::clamp<std::size_t>(fitting, 1, std::min(batch.size() * kBatchGrowthMax, kBatchKeysMax));
}

}  // namespace

void read_in_batches(std::span<const std::string> keys, const LoadBatch& load, const OnRecordRead& visit) {
  std::size_t size = kFirstBatchKeys;
  for (std::size_t next = 0; next < keys.size();) {
    const auto batch = keys.subspan(next, std::min(size, keys.size() - next));
    auto records = load(batch);
    if (records) {
      size = next_batch_size(*records);
      for (auto& record : *records) visit(next++, std::move(record));
    } else if (records.error().code == ErrorCode::kUnavailable) {
      while (next < keys.size()) visit(next++, std::unexpected(records.error()));
    } else if (batch.size() == 1) {
      visit(next++, std::unexpected(records.error()));
    } else {
      size = 1;  // to find the record that the store cannot read
    }
  }
}

Result<void> for_each_record(store::Store& store, std::span<const std::string> keys,
                             const std::function<void(std::size_t index, store::Loaded record)>& visit) {
  Result<void> outcome;
  const auto load = [&](std::span<const std::string> batch) { return store.load_all(batch); };
  read_in_batches(keys, load, [&](std::size_t index, RecordRead read) {
    if (outcome && !read) outcome = std::unexpected(std::move(read.error()));
    if (outcome && *read) visit(index, **std::move(read));
  });
  return outcome;
}

}  // namespace syzygy::engine
