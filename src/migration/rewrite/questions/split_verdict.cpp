#include "migration/rewrite/questions/split_verdict.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "migration/rewrite/questions/refusal.h"
#include "migration/rewrite/questions/replaced_keys.h"
#include "migration/rewrite/questions/widened_keys.h"
#include "migration/rewrite/schedule/batched_changes.h"
#include "migration/rules/common/late_changes.h"
#include "migration/rules/linter/ignore.h"
#include "migration/rules/linter/step_origins.h"
#include "migration/rules/rules.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/source/steps.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// The original statement of an objection, which may be about a file that does not exist yet.
class StatementOrigins {
 public:
  StatementOrigins(Dialect dialect, const Migration& original, std::span<const SplitSource> sources,
                   std::span<const Migration> directory)
      : dialect_(dialect), directory_(directory), unknown_{"", {original.up.first_line, 1}} {
    const auto add = [&](const Statement& statement, const SplitSource& source) {
      SplitSource origin = source;
      origin.sql.clear();
      by_text_.try_emplace(statement.text, origin);
      by_excerpt_.try_emplace(excerpt(dialect, statement.text, kObjectionStatementBytesMax), origin);
    };
    for (const SplitSource& source : sources) {
      for (const Statement& one : split_statements(dialect, source.sql, "").value_or(std::vector<Statement>{}))
        add(one, source);
    }
    for (const Statement& one : statements_of(dialect, original.up).value_or(std::vector<Statement>{}))
      add(one, {"", one.place});
  }

  [[nodiscard]] const SplitSource& of(const Objection& objection) const {
    // The blocks that validate two keys of one table can begin alike.
    if (objection.rule == kLateKeyAction.id) {
      const auto statements =
          statements_of(dialect_, directory_[objection.migration].up).value_or(std::vector<Statement>{});
      const Statement* whole = statement_at(statements, objection.place);
      if (whole != nullptr && by_text_.contains(whole->text)) return by_text_.at(whole->text);
    }
    const auto found = by_excerpt_.find(objection.statement);
    return found != by_excerpt_.end() ? found->second : unknown_;
  }
  [[nodiscard]] bool is_unknown(const Objection& objection) const { return &of(objection) == &unknown_; }

 private:
  Dialect dialect_;
  std::span<const Migration> directory_;
  SplitSource unknown_;
  std::map<std::string, SplitSource> by_text_;
  std::map<std::string, SplitSource> by_excerpt_;
};

bool is_settled(const Objection& objection, std::size_t line, const SplitOptions& options) {
  if (!objection.answered_in_header) return false;
  const bool needs_own = find_rule(objection.rule)->ruling.needs_own_answer;
  const auto answer = options.answers.find(line);
  if (answer == options.answers.end())
    return options.answers.empty() || (options.unclear == objection.stage && !needs_own);
  return answer->second.names(objection.stage) && (answer->second.settles_keys || !needs_own);
}

// What --stage pre_deploy does to the key that the rule asks about, and what old code must do then. It continues the
// rule's condition. Empty for other rules.
std::string_view early_key_answer(std::string_view rule) {
  static constexpr std::string_view kWithoutAction =
      "and old code works without the key's action, change the key before the deployment";
  static constexpr std::string_view kWithoutKey =
      "and old code works without the key, drop the key before the deployment";
  static const std::map<std::string_view, std::string_view> kAnswers = {
      {kLateUnique.id, "and old code writes no duplicates, add the key before the deployment"},
      {kLateKeyAction.id, "and old code satisfies the key and tolerates its action, add the key before the deployment"},
      {kLateCascade.id, kWithoutAction},
      {kLateForeignKeyDrop.id, kWithoutKey},
      {kDroppedColumnBlocksDeletes.id, kWithoutKey},
      {kDroppedTableBlocksDeletes.id, kWithoutKey},
      {kDroppedColumnDefault.id,
       "and old code needs neither the key nor its ON CONFLICT, drop the key before the deployment"},
      {kDropCheckedColumn.id, "and old code works without the constraint, drop the constraint before the deployment"}};
  const auto found = kAnswers.find(rule);
  return found != kAnswers.end() ? found->second : std::string_view();
}

// It continues the rule's condition. The successors get the answer too, because they may reject old code's rows.
Fix replace_early_fix(const SplitSource& removal) {
  std::set<std::size_t> lines = removal.successor_lines;
  lines.insert(removal.place.line);
  return split_fix("and old code's rows satisfy the new constraint, replace the old one before the deployment",
                   fmt::format("--stage {}=pre_deploy", fmt::join(lines, "=pre_deploy --stage ")));
}

