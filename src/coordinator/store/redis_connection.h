// redis_connection.h - one TCP or TLS connection to a Redis server, with pipelining.
//
// Every call returns by its deadline or shortly after; only the system's name resolver may take longer. After a failed
// call, discard the connection. The outcome of the commands is then unknown, unless Lost::sent is false. Threads: one
// at a time, except that any thread may call cancel().
#pragma once

#include <chrono>
#include <expected>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "store/redis_replies.h"
#include "store/redis_url.h"

namespace syzygy::store {

using RedisCommand = std::vector<std::string_view>;  // the viewed strings must outlive the call
using RedisDeadline = std::chrono::steady_clock::time_point;

// Certificates and keys, read from their files once, by make().
class RedisTls {
 public:
  // Returns null if the URL does not use TLS. Errors: kInvalidArgument STORE_TLS_INVALID for an unusable file.
  static Result<std::shared_ptr<RedisTls>> make(const RedisUrl& url);
  virtual ~RedisTls() = default;
};

class RedisConnection {
 public:
  struct Lost {
    bool sent = true;  // false: no byte of the commands left this process
    Error error;       // kUnavailable STORE_UNAVAILABLE, or STORE_TLS while connecting
  };

  RedisConnection(RedisEndpoint endpoint, std::shared_ptr<RedisTls> tls, std::string tls_name);
  ~RedisConnection();
  RedisConnection(const RedisConnection&) = delete;
  RedisConnection& operator=(const RedisConnection&) = delete;

  Result<void> connect(RedisDeadline deadline);

  // Sends all commands, then reads one reply for each, in order. An error reply is not a failure of the call.
  std::expected<std::vector<RedisReply>, Lost> ask(std::span<const RedisCommand> commands, RedisDeadline deadline);

  // Sends without reading, for a connection that is read with receive().
  std::expected<void, Lost> send(std::span<const RedisCommand> commands, RedisDeadline deadline);

  // Returns the next reply, or null at the deadline. This is the only timeout that leaves the connection usable.
  Result<RedisReply> receive(RedisDeadline deadline);

  // Makes the current call and all later calls fail immediately.
  void cancel();

  // Whether the connection is open and the server has neither closed it nor sent unsolicited data.
  [[nodiscard]] bool reusable() const;

  [[nodiscard]] const RedisEndpoint& endpoint() const;

 private:
  struct Stream;
  const std::unique_ptr<Stream> stream_;
};

}  // namespace syzygy::store
