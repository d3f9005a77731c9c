// redis_replies.h - Redis replies: ownership, conversion of error replies to Errors, and parsing of INFO. Pure.
#pragma once

#include <hiredis/hiredis.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "store/redis_url.h"

namespace syzygy::store {

struct FreeRedisReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using RedisReply = std::unique_ptr<redisReply, FreeRedisReply>;

inline bool is_error(const redisReply& reply) { return reply.type == REDIS_REPLY_ERROR; }
inline bool is_text(const redisReply& reply) {
  return reply.type == REDIS_REPLY_STRING || reply.type == REDIS_REPLY_STATUS;
}
// The text of a string, status or error reply; otherwise empty.
inline std::string_view text_of(const redisReply& reply) {
  return is_text(reply) || is_error(reply) ? std::string_view(reply.str, reply.len) : std::string_view();
}

// Converts an error reply to an Error with advice. `where` is "HOST:PORT". An unrecognised reply becomes
// kFailedPrecondition STORE_UNSUPPORTED. The message may quote `text`, so never pass the reply to a command that
// contained a secret.
Error redis_error(std::string_view text, const std::string& where);

// Whether this is an error that the server sends unprompted before it disconnects: too many clients, or protected mode.
bool is_farewell(const redisReply& reply);

// Converts an error reply to AUTH. The message never quotes `text`.
Error redis_login_error(std::string_view text, const std::string& where);

// A MOVED or ASK redirection.
struct RedisRedirect {
  RedisEndpoint to;
  bool ask = false;  // ASK applies to one request; MOVED is permanent
};
std::optional<RedisRedirect> redirect_of(const redisReply& reply, const RedisEndpoint& asked);

// The first error reply in a pipeline, or null.
const redisReply* first_error(std::span<const RedisReply> replies);

// The fields of INFO that the store uses.
struct RedisServer {
  std::string version;
  std::string run_id;
  std::string replication_id;
  std::string eviction_policy;
  bool master = true;
  bool cluster = false;
  bool loading = false;
  bool append_only = false;
  unsigned replicas = 0;
};
RedisServer server_of_info(std::string_view info);

// "6.2.14" is at least 6.2.
bool at_least(std::string_view version, unsigned major, unsigned minor);

}  // namespace syzygy::store
