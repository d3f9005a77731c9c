// build_records.h - which audit rows a run that builds an empty database has already written. Pure.
//
// The queries that keep those rows current cost as much as a small step, and test suites run hundreds of such steps.
// No step runs unless its predecessor is in the history, so it can rely on what was committed together with that.
#pragma once

#include <optional>

#include "applier/execution/context.h"

namespace syzygy::applier {

// The rows that a step need not write again.
struct CurrentRecords {
  bool first_deployment = false;  // of Ledger::mark_first_deployment()
  bool schema = false;            // of Ledger::write_schema()
};

class BuildRecords {
 public:
  // Call it for each attempt to record a step, which must write the other rows. A retry relies on nothing.
  CurrentRecords advance(const StepContext& context);

 private:
  struct Recorded {
    RoundId round;
    Token token;
    Step step;
    bool has_table = false;  // the working schema is known to have one
  };

  std::optional<Recorded> last_;
};

}  // namespace syzygy::applier
