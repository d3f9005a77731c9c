#include "daemon/audit_log.h"

#include <algorithm>

#include "base/encoding.h"

namespace syzygy::daemon {
namespace {

constexpr const char* kAuditKey = "audit";
constexpr std::uint64_t kAuditVersion = 1;
constexpr std::string_view kGlass = "break-glass";  // every join reports the last such run again
constexpr std::size_t kAuditWaitingMax = 1'000;
constexpr std::size_t kAuditPage = 500;
constexpr int kAuditTries = 20;  // others append, too

std::unexpected<Error> not_recorded(Error why) {
  why.message = "The action was not performed, because the audit log could not be written: " + why.message;
  return std::unexpected(std::move(why));
}

}  // namespace

AuditLog::AuditLog(store::Store& store) : store_(store), thread_([this] { run(); }) {}

void AuditLog::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void AuditLog::record(access::AuditEntry entry, Recorded done) {
  {
    const std::lock_guard lock(mutex_);
    // Entries without a waiting caller may use only half of the queue.
    if (!stopping_ && waiting_.size() < (done ? kAuditWaitingMax : kAuditWaitingMax / 2)) {
      waiting_.emplace_back(std::move(entry), std::move(done));
      wake_.notify_all();
      return;
    }
  }
  if (!done) return;
  done(not_recorded({ErrorCode::kUnavailable,
                     "AUDIT_UNAVAILABLE",
                     "the daemon is shutting down, or its queue is full. Try again.",
                     {},
                     Duration{1'000}}));
}

void AuditLog::run() {
  for (;;) {
    std::vector<Asked> batch;
    {
      std::unique_lock lock(mutex_);
      wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
      if (waiting_.empty()) return;
      batch = std::exchange(waiting_, {});
    }
    write(std::move(batch));
  }
}

void AuditLog::write(std::vector<Asked> batch) {
  const auto written = append(batch);
  for (std::size_t i = 0; i < batch.size(); ++i) {
    if (!batch[i].second) continue;
    if (written) {
      batch[i].second((*written)[i]);
    } else {
      batch[i].second(not_recorded(written.error()));
    }
  }
}

Result<AuditLog::Head> AuditLog::head_of(const std::optional<store::Loaded>& loaded) {
  if (!loaded) return Head{};
  Reader in(loaded->bytes);
  const bool known = in.number() == kAuditVersion;
  Head head{loaded->version, in.number(), in.string()};
  if (known && in.ok() && in.at_end()) return head;
  return failure(
      ErrorCode::kDataLoss, "AUDIT_DAMAGED",
      "The audit log is damaged, or was written by a newer syzygyd. After a downgrade, run the newer version again.");
}

Result<void> AuditLog::scan_break_glass(const Head& head) {
  while (scanned_to_ < head.last) {
    const auto rows = SYZYGY_TRY(store_.history(kAuditKey, scanned_to_, kAuditPage));
    if (rows.empty()) break;
    for (const store::HistoryRow& row : rows) {
      scanned_to_ = row.revision;
      const auto found = access::decode_audit_entry(row.bytes);
      if (found && found->what == kGlass) glass_.insert(found->detail);
    }
  }
  return {};
}

// Returns the entries' sequence numbers in order; 0 for one that was already in the log.
Result<std::vector<std::uint64_t>> AuditLog::append(std::vector<Asked>& batch) {
  const bool glass = std::ranges::any_of(batch, [](const Asked& asked) { return asked.first.what == kGlass; });
  for (int i = 0; i < kAuditTries; ++i) {
    const auto loaded = SYZYGY_TRY(store_.load(kAuditKey));
    const auto head = SYZYGY_TRY(head_of(loaded));
    if (glass) SYZYGY_TRY(scan_break_glass(head));
    const auto now = SYZYGY_TRY(store_.now());
    Head next = head;
    store::Change change;
    change.key = kAuditKey;
    change.expected = head.version;
    change.hint = false;
    std::vector<std::uint64_t> sequences;
    std::set<std::string> added;  // by this batch
    for (auto& [entry, done] : batch) {
      if (entry.what == kGlass && (glass_.contains(entry.detail) || !added.insert(entry.detail).second)) {
        sequences.push_back(0);
        continue;
      }
      entry.sequence = ++next.last;
      entry.before = next.hash;
      entry.at = now;
      next.hash = access::hash_of(entry);
      change.history.push_back({entry.sequence, access::encode(entry)});
      sequences.push_back(entry.sequence);
    }
    if (change.history.empty()) return sequences;
    Writer out;
    out.number(kAuditVersion);
    out.number(next.last);
    out.string(next.hash);
    change.bytes = std::move(out).bytes();
    if (next.last > access::kAuditEntriesKept) change.history_floor = next.last - access::kAuditEntriesKept + 1;
    const auto done = SYZYGY_TRY(store_.commit({&change, 1}));
    if (done.front().outcome == store::CommitOutcome::kCommitted) return sequences;
    if (done.front().outcome == store::CommitOutcome::kConflict) continue;
    // The outcome is unknown: the commit succeeded if the log contains our last entry.
    const auto rows = SYZYGY_TRY(store_.history(kAuditKey, next.last - 1, 1));
    if (!rows.empty() && rows.front().bytes == change.history.back().bytes) return sequences;
  }
  return failure(ErrorCode::kUnavailable, "STORE_BUSY", "too many concurrent writes. Try again.");
}

Result<api::Auditor::Page> AuditLog::read(std::uint64_t after, std::size_t limit) {
  const auto loaded = SYZYGY_TRY(store_.load(kAuditKey));
  const auto head = SYZYGY_TRY(head_of(loaded));
  Page page{{}, head.last, head.hash};
  const auto rows = SYZYGY_TRY(store_.history(kAuditKey, after, limit));
  for (const store::HistoryRow& row : rows) {
    if (row.revision > head.last) break;  // appended after the head was read
    auto entry = access::decode_audit_entry(row.bytes);
    if (!entry || entry->sequence != row.revision) {  // verification of the chain will fail here
      entry = access::AuditEntry{};
      entry->sequence = row.revision;
      entry->what = "damaged";
    }
    page.entries.push_back(*std::move(entry));
  }
  return page;
}

}  // namespace syzygy::daemon
