#include "store/redis_replies.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>

#include "base/name.h"
#include "base/reasons.h"

namespace syzygy::store {
namespace {

constexpr std::size_t kShownMax = 300;

struct Known {
  std::string_view begins;
  ErrorCode code;
  std::string_view reason;
  std::string_view says;  // after "Redis at HOST:PORT "
};

constexpr Known kKnown[] = {
    {"NOAUTH", ErrorCode::kUnauthenticated, "STORE_UNAUTHENTICATED",
     "requires a password. Put it in a file and use --store redis://USER@HOST/?password-file=FILE"},
    {"WRONGPASS", ErrorCode::kUnauthenticated, "STORE_UNAUTHENTICATED",
     "rejected the user name or password. Check the user in --store and the contents of its password-file"},
    {"NOPERM", ErrorCode::kPermissionDenied, reasons::kStorePermission,
     "denied a permission that the store needs. Run the ACL SETUSER command in docs/operating/redis.md"},
    {"LOADING", ErrorCode::kUnavailable, "STORE_LOADING", "is still loading its data from disk. Wait for it to finish"},
    {"READONLY", ErrorCode::kUnavailable, reasons::kStoreReadOnly,
     "is a replica and is read-only. Point --store at the master, or use redis+sentinel:// to find it"},
    {"OOM", ErrorCode::kResourceExhausted, "STORE_FULL",
     "is out of memory (maxmemory). Raise maxmemory, or remove other data from it"},
    {"MISCONF", ErrorCode::kResourceExhausted, "STORE_CANNOT_PERSIST",
     "rejects writes because it cannot write to its disk. Check its log and free up disk space; writes then resume "
     "automatically"},
    {"NOREPLICAS", ErrorCode::kUnavailable, reasons::kStoreTooFewReplicas,
     "has fewer replicas than min-replicas-to-write requires. Restore the replicas"},
    {"CLUSTERDOWN", ErrorCode::kUnavailable, reasons::kStoreUnavailable,
     "belongs to a cluster that is down. Check CLUSTER INFO on its nodes"},
    {"TRYAGAIN", ErrorCode::kUnavailable, reasons::kStoreUnavailable,
     "is moving the store's hash slot to another node. Wait for the move to finish"},
    {"MASTERDOWN", ErrorCode::kUnavailable, reasons::kStoreUnavailable,
     "has lost its connection to the master. Check that the master is running"},
    {"BUSY", ErrorCode::kUnavailable, reasons::kStoreUnavailable,
     "is busy running a script. If the script has not written anything, SCRIPT KILL or FUNCTION KILL stops it"},
    {"ERR max number of clients reached", ErrorCode::kUnavailable, reasons::kStoreUnavailable,
     "has too many connections. Raise maxclients, or close unused connections (see CLIENT LIST)"},
    {"DENIED", ErrorCode::kPermissionDenied, reasons::kStorePermission,
     "is in protected mode and rejects remote connections without a password. Set a password for its user"},
    {"MOVED", ErrorCode::kUnavailable, reasons::kStoreUnavailable,
     "redirects to an unreachable node, or in a loop. Check CLUSTER SLOTS on its nodes"},
    {"ASK", ErrorCode::kUnavailable, reasons::kStoreUnavailable,
     "redirects to an unreachable node, or in a loop. Check CLUSTER SLOTS on its nodes"},
    {"WRONGTYPE", ErrorCode::kDataLoss, reasons::kStoreForeign,
     "has other data under the store's keys. Choose another prefix with --store redis://HOST/?prefix=NAME"},
};

// Redis before 7 prefixes the error of a command in a script with "@user_script:1: ", "@user_script: 1: " or both.
// Later versions append the location instead.
std::string_view without_script(std::string_view text) {
  constexpr std::string_view kScript = "@user_script:";
  if (const auto at = text.rfind(kScript); at != std::string_view::npos) {
    const auto colon = text.find(": ", at + kScript.size());
    if (colon != std::string_view::npos) text.remove_prefix(colon + 2);
  }
  if (text.starts_with('-')) text.remove_prefix(1);
  return text;
}

const Known* known(std::string_view text) {
  const auto* found = std::ranges::find_if(kKnown, [&](const Known& one) {
    return text.starts_with(one.begins) && (text.size() == one.begins.size() || text[one.begins.size()] == ' ');
  });
  return found == std::end(kKnown) ? nullptr : found;
}

Error made(const Known& known, const std::string& where, std::string_view text) {
  const std::string said = text.empty() ? "" : fmt::format(" (server reply: {})", ascii_excerpt(text, kShownMax));
  return Error{known.code,
               std::string(known.reason),
               fmt::format("Redis at {} {}{}.", where, known.says, said),
               {{"server", where}},
               std::nullopt};
}

}  // namespace

const redisReply* first_error(std::span<const RedisReply> replies) {
  const auto found = std::ranges::find_if(replies, [](const RedisReply& reply) { return is_error(*reply); });
  return found == replies.end() ? nullptr : found->get();
}

bool is_farewell(const redisReply& reply) {
  return is_error(reply) &&
         (text_of(reply).starts_with("DENIED") || text_of(reply).starts_with("ERR max number of clients"));
}

Error redis_error(std::string_view text, const std::string& where) {
  text = without_script(text);
  // An ACL failure inside a script has no error code of its own.
  for (const std::string_view may_not :
       {"The user executing the script can't", "ACL failure in script"}) {  // since 7.2
    if (text.contains(may_not)) return made(*known("NOPERM"), where, text);
  }
  if (const Known* one = known(text)) {
    const bool tells_more = one->begins == "NOPERM" || one->begins == "MISCONF" || one->begins == "WRONGTYPE";
    return made(*one, where, tells_more ? text : std::string_view());
  }
  return Error{ErrorCode::kFailedPrecondition,
               "STORE_UNSUPPORTED",
               fmt::format("Redis at {} rejected a command that the store needs (server reply: {}). The store needs "
                           "Redis 6.2 or later with scripting enabled.",
                           where, ascii_excerpt(text, kShownMax)),
               {{"server", where}},
               std::nullopt};
}

Error redis_login_error(std::string_view text, const std::string& where) {
  if (text.contains("without any password configured")) {
    constexpr Known kNone{
        "", ErrorCode::kUnauthenticated, "STORE_UNAUTHENTICATED",
        "has no password for its default user. Remove the password from --store, or set one on the server"};
    return made(kNone, where, {});
  }
  const Known* one = known(text);
  if (one == nullptr) one = known("WRONGPASS");
  return made(*one, where, {});
}

std::optional<RedisRedirect> redirect_of(const redisReply& reply, const RedisEndpoint& asked) {
  if (!is_error(reply)) return std::nullopt;
  std::string_view text = text_of(reply);
  RedisRedirect redirect;
  redirect.ask = text.starts_with("ASK ");
  if (!redirect.ask && !text.starts_with("MOVED ")) return std::nullopt;
  const auto space = text.rfind(' ');  // "MOVED 3999 127.0.0.1:6381"; an empty host means the same host
  const std::string_view address = text.substr(space + 1);
  const auto colon = address.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string_view port = address.substr(colon + 1);
  const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), redirect.to.port);
  if (error != std::errc() || end != port.data() + port.size() || redirect.to.port == 0) return std::nullopt;
  redirect.to.host = address.substr(0, colon);
  if (redirect.to.host.empty() || redirect.to.host == "?") redirect.to.host = asked.host;
  return redirect;
}

