// verification.h - `syzygy verify`: checks a workload against the pending migrations, and proves their down migrations.
//
// Every error is one of usage.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "schema/down.h"
#include "workflow/check/replay_setup.h"
#include "workload/workload.h"

namespace syzygy::workflow {

struct VerificationInput {
  ProjectFiles files;
  std::optional<workload::Workload> workload = std::nullopt;
  std::vector<std::string> applied = {};
  std::optional<migration::PlannedStep> dump = std::nullopt;
};

struct UncheckedQuery {
  workload::WorkloadStatement statement;
  std::string why;
  std::string reset;  // see verify::reset_commands()
};

struct WorkloadResult {
  std::size_t checked = 0;
  std::size_t unchecked = 0;
  std::uint64_t call_coverage = 100;                   // in percent
  std::vector<workload::WorkloadStatement> regressed;  // one for each of the report's first findings
  std::vector<UncheckedQuery> unchecked_queries;
};

struct Verified {
  migration::LintReport report;
  std::string coverage;  // "12 statements checked, 0 unchecked"
  std::optional<WorkloadResult> workload;
  std::optional<schema::DownProof> downs;
};

Result<VerificationInput> read_verification_input(const Context& context, const VerifyOptions& args);

// Uses a temporary database.
Result<Verified> verify_pending(const Context& context, const VerifyOptions& args, VerificationInput input);

}  // namespace syzygy::workflow
