// redis_route.h - routes commands to the server that currently holds the store: directly, through Sentinel, or by
// following cluster redirections. Keeps a small pool of connections.
//
// All keys share one hash tag, so the store is on one server at a time. The route learns that endpoint from MOVED or
// the sentinels, and forgets it when it fails. Threads: any, concurrently. Every call returns within the URL's timeout.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "store/redis_connection.h"
#include "store/store.h"

namespace syzygy::store {

class RedisRoute {
 public:
  // Checks the files that the URL names (passwords, certificates); each new connection reads them again. Errors:
  // kInvalidArgument STORE_TLS_INVALID or STORE_PASSWORD_FILE.
  static Result<std::unique_ptr<RedisRoute>> make(RedisUrl url);

  using Failed = RedisConnection::Lost;  // if `sent`, the server may have run some of the commands
  // Returns one reply per command, from one server in one round trip. Set `repeatable` if the commands are idempotent:
  // they are then retried after a broken connection.
  std::expected<std::vector<RedisReply>, Failed> ask(std::span<const RedisCommand> commands, bool repeatable);

  // Opens a dedicated, authenticated connection to the server that holds the store, or to another node of its cluster.
  Result<std::unique_ptr<RedisConnection>> connect(RedisDeadline deadline);

  // Queries the sentinels, if any. If the master has changed, drops the connections to the old one and returns false.
  bool still_there();

  // Call when the presumed master reports that it is a replica.
  void forget_master();

  // The server's INFO at the last connection. A new run_id or replication_id means a restart or another server.
  [[nodiscard]] RedisServer server() const;
  [[nodiscard]] std::string where() const;  // the current endpoint, or the URL's first host
  [[nodiscard]] const RedisUrl& url() const { return url_; }
  // A random id for this user of the store. Its connections are named NAME_OF_ALL/HANDLE.
  [[nodiscard]] const std::string& handle() const { return handle_; }
  [[nodiscard]] std::string name_of_all() const { return "syzygyd/" + url_.prefix; }
  [[nodiscard]] RedisDeadline deadline() const { return std::chrono::steady_clock::now() + url_.timeout; }

 private:
  using Connected = Result<std::unique_ptr<RedisConnection>>;

  RedisRoute(RedisUrl url, std::shared_ptr<RedisTls> tls) : url_(std::move(url)), tls_(std::move(tls)) {}

  Connected take(RedisDeadline deadline);
  void put_back(std::unique_ptr<RedisConnection> connection);
  void forget(const RedisEndpoint& endpoint);
  void moved(const RedisEndpoint& to);
  Connected find(RedisDeadline deadline);
  Connected find_by_sentinel(RedisDeadline deadline);
  Result<RedisEndpoint> master_by(const RedisEndpoint& sentinel, RedisDeadline deadline);
  Connected greet(const RedisEndpoint& endpoint, RedisDeadline deadline);
  Result<std::unique_ptr<RedisConnection>> open(const RedisEndpoint& endpoint, RedisDeadline deadline);
  std::expected<std::vector<RedisReply>, Failed> ask_once_there(const RedisEndpoint& there,
                                                                std::span<const RedisCommand> commands,
                                                                RedisDeadline deadline);
  void learn_nodes(const redisReply& slots, const RedisEndpoint& asked);

  const RedisUrl url_;
  const std::shared_ptr<RedisTls> tls_;  // used if the URL names no certificate file
  const std::string handle_ = mint_commit();

  mutable std::mutex mutex_;  // guards what follows; never held while the network is used
  std::condition_variable returned_;
  std::optional<RedisEndpoint> place_;  // the server that holds the store
  std::vector<RedisEndpoint> nodes_;    // known cluster nodes
  std::vector<std::unique_ptr<RedisConnection>> idle_;
  std::size_t taken_ = 0;
  RedisServer server_;
};

// Whether the reply calls for another server: this one is a replica, or has lost its master.
bool is_elsewhere(const redisReply& reply);

}  // namespace syzygy::store