RedisServer server_of_info(std::string_view info) {
  RedisServer server;
  while (!info.empty()) {
    const auto end = info.find("\r\n");
    const std::string_view line = info.substr(0, end);
    info = end == std::string_view::npos ? std::string_view() : info.substr(end + 2);
    const auto colon = line.find(':');
    if (colon == std::string_view::npos) continue;
    const std::string_view name = line.substr(0, colon);
    const std::string_view value = line.substr(colon + 1);
    if (name == "redis_version") server.version = value;
    if (name == "run_id") server.run_id = value;
    if (name == "master_replid") server.replication_id = value;
    if (name == "maxmemory_policy") server.eviction_policy = value;
    if (name == "role") server.master = value == "master";
    if (name == "cluster_enabled") server.cluster = value == "1";
    if (name == "loading") server.loading = value == "1";
    if (name == "aof_enabled") server.append_only = value == "1";
    if (name == "connected_slaves") std::from_chars(value.data(), value.data() + value.size(), server.replicas);
  }
  return server;
}

bool at_least(std::string_view version, unsigned major, unsigned minor) {
  unsigned has_major = 0;
  unsigned has_minor = 0;
  const char* const end = version.data() + version.size();
  const auto [dot, error] = std::from_chars(version.data(), end, has_major);
  if (error != std::errc()) return false;
  if (dot != end && *dot == '.') std::from_chars(dot + 1, end, has_minor);
  return has_major > major || (has_major == major && has_minor >= minor);
}

}  // namespace syzygy::store
