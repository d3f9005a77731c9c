#include "store/redis.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <deque>
#include <limits>
#include <map>
#include <utility>

#include "base/hex.h"
#include "base/name.h"
#include "base/reasons.h"
#include "store/redis_scripts.h"
#include "store/redis_version.h"

namespace syzygy::store {
namespace {

// The version of the key layout, stored as a prefix of the epoch.
constexpr std::string_view kFormat = "1:";
constexpr std::size_t kEpochDigits = 32;
// Redis closes the connection on a command above 1 GiB. Stay well below that, so that one commit never blocks the
// server for long.
constexpr std::size_t kCommitBytesMax = 256UZ << 20;
// How often to probe a server that rejects writes.
constexpr Duration kLookAgain{500};
constexpr Duration kReviewSettingsEvery{5'000};

std::string sha1_of(std::string_view text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  EVP_Digest(text.data(), text.size(), digest.data(), &size, EVP_sha1(), nullptr);
  return in_hex(std::string(digest.begin(), digest.begin() + size));
}

bool is_hex(std::string_view text) { return text.find_first_not_of("0123456789abcdef") == std::string_view::npos; }

std::optional<std::uint64_t> number_of(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (text.empty() || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// The least key that sorts after all keys that start with `prefix`, in ZRANGEBYLEX syntax.
std::string lex_end(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return "+";
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return "(" + end;
}

// After startup, report authentication and configuration errors as an outage. Otherwise the daemon's clients would
// mistake them for a problem with their own credentials.
Error while_running(Error error) {
  switch (error.code) {
    case ErrorCode::kUnauthenticated:
    case ErrorCode::kPermissionDenied:
    case ErrorCode::kFailedPrecondition:
      error.code = ErrorCode::kUnavailable;
      break;
    default:
      break;
  }
  return error;
}

std::unexpected<Error> failed(Error error) { return std::unexpected(while_running(std::move(error))); }

// Parses a record's version and bytes. Nullopt if this store did not write them.
std::optional<Loaded> loaded_of(const redisReply& record) {
  auto version = redis_version_of(text_of(*record.element[0]));
  if (!version || !is_text(*record.element[1])) return std::nullopt;
  return Loaded{*std::move(version), std::string(text_of(*record.element[1]))};
}

// The value in a CONFIG GET reply; nullopt if the server did not return one.
std::optional<std::string> setting_of(const redisReply& reply) {
  if (reply.type != REDIS_REPLY_ARRAY || reply.elements != 2) return std::nullopt;
  return std::string(text_of(*reply.element[1]));
}

// The volatile-* policies evict only keys with a time to live, and ours have none.
bool evicts_our_keys(std::string_view policy) { return policy.starts_with("allkeys-"); }

std::string eviction_text(const std::string& where, std::string_view policy) {
  return fmt::format(
      "Redis at {} has maxmemory-policy {}, so it can evict active rounds when memory is low. Set "
      "maxmemory-policy noeviction, use another Redis, or accept the risk with ?allow-eviction=true.",
      where, ascii_excerpt(policy, 40));
}

std::vector<CommitResult> all_alike(std::size_t count, CommitOutcome outcome) {
  return std::vector<CommitResult>(count, CommitResult{outcome, {}});
}

}  // namespace

std::string redis_text_of(const Version& version) {
  return fmt::format("{}:{}:{}", version.epoch, version.counter, version.commit);
}

std::optional<Version> redis_version_of(std::string_view text) {
  const auto first = text.find(':');
  const auto second = text.rfind(':');
  if (first == std::string_view::npos || second == first) return std::nullopt;
  const auto counter = number_of(text.substr(first + 1, second - first - 1));
  if (!counter || first != kEpochDigits || !is_hex(text.substr(0, first)) || !is_hex(text.substr(second + 1)))
    return std::nullopt;
  return Version{std::string(text.substr(0, first)), *counter, std::string(text.substr(second + 1))};
}

// ---- opening ----

RedisStore::RedisStore(std::unique_ptr<RedisRoute> route) : route_(std::move(route)) {}

RedisStore::~RedisStore() = default;

Result<std::unique_ptr<RedisStore>> RedisStore::open(const RedisUrl& url) {
  auto route = SYZYGY_TRY(RedisRoute::make(url));
  std::unique_ptr<RedisStore> store(new RedisStore(std::move(route)));
  const std::string epoch_key = store->key_of("epoch");
  const std::vector<RedisCommand> commands = {{"GET", epoch_key}};
  auto epoch = SYZYGY_TRY(store->read(commands));
  store->findings_ = SYZYGY_TRY(store->check_server());
  SYZYGY_TRY(store->check_permissions());
  SYZYGY_TRY(store->learn_epoch(text_of(*epoch.front())));
  return store;
}

// Checks for settings that can lose acknowledged writes. Rejects a policy that evicts the store's keys.
Result<std::vector<StoreFinding>> RedisStore::check_server() {
  const RedisUrl& url = route_->url();
  const RedisServer server = route_->server();
  const std::string where = route_->where();
  if (!at_least(server.version, 6, 2)) {
    return failure(ErrorCode::kFailedPrecondition, "STORE_TOO_OLD",
                   fmt::format("Redis at {} is version {}; the store needs 6.2 or later.", where,
                               ascii_excerpt(server.version, 40)),
                   {{"server", where}, {"version", server.version}});
  }
  const std::vector<RedisCommand> commands = {
      {"CONFIG", "GET", "maxmemory-policy"}, {"CONFIG", "GET", "appendfsync"}, {"CONFIG", "GET", "appendonly"}};
  const auto replies = route_->ask(commands, true);
  if (!replies) return std::unexpected(replies.error().error);
  const std::string policy = setting_of(*(*replies)[0]).value_or(server.eviction_policy);
  const std::optional<std::string> sync = setting_of(*(*replies)[1]);
  const bool append_only = setting_of(*(*replies)[2]).value_or(server.append_only ? "yes" : "no") == "yes";

  std::vector<StoreFinding> found;
  const auto good = [&](std::string about, std::string text) {
    found.push_back({StoreFinding::Verdict::kGood, std::move(about), std::move(text)});
  };
  const auto warn = [&](std::string about, std::string text) {
    found.push_back({StoreFinding::Verdict::kWarning, std::move(about), std::move(text)});
  };
  good("version", fmt::format("Redis {}{}", ascii_excerpt(server.version, 40), server.cluster ? ", a cluster" : ""));
  if (evicts_our_keys(policy)) {
    if (!url.allow_eviction) {
      return failure(ErrorCode::kFailedPrecondition, "STORE_EVICTS", eviction_text(where, policy),
                     {{"server", where}, {"maxmemory-policy", policy}});
    }
    warn(
        "eviction",
        fmt::format("Redis at {} may evict active rounds (maxmemory-policy {}); allow-eviction=true accepts this risk.",
                    where, ascii_excerpt(policy, 40)));
  } else {
    good("eviction", fmt::format("maxmemory-policy {}: the store's keys are never evicted", ascii_excerpt(policy, 40)));
  }
  if (!append_only) {
    warn("durability", fmt::format("Redis at {} has no append-only file: writes since its last snapshot are lost when "
                                   "it stops. Use PostgreSQL as the store, or set appendonly yes and appendfsync "
                                   "always. Some hosted services, such as ElastiCache, do not offer those settings.",
                                   where));
  } else if (!sync) {
    warn("durability",
         fmt::format("Redis at {} does not report its appendfsync setting. Unless it is always, the last "
                     "second of writes may be lost if its machine fails. Check that the server has appendfsync always.",
                     where));
  } else if (*sync != "always") {
    warn("durability", fmt::format("Redis at {} has appendfsync {}: the last second of writes may be lost if its "
                                   "machine fails. Set appendfsync always.",
                                   where, ascii_excerpt(*sync, 20)));
  } else {
    good("durability", "appendonly yes, appendfsync always");
  }
  if (server.replicas > 0 || server.cluster || url.sentinel) {
    warn("replication",
         fmt::format("Redis at {} replicates asynchronously: a failover may lose the latest writes. The fence in the "
                     "target database still prevents a plan from being applied twice, but parties may have to join "
                     "their rounds again. {}",
                     where,
                     url.wait_replicas > 0 ? "wait-replicas reduces this risk."
                                           : "?wait-replicas=1 and min-replicas-to-write reduce this risk."));
  } else {
    good("replication", "none: the server's disk is the only copy");
  }
  return found;
}

std::vector<std::string> RedisStore::warnings() const {
  std::vector<std::string> texts;
  for (const StoreFinding& finding : findings_) {
    if (finding.verdict != StoreFinding::Verdict::kGood) texts.push_back(finding.text);
  }
  return texts;
}

std::string RedisStore::unsafe_setting() const {
  const std::lock_guard lock(settings_mutex_);
  return unsafe_setting_;
}

// Reads INFO, because hosted services often disable CONFIG.
void RedisStore::review_settings() {
  if (route_->url().allow_eviction) return;
  {
    const std::lock_guard lock(settings_mutex_);
    if (ServerClock::boot() < review_at_) return;
    review_at_ = ServerClock::boot() + kReviewSettingsEvery;
  }
  const std::vector<RedisCommand> commands = {{"INFO", "memory"}};
  const auto replies = route_->ask(commands, true);
  if (!replies || is_error(*replies->front())) return;
  const std::string policy = server_of_info(text_of(*replies->front())).eviction_policy;
  std::string text = evicts_our_keys(policy) ? eviction_text(route_->where(), policy) : "";
  const std::lock_guard lock(settings_mutex_);
  unsafe_setting_ = std::move(text);
}

Result<std::vector<StoreFinding>> RedisStore::examine() {
  auto found = check_server();
  if (!found) return failed(std::move(found.error()));
  const RedisUrl& url = route_->url();
  const std::string where = route_->where();
  const bool here = where.starts_with("127.") || where.starts_with("localhost:") || where.starts_with("[::1]");
  found->push_back(
      {url.tls || here ? StoreFinding::Verdict::kGood : StoreFinding::Verdict::kWarning, "encryption",
       url.tls ? "TLS"
               : (here ? "none, on this machine" : "none, and the server is not on this machine: use rediss://")});
  return found;
}

// Detects other daemons by their connection names.
Result<std::vector<std::string>> RedisStore::others() {
  const std::vector<RedisCommand> commands = {{"CLIENT", "LIST"}};
  auto replies = read(commands);
  if (!replies) return failed(std::move(replies.error()));
  std::map<std::string, std::string, std::less<>> hosts;  // by handle
  std::string_view rest = text_of(*replies->front());
  const std::string wanted = " name=" + route_->name_of_all() + "/";
  while (!rest.empty()) {
    const auto end = std::min(rest.find('\n'), rest.size());
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    const auto name = line.find(wanted);
    const auto address = line.find(" addr=");
    if (name == std::string_view::npos || address == std::string_view::npos) continue;
    const std::string_view handle = line.substr(name + wanted.size(), route_->handle().size());
    if (handle == route_->handle()) continue;
    const std::string_view from = line.substr(address + 6);
    hosts.emplace(handle, from.substr(0, from.substr(0, from.find(' ')).rfind(':')));
  }
  std::vector<std::string> others;
  others.reserve(hosts.size());
  for (const auto& [handle, host] : hosts) others.push_back("a syzygyd on " + host);
  return others;
}

Result<void> RedisStore::live_as(const std::string& epoch) {
  const std::string key = key_of("epoch");
  const std::string value = std::string(kFormat) + epoch;
  const std::vector<RedisCommand> commands = {{"SET", key, value}, {"GET", key}};
  auto replies = read(commands);
  if (!replies) return failed(std::move(replies.error()));
  return learn_epoch(text_of(*replies->back()));
}

// Runs every command of a commit on scratch keys, so that a missing permission is found now and not in the middle of a
// commit.
Result<void> RedisStore::check_permissions() {
  const std::vector<std::string> keys = {key_of("probe:counter"), key_of("probe:record"), key_of("probe:history"),
                                         key_of("probe:index")};
  const std::string channel = key_of("hints");
  const std::vector<std::string_view> arguments = {channel};
  auto reply = run(kRedisProbe, keys, arguments, true);
  if (!reply) return std::unexpected(std::move(reply.error().error));
  const redisReply& errors = **reply;
  if (is_error(errors)) return std::unexpected(redis_error(text_of(errors), route_->where()));
  if (errors.type == REDIS_REPLY_ARRAY && errors.elements > 0)
    return std::unexpected(redis_error(text_of(*errors.element[0]), route_->where()));
  return {};
}

// ---- keys and commands ----

// In a cluster, the hash tag in braces alone determines a key's node.
std::string RedisStore::key_of(std::string_view kind, std::string_view key) const {
  std::string name = "{" + route_->url().prefix + "}:";
  name += kind;
  if (!key.empty()) {
    name += ':';
    name += key;
  }
  return name;
}

Error RedisStore::foreign(std::string_view key) const {
  return Error{ErrorCode::kDataLoss,
               reasons::kStoreForeign,
               fmt::format("The data in Redis at {} for record '{}' was not written by this store. Restore it from a "
                           "backup, or choose another prefix with --store redis://HOST/?prefix=NAME.",
                           route_->where(), ascii_excerpt(key)),
               {{"key", ascii_excerpt(key)}},
               std::nullopt};
}

// Runs repeatable commands. Fails if any reply is an error.
Result<RedisStore::Replies> RedisStore::read(std::span<const RedisCommand> commands) {
  if (unconfirmed_) SYZYGY_TRY(confirm_replicas());
  auto replies = route_->ask(commands, true);
  if (!replies) return std::unexpected(replies.error().error);
  if (const redisReply* error = first_error(*replies))
    return std::unexpected(redis_error(text_of(*error), route_->where()));
  return *std::move(replies);
}

// Runs a script by its hash, and sends its text if the server has not cached it.
std::expected<RedisReply, RedisRoute::Failed> RedisStore::run(const char* script, std::span<const std::string> keys,
                                                              std::span<const std::string_view> arguments,
                                                              bool repeatable) {
  const std::string hash = sha1_of(script);
  const std::string count = std::to_string(keys.size());
  RedisCommand command = {"EVALSHA", hash, count};
  command.reserve(3 + keys.size() + arguments.size());
  command.insert(command.end(), keys.begin(), keys.end());
  command.insert(command.end(), arguments.begin(), arguments.end());
  for (int attempt = 0;; ++attempt) {
    auto replies = SYZYGY_TRY(route_->ask({&command, 1}, repeatable));
    if (attempt > 0 || !text_of(*replies.front()).starts_with("NOSCRIPT")) return std::move(replies.front());
    command[0] = "EVAL";
    command[1] = script;
  }
}

// ---- the epoch ----

std::string RedisStore::epoch() const {
  const std::lock_guard lock(epoch_mutex_);
  return epoch_;
}

// `value` is that of the epoch key; empty if the store is new or was flushed.
Result<void> RedisStore::learn_epoch(std::string_view value) {
  std::string text(value);
  if (text.empty()) {
    const std::string key = key_of("epoch");
    const std::string fresh = std::string(kFormat) + mint_epoch();
    const std::vector<RedisCommand> commands = {{"SET", key, fresh, "NX"}, {"GET", key}};
    auto replies = route_->ask(commands, true);
    if (!replies) return std::unexpected(replies.error().error);
    if (const redisReply* error = first_error(*replies))
      return std::unexpected(redis_error(text_of(*error), route_->where()));
    text = text_of(*replies->back());
  }
  const std::string_view digits = std::string_view(text).substr(std::min(text.size(), kFormat.size()));
  if (text.starts_with(kFormat) && digits.size() == kEpochDigits && is_hex(digits)) {
    const std::lock_guard lock(epoch_mutex_);
    epoch_ = digits;
    return {};
  }
  const auto colon = text.find(':');
  const auto format = number_of(std::string_view(text).substr(0, colon));
  if (colon == std::string::npos || !format) return std::unexpected(foreign("epoch"));
  return failure(ErrorCode::kDataLoss, "STORE_NEWER",
                 fmt::format("The store in Redis at {} has version {} and was written by a newer syzygyd; this one "
                             "supports version 1. Run the newer syzygyd.",
                             route_->where(), *format),
                 {{"version", std::to_string(*format)}});
}

// Returns the time in the server's reply.
Result<Instant> RedisStore::learn_time(const redisReply& seconds, const redisReply& micros, Duration sent) {
  const auto s = number_of(text_of(seconds));
  const auto us = number_of(text_of(micros));
  if (!s || !us) return std::unexpected(redis_error("unexpected reply to TIME", route_->where()));
  const Instant told{static_cast<std::int64_t>(*s * 1'000 + *us / 1'000)};
  clock_.learn(told, sent, ServerClock::boot());
  return told;
}

// Processes the replies to TIME and to GET of the epoch.
Result<Instant> RedisStore::learn(const redisReply& time, const redisReply& epoch, Duration sent) {
  if (time.type != REDIS_REPLY_ARRAY || time.elements != 2)
    return std::unexpected(redis_error("unexpected reply to TIME", route_->where()));
  auto told = learn_time(*time.element[0], *time.element[1], sent);
  if (auto learned = learn_epoch(text_of(epoch)); told && !learned) return std::unexpected(std::move(learned.error()));
  return told;
}

std::string RedisStore::lineage() const {
  const RedisServer server = route_->server();
  return server.run_id + "/" + server.replication_id;
}

std::string RedisStore::describe() const {
  const RedisUrl& url = route_->url();
  std::string text = fmt::format("redis{}{}://", url.tls ? "s" : "", url.sentinel ? "+sentinel" : "");
  for (std::size_t i = 0; i < url.hosts.size(); ++i) text += (i > 0 ? "," : "") + to_string(url.hosts[i]);
  text += "/" + (url.database == 0 ? std::string() : std::to_string(url.database));
  char sign = '?';
  if (url.sentinel) text += fmt::format("{}master={}", std::exchange(sign, '&'), ascii_excerpt(url.master, 100));
  if (url.prefix != RedisUrl().prefix) text += fmt::format("{}prefix={}", sign, url.prefix);
  return text;
}

// ---- reading ----

// Reads include the epoch, so the first read after a flush detects it.
Result<std::optional<Loaded>> RedisStore::load(const std::string& key) {
  auto records = SYZYGY_TRY(load_all({&key, 1}));
  return std::move(records.front());
}

Result<std::vector<std::optional<Loaded>>> RedisStore::load_all(std::span<const std::string> keys) {
  const std::string epoch_key = key_of("epoch");
  std::vector<RedisCommand> commands = {{"TIME"}, {"GET", epoch_key}};
  const std::size_t first = commands.size();
  std::vector<std::string> record_keys;
  record_keys.reserve(keys.size());  // the commands point into it
  for (const std::string& key : keys) {
    record_keys.push_back(key_of("record", key));
    commands.push_back({"HMGET", record_keys.back(), "version", "bytes"});
  }
  const Duration sent = ServerClock::boot();
  auto replies = read(commands);
  if (!replies) return failed(std::move(replies.error()));
  if (auto learned = learn(*(*replies)[0], *(*replies)[1], sent); !learned) return failed(std::move(learned.error()));
  std::vector<std::optional<Loaded>> records(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const redisReply& record = *(*replies)[first + i];
    if (record.type != REDIS_REPLY_ARRAY || record.elements != 2) return failed(foreign(keys[i]));
    if (!is_text(*record.element[0]) && !is_text(*record.element[1])) continue;
    records[i] = loaded_of(record);
    if (!records[i]) return failed(foreign(keys[i]));
  }
  return records;
}

Result<std::vector<Listed>> RedisStore::scan(std::string_view prefix, std::string_view after, std::size_t limit) {
  std::vector<Listed> page;
  // The index outlives an evicted record, and a short page would end the caller's list there.
  for (std::string from(after); page.size() < limit;) {
    const auto last = SYZYGY_TRY(scan_index(prefix, from, limit - page.size(), page));
    if (!last) break;
    from = *last;
  }
  return page;
}

// Reads up to `limit` keys of the index, and appends those whose records exist. Returns the last key that it has read;
// nullopt if the index has no more.
Result<std::optional<std::string>> RedisStore::scan_index(std::string_view prefix, std::string_view after,
                                                          std::size_t limit, std::vector<Listed>& page) {
  const std::string lowest = after < prefix ? "[" + std::string(prefix) : "(" + std::string(after);
  const std::string highest = lex_end(prefix);
  const std::string count = std::to_string(std::min(limit, std::size_t{1} << 30));
  const std::string_view from = after.empty() && prefix.empty() ? "-" : std::string_view(lowest);
  const std::string index = key_of("index");
  const std::string epoch = key_of("epoch");
  // Read the epoch last, to detect a flush between the commands.
  const std::vector<RedisCommand> which = {
      {"ZRANGEBYLEX", index, from, highest, "LIMIT", "0", count}, {"TIME"}, {"GET", epoch}};
  Duration sent = ServerClock::boot();
  auto found = read(which);
  if (!found) return failed(std::move(found.error()));
  const redisReply& keys = *found->front();
  if (keys.type != REDIS_REPLY_ARRAY) return failed(foreign("index"));
  if (auto learned = learn(*(*found)[1], *(*found)[2], sent); !learned) return failed(std::move(learned.error()));
  if (keys.elements == 0) return std::nullopt;

  std::vector<std::string> records;
  records.reserve(keys.elements);
  std::vector<RedisCommand> versions;
  versions.reserve(keys.elements + 2);
  for (std::size_t i = 0; i < keys.elements; ++i) {
    records.push_back(key_of("record", text_of(*keys.element[i])));
    versions.push_back({"HGET", records.back(), "version"});
  }
  versions.push_back({"TIME"});
  versions.push_back({"GET", epoch});
  sent = ServerClock::boot();
  auto read_versions = read(versions);
  if (!read_versions) return failed(std::move(read_versions.error()));
  auto learned = learn(*(*read_versions)[keys.elements], *read_versions->back(), sent);
  if (!learned) return failed(std::move(learned.error()));
  for (std::size_t i = 0; i < keys.elements; ++i) {
    const redisReply& reply = *(*read_versions)[i];
    if (!is_text(reply)) continue;  // evicted (allow-eviction=true)
    const std::string key(text_of(*keys.element[i]));
    auto version = redis_version_of(text_of(reply));
    if (!version) return failed(foreign(key));
    page.push_back({key, *std::move(version)});
  }
  if (keys.elements < limit) return std::nullopt;
  return std::string(text_of(*keys.element[keys.elements - 1]));
}

Result<std::vector<HistoryRow>> RedisStore::history(const std::string& key, std::uint64_t after, std::size_t limit) {
  std::vector<HistoryRow> rows;
  if (limit == 0 || after >= static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max())) return rows;
  const std::string history_key = key_of("history", key);
  const std::string first = fmt::format("{}-0", after + 1);
  const std::string count = std::to_string(std::min(limit, std::size_t{1} << 30));
  const std::vector<RedisCommand> commands = {{"XRANGE", history_key, first, "+", "COUNT", count}};
  auto replies = read(commands);
  if (!replies) return failed(std::move(replies.error()));
  const redisReply& entries = *replies->front();
  if (entries.type != REDIS_REPLY_ARRAY) return failed(foreign(key));
  rows.reserve(entries.elements);
  for (std::size_t i = 0; i < entries.elements; ++i) {
    const redisReply& entry = *entries.element[i];
    if (entry.type != REDIS_REPLY_ARRAY || entry.elements != 2 || entry.element[1]->type != REDIS_REPLY_ARRAY ||
        entry.element[1]->elements != 2)
      return failed(foreign(key));
    const std::string_view id = text_of(*entry.element[0]);
    const auto revision = number_of(id.substr(0, id.find('-')));
    if (!revision) return failed(foreign(key));
    rows.push_back({*revision, std::string(text_of(*entry.element[1]->element[1]))});
  }
  return rows;
}

Result<Instant> RedisStore::now() {
  recheck_writable();
  if (const auto known = clock_.now()) return *known;
  const std::string epoch_key = key_of("epoch");
  const std::vector<RedisCommand> commands = {{"TIME"}, {"GET", epoch_key}};
  const Duration sent = ServerClock::boot();
  auto replies = read(commands);
  if (!replies) return failed(std::move(replies.error()));
  auto told = learn(*(*replies)[0], *(*replies)[1], sent);
  if (!told) return failed(std::move(told.error()));
  return clock_.now().value_or(*told);
}

// ---- committing ----

// Confirms earlier commits: replicas that have a later write have those too.
Result<void> RedisStore::confirm_replicas() {
  const RedisUrl& url = route_->url();
  const std::string key = key_of("confirm");
  const std::string wanted = std::to_string(url.wait_replicas);
  const std::string timeout = std::to_string(url.timeout.count() / 2);
  const std::vector<RedisCommand> commands = {{"INCR", key}, {"WAIT", wanted, timeout}};
  auto replies = route_->ask(commands, true);
  if (!replies) return std::unexpected(replies.error().error);
  if (const redisReply* error = first_error(*replies))
    return std::unexpected(redis_error(text_of(*error), route_->where()));
  if (replies->back()->integer >= static_cast<long long>(url.wait_replicas)) {
    unconfirmed_ = false;
    return {};
  }
  return failure(ErrorCode::kUnavailable, reasons::kStoreTooFewReplicas,
                 fmt::format("Redis at {} has {} up-to-date replicas, but wait-replicas requires {}. Restore the "
                             "replicas, or lower wait-replicas.",
                             route_->where(), replies->back()->integer, url.wait_replicas));
}

Result<std::vector<CommitResult>> RedisStore::commit(std::span<const Change> changes) {
  auto results = send(changes);
  if (!results && takes_no_writes(results.error())) {
    const std::lock_guard lock(refusal_mutex_);
    refusal_ = results.error().message;
    look_at_ = ServerClock::boot() + kLookAgain;
  } else if (results &&
             std::ranges::find(*results, CommitOutcome::kCommitted, &CommitResult::outcome) != results->end()) {
    const std::lock_guard lock(refusal_mutex_);
    refusal_.clear();
  }
  return results;
}

// Probes with a write: reads do not show whether writes work again, so an idle daemon would never notice.
void RedisStore::recheck_writable() {
  {
    const std::lock_guard lock(refusal_mutex_);
    if (refusal_.empty() || ServerClock::boot() < look_at_) return;
    look_at_ = ServerClock::boot() + kLookAgain;
  }
  const auto written = check_permissions();
  if (!written && !takes_no_writes(written.error())) return;
  const std::lock_guard lock(refusal_mutex_);
  refusal_ = written ? std::string() : written.error().message;
}

std::string RedisStore::refuses_writes() const {
  const std::lock_guard lock(refusal_mutex_);
  return refusal_;
}

Result<std::vector<CommitResult>> RedisStore::send(std::span<const Change> changes) {
  SYZYGY_TRY(check_changes(changes));
  if (changes.empty()) return std::vector<CommitResult>();
  if (unconfirmed_) {
    if (auto confirmed = confirm_replicas(); !confirmed) return failed(std::move(confirmed.error()));
  }

  const std::string epoch = this->epoch();
  std::vector<std::string> keys = {key_of("epoch"), key_of("counter"), key_of("index")};
  std::deque<std::string> owned;  // the arguments that have no other owner
  std::vector<std::string_view> arguments;
  std::size_t bytes = 0;
  const auto add = [&](std::string argument) { arguments.emplace_back(owned.emplace_back(std::move(argument))); };
  add(std::string(kFormat) + epoch);
  add(key_of("hints"));
  arguments.emplace_back(route_->handle());
  add(std::to_string(changes.size()));
  std::vector<CommitResult> results(changes.size());
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const Change& change = changes[i];
    results[i].version = {epoch, 0, mint_commit()};
    keys.push_back(key_of("record", change.key));
    keys.push_back(key_of("history", change.key));
    arguments.emplace_back(change.key);
    add(change.expected ? redis_text_of(*change.expected) : std::string());
    arguments.emplace_back(results[i].version.commit);
    arguments.emplace_back(change.bytes);
    add(std::to_string(change.history_floor));
    arguments.emplace_back(change.hint ? "1" : "0");
    add(std::to_string(change.history.size()));
    bytes += change.bytes.size();
    for (const HistoryRow& row : change.history) {
      add(std::to_string(row.revision));
      arguments.emplace_back(row.bytes);
      bytes += row.bytes.size();
    }
  }
  if (bytes > kCommitBytesMax) {
    return failure(
        ErrorCode::kInvalidArgument, "STORE_CHANGE_INVALID",
        fmt::format("{} changes were not stored because their total size exceeds {} MiB. Commit fewer at a time.",
                    changes.size(), kCommitBytesMax >> 20));
  }

  const Duration sent = ServerClock::boot();
  auto reply = run(kRedisCommit, keys, arguments, false);
  if (!reply) {
    if (reply.error().sent) return all_alike(changes.size(), CommitOutcome::kUnknown);
    return failed(std::move(reply.error().error));
  }
  return read_commit_reply(**reply, sent, changes, std::move(results));
}

// `results` hold the versions that were sent.
Result<std::vector<CommitResult>> RedisStore::read_commit_reply(const redisReply& answer, Duration sent,
                                                                std::span<const Change> changes,
                                                                std::vector<CommitResult> results) {
  if (is_error(answer)) return failed(redis_error(text_of(answer), route_->where()));
  if (answer.type != REDIS_REPLY_ARRAY || answer.elements < 3 ||
      !learn_time(*answer.element[0], *answer.element[1], sent))
    return all_alike(changes.size(), CommitOutcome::kUnknown);
  const std::string_view verdict = text_of(*answer.element[2]);
  const std::span<redisReply* const> rest(answer.element + 3, answer.elements - 3);
  if (verdict == "epoch" && rest.size() == 1) {
    if (auto learned = learn_epoch(text_of(*rest[0])); !learned) return failed(std::move(learned.error()));
    return all_alike(changes.size(), CommitOutcome::kConflict);
  }
  if (verdict == "falls" && rest.size() == 2) {
    const auto at = static_cast<std::size_t>(rest[0]->integer - 1);
    const auto newest = number_of(text_of(*rest[1]));
    if (at >= changes.size() || !newest) return failed(foreign("history"));
    auto rises = check_history_rises(changes[at], *newest);
    if (rises) return failed(foreign(changes[at].key));
    return std::unexpected(std::move(rises.error()));
  }
  if (verdict == "denied" && rest.size() == 1) {
    Error error = redis_error(text_of(*rest[0]), route_->where());
    if (error.reason == reasons::kStoreReadOnly) route_->forget_master();
    return failed(std::move(error));
  }
  if (verdict != "done" || rest.size() != changes.size()) return all_alike(changes.size(), CommitOutcome::kUnknown);
  return read_outcomes(rest, std::move(results));
}

// One outcome for each change: its new counter, or the record that it conflicts with.
Result<std::vector<CommitResult>> RedisStore::read_outcomes(std::span<redisReply* const> outcomes,
                                                            std::vector<CommitResult> results) {
  bool any = false;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const auto counter = number_of(text_of(*outcomes[i]));
    results[i].outcome = counter ? CommitOutcome::kCommitted : CommitOutcome::kConflict;
    any = any || counter;
    if (counter) {
      results[i].version.counter = *counter;
      continue;
    }
    results[i].version = {};
    if (outcomes[i]->type == REDIS_REPLY_ARRAY && outcomes[i]->elements == 2) results[i].held = loaded_of(*outcomes[i]);
  }
  if (any && route_->url().wait_replicas > 0) {
    unconfirmed_ = true;
    if (!confirm_replicas()) return all_alike(results.size(), CommitOutcome::kUnknown);
  }
  return results;
}

// ---- hints ----

void RedisStore::watch(Hint hint) {
  const std::lock_guard lock(hints_mutex_);
  if (!hints_) {
    if (!hint) return;
    hints_ = std::make_unique<RedisHints>(*route_, key_of("hints"), route_->handle());
  }
  const bool wanted = static_cast<bool>(hint);
  hints_->set(std::move(hint));
  if (wanted) hints_->wait_until_heard(route_->deadline());
}

}  // namespace syzygy::store
