#include "migration/rules/verdict/fixes.h"

#include <algorithm>
#include <set>
#include <string>

#include "migration/rules/common/late_changes.h"
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/advice.h"
#include "migration/source/recorded_reads.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"
#include "migration/stage/unparsed_blocks.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kMarkerQuestionsMax = 3;  // for each stage

Fix fix_for_tool_step(const Migration& migration) {
  if (loads_rows(migration.up)) {
    return edit_fix(
        "replace the code that reads rows with SQL, such as one UPDATE, or move that code to a migration of its own; "
        "split can then divide the rest");
  }
  return edit_fix("move the schema changes to a migration without a loop or condition, which split can then divide");
}

Fix marker_fix(std::string_view answer, Stage stage) {
  return {Fix::Kind::kMarker, std::string(answer).append(kAddToFile),
          "-- syzygy:stage " + std::string(to_string(stage))};
}

// The fix that avoids the harm, if there is one.
std::optional<Fix> safe_fix(const Objection& objection, const Migration& migration, const VerdictOptions& options) {
  const bool is_tool_step = migration.up.captured.tool_reason.has_value();
  if (objection.consequence == Consequence::kBlocksTable && loads_rows(migration.up))
    return way_to_separate_loop(orm_of(migration));
  if (objection.rule == kMissedWrites.id)
    return way_to_derive_column(is_tool_step || options.splits_branch ? "" : objection.shown_file());
  if (objection.split_has_recipe) return is_tool_step ? fix_for_tool_step(migration) : fix_by_split(objection, options);
  const bool needs_original = objection.alternative && objection.alternative->kind == Fix::Kind::kSplit &&
                              migration.step == 0 &&
                              origin_of(options.dialect, migration.up.text) != FileOrigin::kAuthor;
  if (needs_original)
    return edit_fix("restore the original migration, and run split with", objection.alternative->code);
  return objection.alternative;
}

// The ways to avoid the harm besides the rule's own, each with its condition.
std::vector<Fix> further_safe_fixes(const Objection& objection) {
  if (objection.rule == kLateUpdate.id) {
    return {edit_fix("if the UPDATE changes what the values mean, add a new column, and fill that column instead"),
            edit_fix("if old code accepts the new values, and its later writes may stay unchanged, move the UPDATE to "
                     "a pre_deploy migration")};
  }
  if (objection.rule == kMissedWrites.id) return ways_to_copy_or_correct();
  if (objection.rule == kTriggerReadsCopy.id)
    return {edit_fix("if the column comes from RENAME COLUMN, move this statement just below that rename")};
  return {};
}

std::optional<Fix> project_setting(const Objection& objection) {
  const AnsweringSetting setting = find_rule(objection.rule)->ruling.setting;
  if (setting == AnsweringSetting::kNewConstraint)
    return Fix{Fix::Kind::kSetting,
               "if new code never needs a new key at once, add every key after the deployment; set under [stages] in "
               "syzygy.toml",
               "new_constraint = \"post_deploy\""};
  if (setting != AnsweringSetting::kSeverity || objection.consequence == Consequence::kLosesData ||
      objection.rule == kNewEnumValue.id) {
    return std::nullopt;
  }
  return Fix{Fix::Kind::kSetting,
             "to accept this in every migration of the project, set under [lint.severity] in syzygy.toml",
             std::string(objection.rule) + " = \"off\""};
}

// Whether `check` asks it although the file has a marker.
bool is_later_question(const Objection& objection) {
  return !objection.answered_by_stage && !objection.stops_split && !objection.question.empty();
}

// Whether the objection rules out the stage in which it arises.
bool breaks_release(const Objection& objection) {
  return !objection.answered_by_stage && !is_later_question(objection);
}

std::string with_stage(Stage stage, const Objection& objection) {
  return "With " + std::string(to_string(stage)) + ", line " + std::to_string(objection.shown_place().line) + ": ";
}

void add_marker_questions(Stage stage, const std::vector<Objection>& objections, std::vector<std::string>& notes) {
  std::set<std::string> asked;
  for (const Objection& one : objections) {
    const std::string question =
        one.question == kIsUnaffected ? one.problem + ". Is all running code unaffected?" : one.question;
    if (asked.insert(question).second && asked.size() <= kMarkerQuestionsMax)
      notes.push_back(with_stage(stage, one) + (is_later_question(one) ? "check then asks: " : "") + question);
  }
  if (asked.size() > kMarkerQuestionsMax) notes.back() += " syzygy lint lists more.";
}

