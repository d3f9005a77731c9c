// memory.h - the in-memory reference implementation of store.h, for tests and the simulation.
//
// Handles share the records: another_handle() models a second daemon on the same store, and each handle receives hints
// about the others' commits. Hints run on the committing thread, without any record lock held. The records are lost
// when the last handle is destroyed.
#pragma once

#include "store/store.h"

namespace syzygy::store {

class MemoryStore final : public Store {
 public:
  using Clock = std::function<Instant()>;

  explicit MemoryStore(Clock clock = system_now);
  ~MemoryStore() override;
  MemoryStore(const MemoryStore&) = delete;
  MemoryStore& operator=(const MemoryStore&) = delete;

  [[nodiscard]] std::unique_ptr<MemoryStore> another_handle() const;

  Result<std::optional<Loaded>> load(const std::string& key) override;
  Result<std::vector<Listed>> scan(std::string_view prefix, std::string_view after, std::size_t limit) override;
  Result<std::vector<HistoryRow>> history(const std::string& key, std::uint64_t after, std::size_t limit) override;
  Result<std::vector<CommitResult>> commit(std::span<const Change> changes) override;
  void watch(Hint hint) override;
  Result<Instant> now() override;
  [[nodiscard]] std::string epoch() const override;
  [[nodiscard]] std::string describe() const override;

 private:
  struct Records;
  struct Listener;

  explicit MemoryStore(std::shared_ptr<Records> records);

  std::shared_ptr<Records> records_;
  std::shared_ptr<Listener> listener_;
};

}  // namespace syzygy::store
