#include "store/store.h"

#include <fmt/format.h>
#include <sys/random.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <limits>

#include "base/hex.h"
#include "base/name.h"
#include "base/reasons.h"

namespace syzygy::store {
namespace {

std::unexpected<Error> refuse(const Change& change, const std::string& what) {
  return failure(ErrorCode::kInvalidArgument, "STORE_CHANGE_INVALID",
                 "The change to record '" + ascii_excerpt(change.key) + "' was not stored: " + what +
                     ". This is a bug; report it with the daemon's version and log.",
                 {{"key", ascii_excerpt(change.key)}});
}

template <std::size_t kBytes>
std::string random_hex() {
  std::array<char, kBytes> bytes{};
  // getrandom() returns up to 256 bytes in full or fails. Continuing without randomness is unsafe.
  while (getrandom(bytes.data(), bytes.size(), 0) != static_cast<ssize_t>(bytes.size())) {
    if (errno != EINTR) std::abort();
  }
  return in_hex({bytes.data(), bytes.size()});
}

}  // namespace

std::string prefix_end(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return std::string(kKeyBytesMax + 1, '\xff');
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

bool takes_no_writes(const Error& error) {
  return error.code == ErrorCode::kResourceExhausted || error.reason == reasons::kStoreReadOnly ||
         error.reason == reasons::kStoreTooFewReplicas || error.reason == reasons::kStorePermission;
}

Result<void> check_changes(std::span<const Change> changes) {
  constexpr auto kRevisionMax = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  std::vector<std::string_view> keys;
  keys.reserve(changes.size());
  for (const Change& change : changes) {
    if (change.key.empty()) return refuse(change, "its key is empty");
    if (change.key.size() > kKeyBytesMax)
      return refuse(change, "its key has more than " + std::to_string(kKeyBytesMax) + " bytes");
    if (change.bytes.size() > kValueBytesMax)
      return refuse(change, "it has more than " + std::to_string(kValueBytesMax) + " bytes");
    const HistoryRow* before = nullptr;
    for (const HistoryRow& row : change.history) {
      if (row.bytes.size() > kValueBytesMax)
        return refuse(change, "a history row has more than " + std::to_string(kValueBytesMax) + " bytes");
      if (row.revision > kRevisionMax) return refuse(change, "a history revision does not fit in 63 bits");
      if (before != nullptr && row.revision <= before->revision)
        return refuse(change, "revision " + std::to_string(row.revision) + " of its history comes after revision " +
                                  std::to_string(before->revision));
      before = &row;
    }
    if (change.history_floor > kRevisionMax) return refuse(change, "its history floor does not fit in 63 bits");
    keys.push_back(change.key);
  }
  std::ranges::sort(keys);
  const auto twice = std::ranges::adjacent_find(keys);
  if (twice == keys.end()) return {};
  return refuse(*std::ranges::find(changes, *twice, &Change::key), "the key appears twice in one commit");
}

Result<std::vector<std::optional<Loaded>>> Store::load_all(std::span<const std::string> keys) {
  std::vector<std::optional<Loaded>> records;
  records.reserve(keys.size());
  for (const std::string& key : keys) {
    auto loaded = SYZYGY_TRY(load(key));
    records.push_back(std::move(loaded));
  }
  return records;
}

Result<void> Store::live_as(const std::string&) {
  return failure(ErrorCode::kFailedPrecondition, "STORE_NOT_MOVED",
                 fmt::format("The store {} cannot be moved: it exists only in the memory of its process.", describe()));
}

Result<void> check_history_rises(const Change& change, std::uint64_t last) {
  if (change.history.empty() || change.history.front().revision > last) return {};
  return refuse(change, "revision " + std::to_string(change.history.front().revision) +
                            " is not above the newest revision in its history, " + std::to_string(last));
}

std::string mint_epoch() { return random_hex<16>(); }
std::string mint_commit() { return random_hex<8>(); }

Instant system_now() {
  return {std::chrono::duration_cast<Duration>(std::chrono::system_clock::now().time_since_epoch()).count()};
}

}  // namespace syzygy::store