// `has_questions`: notes list the questions that the marker would answer.
Fix file_stage_fix(Stage stage, bool has_questions) {
  const bool is_early = stage == Stage::kPreDeploy;
  const std::string condition =
      has_questions ? "if you can answer yes to each question below for " + std::string(to_string(stage))
      : is_early    ? "if old code still works once this migration has run"
                    : "if new code works while this migration has not run yet";
  return marker_fix(condition + ", run the whole file " + (is_early ? "before" : "after") + " the deployment", stage);
}

// The pre_deploy marker, with the comment that missed-writes would ask for next.
Fix marker_that_misses_writes(bool has_questions) {
  const std::string condition = has_questions
                                    ? "if you can answer yes to each question below for pre_deploy, and old code's"
                                    : "if old code tolerates the change, and its";
  Fix marker = marker_fix(condition + " later writes may be missed, run pre-deploy", Stage::kPreDeploy);
  marker.code.append("\n-- syzygy:ignore-file ")
      .append(kMissedWrites.id)
      .append(" because ")
      .append(kReasonPlaceholder);
  return marker;
}

}  // namespace

Fix fix_by_split(const Objection& objection, const VerdictOptions& options) {
  const char* words = objection.question.empty() ? "" : "let split write steps that suit both releases";
  if (options.splits_branch) return {Fix::Kind::kCommand, words, "syzygy split"};
  return split_fix(words, std::string(find_rule(objection.rule)->ruling.split_flags.value_or("")));
}

Fix ignore_fix(const Objection& objection, std::string_view answer) {
  if (!objection.file_rules.empty()) {
    return {Fix::Kind::kIgnore, std::string(answer).append(kAddToFile),
            "-- syzygy:ignore-file " + objection.file_rules + " because " + std::string(kReasonPlaceholder)};
  }
  const std::optional<StepSource>& source = objection.source;
  const std::string& names = objection.names_in_reason;
  const std::string comment =
      std::string(objection.rule) + " because " + (names.empty() ? "" : names + ": ") + std::string(kReasonPlaceholder);
  const bool has_statement = !source || source->place || source->file == objection.file;
  const std::string add = std::string(answer) + "; add ";
  return has_statement ? Fix{Fix::Kind::kIgnore, add + "above the statement", "-- syzygy:ignore " + comment}
                       : Fix{Fix::Kind::kIgnore, add + "to " + source->file, "-- syzygy:ignore-file " + comment};
}

Fix explain_fix(const Objection& objection) {
  return {Fix::Kind::kCommand, "follow the steps in", "syzygy explain " + std::string(objection.rule)};
}

std::optional<Fix> way_to_overrule(const Objection& objection) {
  if (objection.fails_on_any_row) return std::nullopt;
  if (objection.consequence == Consequence::kBlocksTable)
    return ignore_fix(objection, "if the lock is acceptable, let the application's queries wait");
  // The database also accepts batches that change each other's rows, so its acceptance proves nothing here.
  if (objection.consequence == Consequence::kCannotRun && objection.rule != kBackfillObstacle.id)
    return ignore_fix(objection, "if you have seen your database accept this migration, run the statement as written");
  return ignore_fix(objection, find_rule(objection.rule)->ruling.if_yes);
}

void add_fixes(Objection& objection, const Migration& migration, const VerdictOptions& options, bool offers_marker) {
  std::vector<Fix>& fixes = objection.fixes;
  const bool asks = !objection.question.empty();
  const Fix safe = safe_fix(objection, migration, options).value_or(explain_fix(objection));
  const Ruling& ruling = find_rule(objection.rule)->ruling;
  fixes.push_back(with_condition(asks ? ruling.if_no : "", safe));
  for (Fix& fix : further_safe_fixes(objection)) fixes.push_back(std::move(fix));
  if (objection.archive) fixes.push_back(*objection.archive);
  if (objection.rule == kMissedWrites.id)
    objection.notes.emplace_back(migration.up.captured.tool_reason ? kLaterFillByToolStep : kLaterFillRepairsInserts);
  if (!asks) {
    if (auto ignore = way_to_overrule(objection)) fixes.push_back(std::move(*ignore));
    return;
  }
  // With a marker, missed-writes would ask about these two again.
  const bool misses_writes = objection.rule == kStaleCopy.id || objection.rule == kStaleFill.id;
  const bool marker_answers = offers_marker && objection.answered_by_stage && !misses_writes;
  fixes.push_back(marker_answers ? marker_fix(ruling.if_yes, objection.stage) : ignore_fix(objection, ruling.if_yes));
  state_late_effects(options.dialect, migration.up, {&fixes.back(), 1});
  if (auto setting = project_setting(objection)) fixes.push_back(std::move(*setting));
}

