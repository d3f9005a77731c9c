// step_report.h - what a step has done to each table, as the server has shown it. Plain values, and never a row's.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/plan.h"
#include "base/time.h"
#include "db/counts.h"

namespace syzygy::applier {

// Why a report may differ from what the step has committed.
enum class Caveat : std::uint8_t { kIncomplete, kRolledBack, kOtherSessions, kResumed, kTruncated, kSampledLocks };

struct TableReport {
  enum class Fate : std::uint8_t { kKept, kRewritten, kEmptied, kDropped };

  db::RowCounts rows;
  // Only a rehearsal finds these.
  Fate fate = Fate::kKept;
  std::optional<std::uint64_t> estimated_rows;  // before it was emptied or dropped
  std::optional<db::BlockingLock> lock;
};

struct StepReport {
  Step step;
  std::string name;
  bool applied = false;                       // otherwise the rows are those that it committed before it ended
  Duration took{0};                           // including its copies and its waits
  std::map<std::string, TableReport> tables;  // by qualified name, as SQL spells it
  std::set<Caveat> caveats;
  std::optional<std::uint64_t> wal_bytes;  // only in a rehearsal
};

}  // namespace syzygy::applier
