// inspected_target.h - the configured database, for the commands that compare it with the directory: drift, and
// the questions of check and doctor about rows and privileges.
//
// Unlike Migrations, it accepts a role that can only read Syzygy's tables and has another search path than the applier.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "rows/row_check.h"
#include "schema/drift.h"
#include "schema/privileges.h"
#include "workflow/check/replay_setup.h"

namespace syzygy::workflow {

struct DriftReport {
  std::string database;  // for messages
  std::size_t applied = 0;
  std::vector<std::string> invalid_indexes;
  schema::Drift drift = {};  // without the ignored differences
  std::size_t ignored = 0;
};

struct DriftOptions {
  std::vector<std::string> ignore;  // patterns of objects
  bool is_own_schema_only = false;  // the rest of the database belongs to other tenants, or to all
};

// Compares the database with a replay of its applied migrations.
Result<DriftReport> drift_report(const Context& context, const DriftOptions& options);

// Checks every migration that is pending in the configured database, which must be PostgreSQL.
Result<std::vector<rows::RowCheck>> row_checks_of(const Context& context, Duration time_limit);

// What the connected role lacks for the pending steps of both stages. Empty for SQLite.
Result<schema::PrivilegeReport> privilege_report(const Context& context);

}  // namespace syzygy::workflow
