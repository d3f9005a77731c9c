#include "db/table_locks.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "db/quote.h"
#include "migration/rules/linter.h"

namespace syzygy::migration {
namespace {

constexpr int kOldestServer = 12;

constexpr Duration kFirstWait{5};
constexpr Duration kShortWait{20};     // nobody notices that
constexpr int kShortWaits = 6;         // before longer ones are tried
constexpr Duration kBusyMax{2'000};    // of looking at a table that is never free
constexpr Duration kQuickPause{10};    // do they go by themselves?
constexpr Duration kSteadyPause{100};  // somebody stays

std::string spelled(const ObjectName& name) {
  return (name.schema.empty() ? "" : quoted_identifier(name.schema) + ".") + quoted_identifier(name.name);
}

class TableLocks {
 public:
  std::vector<TableLock> found;

  void look(const Action& action) {
    if (action.temporary) return;
    look_at_table(action);
    look_at_other(action);
    for (const Action& part : action.parts) look(part);
  }

 private:
  void add(const ObjectName& table, LockMode mode, TableLock more = {}) {
    if (table.name.empty() || mode < LockMode::kShareUpdateExclusive) return;
    more.table = spelled(table);
    more.mode = mode;
    if (std::ranges::find(found, more) == found.end()) found.push_back(std::move(more));
  }

  void look_at_table(const Action& action) {
    TableLock lock;
    switch (action.kind) {
      case ActionKind::kDrop:
      case ActionKind::kTruncate:
        if (action.object.kind == ObjectKind::kTable) lock.partners = TableLock::Partners::kAll;
        break;
      case ActionKind::kDropConstraint:
        lock.partners = TableLock::Partners::kOfConstraint;
        lock.part = action.part;
        break;
      case ActionKind::kDropColumn:
      case ActionKind::kAlterColumnType:
        lock.partners = TableLock::Partners::kOfColumn;
        lock.part = action.part;
        break;
      case ActionKind::kAttachPartition:
      case ActionKind::kDetachPartition:
        lock.with_partitions = false;
        lock.with_default_one = true;
        break;
      default:
        break;
    }
    add(action.on.name.empty() ? action.object : action.on, lock_of(action, kOldestServer), std::move(lock));
  }

  void look_at_other(const Action& action) {
    const bool refers = action.kind == ActionKind::kAddColumn || action.kind == ActionKind::kAddConstraint;
    if (refers) return add(action.other, LockMode::kShareRowExclusive);
    if (action.kind == ActionKind::kAttachPartition) return add(action.other, LockMode::kAccessExclusive);
    if (action.kind == ActionKind::kDetachPartition && !action.concurrently) {
      return add(action.other, LockMode::kAccessExclusive);
    }
    if (action.kind == ActionKind::kCreate && action.note == "PARTITION OF") {
      TableLock parent;
      parent.with_partitions = false;
      parent.with_default_one = true;
      add(action.other, LockMode::kAccessExclusive, std::move(parent));
    }
  }
};

}  // namespace

std::vector<TableLock> table_locks(const Meaning& meaning) {
  TableLocks locks;
  for (const Action& action : meaning.actions) locks.look(action);
  return std::move(locks.found);
}

bool holds_others_up(const std::vector<TableLock>& locks) {
  return std::ranges::any_of(locks, [](const TableLock& lock) { return lock.mode >= LockMode::kShare; });
}

std::optional<Duration> Approach::look(Duration now, const std::vector<std::string>& holders) {
  std::map<std::string, Duration> still;
  Duration longest{0};
  for (const std::string& holder : holders) {
    const auto known = since_.find(holder);
    const Duration since = known == since_.end() ? now : known->second;
    still.emplace(holder, since);
    longest = std::max(longest, now - since);
  }
  since_ = std::move(still);
  const bool first = !std::exchange(looked_, true);
  long_one_ = longest >= lock_timeout_;
  if (long_one_) {  // to wait for that one would be in vain
    refusals_ = 0;
    busy_since_.reset();
    return std::nullopt;
  }
  if (since_.empty() || (longest.count() == 0 && !first)) {  // those that came just now will go as soon
    busy_since_.reset();
    return wait();
  }
  if (!busy_since_) busy_since_ = now;
  if (now - *busy_since_ < kBusyMax) return std::nullopt;
  // There is no gap between them: only who stands in the queue gets it, and each of them ends in time.
  return std::max(wait(), std::min(lock_timeout_, longest * 2));
}

Duration Approach::wait() const {
  if (refusals_ < kShortWaits) return std::min({lock_timeout_, kShortWait, kFirstWait * (1 << std::min(refusals_, 4))});
  return std::min(lock_timeout_, kShortWait * (1 << std::min(refusals_ - kShortWaits + 1, 10)));
}

Duration Approach::pause() const { return long_one_ ? kSteadyPause : kQuickPause; }

}  // namespace syzygy::migration
