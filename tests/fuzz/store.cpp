// Addresses of stores, and what a Redis server answers.
#include <algorithm>
#include <array>
#include <memory>

#include "address/postgres.h"
#include "base/name.h"
#include "store/open.h"
#include "store/redis_replies.h"
#include "store/redis_url.h"
#include "store/redis_version.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

constexpr std::string_view kSecret = "hunter2hunter2";

struct FreeReader {
  void operator()(redisReader* reader) const { redisReaderFree(reader); }
};

void look_at(const redisReply& reply, int depth) {
  const store::RedisEndpoint asked{"127.0.0.1", 6379};
  if (const auto redirect = store::redirect_of(reply, asked)) {
    require(redirect->to.port != 0 && !redirect->to.host.empty(), "a redirection leads somewhere",
            store::text_of(reply));
  }
  if (store::is_error(reply)) {
    require_well_said(store::redis_error(store::text_of(reply), "cache:6379"));
    const Error login = store::redis_login_error(store::text_of(reply), "cache:6379");
    require_well_said(login);
  }
  if (store::is_text(reply)) {
    (void)store::server_of_info(store::text_of(reply));
    (void)store::at_least(store::text_of(reply), 6, 2);
    if (const auto version = store::redis_version_of(store::text_of(reply))) {
      require(store::redis_text_of(*version) == store::text_of(reply), "a version is written as it was read",
              store::text_of(reply));
    }
  }
  if (reply.type != REDIS_REPLY_ARRAY || depth > 16) return;
  for (std::size_t i = 0; i < reply.elements; ++i) look_at(*reply.element[i], depth + 1);
}

}  // namespace

SYZYGY_FUZZ_TARGET(store_address) {
  const auto checked = store::check_store(input);
  if (!checked) require_well_said(checked.error());
  (void)store::directory_of_store(input);
  (void)address::without_passwords(input);
}

// A password, put where addresses have theirs, is never shown. The first byte chooses the place.
SYZYGY_FUZZ_TARGET(store_secret) {
  static constexpr std::array<std::string_view, 5> kKinds = {"redis://", "rediss://", "redis+sentinel://",
                                                             "postgresql://", "postgres://"};
  if (input.contains(kSecret)) return;  // elsewhere, such as in the host, it is no password
  Choices choices(input);
  const std::string_view kind = kKinds[choices.byte() % kKinds.size()];
  const auto cut = choices.rest().find('\n');
  const std::string before(choices.rest().substr(0, cut));
  const std::string after(cut == std::string_view::npos ? "" : choices.rest().substr(cut + 1));
  // USER:...SECRET...@HOST..., and as the value of a parameter.
  for (const std::string& address :
       {std::string(kind) + "u:" + before + std::string(kSecret) + "@" + after,
        std::string(kind) + "h/0?" + before + "&password=" + std::string(kSecret) + after}) {
    const auto checked = store::check_store(address);
    if (checked) continue;
    require_well_said(checked.error());
    require(!checked.error().message.contains(kSecret), "no error holds a password", checked.error().message);
  }
}

// A password as people paste it, with anything in it: no piece of it is shown, whatever else the address is taken for.
SYZYGY_FUZZ_TARGET(database_secret) {
  constexpr std::array<std::string_view, 3> kPieces = {"hunter2hunter2", "dragon8dragon8", "monkey9monkey9"};
  if (std::ranges::any_of(kPieces, [&](std::string_view piece) { return input.contains(piece); })) return;
  const auto cut = std::min(input.find('\n'), input.size());
  const std::string password = std::string(kPieces[0]) + std::string(input.substr(0, cut)) + std::string(kPieces[1]) +
                               std::string(input.substr(std::min(cut + 1, input.size()))) + std::string(kPieces[2]);
  const std::string url = "postgresql://u:" + password + "@host:5432/shop";
  const auto shows = [&](std::string_view text) {
    return std::ranges::any_of(kPieces, [&](std::string_view piece) { return text.contains(piece); });
  };
  require(!shows(address::redacted(url)), "an address is shown without its password", url);
  const auto read = address::read_postgres(url, {.flag = "--database", .reason = "DATABASE_URL_INVALID"});
  if (!read) {
    require_well_said(read.error());
    return require(!shows(read.error().message), "no error holds a piece of a password", read.error().message);
  }
  require(!shows(read->host + " " + read->port + " " + read->user + " " + read->database),
          "no piece of a password is taken for a place", url);
}

SYZYGY_FUZZ_TARGET(redis_url) {
  const auto url = store::parse_redis_url(input);
  if (!url) return require_well_said(url.error());
  require(!url->hosts.empty(), "a store has a host", input);
  for (const store::RedisEndpoint& host : url->hosts) {
    require(!host.host.empty() && host.port != 0, "a host has a name and a port", input);
    require(!to_string(host).empty(), "a host can be named");
  }
  require(url->timeout.count() > 0, "a timeout is one", input);
  require(url->sentinel == !url->master.empty(), "sentinels, and only they, are asked for a master", input);
}

SYZYGY_FUZZ_TARGET(redis_reply) {
  const std::unique_ptr<redisReader, FreeReader> reader(redisReaderCreate());
  if (redisReaderFeed(reader.get(), input.data(), input.size()) != REDIS_OK) return;
  for (void* reply = nullptr; redisReaderGetReply(reader.get(), &reply) == REDIS_OK && reply != nullptr;
       reply = nullptr) {
    const store::RedisReply owned(static_cast<redisReply*>(reply));
    look_at(*owned, 0);
  }
  (void)store::server_of_info(input);
}

}  // namespace syzygy::fuzz
