// probe.h - measures from a second session what the applier's own cannot: rewrites, emptied and dropped
// tables, the WAL, and the work of tool steps.
//
// It attributes everything to the step, so it suits only a database that nothing else uses. A failed query leaves the
// report incomplete. Belongs to one thread; between begin() and finish(), another may sample locks on its session.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "applier/counting/step_counter.h"
#include "db/driver.h"
#include "db/postgres/lock_log.h"
#include "rehearsal/table_states.h"

namespace syzygy::rehearsal {

class Probe final : public applier::StepProbe {
 public:
  explicit Probe(std::unique_ptr<db::Driver> driver) : db_(std::move(driver)) {}

  // Whether the copy has foreign servers, dblink or an enabled subscription.
  bool reaches_other_systems();

  void begin(const migration::PlannedStep& step) override;
  void finish(db::Counted& counted, applier::StepReport& step) override;

 private:
  // Nullopt if it fails, or has no row.
  std::optional<std::string> value_of(const db::Query& query);
  std::optional<TableStates> read_states();
  void sample_locks(const std::stop_token& stop);
  bool await_tool_sessions();

  std::unique_ptr<db::Driver> db_;
  std::optional<TableStates> before_;
  std::optional<std::string> tool_started_;  // the server's time, if this is a tool step
  db::LockLog sampled_;
  std::jthread sampler_;  // last, so that it ends first
};

}  // namespace syzygy::rehearsal
