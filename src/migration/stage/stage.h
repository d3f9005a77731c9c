// stage.h - decides the stage of a migration.
//
// In order of precedence: the file's marker, a configured override, post-deploy for a backfill directive, the stage on
// which its statements agree (classifier.h), the one on which they agree under the settings for data and functions, a
// configured fallback, and the one on which they agree in context (context.h). Otherwise the stage is unknown, and the
// decision carries an error for callers that need it. Within the configuration, an id takes precedence over
// `stages_after`, then a group, then the setting for all migrations.
//
// Pure: the result depends only on the directory and the configuration, never on what the target has applied. Recovery
// needs the remaining steps to equal those agreed on, and clusters with the same directory must agree. Stages are part
// of the plan hash, so any difference is detected.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/result.h"
#include "migration/source/source.h"
#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"
#include "migration/stage/classifier.h"

namespace syzygy::migration {

// [stages.group.NAME]: migrations selected by file patterns, such as those that a library ships.
struct StageGroup {
  std::string name;
  std::vector<std::string> files;  // patterns, see names_file()
  std::optional<Stage> override_all;
  std::optional<Stage> fallback_all;
};

struct StageRules {
  std::map<std::string, Stage> overrides;  // [stages.override] by id, exact
  std::optional<Stage> override_all;       // for the directory
  std::map<std::string, Stage> fallbacks;  // [stages.fallback] by id, exact; only where statements disagree
  std::optional<Stage> fallback_all;       // for the directory
  std::vector<StageGroup> groups;          // with distinct names
  std::string after;                       // stages_after: migrations up to this id count as pre_deploy; may be empty
  Stage new_constraint = Stage::kPostDeploy;    // of a new constraint on a table in use
  std::optional<Stage> data = {};               // of a change to rows that has no stage of its own
  std::map<std::string, Stage> functions = {};  // [stages.function]: of a call whose stage is unknown; "f", "schema.f"
  bool new_constraint_given = false;            // the project has set it, so the verdict does not ask about late keys
};

// Where a migration's stage came from.
enum class StageSource : std::uint8_t {
  kMarker,
  kOverride,
  kBeforeStages,  // StageRules::after
  kStatements,
  kSetting,  // StageRules::data or StageRules::functions
  kFallback,
  kContext,
  kInverse,
  kNoStatements,
  kUnknown,
};

struct StageDecision {
  Stage stage = Stage::kPreDeploy;  // meaningless when kNoStatements
  StageSource source = StageSource::kStatements;
  std::string why;  // for --plan and messages: "given in 0004_x.sql:1", "inferred: drops table users (0004_x.sql:3)"
  // For an unknown stage, the error to report, with the ways to set it. kFailedPrecondition; metadata "id", "file",
  // "line", "column", "summary" and the location of each side; reason STAGE_AMBIGUOUS, or STAGE_GROUPS_DISAGREE if two
  // groups give the file different stages.
  std::optional<Error> question = {};
  bool suits_either_stage = false;  // it is pre-deploy only because no statement affects running code
};

// REQUIRES: `script` belongs to the migration, `statements` and `analyses` are those of `script`, and `classified` is
// their result from classify().
StageDecision decide_stage(const Migration& migration, const Script& script, const std::vector<Statement>& statements,
                           const std::vector<Analysis>& analyses, const std::vector<ClassifiedStatement>& classified,
                           const StageRules& rules);

// Whether a key of [stages.override] or [stages.fallback] matches the migration: its id, the name that `syzygy plan`
// prints, or its file name with or without the extension.
bool names_migration(std::string_view key, const Migration& migration);

Stage inverse(Stage stage);
std::string_view to_string(StageSource source);  // "given", "configured", "inferred", ...

}  // namespace syzygy::migration
