// activity_reporter.h - tells the daemon about backfills and --unused-for holds, for status, the dashboard and metrics.
//
// Best effort: no call blocks or fails, so call as often as is convenient. A thread of its own sends the newest values
// at a limited rate, and repeats them while a backfill or hold is in progress. Without --target it does nothing. With
// no daemon, or one that is too old, the reports are lost. Thread-safe.
#pragma once

#include <memory>
#include <vector>

#include "base/activity.h"
#include "workflow/config.h"

namespace syzygy::workflow {

class ActivityReporter {
 public:
  // Connects only when there is something to send.
  explicit ActivityReporter(const Config& config);
  // Sends what is left, for at most two seconds. A running backfill is then reported as queued, and a hold as ended.
  ~ActivityReporter();
  ActivityReporter(const ActivityReporter&) = delete;
  ActivityReporter& operator=(const ActivityReporter&) = delete;

  // A backfill that this process has queued, is working on, or has finished.
  void backfill(activity::Backfill backfill);
  // Every backfill in the target database, as just read. This corrects what the daemon has missed.
  void all_backfills(std::vector<activity::Backfill> backfills);

  void hold(activity::Hold hold);
  // The migration is no longer held.
  void release_hold();

 private:
  class Sender;
  std::unique_ptr<Sender> sender_;  // null without a target
};

}  // namespace syzygy::workflow
