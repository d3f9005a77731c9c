#include "migration/rules/verdict/waivers.h"

#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {

Waiver waiver_of(const Migration& migration, const StageDecision& decision, Dialect dialect, const StageRules& stages) {
  switch (decision.source) {
    case StageSource::kMarker: {
      if (origin_of(dialect, migration.up.text) == FileOrigin::kAuthor) return Waiver::kAuthorsStage;
      return split_answer_of(dialect, migration.up.text) == decision.stage ? Waiver::kQuestions : Waiver::kNone;
    }
    case StageSource::kOverride:
    case StageSource::kFallback:
    case StageSource::kBeforeStages:
      return Waiver::kAuthorsStage;
    case StageSource::kSetting:
    case StageSource::kContext:
      return stages.data ? Waiver::kDataQuestions : Waiver::kNone;
    case StageSource::kStatements:
    case StageSource::kInverse:
    case StageSource::kNoStatements:
    case StageSource::kUnknown:
      break;
  }
  return Waiver::kNone;
}

bool is_question(const Finding& finding) {
  const Consequence consequence = finding.rule->consequence;
  if (consequence == Consequence::kAdvice || consequence == Consequence::kBlocksTable) return false;
  return finding.assumed || !finding.rule->ruling.question.empty();
}

bool is_answered_by_stage(const Finding& finding) {
  if (finding.rule == &kViewLosesGrants) return false;  // new code lacks those privileges too
  return is_question(finding) && finding.rule->consequence != Consequence::kLosesData &&
         !finding.rule->ruling.only_check_stops;
}

bool is_answered(const Finding& finding, Waiver waiver, const StageRules& stages) {
  switch (finding.rule->ruling.setting) {
    case AnsweringSetting::kData:
      if (waiver == Waiver::kDataQuestions) return true;
      break;
    case AnsweringSetting::kNewConstraint:
      if (stages.new_constraint_given && stages.new_constraint == Stage::kPostDeploy) return true;
      break;
    case AnsweringSetting::kSeverity:
      if (finding.severity < Severity::kWarning) return true;
      break;
    case AnsweringSetting::kNone:
      break;
  }
  return is_answered_by_stage(finding) && (waiver == Waiver::kQuestions || waiver == Waiver::kAuthorsStage);
}

bool blocks_table(const Finding& finding) {
  return finding.rule->consequence == Consequence::kBlocksTable && finding.severity >= Severity::kWarning;
}

void mark_answered(const std::vector<Migration>& migrations, const LintOptions& options, AnswersOf answers,
                   LintReport& report) {
  for (Finding& finding : report.findings) {
    const auto decision = report.decisions.find(finding.migration);
    if (finding.ignored_because || decision == report.decisions.end() || !is_answered_by_stage(finding)) continue;
    const Waiver waiver = waiver_of(migrations[finding.migration], decision->second, options.dialect, options.stages);
    if (answers == AnswersOf::kSplit ? waiver == Waiver::kQuestions : is_answered(finding, waiver, options.stages))
      finding.ignored_because = "its stage was given";
  }
}

}  // namespace syzygy::migration
