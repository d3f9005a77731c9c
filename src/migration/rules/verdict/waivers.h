// waivers.h - what answers a rule's question besides an ignore comment: a stage, or a setting. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "migration/rules/linter/linter.h"

namespace syzygy::migration {

// What the way in which a migration got its stage settles.
enum class Waiver : std::uint8_t {
  kNone,
  kQuestions,      // split --stage, in the files of that stage; split has checked that each question was answered
  kDataQuestions,  // [stages] data
  kAuthorsStage,   // a marker or the configuration
};

Waiver waiver_of(const Migration& migration, const StageDecision& decision, Dialect dialect, const StageRules& stages);

// Whether only the author can know if the harm will happen.
bool is_question(const Finding& finding);

// Whether a stage that the author gives answers the finding.
bool is_answered_by_stage(const Finding& finding);

bool is_answered(const Finding& finding, Waiver waiver, const StageRules& stages);

// Whether the finding is about a blocked table, and the project has not lowered its severity.
bool blocks_table(const Finding& finding);

// Whose answers mark_answered() respects. `lint` reports the risks that a stage marker takes, because that is its job.
enum class AnswersOf : std::uint8_t { kSplit, kAll };

// Marks the answered findings of the report as ignored. REQUIRES: it is the result of these migrations and options.
void mark_answered(const std::vector<Migration>& migrations, const LintOptions& options, AnswersOf answers,
                   LintReport& report);

}  // namespace syzygy::migration
