#include "db/table_locks.h"

#include <algorithm>
#include <utility>

#include "db/quote.h"
#include "migration/rules/linter.h"

namespace syzygy::migration {
namespace {

constexpr int kOldestServer = 12;

constexpr Duration kFirstWait{5};
constexpr Duration kShortWait{20};     // too short to be noticed
constexpr int kShortWaits = 6;         // before longer ones are tried
constexpr Duration kBusyMax{2'000};    // of polling a table that is never free
constexpr Duration kQuickPause{10};    // while the holders may be short transactions
constexpr Duration kSteadyPause{100};  // while a long transaction holds the lock

TableLock::Certain certain_locks(const Action& action) {
  const ObjectKind object = action.object.kind;
  switch (action.kind) {
    case ActionKind::kAddColumn:
    case ActionKind::kDropColumn:
    case ActionKind::kAlterColumnType:
    case ActionKind::kSetNotNull:
    case ActionKind::kDropNotNull:
    case ActionKind::kSetDefault:
    case ActionKind::kDropDefault:
    case ActionKind::kDropConstraint:
      return {true, true, true};
    case ActionKind::kAddConstraint:  // a unique index takes a weaker lock on partitions
      return {true, action.constraint == ConstraintKind::kCheck || action.constraint == ConstraintKind::kForeignKey,
              false};
    case ActionKind::kTruncate:
      return {true, true, false};
    case ActionKind::kRename:
    case ActionKind::kSetSchema:
    case ActionKind::kAlterOther:
    case ActionKind::kDetachPartition:
      return {true, false, false};
    case ActionKind::kCreate:
    case ActionKind::kReplace:
      return {true, object == ObjectKind::kIndex, false};
    case ActionKind::kDrop:
      if (object == ObjectKind::kTable || object == ObjectKind::kIndex) return {true, true, true};
      return {!action.if_exists, false, false};
    default:
      return {};
  }
}

class TableLocks {
 public:
  std::vector<TableLock> found;

  // `runs`: the action is not inside a routine or behind a condition.
  void look(const Action& action, bool runs) {
    if (action.temporary) return;
    const bool creates = action.kind == ActionKind::kCreate && action.object.kind == ObjectKind::kTable;
    const bool others_run = runs && !action.if_exists;
    look_at_table(action, runs);
    look_at_other(action, others_run);
    look_at_dependents(action);
    for (const Action& part : action.parts)
      look(part, others_run && (creates || action.kind == ActionKind::kAddColumn));
  }

 private:
  void add(const ObjectName& table, LockMode mode, TableLock more = {}) {
    if (table.name.empty() || mode < LockMode::kShareUpdateExclusive) return;
    more.table = quoted_name(table);
    more.mode = mode;
    if (std::ranges::find(found, more) == found.end()) found.push_back(std::move(more));
  }

  void look_at_table(const Action& action, bool runs) {
    TableLock lock;
    if (runs) lock.certain = certain_locks(action);
    if (action.kind == ActionKind::kDropConstraint && action.cascade) lock.certain.partners = false;
    switch (action.kind) {
      case ActionKind::kDrop:
      case ActionKind::kTruncate:
        if (action.object.kind == ObjectKind::kTable) lock.partners = TableLock::Partners::kAll;
        break;
      case ActionKind::kDropConstraint:
        lock.partners = action.cascade ? TableLock::Partners::kAll : TableLock::Partners::kOfConstraint;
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

  void look_at_other(const Action& action, bool runs) {
    TableLock lock;
    lock.certain.table = runs;
    if (action.other.kind == ObjectKind::kSequence) return add(action.other, LockMode::kShareRowExclusive);
    if (action.detail == ActionDetail::kInherit || action.detail == ActionDetail::kNoInherit) return;  // of the parent
    const bool refers = action.kind == ActionKind::kAddColumn || action.kind == ActionKind::kAddConstraint;
    if (refers) return add(action.other, LockMode::kShareRowExclusive, lock);
    const bool detaches = action.kind == ActionKind::kDetachPartition && !action.concurrently;
    if (action.kind == ActionKind::kAttachPartition || detaches)
      return add(action.other, LockMode::kAccessExclusive, lock);
    if (action.kind == ActionKind::kCreate && action.detail == ActionDetail::kPartitionOf) {
      lock.with_partitions = false;
      lock.with_default_one = true;
      add(action.other, LockMode::kAccessExclusive, lock);
    }
  }

  // A domain's new constraint is checked in every table that uses it.
  void look_at_dependents(const Action& action) {
    const ActionKind kind = action.kind;
    TableLock lock;
    lock.dependents_of = action.object.kind;
    lock.with_partitions = false;  // they are dependents
    lock.with_default_one = kind == ActionKind::kDrop;
    const bool validates = kind == ActionKind::kSetNotNull || kind == ActionKind::kValidateConstraint ||
                           (kind == ActionKind::kAddConstraint && !action.not_valid);
    if (validates && action.object.kind == ObjectKind::kDomain) return add(action.object, LockMode::kShare, lock);
    if (kind == ActionKind::kDropColumn) lock.part = action.part;
    const bool drops_table = kind == ActionKind::kDrop && action.object.kind == ObjectKind::kTable;  // or a partition
    if (drops_table || (action.cascade && (kind == ActionKind::kDrop || kind == ActionKind::kDropColumn))) {
      add(action.object, LockMode::kAccessExclusive, lock);
    }
  }
};

}  // namespace

std::vector<TableLock> table_locks(const Analysis& analysis) {
  TableLocks locks;
  for (const Action& action : analysis.actions) locks.look(action, true);
  return std::move(locks.found);
}

bool holds_others_up(const LockRequest& request) {
  return std::ranges::any_of(request.wanted, [](const auto& wanted) { return holds_others_up(wanted.lock.mode); });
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
  if (long_one_) {  // waiting in the queue would time out
    refusals_ = 0;
    busy_since_.reset();
    return std::nullopt;
  }
  if (since_.empty() || (longest.count() == 0 && !first)) {  // new holders will probably finish as quickly
    busy_since_.reset();
    return wait();
  }
  if (!busy_since_) busy_since_ = now;
  if (now - *busy_since_ < kBusyMax) return std::nullopt;
  // Short transactions overlap without a gap. Only waiting in the queue gets the lock, and each of them ends in time.
  return std::max(wait(), std::min(lock_timeout_, longest * 2));
}

Duration Approach::wait() const {
  if (refusals_ < kShortWaits) return std::min({lock_timeout_, kShortWait, kFirstWait * (1 << std::min(refusals_, 4))});
  return std::min(lock_timeout_, kShortWait * (1 << std::min(refusals_ - kShortWaits + 1, 10)));
}

Duration Approach::pause() const { return long_one_ ? kSteadyPause : kQuickPause; }

}  // namespace syzygy::migration
