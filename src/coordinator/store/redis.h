// redis.h - a store in Redis 6.2 or later (standalone, Sentinel or Cluster), shared by several daemons.
//
// All keys of a store share one hash tag, "{syzygy}", so they are on a single node even in a cluster. A commit of
// several records is therefore one atomic script, a scan reads one index, one clock decides all leases, and the store
// can only be rolled back as a whole, with its epoch. A failover may lose acknowledged writes: the fence in the target
// database then preserves safety, and lineage() warns the engine.
//
// Time is the server's, and every response carries it: see server_clock.h. A commit whose connection breaks or times
// out is kUnknown. If the epoch has changed (FLUSHALL), every change of the commit is a conflict, and the caller
// reloads. Every call returns within the URL's timeout.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <vector>

#include "store/redis_hints.h"
#include "store/redis_route.h"
#include "store/server_clock.h"
#include "store/store.h"

namespace syzygy::store {

class RedisStore final : public Store {
 public:
  // Finds the server, checks its configuration, and creates the store if necessary. Errors, in addition to those of
  // redis_replies.h and RedisRoute::make:
  //   kFailedPrecondition STORE_EVICTS (maxmemory-policy), STORE_TOO_OLD (before Redis 6.2), STORE_TLS
  //   kDataLoss STORE_NEWER, STORE_FOREIGN (the keys belong to another program)
  static Result<std::unique_ptr<RedisStore>> open(const RedisUrl& url);

  ~RedisStore() override;
  RedisStore(const RedisStore&) = delete;
  RedisStore& operator=(const RedisStore&) = delete;

  Result<std::optional<Loaded>> load(const std::string& key) override;
  Result<std::vector<std::optional<Loaded>>> load_all(std::span<const std::string> keys) override;
  Result<std::vector<Listed>> scan(std::string_view prefix, std::string_view after, std::size_t limit) override;
  Result<std::vector<HistoryRow>> history(const std::string& key, std::uint64_t after, std::size_t limit) override;
  Result<std::vector<CommitResult>> commit(std::span<const Change> changes) override;
  void watch(Hint hint) override;
  Result<Instant> now() override;
  [[nodiscard]] std::string epoch() const override;
  [[nodiscard]] std::string refuses_writes() const override;
  [[nodiscard]] std::string describe() const override;
  [[nodiscard]] std::vector<std::string> warnings() const override;
  [[nodiscard]] std::string unsafe_setting() const override;
  void review_settings() override;
  [[nodiscard]] std::string lineage() const override;
  Result<std::vector<StoreFinding>> examine() override;
  Result<std::vector<std::string>> others() override;
  Result<void> live_as(const std::string& epoch) override;

 private:
  using Replies = std::vector<RedisReply>;

  explicit RedisStore(std::unique_ptr<RedisRoute> route);

  Result<std::vector<StoreFinding>> check_server();
  Result<void> check_permissions();
  Result<Replies> read(std::span<const RedisCommand> commands);
  Result<std::optional<std::string>> scan_index(std::string_view prefix, std::string_view after, std::size_t limit,
                                                std::vector<Listed>& page);
  Result<void> learn_epoch(std::string_view value);
  Result<Instant> learn_time(const redisReply& seconds, const redisReply& micros, Duration sent);
  Result<Instant> learn(const redisReply& time, const redisReply& epoch, Duration sent);
  std::expected<RedisReply, RedisRoute::Failed> run(const char* script, std::span<const std::string> keys,
                                                    std::span<const std::string_view> arguments, bool repeatable);
  Result<void> confirm_replicas();
  Result<std::vector<CommitResult>> send(std::span<const Change> changes);
  Result<std::vector<CommitResult>> read_commit_reply(const redisReply& answer, Duration sent,
                                                      std::span<const Change> changes,
                                                      std::vector<CommitResult> results);
  Result<std::vector<CommitResult>> read_outcomes(std::span<redisReply* const> outcomes,
                                                  std::vector<CommitResult> results);
  void recheck_writable();
  [[nodiscard]] std::string key_of(std::string_view kind, std::string_view key = {}) const;
  Error foreign(std::string_view key) const;

  const std::unique_ptr<RedisRoute> route_;
  std::vector<StoreFinding> findings_;  // from open()

  ServerClock clock_;
  mutable std::mutex epoch_mutex_;
  std::string epoch_;
  std::atomic<bool> unconfirmed_ = false;  // a commit is not yet known to be on wait_replicas replicas

  mutable std::mutex refusal_mutex_;  // guards what follows
  std::string refusal_;               // the error of the last write, if it was rejected
  Duration look_at_{0};               // when to probe again, in ServerClock::boot() time

  mutable std::mutex settings_mutex_;  // guards what follows
  std::string unsafe_setting_;
  Duration review_at_{0};  // in ServerClock::boot() time

  std::mutex hints_mutex_;
  std::unique_ptr<RedisHints> hints_;  // created by the first watch()
};

}  // namespace syzygy::store
