// activity_reporter.h - tells the daemon about backfills, --unused-for holds and tenants, which it displays.
//
// Best effort: no call blocks or fails, so call as often as is convenient. A thread of its own sends the newest values
// at a limited rate, and repeats them while the work is in progress. Without --target it does nothing. With
// no daemon, the reports are lost. Thread-safe.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/activity.h"
#include "workflow/config.h"

namespace syzygy::workflow {

class ActivityReporter {
 public:
  // Connects only when there is something to send.
  explicit ActivityReporter(const Config& config);
  // Sends what is left, for at most two seconds. A running backfill is then reported as queued, and the rest as ended.
  ~ActivityReporter();
  ActivityReporter(const ActivityReporter&) = delete;
  ActivityReporter& operator=(const ActivityReporter&) = delete;

  // A backfill that this process has queued, is working on, or has finished. Without `tenant`, in the target itself.
  void backfill(activity::Backfill backfill, const std::string& tenant = {});
  // Every backfill of the target or of one tenant, as just read. This corrects what the daemon has missed.
  void all_backfills(std::vector<activity::Backfill> backfills, const std::string& tenant = {});
  // Every tenant, as just listed. The daemon forgets the backfills of the others.
  void listed_tenants(std::vector<std::string> names);
  // How far a run that covers all tenants has got. Also call it when none is behind, to clear an earlier report.
  void tenants(activity::Tenants tenants);

  void hold(activity::Hold hold);
  // The migration is no longer held.
  void release_hold();

 private:
  class Sender;
  std::unique_ptr<Sender> sender_;  // null without a target
};

}  // namespace syzygy::workflow
