// draft_checks.h - refuses a split whose result would differ from the original migration's. Pure.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Refuses a statement that drops and re-adds a column: between the stages both columns would need the name.
Result<void> check_columns(const SplitDraft& draft);

// What the deployment would come between. REQUIRES: the pieces have their final stages.
Result<void> check_stages(const SplitDraft& draft);

// What a commit would come between. REQUIRES: the pieces are grouped into files.
Result<void> check_files(const SplitDraft& draft);

// `migrate` has already queried the fence when it runs a file's first statement, which is too late for SET TRANSACTION.
Result<void> check_isolation(const SplitDraft& draft);

}  // namespace syzygy::migration
