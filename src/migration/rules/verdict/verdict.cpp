#include "migration/rules/verdict/verdict.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <span>

#include "migration/rules/drops/drop_rule.h"
#include "migration/rules/linter/linter.h"
#include "migration/rules/linter/step_origins.h"
#include "migration/rules/linter/steps_lint.h"
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/locks.h"
#include "migration/rules/verdict/client_rules.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/rules/verdict/waivers.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kSafeFormBytesMax = 500;

// A pending migration, or one of its steps.
struct Judged {
  const Migration* migration = nullptr;
  StageDecision decision;
  Waiver waiver = Waiver::kNone;
  bool has_begun = false;             // its first step is applied
  std::vector<Objection> objections;  // those that stop split, without their fixes
  std::vector<Objection> others;      // which neither a stage nor split would change

  // Migrations that predate the use of stages have run elsewhere, so they can no longer be corrected.
  [[nodiscard]] bool predates_stages() const { return decision.source == StageSource::kBeforeStages; }
  [[nodiscard]] bool can_be_stopped() const { return !has_begun && !predates_stages(); }
};

bool is_objection(const Finding& finding, const Judged& judged, const VerdictOptions& options) {
  const Rule& rule = *finding.rule;
  const StageDecision& decision = judged.decision;
  if (finding.ignored_because) return false;
  if (finding.spares_written_steps && judged.migration->step > 0 && !options.has_new_steps) return false;
  if (!concerns_client(rule, orm_of(*judged.migration, options.orm), options.severities)) return false;
  if (rule.ruling.only_before_deployment && decision.stage != Stage::kPreDeploy) return false;
  switch (rule.consequence) {
    case Consequence::kAdvice:
      return false;
    case Consequence::kBlocksTable:  // not in what has run elsewhere, or runs only on a new database
      return blocks_table(finding) && decision.source != StageSource::kBeforeStages && !judged.migration->baseline;
    case Consequence::kCannotRun:  // another tool runs a tool step
      if (judged.migration->up.captured.tool_reason) return false;
      break;
    case Consequence::kFailsRelease:
      break;
    case Consequence::kLosesData:
      return true;
  }
  // Without a stage, only what does harm in either stage is certain. `split` adds an enum value before the
  // deployment whatever the author answers.
  return !decision.question ||
         (!is_answered_by_stage(finding) && (rule.when == When::kAlways || &rule == &kNewEnumValue));
}

// Whether `migrate --pre-deploy` refuses. It also runs merged migrations, so it never does for a guess, or if it could
// strand a migration.
bool stops_migrate(const Objection& objection, const Finding& finding, const Judged& judged) {
  if (!objection.stops_split) return false;
  if (objection.consequence != Consequence::kLosesData) return !is_question(finding) && !objection.staged_by_author;
  return !finding.assumed && judged.can_be_stopped();
}

std::optional<StepSource> source_of(const std::optional<AuthorsStatement>& origin, const Migration& migration,
                                    Dialect dialect) {
  if (migration.step == 0) return std::nullopt;
  StepSource source{original_of(migration).up.path, std::nullopt, "", migration.steps_file->split_command()};
  if (origin) {
    source.place = origin->place;
    source.statement = excerpt(dialect, origin->text, kObjectionStatementBytesMax);
  }
  return source;
}

std::optional<Fix> alternative_to(const Finding& finding, bool is_in_step) {
  const Rule& rule = *finding.rule;
  const Ruling& ruling = rule.ruling;
  if (!ruling.instead.empty()) return (ruling.changes_model ? model_fix : edit_fix)(std::string(ruling.instead), "");
  // The safe form of a finding in a step ends with the advice to split again.
  const std::string safe =
      finding.safe.substr(0, is_in_step && !rule.about_meaning ? finding.safe.rfind('\n') : std::string::npos);
  // `explain` shows the rule's own safe form, which is about other tables. It also stands in for a long one.
  if (ruling.split_flags || safe == rule.safe || safe.size() > kSafeFormBytesMax) return std::nullopt;
  return safe.contains('\n') ? edit_fix("write instead", safe) : edit_fix(safe);
}