// `answer` is the stage that the author has given for the statement. It has not settled this question, but may be
// needed for another. `flag` precedes a stage that answers only this one.
std::vector<Fix> fixes_for_question(const Objection& objection, const SplitSource& source, std::optional<Stage> answer,
                                    const std::string& flag) {
  std::optional<Fix> change = objection.alternative;
  // No stage accepts a late cascade, so the other one is still open.
  const std::string_view early_key = early_key_answer(objection.rule);
  if (!early_key.empty() && source.is_movable_key &&
      (!answer || (objection.rule == kLateCascade.id && answer == objection.stage)))
    change = split_fix(std::string(early_key), flag + "pre_deploy");
  if (!answer && objection.rule == kLateCheckDrop.id && !source.successor_lines.empty())
    change = replace_early_fix(source);
  if (!answer && objection.rule == kRejectingTrigger.id)
    change = split_fix("create the trigger once old code has stopped", flag + "post_deploy");
  std::vector<Fix> fixes;
  const Ruling& ruling = find_rule(objection.rule)->ruling;
  if (change) fixes.push_back(with_condition(ruling.if_no, *change));
  if (objection.archive) fixes.push_back(*objection.archive);
  fixes.push_back(answer || !objection.answered_by_stage
                      ? ignore_fix(objection, ruling.if_yes)
                      : split_fix(std::string(ruling.if_yes), flag + std::string(to_string(objection.stage))));
  return fixes;
}

// An INSERT ... SELECT without a stage can wait until old code has stopped. CREATE TABLE AS cannot, because new code
// needs the table.
void offer_late_copy(Dialect dialect, const std::vector<Statement>& written, std::optional<Stage> answer,
                     const std::string& flag, Objection& objection) {
  const bool inserts = !written.empty() && begins_with(dialect, written.back().text, {"INSERT"});
  if (objection.rule != kStaleCopy.id || !inserts || answer) return;
  objection.fixes.front() = with_condition(kStaleCopy.ruling.if_no, edit_fix("keep the copy current with a trigger"));
  objection.fixes.push_back(split_fix(
      "if new code works while the copy is still missing, copy once old code has stopped", flag + "post_deploy"));
}

// It must not send its reader back to split. `by_line`: --stage without a line is taken, or would answer more.
Objection about_original(Objection objection, const Migration& original, const SplitSource& source,
                         const SplitOptions& options, bool by_line) {
  objection.file = original.up.path;
  objection.source.reset();
  if (objection.rule == kStageAmbiguous.id) {
    if (objection.markers.fixes.empty()) return objection;
    objection.fixes = objection.markers.fixes;
    objection.notes = objection.markers.notes;
    return objection;
  }
  objection.place = source.place;
  auto written = statements_of(options.dialect, original.up).value_or(std::vector<Statement>{});
  std::erase_if(written, [&](const Statement& one) { return one.place != source.place; });
  if (!written.empty())
    objection.statement = excerpt(options.dialect, written.back().text, kObjectionStatementBytesMax);
  if (objection.answer == ReleaseAnswer::kNeedsDecision) {
    std::optional<Stage> answer = options.answers.empty() ? options.unclear : std::nullopt;
    if (const auto own = options.answers.find(source.place.line); own != options.answers.end())
      answer = own->second.stage;
    if (!answer) answer = original.up.stage;
    if (objection.comes_first() && (!answer || objection.rule != kLateCascade.id)) answer = objection.stage;
    const bool has_trigger = find_keyword(options.dialect, original.up.text, "TRIGGER") != std::string::npos;
    if (objection.rule == kStaleFill.id && has_trigger) {  // split has left the fill to the file's own trigger
      objection.alternative =
          edit_fix("let the file's trigger set the column, or create that trigger in an earlier migration");
    }
    const std::string flag = "--stage " + (by_line ? std::to_string(source.place.line) + "=" : "");
    objection.fixes = fixes_for_question(objection, source, answer, flag);
    offer_late_copy(options.dialect, written, answer, flag, objection);
    state_late_effects(options.dialect, written, objection.fixes);
    if (answer && answer != objection.stage) {
      objection.notes.push_back("The statement stays " + std::string(to_string(objection.stage)) +
                                ", although the given stage is " + std::string(to_string(*answer)) + ".");
    }
    return objection;
  }
  objection.fixes = {objection.alternative.value_or(explain_fix(objection))};
  if (auto ignore = way_to_overrule(objection)) objection.fixes.push_back(std::move(*ignore));
  if (objection.split_has_recipe) objection.notes.emplace_back("Split has no recipe for this form.");
  return objection;
}

