// observed_store.h - a handle on a shared store that counts its reads. A test may hold up or fail each of them.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "store/store.h"

namespace syzygy::engine {

class ObservedStore final : public store::Store {
 public:
  explicit ObservedStore(store::Store& below) : below_(below) {}

  // Set these before the engine starts.
  std::function<void()> before_poll = [] {};
  std::function<Result<void>(const std::string& key)> before_read = [](const auto&) { return Result<void>{}; };
  std::atomic<std::size_t> round_trips = 0;  // that read records
  std::atomic<std::size_t> records_read = 0;

  Result<std::optional<store::Loaded>> load(const std::string& key) override {
    auto records = SYZYGY_TRY(load_all({&key, 1}));
    return std::move(records.front());
  }
  Result<std::vector<std::optional<store::Loaded>>> load_all(std::span<const std::string> keys) override {
    ++round_trips;
    records_read += keys.size();
    for (const std::string& key : keys) SYZYGY_TRY(before_read(key));
    return below_.load_all(keys);
  }
  Result<std::vector<store::Listed>> scan(std::string_view prefix, std::string_view after, std::size_t limit) override {
    if (prefix.empty()) before_poll();
    return below_.scan(prefix, after, limit);
  }
  Result<std::vector<store::HistoryRow>> history(const std::string& key, std::uint64_t after,
                                                 std::size_t limit) override {
    return below_.history(key, after, limit);
  }
  Result<std::vector<store::CommitResult>> commit(std::span<const store::Change> changes) override {
    return below_.commit(changes);
  }
  void watch(store::Hint hint) override { below_.watch(std::move(hint)); }
  Result<Instant> now() override { return below_.now(); }
  [[nodiscard]] std::string epoch() const override { return below_.epoch(); }
  [[nodiscard]] std::string describe() const override { return "observed:"; }

 private:
  store::Store& below_;
};

}  // namespace syzygy::engine
