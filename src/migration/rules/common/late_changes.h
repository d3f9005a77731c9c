// late_changes.h - a data change that runs after the deployment cannot tell new code's rows from the older ones.
//
// Every fix that offers post_deploy for such a change says so in these words, and so does the verdict. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/source/source.h"
#include "migration/sql/analysis.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

// The last words of a fix that is a stage marker.
inline constexpr std::string_view kAddToFile = "; add to the file";

inline constexpr std::string_view kLateUpdateEffect =
    "the UPDATE also overwrites what new code has written, including its NULLs";
inline constexpr std::string_view kLateDeleteEffect =
    "the DELETE also removes rows that new code has written, which are then lost";
inline constexpr std::string_view kLateCopyEffect =
    "the copy also changes what new code has written, and can overwrite, duplicate or bring back rows";
inline constexpr std::string_view kLateUsingEffect =
    "USING also converts what new code has written, including its NULLs";

// One of the above; empty if the action is no such change.
std::string_view late_effect(const Action& action);
// "WORDS (after the deployment, EFFECT)"; only the words if the effect is empty.
std::string with_late_effect(std::string words, std::string_view effect);

// Whether the action is an UPDATE whose WHERE, if it has one, spares no value.
bool updates_every_row(Dialect dialect, const Action& action);

// Adds the effects of the statements to each fix that gives them the stage post_deploy. A marker also gets the ignore
// comment that late-update would ask for next.
void state_late_effects(Dialect dialect, std::span<const Statement> statements, std::span<Fix> fixes);
void state_late_effects(Dialect dialect, const Script& script, std::span<Fix> fixes);

// Whether split has written the migration, and has placed its data changes by a recipe or by --stage. It does not ask
// about those that a marker or [stages] data makes late.
bool is_staged_by_split(Dialect dialect, const Migration& migration, const StageRules& stages);

}  // namespace syzygy::migration
