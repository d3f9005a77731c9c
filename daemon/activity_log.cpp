#include "daemon/activity_log.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <set>
#include <span>

#include "engine/record_batches.h"

namespace syzygy::daemon {
namespace {

constexpr std::string_view kActivityPrefix = "activity";  // of all parts; the engine ignores keys that it does not know
constexpr std::size_t kActivityScanPage = 500;
constexpr int kActivityTries = 20;

struct StoredPart {
  api::ActivityPart part;
  std::string key;
  std::optional<store::Loaded> loaded = {};

  [[nodiscard]] api::ActivityRecord decoded() const {
    return loaded ? api::decode_activity(loaded->bytes, part).value_or(api::ActivityRecord{}) : api::ActivityRecord{};
  }
};
constexpr std::size_t kActivityParts = 3;
using StoredParts = std::array<StoredPart, kActivityParts>;

StoredParts unread_parts(const std::string& target) {
  const std::string prefix(kActivityPrefix);
  return {{{api::ActivityPart::kTarget, prefix + "/" + target},
           {api::ActivityPart::kTenants, prefix + "-tenants/" + target},
           {api::ActivityPart::kTenantWait, prefix + "-tenant-wait/" + target}}};
}

// One result for each target.
Result<std::vector<StoredParts>> load_activity(store::Store& store, std::span<const std::string> targets) {
  std::vector<StoredParts> all;
  std::vector<std::string> keys;
  for (const std::string& target : targets) {
    for (const StoredPart& part : all.emplace_back(unread_parts(target))) keys.push_back(part.key);
  }
  SYZYGY_TRY(engine::for_each_record(store, keys, [&](std::size_t index, store::Loaded loaded) {
    all[index / kActivityParts][index % kActivityParts].loaded = std::move(loaded);
  }));
  return all;
}

std::string target_of_activity_key(const std::string& key) { return key.substr(key.find('/') + 1); }

api::ActivityRecord activity_of(const StoredParts& parts) {
  api::ActivityRecord own = parts[0].decoded();
  api::ActivityRecord of_tenants = parts[1].decoded();
  const api::ActivityRecord of_wait = parts[2].decoded();
  if (of_tenants.tenants && of_wait.tenants) of_tenants.tenants->value.wait = of_wait.tenants->value.wait;
  return {std::move(own.backfills), std::move(own.holds), std::move(of_tenants.tenant_backfills),
          std::move(of_tenants.tenants)};
}

std::vector<store::Change> activity_changes(const StoredParts& parts, const api::ActivityRecord& record) {
  std::vector<store::Change> changes;
  for (const auto& [part, key, loaded] : parts) {
    store::Change change{.key = key, .bytes = api::encode_activity(record, part), .hint = false};
    if (change.bytes == (loaded ? loaded->bytes : api::encode_activity({}, part))) continue;
    if (loaded) change.expected = loaded->version;
    changes.push_back(std::move(change));
  }
  return changes;
}

std::unexpected<Error> activity_unavailable(const char* why) {
  return std::unexpected(Error{ErrorCode::kUnavailable,
                               "ACTIVITY_UNAVAILABLE",
                               std::string("The report was not stored, because ") + why + ". Try again.",
                               {},
                               Duration{1'000}});
}

}  // namespace

ActivityLog::ActivityLog(store::Store& store, Duration poll, OnChange on_change)
    : store_(store), poll_(poll), on_change_(std::move(on_change)) {
  loaded_ = refresh().has_value();
  thread_ = std::thread([this] { run(); });
}

void ActivityLog::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void ActivityLog::report(const std::string& target, activity::Report report, Stored done) {
  std::unique_lock lock(mutex_);
  if (stopping_ || waiting_count_ >= kWaitingMax) {
    lock.unlock();
    return done(activity_unavailable("the daemon is shutting down or its queue is full"));
  }
  waiting_[target].emplace_back(std::move(report), std::move(done));
  ++waiting_count_;
  wake_.notify_all();
}

api::ActivityPage ActivityLog::list(const std::string& after, std::size_t limit, const Filter& wanted) const {
  const std::lock_guard lock(mutex_);
  api::ActivityPage page;
  page.now = store::system_now() + store_ahead_;
  for (auto at = records_.upper_bound(after); at != records_.end() && !page.more; ++at) {
    if (!wanted(at->first)) continue;
    api::ActivityRecord record = api::activity_at(at->second, page.now);
    if (record.empty()) continue;
    page.more = page.targets.size() == limit;
    if (!page.more) page.targets.push_back({at->first, std::move(record)});
  }
  return page;
}

void ActivityLog::run() {
  using Steady = std::chrono::steady_clock;
  auto poll_at = Steady::now() + poll_;
  for (bool last = false; !last;) {
    std::map<std::string, Reports> batch;
    {
      std::unique_lock lock(mutex_);
      wake_.wait_until(lock, poll_at, [this] { return stopping_ || !waiting_.empty(); });
      batch = std::exchange(waiting_, {});
      waiting_count_ = 0;
      last = stopping_;
    }
    Result<void> written;
    if (last) written = activity_unavailable("the daemon is shutting down");
    for (const auto& [target, reports] : batch) {
      if (written) written = write(target, reports);  // after a failure, each would wait for the store's timeout
      for (const auto& waiter : reports) waiter.second(written);
    }
    if (last || Steady::now() < poll_at) continue;
    if (store_.shared() || !loaded_) loaded_ = refresh().has_value();
    poll_at = Steady::now() + poll_;
  }
}

Result<Instant> ActivityLog::read_clock() {
  auto now = store_.now();
  if (now) {
    const std::lock_guard lock(mutex_);
    store_ahead_ = *now - store::system_now();
  }
  return now;
}

Result<void> ActivityLog::refresh() {
  std::map<std::string, store::Version> stored;
  for (std::string after;;) {
    const auto page = SYZYGY_TRY(store_.scan(kActivityPrefix, after, kActivityScanPage));
    for (const store::Listed& listed : page) stored.emplace(listed.key, listed.version);
    if (page.size() < kActivityScanPage) break;
    after = page.back().key;
  }
  if (stored.empty() && versions_.empty()) return {};
  SYZYGY_TRY(read_clock());
  std::set<std::string> changed;
  for (const auto& [key, version] : stored) {
    const auto known = versions_.find(key);
    if (known == versions_.end() || known->second != version) changed.insert(target_of_activity_key(key));
  }
  for (const auto& [key, version] : versions_) {
    if (!stored.contains(key)) changed.insert(target_of_activity_key(key));  // the store was restored or reset
  }
  const std::vector<std::string> targets(changed.begin(), changed.end());
  const auto loaded = SYZYGY_TRY(load_activity(store_, targets));
  for (std::size_t i = 0; i < targets.size(); ++i) publish(targets[i], activity_of(loaded[i]));
  versions_ = std::move(stored);
  return {};
}

Result<void> ActivityLog::write(const std::string& target, const Reports& reports) {
  for (int i = 0; i < kActivityTries; ++i) {
    const auto loaded = SYZYGY_TRY(load_activity(store_, {&target, 1}));
    const StoredParts& parts = loaded.front();
    const auto now = SYZYGY_TRY(read_clock());
    api::ActivityRecord record = activity_of(parts);
    for (const auto& waiter : reports) record = api::with_report(std::move(record), waiter.first, now);
    const std::vector<store::Change> changes = activity_changes(parts, record);
    std::vector<store::CommitResult> done;
    if (!changes.empty()) done = SYZYGY_TRY(store_.commit(changes));
    const auto is_committed = [](const auto& result) { return result.outcome == store::CommitOutcome::kCommitted; };
    if (!std::ranges::all_of(done, is_committed)) continue;  // a report may be applied twice
    for (std::size_t at = 0; at < changes.size(); ++at) versions_[changes[at].key] = done[at].version;
    publish(target, std::move(record));
    return {};
  }
  return activity_unavailable("other daemons keep changing the same record");
}

void ActivityLog::publish(const std::string& target, api::ActivityRecord record) {
  if (on_change_) on_change_(target, record);
  const std::lock_guard lock(mutex_);
  if (record.empty()) {
    records_.erase(target);
  } else {
    records_[target] = std::move(record);
  }
}

}  // namespace syzygy::daemon
