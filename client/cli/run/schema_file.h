// schema_file.h - keeps the file that `schema_file` names current. Each function does nothing without that setting.
//
// They use the version of PostgreSQL that the file records, so that two machines cannot disagree about it. Only
// `syzygy schema --write` moves the file to another version.
#pragma once

#include <optional>

#include "base/result.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/check_report.h"

namespace syzygy::cli {

// After a local run, which has succeeded even if this fails. A failure is therefore only a warning.
void refresh_schema_file(const Context& context);

// The problem, if the file is not what the directory builds. Errors are for fail_replay().
Result<std::optional<CheckProblem>> check_schema_file(const Context& context);

}  // namespace syzygy::cli
