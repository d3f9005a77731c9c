// transactions.h - the Connection half of the PostgreSQL driver: session settings, the queue of deferred statements,
// and commits.
//
// Behind a pooler every setting is made inside a transaction, because a session setting would affect other clients.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "db/driver.h"
#include "db/postgres/counting.h"
#include "db/postgres/message.h"
#include "db/postgres/read_ahead.h"
#include "db/postgres/session.h"
#include "db/postgres/watch.h"

namespace syzygy::db {

class PostgresTransactions : public Driver {
 public:
  PostgresTransactions(PostgresAddress address, TargetOptions options)
      : address_(std::move(address)), options_(std::move(options)) {}

  [[nodiscard]] std::string describe() const final { return address_.place; }
  Result<void> connect() final;
  void disconnect() final;
  [[nodiscard]] bool connected() const final { return session_ != nullptr; }
  [[nodiscard]] Duration latency() const final { return connected() ? session_->latency() : Duration{0}; }

  Sql<Rows> query(std::string_view sql, const std::vector<std::string>& params = {}) final;
  Sql<std::vector<Rows>> query_all(const std::vector<Query>& queries) final;
  Sql<void> write(const Query& query) final { return defer(with_literals(query), {}); }
  Sql<void> write_foreign(const ForeignWrite& change, const RunOptions& options) final;
  Sql<void> require(const Query& condition) final;

  Sql<void> begin_read() final;
  Sql<void> read_ahead(FollowUps& follow_ups, const std::function<Sql<void>()>& body) final;
  Sql<void> end_read(bool durable) final;
  Sql<void> begin_write(const std::vector<Submitted>& prelude = {}) final;
  Sql<void> commit() final;
  Sql<void> commit_unflushed(const RunOptions& options) final;
  Sql<void> flush(const RunOptions& options, const std::optional<Query>& proof) final;
  void rollback() final;
  [[nodiscard]] bool in_transaction() const final;

  Sql<void> submit(const Submitted& statement, const RunOptions& options) final;
  Sql<void> send() final;
  Sql<void> open_step() final;
  Sql<void> close_step(bool with_triggers) final;
  Sql<void> reset_session() final;
  Sql<void> run(std::string_view statement, const RunOptions& options) final;
  Sql<void> prepare_outside(Duration lock_timeout) final;

  Counting* counting() final { return &counting_; }

  // ---- for the rest of the driver
  // Deferred. With `options`, the message that carries it may take long.
  Sql<void> defer(std::string_view statement, const Origin& origin, const RunOptions* options = nullptr);
  // Deferred. The failure of a reading is ignored if the transaction has ended before it.
  void defer_readings(const std::vector<std::string>& readings);
  // As PostgresSession::pipeline(), followed by such readings. REQUIRES: no transaction, before and after `work`.
  Sql<void> run_pipeline(std::vector<std::string> work, const std::vector<std::string>& readings,
                         const RunOptions& options);
  // As in PostgresSession, also for later sessions.
  void withhold_messages();
  // Several statements at once, after the queue.
  Sql<void> script(const std::string& statements);
  [[nodiscard]] bool pooled() const { return connected() && pooled_; }
  [[nodiscard]] bool is_standby();
  // Whether the address sets it.
  [[nodiscard]] bool asks_for(std::string_view setting) const;
  // Whether the server can poll for a closed client connection during a statement.
  [[nodiscard]] bool checks_clients();

 protected:
  struct Backend {
    std::string pid;
    std::string started;  // tells it from a later one with the same pid
  };

  // Sent with the first message of each session, to save round trips. The last may be refused.
  [[nodiscard]] virtual std::vector<Query> first_queries() const = 0;
  // The rows of those that succeeded.
  virtual void on_connected(std::vector<Rows> answers) = 0;

  const PostgresAddress address_;
  TargetOptions options_;
  std::unique_ptr<PostgresSession> session_;
  std::optional<StepLock> held_;
  std::optional<Backend> lost_backend_;
  std::vector<std::pair<std::string, std::string>> presented_;  // the settings that the DDL guard reads
  PostgresCounting counting_{*this};

 private:
  struct Timeout {
    std::string name;
    std::string value;  // an SQL expression
  };

  [[nodiscard]] std::vector<Timeout> timeouts_within_lease() const;
  [[nodiscard]] std::string settings(std::string_view local) const;
  [[nodiscard]] std::string release_timeouts(std::string_view local) const;
  [[nodiscard]] std::vector<std::string> write_settings(std::string_view set, Duration lock_timeout);
  [[nodiscard]] bool may_check_clients() const;
  Sql<std::vector<Rows>> send_queries(const std::vector<Query>& queries);
  Sql<void> read_through(ReadAhead& read, const std::function<Sql<void>()>& body);
  Sql<void> transmit(Replies& replies, std::optional<Duration> abandon_after = std::nullopt);
  void attribute(SqlError& error, const PostgresMessage& message, const Replies& replies);
  Sql<void> watched(const RunOptions& options, std::optional<Duration> abandon_after,
                    const std::function<Sql<void>(const LongWait&)>& call);
  Sql<void> commit_synchronously(const RunOptions& options);
  template <class Call>
  auto on_session(Call call) -> decltype(call());

  bool pooled_ = false;
  bool withholds_messages_ = false;
  Backend backend_;
  std::vector<Timeout> timeouts_;
  PostgresMessage queue_;
  std::optional<RunOptions> queue_options_;  // set if the queue may take long
  std::uint32_t watch_key_ = 0;              // behind a pooler: see PostgresWatch::Subject
  std::optional<PostgresWatch> watch_;
  std::optional<bool> checks_clients_;
  ReadAhead* read_ = nullptr;  // set while the body of read_ahead() runs
};

}  // namespace syzygy::db