MarkerAdvice marker_advice(const ByStage& outcomes, bool is_tool_step) {
  MarkerAdvice advice;
  std::vector<std::string> breaks;
  for (const auto& [stage, objections] : outcomes) {
    if (const auto broken = std::ranges::find_if(objections, breaks_release); broken != objections.end()) {
      breaks.push_back(with_stage(stage, *broken) + broken->problem);
      continue;
    }
    const bool has_questions = !std::ranges::all_of(objections, is_later_question);
    std::vector<Objection> listed = objections;
    const auto misses_writes = [&](const Objection& one) { return !is_tool_step && one.rule == kMissedWrites.id; };
    advice.fixes.push_back(std::erase_if(listed, misses_writes) > 0 ? marker_that_misses_writes(has_questions)
                                                                    : file_stage_fix(stage, has_questions));
    add_marker_questions(stage, listed, advice.notes);
  }
  if (advice.fixes.empty()) advice.notes = std::move(breaks);
  return advice;
}

Objection stage_objection(const Migration& migration, const Error& unknown, const ByStage& outcomes,
                          const VerdictOptions& options) {
  const Diagnostic plain = diagnostic_of(unknown);
  Objection objection;
  objection.consequence = kStageAmbiguous.consequence;
  objection.answer = ReleaseAnswer::kNeedsDecision;
  objection.answered_by_stage = objection.stops_split = true;
  objection.rule = kStageAmbiguous.id;
  objection.id = migration.id;
  objection.file = migration.up.path;
  objection.place = plain.place.value_or(Place{migration.up.first_line, 1});
  objection.problem = metadata_of(unknown, "summary");
  if (objection.problem.empty()) {  // syzygy.toml causes it
    objection.problem = plain.problem;
    return objection;
  }
  const bool is_tool_step = migration.up.captured.tool_reason.has_value();
  MarkerAdvice& markers = objection.markers = marker_advice(outcomes, is_tool_step);
  state_late_effects(options.dialect, migration.up, markers.fixes);
  if (markers.fixes.empty()) {
    markers.fixes.push_back(
        is_tool_step ? fix_for_tool_step(migration)
                     : edit_fix("neither stage suits the whole file, so divide the file into several migrations"));
  } else if (const std::string setting = metadata_of(unknown, "setting"); !setting.empty()) {
    markers.fixes.push_back(
        {Fix::Kind::kSetting, "to give all such statements in the project one of these answers, set " + setting +
                                  " to a stage in syzygy.toml"});
  }
  const bool is_mixed = unknown.metadata.contains("pre_deploy") || unknown.metadata.contains("post_deploy");
  if (is_tool_step || migration.repeatable || (!is_mixed && markers.notes.empty())) {
    objection.fixes = markers.fixes;
    objection.notes = markers.notes;
    if (markers.fixes.size() > 1) objection.question = "Should this migration run before or after the deployment?";
    if (unknown.metadata.contains("converts")) {
      // No stage for the whole project suits such a statement.
      std::erase_if(objection.fixes, [](const Fix& fix) { return fix.kind == Fix::Kind::kSetting; });
      objection.fixes.push_back(several_releases_fix());
    }
  } else {
    objection.fixes = {fix_by_split(objection, options)};
    for (const auto& [stage, objections] : outcomes) {
      if (objections.empty()) objection.fixes.push_back(file_stage_fix(stage, false));
    }
    state_late_effects(options.dialect, migration.up, objection.fixes);
  }
  if (options.dialect != Dialect::kPostgres) return objection;
  for (const std::string& block : unparsed_blocks(migration.up)) {
    objection.notes.push_back(block);
    markers.notes.push_back(block);
  }
  return objection;
}

Diagnostic diagnostic_of(const Objection& objection) {
  const std::optional<StepSource>& source = objection.source;
  return {.file = objection.shown_file(),
          .place = objection.shown_place(),
          .problem = objection.problem,
          .rule = std::string(objection.rule),
          .statement = source && source->place ? source->statement : objection.statement,
          .question = objection.question,
          .fixes = objection.fixes,
          .notes = objection.notes,
          .split_command = source ? source->split_command : ""};
}

}  // namespace syzygy::migration
