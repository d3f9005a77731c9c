#include "store/open.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/name.h"
#include "base/reasons.h"
#include "base/text.h"
#include "store/memory.h"
#include "store/postgres.h"
#include "store/redis.h"
#include "store/sqlite.h"

namespace syzygy::store {
namespace {

std::unexpected<Error> bad(std::string message) {
  return failure(ErrorCode::kInvalidArgument, reasons::kStoreAddressInvalid, std::move(message));
}

struct Kind {
  std::string_view begins;  // address prefix
  std::string_view form;    // as shown in help and errors; empty for an alias of the previous row
  Result<void> (*check)(std::string_view address);
  Result<std::unique_ptr<Store>> (*open)(std::string_view address);
  bool in_directory = false;  // the rest of the address is a local directory
};

Result<void> check_sqlite(std::string_view address) {
  if (address == "sqlite:") return bad("--store sqlite: requires a directory; use sqlite:/DIR.");
  if (const auto question = address.find('?'); address.find('=', question) != std::string_view::npos)
    return bad("--store sqlite: takes a directory and no parameters; remove the \"?\" and everything after it.");
  return {};
}

Result<void> check_memory(std::string_view address) {
  if (address != "memory:") return bad("--store memory: takes no location; remove the text after the colon.");
  return {};
}

Result<std::unique_ptr<Store>> open_sqlite(std::string_view address) {
  return SqliteStore::open(address.substr(address.find(':') + 1));
}

Result<void> check_redis(std::string_view address) {
  SYZYGY_TRY(parse_redis_url(address));
  return {};
}

Result<std::unique_ptr<Store>> open_redis(std::string_view address) {
  auto url = SYZYGY_TRY(parse_redis_url(address));
  return RedisStore::open(url);
}

Result<std::unique_ptr<Store>> open_memory(std::string_view) { return std::make_unique<MemoryStore>(); }

Result<void> check_postgres(std::string_view address) { return PostgresStore::check(address); }

Result<std::unique_ptr<Store>> open_postgres(std::string_view address) { return PostgresStore::open(address); }

constexpr std::array kKinds = {
    Kind{"sqlite:", "sqlite:/DIR", check_sqlite, open_sqlite, true},
    Kind{"postgresql://", "postgresql://HOST/DATABASE", check_postgres, open_postgres},
    Kind{"postgres://", "", check_postgres, open_postgres},
    Kind{"redis://", "redis://HOST", check_redis, open_redis},
    Kind{"rediss://", "", check_redis, open_redis},
    Kind{"redis+sentinel://", "redis+sentinel://HOSTS/?master=NAME", check_redis, open_redis},
    Kind{"rediss+sentinel://", "", check_redis, open_redis},
    Kind{"memory:", "memory:", check_memory, open_memory},
};

// REQUIRES: trimmed.
const Kind* kind_of(std::string_view address) {
  const auto* found = std::ranges::find_if(kKinds, [&](const Kind& kind) { return address.starts_with(kind.begins); });
  return found == kKinds.end() ? nullptr : found;
}

}  // namespace

Result<void> check_store(std::string_view address) {
  address = trim(address);
  const Kind* kind = kind_of(address);
  // Print only the scheme of an unknown address: a password could be anywhere in the rest.
  if (kind == nullptr) {
    const auto colon = address.find(':');
    const std::string_view said = address.substr(0, colon == std::string_view::npos ? 0 : colon + 1);
    return bad(fmt::format("--store {} is not supported; use {}.",
                           said.empty() ? "without a scheme" : ascii_excerpt(said, 40), kinds_of_store()));
  }
  return kind->check(address);
}

Result<std::unique_ptr<Store>> open_store(std::string_view address) {
  SYZYGY_TRY(check_store(address));
  address = trim(address);
  return kind_of(address)->open(address);
}

std::string directory_of_store(std::string_view address) {
  address = trim(address);
  const Kind* kind = kind_of(address);
  if (kind == nullptr || !kind->in_directory) return {};
  return std::string(address.substr(kind->begins.size()));
}

std::string kinds_of_store() {
  std::string text;
  for (std::size_t i = 0; i < kKinds.size(); ++i) {
    if (kKinds[i].form.empty()) continue;
    if (i > 0) text += i + 1 == kKinds.size() ? " or " : ", ";
    text += kKinds[i].form;
  }
  return text;
}

}  // namespace syzygy::store
