// transaction.h - decides whether a script can run inside the applier's transaction.
//
// A script is atomic if it has no transaction control and every statement is allowed in a transaction block. A file
// wrapped in a plain BEGIN ... COMMIT, optionally after SET statements, is also atomic: our transaction replaces its
// own. A file with other complete transactions runs as written, outside ours. So does one whose BEGIN and COMMIT do not
// pair up, between the BEGIN and COMMIT that its tool would send. Anything else is an error unless it has
// `-- syzygy:no-transaction`. A backfill is not atomic: it has a transaction for each batch.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/source/source.h"
#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

// How an error recommends the marker. rules/diagnostics/tool_syntax.h replaces it with the equivalent in other tools.
inline constexpr std::string_view kNoTransactionAdvice = "-- syzygy:no-transaction into the file";

struct TransactionMode {
  bool atomic = true;
  bool unwrap = false;  // omit the BEGIN at index `begin`, and the final COMMIT
  std::size_t begin = 0;
};

// The script's statements as they run. If its BEGIN and COMMIT do not pair up, they begin with an implied BEGIN, and
// end with an implied COMMIT where a transaction is still open. Errors: as statements_of().
Result<std::vector<Statement>> statements_to_run(Dialect dialect, const Script& script);

// Rejects a script with `-- syzygy:backfill` that cannot run in batches. Error: BACKFILL_REFUSED, as below.
Result<void> check_backfill(Dialect dialect, const Script& script, const std::vector<Statement>& statements);

// Errors (kFailedPrecondition, metadata "file", "line"): reason TRANSACTION_CONTROL, NOT_IN_TRANSACTION,
// FREES_LOCKS, BACKFILL_REFUSED.
Result<TransactionMode> transaction_mode(Dialect dialect, const Script& script,
                                         const std::vector<Statement>& statements,
                                         const std::vector<Analysis>& analyses);

// For each statement, a number that it shares with those of its transaction. `as_written`: the script is not atomic.
std::vector<std::size_t> transactions_of(std::span<const Analysis> migration, bool as_written);

// Whether it is a SET that may stand above the statement of -- syzygy:backfill.
bool may_precede_backfill(Dialect dialect, const Statement& statement);

}  // namespace syzygy::migration
