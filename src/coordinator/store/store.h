// store.h - versioned key-value storage: the interface of every backend, checked by the contract tests in tests/store.
//
// A store holds records (a key, a version and bytes). Each record has history rows, which are appended in the same
// atomic commit. The bytes are opaque; the store knows nothing about rounds.
//
// Threads: all functions may be called concurrently from any thread. Each blocks until it has a result or the backend's
// timeout expires. The watch callback runs on a store thread and must not block or call the store.
//
// Errors (an unknown commit outcome is a CommitOutcome, not an error):
//   kUnavailable        unreachable for now; nothing was changed
//   kDataLoss           corrupt, or written by a newer version
//   kResourceExhausted  full or read-only
//   kInvalidArgument    invalid change; see check_changes()
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"

namespace syzygy::store {

// Compare all fields: after a restore a counter can repeat, but a whole version cannot.
struct Version {
  std::string epoch;          // random id, generated when the store is created: 32 hexadecimal digits
  std::uint64_t counter = 0;  // increases with every commit to the store; may have gaps
  std::string commit;         // random id of the commit: 16 hexadecimal digits

  friend bool operator==(const Version&, const Version&) = default;
};

struct Loaded {
  Version version;
  std::string bytes;
};

// One row of a record's history. (key, revision) is unique; a key's revisions start at 1 and increase.
struct HistoryRow {
  std::uint64_t revision = 0;
  std::string bytes;

  friend bool operator==(const HistoryRow&, const HistoryRow&) = default;
};

inline constexpr std::size_t kKeyBytesMax = 600;
inline constexpr std::size_t kValueBytesMax = 16UZ << 20;  // of a record, and of a row of history
// The largest value of a database integer column. Larger query arguments are clamped to it.
inline constexpr std::uint64_t kColumnMax = std::numeric_limits<std::int64_t>::max();

// The least key that sorts after every key that starts with `prefix`.
[[nodiscard]] std::string prefix_end(std::string_view prefix);

// Members have initialisers so that designated initialisers may omit them.
// NOLINTBEGIN(readability-redundant-member-init)
struct Change {
  std::string key;                       // 1 to kKeyBytesMax bytes, any bytes
  std::optional<Version> expected = {};  // nullopt: the record must not exist yet
  std::string bytes = {};
  std::vector<HistoryRow> history = {};  // appended together with the record, or not at all
  std::uint64_t history_floor = 0;       // in the same commit, rows of the key with a lower revision are dropped
  // Whether to notify the store's other users. False for changes that no watcher waits for, such as a lease renewal. A
  // backend may notify anyway, which only costs time.
  bool hint = true;
};
// NOLINTEND(readability-redundant-member-init)

enum class CommitOutcome : std::uint8_t {
  kCommitted,  // durable: survives SIGKILL of all processes and a power failure
  kConflict,   // the record's version is not `expected`; nothing of this change happened
  kUnknown,    // the connection was lost during the commit; load the record to find out
};

struct CommitResult {
  CommitOutcome outcome = CommitOutcome::kUnknown;
  Version version;  // for kCommitted: the record's new version
  // For kConflict: the record as found, which saves a load. Nullopt if it is absent or the backend did not return it.
  std::optional<Loaded> held = {};  // NOLINT(readability-redundant-member-init): so that a list may leave it out
};

struct Listed {
  std::string key;
  Version version;
};

// Reports that `key` may have changed. Hints can be repeated, delayed or lost, so the caller must also poll.
using Hint = std::function<void(const std::string& key, const Version& version)>;

// One result of `syzygyd store check`.
struct StoreFinding {
  enum class Verdict : std::uint8_t { kGood, kWarning, kBad };
  Verdict verdict = Verdict::kGood;
  std::string about;  // one or two words: "durability"
  std::string text;   // the finding and, unless it is good, what to do
};

class Store {
 public:
  virtual ~Store() = default;

  virtual Result<std::optional<Loaded>> load(const std::string& key) = 0;

