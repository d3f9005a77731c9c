// paged_backfill.h - a backfill that `split` wrote, run in batches of pages. REQUIRES: Driver::split_support().
#pragma once

#include <cstddef>
#include <utility>

#include "applier/steps/backfill_run.h"
#include "applier/steps/operation.h"
#include "migration/rewrite/backfill.h"

namespace syzygy::migration {

class PagedBackfillOperation final : public Operation {
 public:
  // `backfill` is what statement `index` says.
  PagedBackfillOperation(StepRunner& runner, std::size_t index, Backfill backfill)
      : runner_(runner), backfill_(std::move(backfill)), run_(runner, index) {}

  ApplyResult apply() override;

 private:
  StepRunner& runner_;
  const Backfill backfill_;
  BackfillRun run_;
  const StepContext& context_ = runner_.context();
  const PlannedStep& step_ = context_.step;
  Driver& db_ = runner_.session().db();
  Ledger& ledger_ = runner_.session().ledger();
  BackfillRecord& record_ = run_.record();
};

}  // namespace syzygy::migration