std::optional<Objection> objection_to(const Finding& finding, const Judged& judged, const VerdictOptions& options) {
  const Rule& rule = *finding.rule;
  const bool answered = is_answered(finding, judged.waiver, options.stages);
  const bool listed = options.list_answered && judged.waiver == Waiver::kQuestions &&
                      rule.consequence == Consequence::kFailsRelease &&
                      !is_answered(finding, Waiver::kNone, options.stages);
  if (!is_objection(finding, judged, options) || (answered && !listed)) return std::nullopt;
  const Ruling& ruling = rule.ruling;
  Objection objection;
  objection.consequence = rule.consequence;
  objection.answer = is_question(finding) ? ReleaseAnswer::kNeedsDecision : ReleaseAnswer::kBreaksRelease;
  objection.rule = rule.id;
  objection.id = finding.id;
  objection.migration = finding.migration;
  objection.file = finding.file;
  objection.place = finding.place;
  objection.source = source_of(finding.origin, *judged.migration, options.dialect);
  objection.problem = finding.message;
  objection.fails_on_any_row = finding.fails_on_any_row;
  if (is_question(finding) && rule.consequence != Consequence::kCannotRun)
    objection.question = finding.question.empty() ? std::string(kIsUnaffected) : finding.question;
  // The recipes that have an alternative need PostgreSQL. What split has written, it cannot improve.
  const bool is_generated = origin_of(options.dialect, judged.migration->up.text) != FileOrigin::kAuthor;
  objection.split_has_recipe =
      ruling.split_flags && (ruling.instead.empty() || (options.dialect == Dialect::kPostgres && !is_generated));
  objection.staged_by_author = judged.waiver == Waiver::kAuthorsStage;
  objection.answered_by_stage = is_answered_by_stage(finding);
  objection.stops_split = !ruling.only_check_stops && (rule.consequence == Consequence::kFailsRelease ||
                                                       rule.consequence == Consequence::kLosesData);
  objection.stops_migrate = stops_migrate(objection, finding, judged);
  objection.alternative = alternative_to(finding, objection.source.has_value());
  objection.stage = judged.decision.stage;
  objection.answered_in_header = answered;
  objection.file_rules = &rule == &kMissedWrites ? std::string(rule.id) : finding.merged_rules;
  return objection;
}

Objection objection_to(const DropQuestion& drop, const Judged& judged, const VerdictOptions& options) {
  Objection objection;
  objection.consequence = Consequence::kLosesData;
  objection.answer = ReleaseAnswer::kNeedsDecision;
  objection.rule = drop.answer->id;
  objection.id = judged.migration->id;
  objection.migration = drop.migration;
  objection.file = judged.migration->up.path;
  objection.place = drop.place;
  objection.source = source_of(drop.origin, *judged.migration, options.dialect);
  objection.problem = drop.problem;
  objection.question = drop.question;
  objection.alternative = drop.instead;
  objection.split_has_recipe = drop.split_has_recipe;
  objection.archive = drop.archive;
  objection.staged_by_author = judged.waiver == Waiver::kAuthorsStage;
  objection.stage = judged.decision.stage;
  objection.stops_split = true;
  objection.names_in_reason = drop.names;
  return objection;
}

void add_drop_question(const DropQuestion& question, const VerdictOptions& options,
                       std::map<std::size_t, Judged>& all) {
  const auto find = [&](std::optional<std::size_t> index) {
    return index && all.contains(*index) ? &all.at(*index) : nullptr;
  };
  Judged* const judged = find(question.migration);
  // The question about the fill's stage leads to `split`, which keeps it current.
  const Judged* fill = question.has_form ? nullptr : find(question.fill);
  if (judged == nullptr || (fill != nullptr && fill->decision.question)) return;
  Objection objection = objection_to(question, *judged, options);
  const Judged* copy = find(question.lossy_copy);
  const bool is_accepted = options.accepted_losses.contains(question.drop);
  if (const Judged* drop = find(question.drop); drop != nullptr && drop->can_be_stopped()) {
    if (!question.is_certain && copy != nullptr && !copy->predates_stages() && !is_accepted)
      objection.pending_copy = PendingCopy{*question.lossy_copy, question.drop};
    objection.stops_migrate = question.is_certain || objection.pending_copy;
  }
  // The fix of another objection could complete the loss. Where `migrate` goes on, it must still see what it refuses.
  const bool hides_refusals = question.has_form && !is_accepted;
  std::vector<Objection>& objections = judged->objections;
  std::erase_if(objections,
                [&](const Objection& one) { return !one.comes_first() && (hides_refusals || !one.stops_migrate); });
  objections.insert(std::ranges::find_if_not(objections, &Objection::comes_first), std::move(objection));
  // For an UPDATE that is the copy, one answer settles both questions.
  std::erase_if(judged->others, [](const Objection& one) { return one.rule == kLateUpdate.id; });
}