  // One result per key, in order. A backend on another server needs only one round trip.
  virtual Result<std::vector<std::optional<Loaded>>> load_all(std::span<const std::string> keys);

  // Up to `limit` records whose key starts with `prefix` and sorts (bytewise) after `after`, in key order. A short page
  // is the last one.
  virtual Result<std::vector<Listed>> scan(std::string_view prefix, std::string_view after, std::size_t limit) = 0;

  // Up to `limit` rows of `key` with a revision above `after`, in order.
  virtual Result<std::vector<HistoryRow>> history(const std::string& key, std::uint64_t after, std::size_t limit) = 0;

  // Returns one result per change, in order. Changes are independent: a conflict in one does not undo another. A
  // backend may make them durable together (group commit). Keys must be distinct. On an error, no change was applied.
  virtual Result<std::vector<CommitResult>> commit(std::span<const Change> changes) = 0;

  // Sets the callback for hints about commits by *other* users of the store; an empty one clears it. After this
  // returns, the previous callback is not running and is never called again.
  virtual void watch(Hint hint) = 0;

  // Whether other processes may commit while this one has the store open. If not, there are no hints and no need to
  // poll.
  [[nodiscard]] virtual bool shared() const { return true; }

  // The store's clock, which decides lease expiry. It may jump; the caller keeps time monotonic within a record.
  virtual Result<Instant> now() = 0;

  // The current epoch, which every later commit has as its Version::epoch.
  [[nodiscard]] virtual std::string epoch() const = 0;

  // Identifies the server process and its replication history. A new value means a restart or failover, so acknowledged
  // commits may (but need not) be missing. Empty if the backend does not report it.
  [[nodiscard]] virtual std::string lineage() const { return {}; }

  // Why a commit would fail now (read-only or full; see refusal.h), according to the latest response. Empty if no
  // reason is known. Reads still succeed. Calling now() keeps the value current.
  [[nodiscard]] virtual std::string refuses_writes() const { return {}; }

  // Warnings for the operator, a sentence or two each, logged when the daemon starts.
  [[nodiscard]] virtual std::vector<std::string> warnings() const { return {}; }

  // A setting of the server that open() would now reject, and what to do; empty if there is none. Does not block.
  [[nodiscard]] virtual std::string unsafe_setting() const { return {}; }
  // Updates unsafe_setting(). Call it regularly; the backend limits how often it asks the server.
  virtual void review_settings() {}

  // For logs and the status page, without secrets: "sqlite:/var/lib/syzygy".
  [[nodiscard]] virtual std::string describe() const = 0;

  // The backend-specific part of `syzygyd store check`: versions, privileges, settings, replication. May take seconds.
  virtual Result<std::vector<StoreFinding>> examine() { return std::vector<StoreFinding>{}; }

  // Describes the other processes that have the store open, as far as the backend can detect them. Empty if the store
  // is not shared.
  virtual Result<std::vector<std::string>> others() { return std::vector<std::string>{}; }

  // Sets the epoch. A moved store keeps its identity this way, and a retired store that is put back into use gets a new
  // one. REQUIRES: no other process has the store open.
  virtual Result<void> live_as(const std::string& epoch);
};

// Whether a commit error means that the store serves reads but rejects all writes, including lease renewals.
bool takes_no_writes(const Error& error);

// The validation that every backend runs first. Rejects an empty, overlong or duplicate key, an oversized value, and
// history revisions that do not increase or fit in 63 bits. Errors: kInvalidArgument, reason STORE_CHANGE_INVALID.
Result<void> check_changes(std::span<const Change> changes);

// Returns the same error if the change's history does not start above `last`, the highest revision of its record so
// far.
Result<void> check_history_rises(const Change& change, std::uint64_t last);

// Fresh random ids for Version: 32 and 16 lower-case hexadecimal digits.
std::string mint_epoch();
std::string mint_commit();

// The local clock (CLOCK_REALTIME), which embedded stores use for now().
Instant system_now();

}  // namespace syzygy::store
