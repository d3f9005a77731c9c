// keyed_backfill.h - a user's statement (-- syzygy:backfill), run in batches by key or queued for a background worker.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "applier/backfill/key_cursor.h"
#include "applier/steps/backfill_run.h"
#include "applier/steps/operation.h"

namespace syzygy::applier {

class KeyedBackfillOperation final : public Operation {
 public:
  explicit KeyedBackfillOperation(StepRunner& runner) : runner_(runner) {}

  ApplyResult apply() override;

 private:
  db::Sql<void> inspect(const migration::BatchedStatement& statement, bool from_start,
                        std::expected<KeyedTable, std::string>& table);
  db::Sql<void> reread();
  ApplyResult record_empty();
  StepFailed refuse(const std::string& why) const;

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  history::Ledger& ledger_ = runner_.session().ledger();
  const db::TargetOptions& options_ = runner_.session().options();
  history::BackfillTable& backfills_ = runner_.session().backfills();
  const std::size_t index_ = step_.statements.size() - 1;  // only SET statements precede it
  BackfillRun run_{runner_, index_};
  history::BackfillRecord& record_ = run_.record();
  const std::optional<history::BackfillRecord>& earlier_ = run_.earlier();
};

}  // namespace syzygy::applier
