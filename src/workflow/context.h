// context.h - what every workflow is given: its configuration, a receiver for its progress, and the request to stop.
//
// A workflow decides what a run does, and never prints. It returns its result, and reports everything else here.
#pragma once

#include <stop_token>
#include <string>

#include "base/result.h"
#include "client/cpp/bound.h"
#include "workflow/config.h"

namespace syzygy::workflow {

class DatabaseAccess;  // database_access.h

// Called by one thread at a time.
class Reporter {
 public:
  virtual ~Reporter() = default;
  // Permanent lines. A polling loop may repeat one.
  virtual void info(const std::string& line) = 0;
  virtual void warn(const std::string& line) = 0;
  // What the run is waiting for. An empty line clears it.
  virtual void set_status(const std::string& line) = 0;
  // A line that changes too often for a log. It hides the status until it is cleared.
  virtual void show(const std::string& line) = 0;
  // Called at least once a second during a wait.
  virtual void tick() = 0;
};

struct Context {
  const Config& config;
  Reporter& reporter;
  const StopSource& stop;
  std::stop_token quit;  // triggered by `stop`
  const DatabaseAccess& database;

  [[nodiscard]] Context with(const Config& other) const { return {other, reporter, stop, quit, database}; }
  // For a call to the daemon.
  [[nodiscard]] Bound within(Duration most) const { return {plus(BootClock::now(), most), &stop}; }
  [[nodiscard]] Bound call_bound() const { return within(config.connect_timeout); }
};

// The name recorded for an action: --actor, else user@host.
std::string actor_of(const Config& config);

}  // namespace syzygy::workflow
