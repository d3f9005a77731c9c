// lint_checkpoints.h - what the rules know after a history, which several runs on one directory can reuse.
#pragma once

#include "migration/rules/common/later_drops.h"
#include "migration/rules/drops/history.h"
#include "migration/schema/schema.h"
#include "migration/source/checkpoints.h"

namespace syzygy::migration {

struct LintedHistory {
  Schema directory;
  KnownTriggers triggers;  // those of `directory`, one migration ahead
  Drops drops;

  void share() { directory.share(); }
};

// REQUIRES: the runs have the same LintOptions::deduplicate and the same stages for the history, and none is stopped.
struct LintCheckpoints {
  Checkpoints<LintedHistory> linted;
  Checkpoints<drop_rule::History> traced;
};

}  // namespace syzygy::migration
