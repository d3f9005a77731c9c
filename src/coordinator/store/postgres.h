// postgres.h - a store in its own schema of a PostgreSQL database, shared by several daemons.
//
// commit() is one autocommit statement. It calls a function that, for each record, tries a transaction-level advisory
// lock without waiting, compares the version, and writes the record and its history. No transaction stays open between
// statements, so the store works through a transaction-mode pooler and never delays CREATE INDEX CONCURRENTLY. Changes
// with `hint` are announced with NOTIFY and received on a dedicated LISTEN connection. Poolers support that only in
// session mode; otherwise hears() is false and the caller relies on polling.
//
// Time is the server's, and every response carries it: see server_clock.h.
//
// A statement that exceeds the address's timeout loses its connection. Connections are reopened on demand, for example
// after a server restart, a failover (an address may list several hosts) or pg_terminate_backend. Every response also
// carries the epoch, so a dropped and recreated schema is detected at once.
//
// Errors, in addition to those of store.h:
//   kUnavailable STORE_UNREACHABLE, STORE_BUSY (no connection became free in time), STORE_LOST (the schema is missing)
//   kDataLoss STORE_NEWER (a newer syzygyd created the schema), STORE_FOREIGN (it belongs to another program)
//   kResourceExhausted STORE_FULL, STORE_READ_ONLY
//   kPermissionDenied STORE_PERMISSION
#pragma once

#include <string_view>

#include "store/refusal.h"
#include "store/store.h"

namespace syzygy::store {

class PostgresStore final : public Store {
 public:
  // Validates postgresql://...?schema=NAME&timeout=SECONDS without connecting. Errors: kInvalidArgument
  // STORE_ADDRESS_INVALID.
  static Result<void> check(std::string_view url);
  // Connects, and creates or upgrades the schema. Several daemons may do so concurrently.
  static Result<std::unique_ptr<PostgresStore>> open(std::string_view url);

  ~PostgresStore() override;
  PostgresStore(const PostgresStore&) = delete;
  PostgresStore& operator=(const PostgresStore&) = delete;

  Result<std::optional<Loaded>> load(const std::string& key) override;
  Result<std::vector<std::optional<Loaded>>> load_all(std::span<const std::string> keys) override;
  Result<std::vector<Listed>> scan(std::string_view prefix, std::string_view after, std::size_t limit) override;
  Result<std::vector<HistoryRow>> history(const std::string& key, std::uint64_t after, std::size_t limit) override;
  Result<std::vector<CommitResult>> commit(std::span<const Change> changes) override;
  void watch(Hint hint) override;
  Result<Instant> now() override;
  [[nodiscard]] std::string epoch() const override;
  [[nodiscard]] std::string describe() const override;
  [[nodiscard]] std::string refuses_writes() const override;
  Result<std::vector<StoreFinding>> examine() override;
  Result<std::vector<std::string>> others() override;
  Result<void> live_as(const std::string& epoch) override;

  // Whether hints currently arrive through LISTEN.
  [[nodiscard]] bool hears() const;

 private:
  class Inside;
  explicit PostgresStore(std::unique_ptr<Inside> inside);
  const std::unique_ptr<Inside> inside_;
  Refusal refusal_;
};

}  // namespace syzygy::store
