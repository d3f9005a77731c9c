// paged_backfill.h - a backfill that `split` wrote, run in batches of pages. REQUIRES: Driver::split_support().
#pragma once

#include <cstddef>
#include <utility>

#include "applier/steps/backfill_run.h"
#include "applier/steps/operation.h"
#include "migration/sql/generated/backfill.h"

namespace syzygy::applier {

class PagedBackfillOperation final : public Operation {
 public:
  // `backfill` is what statement `index` says.
  PagedBackfillOperation(StepRunner& runner, std::size_t index, migration::Backfill backfill)
      : runner_(runner), backfill_(std::move(backfill)), run_(runner, index) {}

  ApplyResult apply() override;

 private:
  StepRunner& runner_;
  const migration::Backfill backfill_;
  BackfillRun run_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  history::Ledger& ledger_ = runner_.session().ledger();
  history::BackfillRecord& record_ = run_.record();
};

}  // namespace syzygy::applier
