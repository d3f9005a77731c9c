// redis_url.h - parses the URL in `--store redis://…`. Pure: it opens no connection or file.
//
//   redis://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...][/DATABASE][?OPTION=VALUE&...]
//   rediss://…                        the same over TLS
//   redis+sentinel://…?master=NAME    the hosts are sentinels; rediss+sentinel:// uses TLS
//
// Several hosts are tried in turn until one is the master or a cluster node. User, password and option values are
// percent-encoded. Errors: kInvalidArgument, reason STORE_ADDRESS_INVALID; no message contains a password.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace syzygy::store {

struct RedisEndpoint {
  std::string host;
  std::uint16_t port = 0;

  friend bool operator==(const RedisEndpoint&, const RedisEndpoint&) = default;
};

std::string to_string(const RedisEndpoint& endpoint);  // "cache.example:6379", "[::1]:6379"

struct RedisLogin {
  std::string user;           // empty: the default user
  std::string password;       // empty: none, or in the file
  std::string password_file;  // the password is its first line
};

struct RedisUrl {
  std::vector<RedisEndpoint> hosts;  // one or more
  bool sentinel = false;
  bool tls = false;
  std::string master;  // the master's name in Sentinel
  RedisLogin login;
  RedisLogin sentinel_login;
  unsigned database = 0;
  std::string prefix = "syzygy";  // the hash tag that starts every key: "{syzygy}:epoch"
  std::string ca_file;            // empty: use the system's trusted CAs
  std::string cert_file;
  std::string key_file;
  std::string tls_name;        // the name to verify in the certificate; empty: the host
  Duration timeout{3'000};     // for each call, including connecting
  unsigned wait_replicas = 0;  // acknowledge a commit only after this many replicas have it
  bool allow_eviction = false;
};

Result<RedisUrl> parse_redis_url(std::string_view url);

}  // namespace syzygy::store
