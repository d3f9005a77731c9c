// context.h - a second reading of a migration whose statements, taken one by one, do not agree on a stage.
//
// It uses what the statements mean together (a cleanup follows the constraint that it prepares) and the project's
// settings for data changes and functions. decide_stage() never reads a migration again whose statements agree, so
// nothing here can change an inferred stage. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/stage/classifier.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

struct InContext {
  std::vector<ClassifiedStatement> classified;  // parallel to the migration
  bool by_setting = false;                      // StageRules::data or StageRules::functions decided a statement
};

// Nullopt if the statements suit one stage, or the context adds nothing. REQUIRES: `classified` is the result of
// classify() for `migration`.
std::optional<InContext> read_in_context(const std::vector<Analysis>& migration,
                                         const std::vector<ClassifiedStatement>& classified, const StageRules& rules);

// The setting that would give the statement a stage, as a line of syzygy.toml with its section; empty if none would.
std::string setting_for(const Analysis& statement, const ClassifiedStatement& classified);

}  // namespace syzygy::migration
