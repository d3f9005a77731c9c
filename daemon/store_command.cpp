#include "daemon/store_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "address/address.h"
#include "base/join.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "base/reasons.h"
#include "base/shell.h"
#include "daemon/config.h"
#include "daemon/run.h"
#include "engine/store_format.h"
#include "round/round.h"
#include "store/open.h"

namespace syzygy::daemon {
namespace {

using Steady = std::chrono::steady_clock;
using Verdict = store::StoreFinding::Verdict;

// Keys private to this file; targets and barriers have other prefixes.
constexpr std::string_view kOwnPrefix = "store/";
constexpr const char* kProbeKey = "store/probe";
constexpr const char* kOriginKey = "store/origin";        // in a store that was filled from another
constexpr const char* kSuccessorKey = "store/successor";  // in a store that was moved elsewhere

constexpr int kProbes = 20;
constexpr Duration kHintMax{3'000};
constexpr Duration kGoneMax{2'000};  // from the end of a process until its server has noticed, on a slow machine
constexpr Duration kUsersPollInterval{50};
constexpr Duration kClockFar{5'000};
constexpr std::size_t kPage = 500;
constexpr std::size_t kChunkBytes = 4UZ << 20;

int exit_code_for(const Error& error) {
  if (error.code == ErrorCode::kDataLoss) return kExitData;
  if (error.reason == reasons::kStoreAddressInvalid || error.reason == reasons::kStorePathInvalid) return kExitUsage;
  return error.reason == reasons::kStoreInUse ? kExitBusy : kExitUnavailable;
}

int failed(const Error& error) {
  fmt::print(stderr, "syzygyd: {}\n", error.message);
  return exit_code_for(error);
}

// ---- Marks ----

// What is written under kOriginKey and kSuccessorKey: "STATE EPOCH PLACE", or nothing.
struct Mark {
  std::string state;
  std::string epoch;
  std::string place;
};

std::optional<Mark> mark_of(const std::string& bytes) {
  const auto first = bytes.find(' ');
  const auto second = bytes.find(' ', first == std::string::npos ? first : first + 1);
  if (second == std::string::npos) return std::nullopt;
  return Mark{bytes.substr(0, first), bytes.substr(first + 1, second - first - 1), bytes.substr(second + 1)};
}

Result<std::optional<Mark>> mark_at(store::Store& store, const char* key) {
  const auto loaded = SYZYGY_TRY(store.load(key));
  if (!loaded) return std::nullopt;
  return mark_of(loaded->bytes);
}

// Overwrites the record. Only this file writes these keys.
Result<void> put(store::Store& store, const std::string& key, const std::string& bytes, bool hint = false) {
  constexpr int kTries = 5;
  for (int i = 0; i < kTries; ++i) {
    const auto loaded = SYZYGY_TRY(store.load(key));
    if (loaded && loaded->bytes == bytes) return {};
    std::vector<store::Change> changes(1);
    changes[0].key = key;
    if (loaded) changes[0].expected = loaded->version;
    changes[0].bytes = bytes;
    changes[0].hint = hint;
    const auto done = SYZYGY_TRY(store.commit(changes));
    if (done.front().outcome == store::CommitOutcome::kCommitted) return {};
  }
  return failure(
      ErrorCode::kUnavailable, "STORE_BUSY",
      fmt::format("Cannot write to {}: another process keeps changing the same record. Stop it and rerun this command.",
                  store.describe()));
}

Result<void> put_mark(store::Store& store, const char* key, const Mark& mark) {
  return put(store, key, fmt::format("{} {} {}", mark.state, mark.epoch, mark.place));
}

// ---- store check ----

std::string milliseconds(Steady::duration took) {
  return fmt::format("{:.1f} ms", std::chrono::duration<double, std::milli>(took).count());
}

Result<store::StoreFinding> check_clock(store::Store& store) {
  const Instant before = store::system_now();
  const auto store_time = store.now();
  const Instant after = store::system_now();
  if (!store_time) return std::unexpected(store_time.error());
  const Duration half = (after - before) / 2;
  const Duration ahead = *store_time - (before + half);
  const Duration far = ahead < Duration{0} ? -ahead : ahead;
  if (far <= half + Duration{2}) return store::StoreFinding{Verdict::kGood, "clock", "agrees with this machine's"};
  const std::string text =
      fmt::format("{} ms {} this machine's", far.count(), ahead < Duration{0} ? "behind" : "ahead of");
  if (far < kClockFar) return store::StoreFinding{Verdict::kGood, "clock", text};
  return store::StoreFinding{
      Verdict::kWarning, "clock",
      text + ". Leases use the store's clock and are unaffected; synchronise both with NTP so that log times match"};
}

// Writes a test record and reads it back.
Result<store::StoreFinding> check_round_trip(store::Store& store) {
  std::vector<Steady::duration> commits;
  std::vector<Steady::duration> loads;
  for (int i = 0; i < kProbes; ++i) {
    const auto began = Steady::now();
    const std::string bytes = store::mint_commit();
    const auto loaded = SYZYGY_TRY(store.load(kProbeKey));
    const auto read = Steady::now();
    std::vector<store::Change> changes(1);
    changes[0].key = kProbeKey;
    if (loaded) changes[0].expected = loaded->version;
    changes[0].bytes = bytes;
    const auto done = SYZYGY_TRY(store.commit(changes));
    const auto written = Steady::now();
    if (done.front().outcome == store::CommitOutcome::kConflict) continue;  // another check runs
    const auto again = SYZYGY_TRY(store.load(kProbeKey));
    const bool kept = again && again->bytes == bytes && again->version == done.front().version;
    if (done.front().outcome == store::CommitOutcome::kCommitted && !kept && i + 1 == kProbes) {
      return store::StoreFinding{
          Verdict::kBad, "round trip",
          "a read did not return the committed value. A proxy or replica may be serving stale data, or "
          "another check is running; try again"};
    }
    loads.push_back(read - began);
    commits.push_back(written - read);
  }
  if (commits.empty())
    return store::StoreFinding{Verdict::kWarning, "round trip",
                               "another check is writing the same test record; try again"};
  std::ranges::sort(commits);
  std::ranges::sort(loads);
  return store::StoreFinding{
      Verdict::kGood, "round trip",
      fmt::format("commit {}, load {} (median of {}; slowest commit {})", milliseconds(commits[commits.size() / 2]),
                  milliseconds(loads[loads.size() / 2]), commits.size(), milliseconds(commits.back()))};
}

// Measures whether, and how quickly, another connection is notified of a commit.
Result<std::optional<store::StoreFinding>> check_hints(store::Store& store, const std::string& url) {
  if (!store.shared()) return std::nullopt;
  auto second = SYZYGY_TRY(store::open_store(url));
  std::mutex mutex;
  std::condition_variable notified;
  std::optional<Steady::time_point> notified_at;
  second->watch([&](const std::string& key, const store::Version&) {
    const std::lock_guard lock(mutex);
    if (key == kProbeKey && !notified_at) notified_at = Steady::now();
    notified.notify_all();
  });
  SYZYGY_TRY(store.load(kProbeKey));
  {
    const std::lock_guard lock(mutex);
    notified_at.reset();
  }
  const auto sent = Steady::now();
  SYZYGY_TRY(put(store, kProbeKey, store::mint_commit(), true));
  std::unique_lock lock(mutex);
  notified.wait_for(lock, kHintMax, [&] { return notified_at.has_value(); });
  std::optional<store::StoreFinding> found;
  if (notified_at) {
    found = store::StoreFinding{
        Verdict::kGood, "hints",
        fmt::format("other daemons are notified {} after a commit starts", milliseconds(*notified_at - sent))};
  } else {
    found =
        store::StoreFinding{Verdict::kWarning, "hints",
                            "no change notification within 3 s, so daemons fall back to polling (--poll, default 2 s). "
                            "Check for a connection pooler or a missing privilege to subscribe"};
  }
  lock.unlock();
  second->watch({});
  return found;
}

Result<std::vector<store::StoreFinding>> findings_of(store::Store& store, const std::string& url) {
  auto others = SYZYGY_TRY(store.others());
  auto found = SYZYGY_TRY(store.examine());
  for (const auto& check : {check_clock(store), check_round_trip(store)}) {
    if (!check) return std::unexpected(check.error());
    found.push_back(*check);
  }
  auto hints = SYZYGY_TRY(check_hints(store, url));
  if (hints) {
    std::erase_if(found,
                  [](const store::StoreFinding& f) { return f.about == "hints" && f.verdict == Verdict::kGood; });
    if (std::ranges::none_of(found, [](const store::StoreFinding& f) { return f.about == "hints"; }))
      found.push_back(*hints);
  }
  std::string names;
  for (const std::string& other : others) names += (names.empty() ? ": " : ", ") + other;
  if (store.shared()) {
    found.push_back({Verdict::kGood, "users", fmt::format("{} connected{}", others.size(), names)});
  }
  if (auto moved = refuse_if_moved(store); !moved) found.push_back({Verdict::kBad, "moved", moved.error().message});
  return found;
}

std::string_view word_of(Verdict verdict) {
  return verdict == Verdict::kGood ? "good" : verdict == Verdict::kWarning ? "warning" : "bad";
}

int check(const StoreCommand& command) {
  boost::json::object answer;
  const auto done = [&](int code) {
    if (command.json) fmt::print("{}\n", boost::json::serialize(answer));
    return code;
  };
  const auto broken = [&](const Error& error) {
    answer["verdict"] = "bad";
    answer["error"] = {{"reason", error.reason}, {"message", error.message}};
    if (!command.json) fmt::print(stderr, "syzygyd: {}\n", error.message);
    return done(exit_code_for(error));
  };
  auto store = store::open_store(command.store);
  if (!store) return broken(store.error());
  answer["store"] = (*store)->describe();
  answer["epoch"] = (*store)->epoch();
  if (!command.json) fmt::print("{}\n", (*store)->describe());
  const auto found = findings_of(**store, command.store);
  if (!found) return broken(found.error());

  Verdict worst = Verdict::kGood;
  boost::json::array listed;
  for (const store::StoreFinding& finding : *found) {
    worst = std::max(worst, finding.verdict);
    listed.push_back({{"verdict", word_of(finding.verdict)}, {"about", finding.about}, {"text", finding.text}});
    if (!command.json) fmt::print("{:8} {:13} {}\n", word_of(finding.verdict), finding.about, finding.text);
  }
  answer["findings"] = std::move(listed);
  answer["verdict"] = word_of(worst);
  return done(worst == Verdict::kBad ? kExitFound : 0);
}

// ---- store migrate ----

// Retries briefly, because the store's server may still list a daemon that has just stopped.
Result<void> require_unused(store::Store& store) {
  const Steady::time_point until = Steady::now() + kGoneMax;
  Result<std::vector<std::string>> others = store.others();
  while (others && !others->empty() && Steady::now() < until) {
    std::this_thread::sleep_for(kUsersPollInterval);
    others = store.others();
  }
  if (!others) return std::unexpected(others.error());
  if (others->empty()) return {};
  const std::string names = join_text(*others, ", ");
  return failure(ErrorCode::kFailedPrecondition, reasons::kStoreInUse,
                 fmt::format("{} is in use: {}. Stop every syzygyd that uses it, in every region, and rerun this "
                             "command. Waiting pipelines will keep waiting.",
                             store.describe(), names));
}

// Calls `each` for every record of `store` except the marks.
template <class Each>
Result<std::size_t> for_each(store::Store& store, Each each) {
  std::size_t count = 0;
  std::string after;
  for (;;) {
    const auto page = SYZYGY_TRY(store.scan("", after, kPage));
    for (const store::Listed& listed : page) {
      after = listed.key;
      if (listed.key.starts_with(kOwnPrefix)) continue;
      ++count;
      if (Result<void> ok = each(listed.key); !ok) return std::unexpected(ok.error());
    }
    if (page.size() < kPage) return count;
  }
}

// The history of one record, row by row.
class Rows {
 public:
  Rows(store::Store& store, const std::string& key) : store_(store), key_(key) {}
  // Returns nullptr at the end. The row is valid until the next call.
  Result<const store::HistoryRow*> next() {
    if (at_ == page_.size()) {
      if (ended_) return nullptr;
      page_ = SYZYGY_TRY(store_.history(key_, after_, kPage));
      at_ = 0;
      ended_ = page_.size() < kPage;
      if (page_.empty()) return nullptr;
      after_ = page_.back().revision;
    }
    return &page_[at_++];
  }

 private:
  store::Store& store_;
  const std::string& key_;
  std::vector<store::HistoryRow> page_;
  std::size_t at_ = 0;
  std::uint64_t after_ = 0;
  bool ended_ = false;
};

struct Copied {
  std::size_t rows = 0;     // of history, of all records
  std::size_t written = 0;  // records that were not there yet as they are
};

// Copies one record with its history. Rows from an interrupted run are compared and kept.
class RecordCopy {
 public:
  RecordCopy(store::Store& from, store::Store& to, const std::string& key, Copied& copied)
      : to_(to), key_(key), theirs_(from, key), ours_(to, key), from_(from), copied_(copied) {}

  Result<void> run() {
    const auto source = SYZYGY_TRY(from_.load(key_));
    if (!source) return {};
    const auto there = SYZYGY_TRY(to_.load(key_));
    if (there) expected_ = there->version;
    change_.bytes = source->bytes;
    const bool same_bytes = there && there->bytes == change_.bytes;
    bool wrote = false;
    for (;;) {
      const auto row = SYZYGY_TRY(theirs_.next());
      if (row == nullptr) break;
      ++copied_.rows;
      const auto known = SYZYGY_TRY(find(row->revision));
      if (known != nullptr) {
        if (known->bytes != row->bytes) return differs();
        continue;
      }
      bytes_ += row->bytes.size();
      change_.history.push_back(*row);
      if (bytes_ < kChunkBytes && change_.history.size() < kPage) continue;
      SYZYGY_TRY(flush());
      wrote = true;
    }
    if (!change_.history.empty() || (!same_bytes && !wrote)) {
      SYZYGY_TRY(flush());
      wrote = true;
    }
    copied_.written += wrote ? 1 : 0;
    return {};
  }

 private:
  [[nodiscard]] std::unexpected<Error> differs() const {
    return failure(ErrorCode::kDataLoss, "STORE_DIFFERS",
                   fmt::format("Cannot resume the copy: {} has data for '{}' that differs from the source. Specify an "
                               "empty store with --to.",
                               to_.describe(), ascii_excerpt(key_)));
  }

  // Returns the destination's row for `revision`, skipping rows that the source has since dropped.
  Result<const store::HistoryRow*> find(std::uint64_t revision) {
    for (;;) {
      if (ours_done_) return nullptr;
      if (held_ == nullptr) {
        held_ = SYZYGY_TRY(ours_.next());
        ours_done_ = held_ == nullptr;
        continue;
      }
      if (held_->revision > revision) return std::unexpected(differs().error());
      const store::HistoryRow* found = std::exchange(held_, nullptr);
      if (found->revision == revision) return found;
    }
  }

  Result<void> flush() {
    change_.key = key_;
    change_.expected = expected_;
    change_.hint = false;
    const auto done = SYZYGY_TRY(to_.commit({&change_, 1}));
    if (done.front().outcome != store::CommitOutcome::kCommitted) {
      return failure(ErrorCode::kUnavailable, "STORE_BUSY",
                     fmt::format("{} did not confirm that '{}' is stored. Rerun the command to resume.", to_.describe(),
                                 ascii_excerpt(key_)));
    }
    expected_ = done.front().version;
    change_.history.clear();
    bytes_ = 0;
    return {};
  }

  store::Store& to_;
  const std::string& key_;
  Rows theirs_;
  Rows ours_;
  store::Store& from_;
  Copied& copied_;
  store::Change change_;
  std::optional<store::Version> expected_;
  std::size_t bytes_ = 0;
  const store::HistoryRow* held_ = nullptr;
  bool ours_done_ = false;
};

std::unexpected<Error> not_verified(const store::Store& from, const store::Store& to, std::string_view key) {
  return failure(ErrorCode::kUnavailable, "STORE_DIFFERS",
                 fmt::format("Verification failed: '{}' differs between {} and {}, so one of them was used during the "
                             "copy. Stop every syzygyd and rerun the command.",
                             ascii_excerpt(key), from.describe(), to.describe()));
}

// Rereads and compares both stores.
Result<void> verify(store::Store& from, store::Store& to) {
  const auto mine = for_each(from, [&](const std::string& key) -> Result<void> {
    const auto left = SYZYGY_TRY(from.load(key));
    const auto right = SYZYGY_TRY(to.load(key));
    if (!left || !right || left->bytes != right->bytes) return not_verified(from, to, key);
    Rows theirs(from, key);
    Rows ours(to, key);
    bool begun = false;
    for (;;) {
      const auto a = SYZYGY_TRY(theirs.next());
      auto b = ours.next();
      // Rows that the source has dropped since an earlier run may still be in the copy.
      while (b && *b != nullptr && a != nullptr && !begun && (*b)->revision < a->revision) b = ours.next();
      if (!b) return std::unexpected(b.error());
      begun = true;
      if (a == nullptr && *b == nullptr) return {};
      if (a == nullptr || *b == nullptr || *a != **b) return not_verified(from, to, key);
    }
  });
  if (!mine) return std::unexpected(mine.error());
  const auto theirs = SYZYGY_TRY(for_each(to, [](const std::string&) -> Result<void> { return {}; }));
  if (*mine != theirs) return not_verified(from, to, fmt::format("{} records against {}", *mine, theirs));
  return {};
}

// Two URLs may lead to one store.
Result<bool> are_the_same(store::Store& from, store::Store& to) {
  const std::string token = store::mint_commit();
  SYZYGY_TRY(put(to, kProbeKey, token));
  const auto seen = SYZYGY_TRY(from.load(kProbeKey));
  return seen && seen->bytes == token;
}

// Whether `to` may be filled from `from`: it is empty, or an earlier run began to fill it.
Result<void> may_be_filled(store::Store& from, store::Store& to) {
  const auto origin = SYZYGY_TRY(mark_at(to, kOriginKey));
  if (origin && origin->state == "filling" && origin->epoch == from.epoch()) return {};
  const auto records = SYZYGY_TRY(for_each(to, [](const std::string&) -> Result<void> { return {}; }));
  if (records > 0 && origin && origin->state == "complete" && origin->epoch == from.epoch()) {
    return failure(ErrorCode::kFailedPrecondition, "STORE_MOVED",
                   fmt::format("{} has already been moved to {}. Start every syzygyd with the new store.",
                               from.describe(), to.describe()));
  }
  if (records > 0) {
    return failure(ErrorCode::kFailedPrecondition, "STORE_NOT_EMPTY",
                   fmt::format("{} is not empty: it has {} records. Specify an empty store with --to: another "
                               "directory, prefix= or schema=.",
                               to.describe(), records));
  }
  return {};
}

struct Moved {
  std::size_t records = 0;
  Copied copied;
};

Result<Moved> move(store::Store& from, store::Store& to) {
  const auto same = SYZYGY_TRY(are_the_same(from, to));
  if (same) {
    return failure(ErrorCode::kInvalidArgument, reasons::kStoreAddressInvalid,
                   fmt::format("--from and --to are the same store, {}. Set --to to the new store.", from.describe()));
  }
  for (store::Store* store : {&from, &to}) SYZYGY_TRY(require_unused(*store));
  const auto successor = SYZYGY_TRY(mark_at(from, kSuccessorKey));
  if (successor && successor->place != to.describe()) return std::unexpected(refuse_if_moved(from).error());
  SYZYGY_TRY(may_be_filled(from, to));

  const std::string epoch = from.epoch();
  SYZYGY_TRY(put_mark(to, kOriginKey, {"filling", epoch, from.describe()}));
  SYZYGY_TRY(put_mark(from, kSuccessorKey, {"moving", epoch, to.describe()}));
  SYZYGY_TRY(to.live_as(epoch));
  Moved moved;
  const auto copied = for_each(from, [&](const std::string& key) -> Result<void> {
    auto done = RecordCopy(from, to, key, moved.copied).run();
    SYZYGY_KILL_POINT("store_migrate.copied");
    return done;
  });
  if (!copied) return std::unexpected(copied.error());
  moved.records = *copied;
  SYZYGY_TRY(engine::raise_format(to));
  SYZYGY_TRY(verify(from, to));
  for (store::Store* store : {&from, &to}) SYZYGY_TRY(require_unused(*store));
  SYZYGY_TRY(put_mark(from, kSuccessorKey, {"moved", epoch, to.describe()}));
  SYZYGY_TRY(put_mark(to, kOriginKey, {"complete", epoch, from.describe()}));
  return moved;
}

int migrate(const StoreCommand& command) {
  for (const std::string& url : {command.from, command.to}) {
    if (url != "memory:") continue;
    fmt::print(stderr,
               "syzygyd: cannot migrate from or to memory:, which does not outlive its process. Specify a persistent "
               "store, such as sqlite:/DIR.\n");
    return kExitUsage;
  }
  auto from = store::open_store(command.from);
  if (!from) return failed(from.error());
  auto to = store::open_store(command.to);
  if (!to) return failed(to.error());
  const auto moved = move(**from, **to);
  if (!moved) return failed(moved.error());
  const std::string old = (*from)->describe();
  const std::string next = (*to)->describe();
  if (command.json) {
    fmt::print("{}\n", boost::json::serialize(boost::json::object{{"from", old},
                                                                  {"to", next},
                                                                  {"epoch", (*to)->epoch()},
                                                                  {"records", moved->records},
                                                                  {"historyRows", moved->copied.rows},
                                                                  {"written", moved->copied.written}}));
    return 0;
  }
  // An address with a password cannot be printed, and is useless when redacted, so the advice uses the environment.
  const auto is_shown = [](const std::string& url) { return address::redacted(url) == url; };
  fmt::print(
      "Moved {} records (targets and barriers) and {} rows of history from {} to {} and verified the copy.\n"
      "Next: start every syzygyd, in every region, with {}. Waiting pipelines will continue.\n"
      "A syzygyd that still uses {} will refuse to start. To undo the move before any daemon has used the new "
      "store{}:\n"
      "  syzygyd store reopen{}\n",
      moved->records, moved->copied.rows, old, next,
      is_shown(command.to) ? "--store " + for_shell(command.to) : "SYZYGY_STORE set to the --to address", old,
      is_shown(command.from) ? "" : ", with SYZYGY_STORE set to the --from address",
      " --store " + (is_shown(command.from) ? for_shell(command.from) : "\"$SYZYGY_STORE\""));
  return 0;
}

// ---- store reopen ----

int reopen(const StoreCommand& command) {
  auto store = store::open_store(command.store);
  if (!store) return failed(store.error());
  const auto successor = mark_at(**store, kSuccessorKey);
  if (!successor) return failed(successor.error());
  if (!*successor) {
    fmt::print("{} has not been moved; nothing to undo.\n", (*store)->describe());
    return 0;
  }
  if (auto free = require_unused(**store); !free) return failed(free.error());
  // Start a new epoch, so that a client that has seen the other store does not confuse the two.
  if (auto ok = (*store)->live_as(store::mint_epoch()); !ok) return failed(ok.error());
  if (auto ok = put(**store, kSuccessorKey, ""); !ok) return failed(ok.error());
  fmt::print("Reopened {}. Do not start any syzygyd with {}.\n", (*store)->describe(), (*successor)->place);
  return 0;
}

// ---- store upgrade ----

int upgrade(const StoreCommand& command) {
  auto store = store::open_store(command.store);
  if (!store) return failed(store.error());
  const auto raised = engine::raise_format(**store);
  if (!raised) return failed(raised.error());
  if (*raised) {
    fmt::print("Raised the format of {} to {}. Running daemons adopt it within their --poll interval.\n",
               (*store)->describe(), round::kRecordVersion);
  } else {
    fmt::print("{} already has format {}.\n", (*store)->describe(), round::kRecordVersion);
  }
  return 0;
}

}  // namespace

Result<void> refuse_if_moved(store::Store& store) {
  const auto successor = SYZYGY_TRY(mark_at(store, kSuccessorKey));
  if (successor) {
    const bool done = successor->state == "moved";
    return failure(ErrorCode::kFailedPrecondition, "STORE_MOVED",
                   fmt::format("{} {} moved to {}. {}, or undo the move with syzygyd store reopen.", store.describe(),
                               done ? "was" : "is being", successor->place,
                               done ? "Specify the new store with --store"
                                    : "Wait for syzygyd store migrate to finish (rerun it if it was interrupted)"));
  }
  const auto origin = SYZYGY_TRY(mark_at(store, kOriginKey));
  if (origin && origin->state == "filling") {
    return failure(
        ErrorCode::kFailedPrecondition, "STORE_INCOMPLETE",
        fmt::format("{} is incomplete: syzygyd store migrate has not finished copying from {}. Rerun it with "
                    "the same --from and --to.",
                    store.describe(), origin->place));
  }
  return {};
}

int run_store_command(const StoreCommand& command) {
  switch (command.kind) {
    case StoreCommand::Kind::kCheck:
      return check(command);
    case StoreCommand::Kind::kMigrate:
      return migrate(command);
    case StoreCommand::Kind::kReopen:
      return reopen(command);
    case StoreCommand::Kind::kUpgrade:
      return upgrade(command);
    case StoreCommand::Kind::kNone:
      break;
  }
  return 0;
}

}  // namespace syzygy::daemon