// Sets Objection::statement from the place of each objection in the script.
void quote_statements(Dialect dialect, const Script& script, std::span<Objection> objections) {
  if (std::ranges::count(objections, script.path, &Objection::file) == 0) return;
  const auto statements = statements_of(dialect, script).value_or(std::vector<Statement>{});
  for (Objection& objection : objections) {
    const Statement* statement = objection.file == script.path ? statement_at(statements, objection.place) : nullptr;
    if (statement != nullptr) objection.statement = excerpt(dialect, statement->text, kObjectionStatementBytesMax);
  }
}

LintOptions hazards_only(const VerdictOptions& options) {
  LintOptions lint_options;
  lint_options.dialect = options.dialect;
  lint_options.stages = options.stages;
  lint_options.quit = options.quit;
  lint_options.orm = options.orm;
  lint_options.rejects_null = declared_harm(kNullInRequiredColumn, options.severities).value_or(false);
  lint_options.checkpoints = options.checkpoints;
  lint_options.one_plan = true;
  lint_options.repeatables = options.repeatables;
  lint_options.assume_required = true;
  lint_options.deduplicate = true;
  lint_options.fingerprints = false;
  for (const Rule* rule : all_rules()) {
    const std::string id(rule->id);
    const bool blocks = rule->consequence == Consequence::kBlocksTable;
    const auto given = options.severities.find(id);
    // An unknown stage is in the stage decision, and add_drop_question() has the drops.
    if (rule->consequence == Consequence::kAdvice || rule == &kStageAmbiguous || explains_drops(*rule) ||
        (blocks && !options.blocking)) {
      lint_options.severities.emplace(id, Severity::kOff);
    } else if (given != options.severities.end() && (blocks || rule->ruling.setting == AnsweringSetting::kSeverity)) {
      lint_options.severities.insert(*given);
    } else if (is_client_rule(*rule)) {
      lint_options.severities.emplace(id, Severity::kWarning);
    }
  }
  return lint_options;
}

// `migrate` only warns about a late cascade, so it must still see what it refuses beside one.
void keep_only_losses(std::vector<Objection>& objections) {
  if (std::ranges::none_of(objections, &Objection::comes_first)) return;
  const bool hides_refusals = std::ranges::any_of(
      objections, [](const Objection& one) { return one.comes_first() && one.rule != kLateCascade.id; });
  std::erase_if(objections,
                [&](const Objection& one) { return !one.comes_first() && (hides_refusals || !one.stops_migrate); });
}

// A copy in SQL is asked about only after the losses of its release, whose fixes change or answer it.
void postpone_missed_writes(std::map<std::size_t, Judged>& all) {
  const auto has_loss = [](const auto& one) {
    return std::ranges::any_of(one.second.objections, &Objection::comes_first);
  };
  if (std::ranges::none_of(all, has_loss)) return;
  for (auto& [index, judged] : all) {
    if (judged.migration->up.captured.tool_reason) continue;
    std::erase_if(judged.others, [](const Objection& one) { return one.rule == kMissedWrites.id; });
  }
}

