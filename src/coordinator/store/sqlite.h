// sqlite.h - the default, embedded store: one SQLite file in a state directory that one process locks at a time.
//
// Each commit() is one transaction and one fsync (WAL, synchronous=FULL), so its changes become durable together.
// Commits are serialised. Reads use their own connection and never wait for a commit's fsync. Reads return only durable
// data: whatever a failed commit left in the log is overwritten before the next call returns (see settle()). The store
// has no other users, so watch() never delivers a hint.
//
// Every row has a checksum. A mismatch is kDataLoss, in open() or when the row is read.
#pragma once

#include <atomic>
#include <filesystem>
#include <mutex>

#include "store/refusal.h"
#include "store/store.h"

namespace syzygy::store {

class SqliteStore final : public Store {
 public:
  // Locks the directory (creating it with mode 0700 if missing), opens syzygy.db in it, and verifies the whole file.
  // Errors, in addition to those of DirectoryLock::acquire and Connection::error_of:
  //   kDataLoss STORE_NEWER (written by a newer syzygyd), STORE_FOREIGN (another program's database),
  //   STORE_CORRUPT (an integrity check failed), STORE_LOST (the directory held a store, but its file is missing or
  //   empty)
  static Result<std::unique_ptr<SqliteStore>> open(const std::filesystem::path& directory);

  ~SqliteStore() override;
  SqliteStore(const SqliteStore&) = delete;
  SqliteStore& operator=(const SqliteStore&) = delete;

  Result<std::optional<Loaded>> load(const std::string& key) override;
  Result<std::vector<Listed>> scan(std::string_view prefix, std::string_view after, std::size_t limit) override;
  Result<std::vector<HistoryRow>> history(const std::string& key, std::uint64_t after, std::size_t limit) override;
  Result<std::vector<CommitResult>> commit(std::span<const Change> changes) override;
  void watch(Hint hint) override;
  [[nodiscard]] bool shared() const override { return false; }
  Result<Instant> now() override;
  [[nodiscard]] std::string epoch() const override;
  [[nodiscard]] std::string describe() const override;
  [[nodiscard]] std::string refuses_writes() const override { return refusal_.why(); }
  Result<std::vector<StoreFinding>> examine() override;
  Result<void> live_as(const std::string& epoch) override;

 private:
  struct Files;

  explicit SqliteStore(std::unique_ptr<Files> files);

  Result<std::vector<CommitResult>> write(std::span<const Change> changes);
  Result<CommitResult> apply(const Change& change);
  Result<void> settle();
  Result<void> before_reading();

  const std::unique_ptr<Files> files_;  // the directory lock, both connections and their statements

  std::mutex writing_;                   // guards the writing connection and counter_
  std::uint64_t counter_;                // the highest counter used, including by failed commits
  std::atomic<bool> unsettled_ = false;  // written under writing_

  Refusal refusal_;

  std::mutex reading_;  // guards the reading connection; no other mutex is taken under it
};

}  // namespace syzygy::store
