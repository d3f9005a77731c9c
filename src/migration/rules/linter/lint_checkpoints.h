// lint_checkpoints.h - what the linter knows after a history, which several runs on one directory can reuse.
#pragma once

#include "migration/rules/common/later_drops.h"
#include "migration/schema/schema.h"
#include "migration/source/checkpoints.h"

namespace syzygy::migration {

struct LintedHistory {
  Schema directory;
  KnownTriggers triggers;  // those of `directory`, one migration ahead
  Drops drops;

  void share() { directory.share(); }
};

// REQUIRES: the runs have the same LintOptions::deduplicate, and none is stopped.
struct LintCheckpoints : Checkpoints<LintedHistory> {};

}  // namespace syzygy::migration