// The rule about a late drop knows only the old key, and would advise dropping it under the running release.
// `questions` are those of SplitVerdict. Returns whether the first fix also answers the question about the new key.
bool advise_on_replaced_key(Objection& refusal, const SplitSource& drop, std::span<const SplitSource> sources,
                            const std::map<std::size_t, Stage>& questions) {
  if (refusal.rule != kLateUniqueDrop.id || drop.drops_key_of.empty()) return false;
  const auto adds_key = [&](const SplitSource& source) { return source.adds_key_to == drop.drops_key_of; };
  const auto is_late = [&](const SplitSource& source) {
    return adds_key(source) && questions.contains(source.place.line);
  };
  const auto late = std::ranges::find_if(sources, is_late);
  if (late != sources.end() ? !late->is_movable_key : std::ranges::none_of(sources, adds_key)) return false;
  // If the new key is early already, accepting the late drop keeps both.
  Fix accept = std::move(refusal.fixes.back());
  refusal.fixes = {std::move(accept), postpone_duplicates_fix()};
  if (late == sources.end()) return false;
  refusal.fixes.insert(refusal.fixes.begin(), keep_both_keys_fix(drop.place.line, late->place.line));
  return true;
}

// Removes the objections to keys that gain columns together, and returns one question in their place. `questions` are
// those of SplitVerdict, and get every line of these keys, so that the answer reaches each.
std::optional<Diagnostic> take_widened_keys(std::vector<Objection>& objections, const StatementOrigins& origins,
                                            const Migration& original, std::span<const SplitSource> sources,
                                            const SplitOptions& options, std::map<std::size_t, Stage>& questions) {
  const auto is_about_them = [&](const Objection& objection) {
    return origins.of(objection).widens_key && is_about_stage_of_key(objection.rule) && !objection.staged_by_author;
  };
  const auto first = std::ranges::find_if(objections, is_about_them);
  if (options.organize || first == objections.end()) return std::nullopt;
  std::set<std::size_t> lines;
  for (const SplitSource& source : sources) {
    if (source.widens_key) lines.insert(source.place.line);
  }
  for (const std::size_t line : lines) questions.try_emplace(line, Stage::kPostDeploy);
  const bool by_line = questions.size() > lines.size() || !options.answers.empty();
  Diagnostic question = diagnostic_of(about_original(*first, original, origins.of(*first), options, by_line));
  std::erase_if(objections, is_about_them);
  return question_about_widened_keys(std::move(question), lines, by_line);
}

// For an objection to a block, whose text has changed since it was a piece.
void locate_in_original(Dialect dialect, const Migration& original, const Migration& generated, Place place,
                        Objection& objection) {
  Finding finding;
  finding.rule = find_rule(objection.rule);
  finding.place = place;
  StepOrigins(dialect, original).trace(generated, finding);
  if (!finding.origin) return;
  objection.place = finding.origin->place;
  objection.statement = excerpt(dialect, finding.origin->text, kObjectionStatementBytesMax);
}

// The objections to `original` as it is written, as a release of its own.
std::vector<Objection> objections_to_unsplit(const Migration& original, const std::vector<Migration>& directory,
                                             const SplitOptions& options, const ProjectVerdict& project,
                                             bool blocking) {
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const Migration& migration : directory) pending.push_back(&migration == &original);
  const VerdictOptions judged{.dialect = options.dialect,
                              .stages = options.stages,
                              .blocking = blocking,
                              .severities = project.severities,
                              .released_with = project.released_with,
                              .checkpoints = project.checkpoints};
  return judge_release(directory, pending, judged).objections;
}

// A file with a marker needs split only for its locks. Nullopt if it has none.
std::optional<Fix> way_to_accept_locks(const Migration& original, const std::vector<Migration>& directory,
                                       const SplitOptions& options, const ProjectVerdict& project) {
  std::set<std::string_view> rules;
  for (const Objection& objection : objections_to_unsplit(original, directory, options, project, true)) {
    if (objection.consequence == Consequence::kBlocksTable) rules.insert(objection.rule);
  }
  if (rules.empty()) return std::nullopt;
  return Fix{Fix::Kind::kIgnore,
             std::string("if the application's queries may wait for the whole file, run the file as written")
                 .append(kAddToFile),
             fmt::format("-- syzygy:ignore-file {} because {}", fmt::join(rules, ", "), kReasonPlaceholder)};
}

bool ignores_locks_of_file(const Statement& statement) {
  return std::ranges::any_of(statement.comments, [](const Comment& comment) {
    const std::optional<Ignore> ignore = read_ignore(comment);
    return ignore && ignore->file &&
           std::ranges::count(ignore->rules, Consequence::kBlocksTable, &Rule::consequence) > 0;
  });
}

}  // namespace

bool is_meant_to_run_unsplit(const Migration& original, const std::vector<Migration>& directory,
                             const SplitOptions& options, const ProjectVerdict& project) {
  if (!original.up.stage) return false;
  const auto statements = statements_of(options.dialect, original.up).value_or(std::vector<Statement>{});
  const auto needs_split = [](const Objection& objection) {
    return objection.consequence == Consequence::kBlocksTable || objection.split_has_recipe;
  };
  return std::ranges::any_of(statements, ignores_locks_of_file) &&
         std::ranges::none_of(objections_to_unsplit(original, directory, options, project, true), needs_split);
}

