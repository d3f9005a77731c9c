// keeping_triggers.h - adds and removes the triggers of a change log, each in a brief transaction of its own.
//
// These transactions are not fenced. A trigger does nothing for another session, and a step whose trigger has been
// removed notices that before it commits. REQUIRES: no transaction.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "applier/execution/runner.h"
#include "db/change_log.h"
#include "db/pacing.h"

namespace syzygy::applier {

// The smaller of `max` and --lock-patience.
Duration patience_within(Duration max, const db::TargetOptions& options);
// How long the next of the tables that share this deadline may be waited for. It is never too short for a free table.
Duration share_of(const db::Deadline& deadline);

// A trigger that stays does no harm, so all removals share these deadlines.
struct RemovalDeadlines {
  explicit RemovalDeadlines(const db::TargetOptions& options);

  db::Deadline drop;
  db::Deadline disable;
};

class KeepingTriggers {
 public:
  using Work = std::function<db::Sql<void>()>;

  // The references must outlive it.
  KeepingTriggers(TargetSession& session, StepReporter& reporter, const OnProgress& progress,
                  const std::stop_token& stop)
      : session_(session), reporter_(reporter), progress_(progress), stop_(stop) {}

  // A `patience` of 0 has no end.
  db::Sql<void> add(const std::string& log, const db::ChangedTable& table, const std::vector<db::FreshColumn>& fresh,
                    Duration patience);
  // Removes the log's triggers, closes it, and reports what it has kept and missed. A failure is a warning.
  void close(const std::string& log, bool is_finished, const RemovalDeadlines& deadlines);
  // Those that could only be disabled. Empty after an error.
  std::vector<db::KeepingTrigger> idle();
  // Drops those that need no wait, for a few seconds at most.
  void drop_idle(const std::vector<db::KeepingTrigger>& triggers);
  // A transaction that locks no table of the application.
  db::Sql<void> transact(const Work& work);

 private:
  void remove(const db::KeepingTrigger& trigger, const RemovalDeadlines& deadlines);
  db::Sql<void> drop(const db::KeepingTrigger& trigger, Duration patience);
  db::Sql<std::vector<db::KeepingTrigger>> list(const std::string& log);
  db::Sql<void> with_locks(db::LockRequest locks, Duration patience, const Work& work);

  TargetSession& session_;
  StepReporter& reporter_;
  const OnProgress& progress_;
  const std::stop_token& stop_;
  db::Driver& db_ = session_.db();
  db::ChangeLog log_{db_, session_.options()};
};

// "the changed rows of users: the copy reached its size limit"
std::string gap_text(const db::ChangeGap& gap);
// As the shared SQL names it.
std::string name_in_gaps(const db::ChangedTable& table);

// As Target::tidy_copies().
CopiesLeft tidy_copies(const StepServices& services, const OnProgress& progress, const std::stop_token& stop);

}  // namespace syzygy::applier
