// findings.h - presents a verification as a lint report, so that it has lint's output formats and baselines. Pure.
#pragma once

#include <string>

#include "migration/rules/linter/linter.h"
#include "verify/rules.h"
#include "verify/verify.h"

namespace syzygy::verify {

// One finding per regression, in the same order, and then one per skipped pending statement that may change the schema.
// `workload_path` names the lines of a .sql workload.
migration::LintReport report_of(const Verification& verification, const Steps& steps,
                                const workload::Workload& workload, const std::string& workload_path);

// The statement on one line. A long one loses its middle, which is usually a list of columns.
std::string abbreviated(const std::string& statement);

// The SQL that removes the statement's entries from pg_stat_statements; empty if the workload does not identify them.
std::string reset_commands(const workload::Workload& workload, const workload::WorkloadStatement& statement);

}  // namespace syzygy::verify