std::vector<Diagnostic> losses_of(const Migration& original, const std::vector<Migration>& directory,
                                  const SplitOptions& options, const ProjectVerdict& project) {
  std::vector<Diagnostic> losses;
  for (const Objection& objection : objections_to_unsplit(original, directory, options, project, false)) {
    if (objection.comes_first() && !objection.split_has_recipe) losses.push_back(diagnostic_of(objection));
  }
  return losses;
}

void offer_unsplit_stages(Diagnostic& diagnostic, const Migration& original, const std::vector<Migration>& directory,
                          const SplitOptions& options, const ProjectVerdict& project) {
  const bool offers_unsplit =
      std::erase_if(diagnostic.fixes, [](const Fix& fix) { return fix.code == unsplit_fix().code; }) > 0;
  if (original.up.stage) {
    const bool is_of_split = diagnostic.rule.empty();  // a rule's finding has its own ignore comment
    if (auto accept = is_of_split ? way_to_accept_locks(original, directory, options, project) : std::nullopt)
      diagnostic.fixes.push_back(std::move(*accept));
  } else if (offers_unsplit) {
    MarkerAdvice markers = markers_for(directory, static_cast<std::size_t>(&original - directory.data()),
                                       {.dialect = options.dialect,
                                        .stages = options.stages,
                                        .severities = project.severities,
                                        .checkpoints = project.checkpoints});
    state_late_effects(options.dialect, original.up, markers.fixes);
    diagnostic.fixes.insert(diagnostic.fixes.end(), markers.fixes.begin(), markers.fixes.end());
    diagnostic.notes.insert(diagnostic.notes.end(), markers.notes.begin(), markers.notes.end());
  }
  if (offers_unsplit && diagnostic.fixes.empty())
    diagnostic.fixes.push_back(edit_fix("divide the file into several migrations"));
}

SplitVerdict judge_split(const Migration& original, const std::vector<Migration>& directory,
                         const std::set<std::string>& files, std::span<const SplitSource> sources,
                         const SplitOptions& options, const ProjectVerdict& project) {
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const Migration& migration : directory)
    pending.push_back(files.contains(migration.up.path) ||
                      options.unreleased.paths.contains(original_of(migration).up.path));
  // A marker in the original has answered every question.
  const VerdictOptions judged{.dialect = options.dialect,
                              .stages = options.stages,
                              .list_answered = !original.up.stage.has_value(),
                              .blocking = !options.organize,
                              .severities = project.severities,
                              .released_with = project.released_with,
                              .orm = options.orm,
                              .checkpoints = project.checkpoints,
                              .has_new_steps = true};
  std::vector<Objection> objections = judge_release(directory, pending, judged).objections;
  std::erase_if(objections, [&](const Objection& one) { return !files.contains(directory[one.migration].up.path); });
  const StatementOrigins origins(options.dialect, original, objections.empty() ? sources.first(0) : sources, directory);
  std::erase_if(objections, [&](const Objection& one) { return is_settled(one, origins.of(one).place.line, options); });
  SplitVerdict verdict;
  for (const Objection& objection : objections) {
    if (is_about_size(objection)) verdict.oversized.insert(origins.of(objection).place.line);
    const bool takes_stage = objection.answered_by_stage || objection.rule == kLateCascade.id;
    if (objection.stops_split && takes_stage && objection.rule != kStageAmbiguous.id)
      verdict.questions.try_emplace(origins.of(objection).place.line, objection.stage);
  }
  if (auto question = take_widened_keys(objections, origins, original, sources, options, verdict.questions))
    verdict.refusals.push_back(std::move(*question));
  const bool by_line = verdict.questions.size() > 1 || !options.answers.empty();
  for (const Objection& objection : objections) {
    const bool is_authors = (options.organize || objection.staged_by_author) && !objection.comes_first();
    if (is_authors || !objection.stops_split) {
      verdict.notes.push_back(diagnostic_of(objection));
      continue;
    }
    Objection refusal = about_original(objection, original, origins.of(objection), options, by_line);
    const bool answers_both = advise_on_replaced_key(refusal, origins.of(objection), sources, verdict.questions);
    // The comment that answers it has an effect only above the right statement.
    if (objection.comes_first() && origins.is_unknown(objection))
      locate_in_original(options.dialect, original, directory[objection.migration], objection.place, refusal);
    std::vector<Diagnostic>& refusals = verdict.refusals;
    refusals.insert(answers_both ? std::ranges::find(refusals, kLateUnique.id, &Diagnostic::rule) : refusals.end(),
                    diagnostic_of(refusal));
    verdict.only_asks = verdict.only_asks && objection.answered_by_stage;
  }
  return verdict;
}

}  // namespace syzygy::migration
