// fixes.h - what an author can do about each objection of the verdict. The commands only print the result. Pure.
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include "migration/rules/verdict/verdict.h"

namespace syzygy::migration {

// The question of a finding that has none of its own. It makes sense only after the problem.
inline constexpr std::string_view kIsUnaffected =
    "Is it certain that this problem affects neither old nor new code while both releases run?";

// What a migration's objections would be in each stage.
using ByStage = std::map<Stage, std::vector<Objection>>;

// Sets Objection::fixes. `offers_marker`: a marker would answer nothing but objections of this kind.
void add_fixes(Objection& objection, const Migration& migration, const VerdictOptions& options, bool offers_marker);

// For an objection that `split` settles.
Fix fix_by_split(const Objection& objection, const VerdictOptions& options);
// The comment that waives it. `answer` says when that is right, and what happens then.
Fix ignore_fix(const Objection& objection, std::string_view answer);

// Refers to the rule's safe form, where there is no fix for this statement.
Fix explain_fix(const Objection& objection);

// The ignore comment for an objection that asks nothing; nullopt if it could not help.
std::optional<Fix> way_to_overrule(const Objection& objection);

MarkerAdvice marker_advice(const ByStage& outcomes, bool is_tool_step = false);

// REQUIRES: `unknown` is the question of the migration's stage decision.
Objection stage_objection(const Migration& migration, const Error& unknown, const ByStage& outcomes,
                          const VerdictOptions& options);

Diagnostic diagnostic_of(const Objection& objection);

}  // namespace syzygy::migration
