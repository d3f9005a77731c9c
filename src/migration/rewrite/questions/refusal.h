// refusal.h - why `split` stops at a statement, and what its author can do. Pure.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "migration/rules/common/late_changes.h"
#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/rules/verdict/verdict.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

struct Refusal {
  std::string reason = "SPLIT_REFUSED";
  std::string problem = {};
  std::string question = {};
  std::vector<Fix> fixes = {};
  std::map<std::string, std::string> metadata = {};
  bool states_late_effects = false;  // its fixes say themselves what a late run does to new code's rows
};

inline std::unexpected<Error> refusal_at(Dialect dialect, const std::string& path, const Statement& statement,
                                         Refusal refusal) {
  if (!refusal.states_late_effects) state_late_effects(dialect, {&statement, 1}, refusal.fixes);
  const Diagnostic diagnostic{.file = path,
                              .place = statement.place,
                              .problem = std::move(refusal.problem),
                              .statement = excerpt(dialect, statement.text, kObjectionStatementBytesMax),
                              .question = std::move(refusal.question),
                              .fixes = std::move(refusal.fixes)};
  return std::unexpected(error_with(std::move(refusal.reason), diagnostic, std::move(refusal.metadata)));
}

// Fixes that several refusals offer. offer_unsplit_stages() replaces the first with the stages that break no release.
inline Fix unsplit_fix() { return {Fix::Kind::kMarker, "leave the file unsplit, and add", "-- syzygy:stage STAGE"}; }
inline Fix maintenance_fix() { return edit_fix("apply the migration unsplit during a maintenance window"); }
inline Fix keep_name_fix() {
  return model_fix("keep the name in the database, and rename only in the application's code");
}
inline Fix database_fix() {
  return split_fix("let split read the missing definition from a database", "--database URL");
}
inline std::vector<Fix> either_stage() {
  return {
      stage_fix("if old code still works once this statement has run, run the statement before the deployment",
                Stage::kPreDeploy),
      stage_fix("if new code works while this statement has not run yet, run the statement once old code has stopped",
                Stage::kPostDeploy)};
}

}  // namespace syzygy::migration
