#include "db/table_locks.h"

#include <algorithm>
#include <utility>

#include "db/quote.h"
#include "migration/rules/linter.h"

namespace syzygy::db {
namespace {

constexpr int kOldestServer = 12;

constexpr Duration kFirstWait{5};
constexpr Duration kShortWait{20};     // too short to be noticed
constexpr int kShortWaits = 6;         // before longer ones are tried
constexpr Duration kBusyMax{2'000};    // of polling a table that is never free
constexpr Duration kQuickPause{10};    // while the holders may be short transactions
constexpr Duration kSteadyPause{100};  // while a long transaction holds the lock

TableLock::Certain certain_locks(const migration::Action& action) {
  const migration::ObjectKind object = action.object.kind;
  switch (action.kind) {
    case migration::ActionKind::kAddColumn:
    case migration::ActionKind::kDropColumn:
    case migration::ActionKind::kAlterColumnType:
    case migration::ActionKind::kSetNotNull:
    case migration::ActionKind::kDropNotNull:
    case migration::ActionKind::kSetDefault:
    case migration::ActionKind::kDropDefault:
    case migration::ActionKind::kDropConstraint:
      return {true, true, true};
    case migration::ActionKind::kAddConstraint:  // a unique index takes a weaker lock on partitions
      return {true,
              action.constraint == migration::ConstraintKind::kCheck ||
                  action.constraint == migration::ConstraintKind::kForeignKey,
              false};
    case migration::ActionKind::kTruncate:
      return {true, true, false};
    case migration::ActionKind::kRename:
    case migration::ActionKind::kSetSchema:
    case migration::ActionKind::kAlterOther:
    case migration::ActionKind::kDetachPartition:
      return {true, false, false};
    case migration::ActionKind::kCreate:
    case migration::ActionKind::kReplace:
      return {true, object == migration::ObjectKind::kIndex, false};
    case migration::ActionKind::kDrop:
      if (object == migration::ObjectKind::kTable || object == migration::ObjectKind::kIndex) return {true, true, true};
      return {!action.if_exists, false, false};
    default:
      return {};
  }
}

class TableLocks {
 public:
  std::vector<TableLock> found;

  // `runs`: the action is not inside a routine or behind a condition.
  void look(const migration::Action& action, bool runs) {
    if (action.temporary) return;
    const bool creates =
        action.kind == migration::ActionKind::kCreate && action.object.kind == migration::ObjectKind::kTable;
    const bool others_run = runs && !action.if_exists;
    look_at_table(action, runs);
    look_at_other(action, others_run);
    look_at_dependents(action);
    for (const migration::Action& part : action.parts)
      look(part, others_run && (creates || action.kind == migration::ActionKind::kAddColumn));
  }

 private:
  void add(const migration::ObjectName& table, migration::LockMode mode, TableLock more = {}) {
    if (table.name.empty() || mode < migration::LockMode::kShareUpdateExclusive) return;
    more.table = quoted_name(table);
    more.mode = mode;
    if (std::ranges::find(found, more) == found.end()) found.push_back(std::move(more));
  }

  void look_at_table(const migration::Action& action, bool runs) {
    TableLock lock;
    if (runs) lock.certain = certain_locks(action);
    if (action.kind == migration::ActionKind::kDropConstraint && action.cascade) lock.certain.partners = false;
    switch (action.kind) {
      case migration::ActionKind::kDrop:
      case migration::ActionKind::kTruncate:
        if (action.object.kind == migration::ObjectKind::kTable) lock.partners = TableLock::Partners::kAll;
        break;
      case migration::ActionKind::kDropConstraint:
        lock.partners = action.cascade ? TableLock::Partners::kAll : TableLock::Partners::kOfConstraint;
        lock.part = action.part;
        break;
      case migration::ActionKind::kDropColumn:
      case migration::ActionKind::kAlterColumnType:
        lock.partners = TableLock::Partners::kOfColumn;
        lock.part = action.part;
        break;
      case migration::ActionKind::kAttachPartition:
      case migration::ActionKind::kDetachPartition:
        lock.with_partitions = false;
        lock.with_default_one = true;
        break;
      default:
        break;
    }
    add(action.on.name.empty() ? action.object : action.on, migration::lock_of(action, kOldestServer), std::move(lock));
  }

  void look_at_other(const migration::Action& action, bool runs) {
    TableLock lock;
    lock.certain.table = runs;
    if (action.other.kind == migration::ObjectKind::kSequence)
      return add(action.other, migration::LockMode::kShareRowExclusive);
    if (action.detail == migration::ActionDetail::kInherit || action.detail == migration::ActionDetail::kNoInherit)
      return;  // of the parent
    const bool refers =
        action.kind == migration::ActionKind::kAddColumn || action.kind == migration::ActionKind::kAddConstraint;
    if (refers) return add(action.other, migration::LockMode::kShareRowExclusive, lock);
    const bool detaches = action.kind == migration::ActionKind::kDetachPartition && !action.concurrently;
    if (action.kind == migration::ActionKind::kAttachPartition || detaches)
      return add(action.other, migration::LockMode::kAccessExclusive, lock);
    if (action.kind == migration::ActionKind::kCreate && action.detail == migration::ActionDetail::kPartitionOf) {
      lock.with_partitions = false;
      lock.with_default_one = true;
      add(action.other, migration::LockMode::kAccessExclusive, lock);
    }
  }

  // A domain's new constraint is checked in every table that uses it.
  void look_at_dependents(const migration::Action& action) {
    const migration::ActionKind kind = action.kind;
    TableLock lock;
    lock.dependents_of = action.object.kind;
    lock.with_partitions = false;  // they are dependents
    lock.with_default_one = kind == migration::ActionKind::kDrop;
    const bool validates = kind == migration::ActionKind::kSetNotNull ||
                           kind == migration::ActionKind::kValidateConstraint ||
                           (kind == migration::ActionKind::kAddConstraint && !action.not_valid);
    if (validates && action.object.kind == migration::ObjectKind::kDomain)
      return add(action.object, migration::LockMode::kShare, lock);
    if (kind == migration::ActionKind::kDropColumn) lock.part = action.part;
    const bool drops_table =
        kind == migration::ActionKind::kDrop && action.object.kind == migration::ObjectKind::kTable;  // or a partition
    if (drops_table ||
        (action.cascade && (kind == migration::ActionKind::kDrop || kind == migration::ActionKind::kDropColumn))) {
      add(action.object, migration::LockMode::kAccessExclusive, lock);
    }
  }
};

}  // namespace

std::vector<TableLock> table_locks(const migration::Analysis& analysis) {
  TableLocks locks;
  for (const migration::Action& action : analysis.actions) locks.look(action, true);
  return std::move(locks.found);
}

bool blocks_others(const LockRequest& request) {
  return std::ranges::any_of(request.wanted, [](const auto& wanted) { return blocks_others(wanted.lock.mode); });
}

std::optional<Duration> Approach::observe(Duration now, const std::vector<std::string>& holders) {
  std::map<std::string, Duration> still;
  Duration longest{0};
  for (const std::string& holder : holders) {
    const auto known = since_.find(holder);
    const Duration since = known == since_.end() ? now : known->second;
    still.emplace(holder, since);
    longest = std::max(longest, now - since);
  }
  since_ = std::move(still);
  const bool first = !std::exchange(observed_, true);
  long_holder_ = longest >= lock_timeout_;
  if (long_holder_) {  // waiting in the queue would time out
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

Duration Approach::pause() const { return long_holder_ ? kSteadyPause : kQuickPause; }

}  // namespace syzygy::db
