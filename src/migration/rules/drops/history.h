// history.h - traces a whole directory, with the steps that run in place of the migrations that have them. Pure.
#pragma once

#include <vector>

#include "migration/rules/drops/tracer.h"
#include "migration/rules/verdict/verdict.h"

namespace syzygy::migration::drop_rule {

struct History {
  Trace trace;
  Schema schema;  // after the last migration
  TracerState tracer;

  void share() { schema.share(); }  // for Checkpoints
};

// The release consists of the migrations[i] with release[i]. Unless judged[i], a migration's steps replace it. Once
// options.quit is requested, the result is incomplete.
History history_of(const std::vector<Migration>& migrations, const std::vector<bool>& release,
                   const std::vector<bool>& judged, const VerdictOptions& options);

}  // namespace syzygy::migration::drop_rule