// The readable pending migrations, by index. Those in `unwaived` are judged as if their stage had been inferred.
std::map<std::size_t, Judged> judge_each(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                                         const VerdictOptions& options, std::span<const std::size_t> unwaived = {}) {
  std::map<std::size_t, Judged> all;
  LintReport report = lint_with_steps(migrations, pending, hazards_only(options));
  merge_tool_locks(migrations, report);
  for (const auto& [index, decision] : report.decisions) {
    const Migration& migration = migrations[index];
    Judged& judged = all[index];
    judged.migration = &migration;
    judged.decision = decision;
    if (!std::ranges::binary_search(unwaived, index))
      judged.waiver = waiver_of(migration, decision, options.dialect, options.stages);
    judged.has_begun = migration.step > 1 && migration.step <= index + 1 && !pending[index + 1 - migration.step];
  }
  for (const Finding& finding : report.findings) {
    const auto judged = all.find(finding.migration);
    auto objection = judged != all.end() ? objection_to(finding, judged->second, options) : std::nullopt;
    if (objection)
      (objection->stops_split ? judged->second.objections : judged->second.others).push_back(std::move(*objection));
  }
  for (auto& [index, judged] : all) keep_only_losses(judged.objections);
  for (const DropQuestion& question : questions_about_drops(migrations, pending, options))
    add_drop_question(question, options, all);
  postpone_missed_writes(all);
  return all;
}

// `with_unavoidable` adds the failures of a release, certain or possible, that no stage answers.
// REQUIRES: `indexes` are ascending, and pending.
std::map<std::size_t, ByStage> try_stages(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                                          std::span<const std::size_t> indexes, VerdictOptions options,
                                          bool with_unavoidable = false) {
  std::map<std::size_t, ByStage> outcomes;
  if (indexes.empty()) return outcomes;
  for (const Stage stage : {Stage::kPreDeploy, Stage::kPostDeploy}) {
    for (const std::size_t index : indexes) options.stages.overrides[migrations[index].id.value] = stage;
    auto judged = judge_each(migrations, pending, options, indexes);
    for (const std::size_t index : indexes) {
      std::vector<Objection>& objections = outcomes[index][stage] = std::move(judged[index].objections);
      for (Objection& one : judged[index].others) {
        const bool is_unavoidable = with_unavoidable && one.consequence == Consequence::kFailsRelease;
        if (is_unavoidable || one.rule == kMissedWrites.id) objections.push_back(std::move(one));
      }
      keep_only_losses(objections);
    }
  }
  return outcomes;
}

}  // namespace

ReleaseAnswer ReleaseVerdict::answer() const {
  ReleaseAnswer worst = ReleaseAnswer::kShips;
  for (const Objection& objection : objections) worst = std::max(worst, objection.answer);
  return worst;
}

ReleaseVerdict judge_release(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                             const VerdictOptions& options) {
  ReleaseVerdict verdict;
  if (std::ranges::count(pending, true) == 0) return verdict;
  auto all = judge_each(migrations, pending, options);
  // Neither stage would remove another objection, so the stage is asked for last.
  std::vector<std::size_t> unstaged;
  for (const auto& [index, judged] : all) {
    if (judged.decision.question && judged.objections.empty()) unstaged.push_back(index);
  }
  const auto outcomes = try_stages(migrations, pending, unstaged, options);
  for (auto& [index, judged] : all) {
    std::vector<Objection>& objections = judged.objections;
    const bool one_rule =
        std::ranges::adjacent_find(objections, std::not_equal_to(), &Objection::rule) == objections.end();
    const bool asks_stage = judged.decision.question && objections.empty();
    std::ranges::move(judged.others, std::back_inserter(objections));
    // A marker answers every question of its file. A file that split wrote has one already.
    const bool offers_marker = one_rule && judged.decision.source != StageSource::kMarker;
    for (Objection& one : objections) add_fixes(one, migrations[index], options, offers_marker);
    if (asks_stage) {
      objections
          .insert(objections.begin(),
                  stage_objection(migrations[index], *judged.decision.question, outcomes.at(index), options))
          ->migration = index;
    }
    quote_statements(options.dialect, migrations[index].up, objections);
    if (migrations[index].step > 0) quote_statements(options.dialect, original_of(migrations[index]).up, objections);
    std::ranges::move(objections, std::back_inserter(verdict.objections));
  }
  return verdict;
}

MarkerAdvice markers_for(const std::vector<Migration>& migrations, std::size_t index, const VerdictOptions& options) {
  std::vector<bool> pending(migrations.size());
  pending[index] = true;
  return marker_advice(try_stages(migrations, pending, {&index, 1}, options, true).at(index),
                       migrations[index].up.captured.tool_reason.has_value());
}

}  // namespace syzygy::migration
