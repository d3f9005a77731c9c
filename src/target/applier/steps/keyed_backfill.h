// keyed_backfill.h - a user's statement (-- syzygy:backfill), run in batches by key or queued for a background worker.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "applier/backfill/key_cursor.h"
#include "applier/steps/backfill_run.h"
#include "applier/steps/operation.h"

namespace syzygy::migration {

class KeyedBackfillOperation final : public Operation {
 public:
  explicit KeyedBackfillOperation(StepRunner& runner) : runner_(runner) {}

  ApplyResult apply() override;

 private:
  Sql<void> inspect(const BatchedStatement& statement, bool from_start, std::expected<KeyedTable, std::string>& table);
  Sql<void> reread();
  ApplyResult record_empty();
  StepFailed refuse(const std::string& why) const;

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const PlannedStep& step_ = context_.step;
  Driver& db_ = runner_.session().db();
  Ledger& ledger_ = runner_.session().ledger();
  const TargetOptions& options_ = runner_.session().options();
  BackfillTable& backfills_ = runner_.session().backfills();
  BackfillRun run_{runner_, 0};
  BackfillRecord& record_ = run_.record();
  const std::optional<BackfillRecord>& earlier_ = run_.earlier();
};

}  // namespace syzygy::migration
