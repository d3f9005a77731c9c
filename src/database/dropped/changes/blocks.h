// blocks.h - the SQL with which changed rows are restored: the files *.sql of this folder. Any thread.
//
// The rows never leave the server. Each block is the body of a DO statement that runs under "copy settings", reads JSON
// from the setting syzygy.request, and leaves unlogged working tables for the next one:
//
//   entries -> fold -> statements -> order -> guards -> queue -> stop -> batches [-> holds -> batches]... -> conflicts
//                                           -> forecast -> conflicts [-> export]
//
// In the text, {work} is the prefix of those tables, {chunks} a subquery for the rows of all logs, {returned}, {due},
// {provisional} and {obstacles} the lists of outcomes of that kind (outcome.h), and any other {name} the file or the
// shared statement of that name.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "dropped/description.h"

namespace syzygy::dropped {

extern const std::string_view kEntriesSql, kHeirsSql, kSourcesSql, kMovesSql, kRenumberSql, kFoldSql, kStatementsSql,
    kDefinitionSql, kOverwritesSql, kOrderSql, kGuardsSql, kQueueSql, kStopSql, kBatchSql, kHoldsSql, kForecastSql,
    kConflictsSql, kExportSql, kCleanSql;

// `text` without placeholders. `logs` are in the order of request.logs.
std::string expand_block(std::string_view text, const std::string& work, const std::vector<Copy>& logs = {});

}  // namespace syzygy::dropped
