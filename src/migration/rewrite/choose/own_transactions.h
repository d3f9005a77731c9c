// own_transactions.h - splits a file that has several transactions of its own, as Prisma writes for enum changes.
//
// The file is cut only between them, and nothing is reordered. Each BEGIN ... COMMIT stays whole and unchanged; the
// statements between two of them are split like a migration of their own. Pure.
#pragma once

#include "migration/rewrite/split.h"

namespace syzygy::migration {

// Whether a PostgreSQL script without the no-transaction marker runs as written because of its BEGIN and COMMIT.
bool has_own_transactions(Dialect dialect, const Script& script);

// REQUIRES: has_own_transactions(). Errors: as split_migration(), and reason TRANSACTION_CONTROL if the transactions
// cannot be separated.
Result<SplitResult> split_between_transactions(const Migration& migration, const Schema& before,
                                               const SplitOptions& options);

}  // namespace syzygy::migration
