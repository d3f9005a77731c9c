#include "migration/rewrite/split_verdict.h"

#include <algorithm>

#include "migration/rules/rules.h"
#include "migration/rules/step_origins.h"

namespace syzygy::migration {
namespace {

// The original statement of an objection, which may be about a file that does not exist yet.
class StatementOrigins {
 public:
  StatementOrigins(Dialect dialect, const Migration& original, std::span<const SplitSource> sources)
      : unknown_{"", {original.up.first_line, 1}} {
    const auto add = [&](const Statement& statement, Place place, bool is_movable_key) {
      by_excerpt_.try_emplace(excerpt(dialect, statement.text, kObjectionStatementBytesMax),
                              SplitSource{"", place, is_movable_key});
    };
    for (const SplitSource& source : sources) {
      for (const Statement& one : split_statements(dialect, source.sql, "").value_or(std::vector<Statement>{}))
        add(one, source.place, source.is_movable_key);
    }
    for (const Statement& one : statements_of(dialect, original.up).value_or(std::vector<Statement>{}))
      add(one, one.place, false);
  }

  [[nodiscard]] const SplitSource& of(const Objection& objection) const {
    const auto found = by_excerpt_.find(objection.statement);
    return found != by_excerpt_.end() ? found->second : unknown_;
  }
  [[nodiscard]] bool is_unknown(const Objection& objection) const { return &of(objection) == &unknown_; }

 private:
  SplitSource unknown_;
  std::map<std::string, SplitSource> by_excerpt_;
};

bool is_settled(const Objection& objection, std::size_t line, const SplitOptions& options) {
  if (!objection.answered_in_header) return false;
  const bool needs_own = find_rule(objection.rule)->ruling.needs_own_answer;
  const auto answer = options.answers.find(line);
  if (answer == options.answers.end())
    return options.answers.empty() || (options.unclear == objection.stage && !needs_own);
  return answer->second.stage == objection.stage && (answer->second.settles_keys || !needs_own);
}

// `answer` is the stage that the author has given for the statement. It has not settled this question, but may be
// needed for another. `flag` precedes a stage that answers only this one.
std::string fix_for_question(const Objection& objection, const SplitSource& source, std::optional<Stage> answer,
                             const std::string& flag) {
  const std::string stage(to_string(objection.stage));
  if (answer) {
    const std::string stays =
        "The statement stays " + stage + ", although the given stage is " + std::string(to_string(*answer)) + ". ";
    return (answer != objection.stage ? stays : "") + if_not(objection.alternative) + "If so, " +
           ignore_advice(objection);
  }
  std::string change = objection.alternative;
  if (objection.rule == kLateUnique.id && source.is_movable_key)
    change = "make sure that old code writes no duplicates, and pass " + flag + "pre_deploy";
  if (objection.rule == kRejectingTrigger.id) change = "pass " + flag + "post_deploy";
  return if_not(change) + "If so, pass " + flag + stage;
}

// It must not send its reader back to split. `by_line`: --stage without a line is taken, or would answer more.
Objection about_original(Objection objection, const Migration& original, const SplitSource& source,
                         const SplitOptions& options, bool by_line) {
  objection.file = original.up.path;
  objection.source.reset();
  if (objection.rule == kStageAmbiguous.id) {
    objection.fix = objection.alternative;
    return objection;
  }
  objection.place = source.place;
  if (objection.comes_first()) {
    objection.fix = if_not(objection.alternative) + "If so, " + ignore_advice(objection);
  } else if (objection.answer == ReleaseAnswer::kNeedsDecision && !objection.alternative.empty()) {
    std::optional<Stage> answer = options.answers.empty() ? options.unclear : std::nullopt;
    if (const auto own = options.answers.find(source.place.line); own != options.answers.end())
      answer = own->second.stage;
    objection.fix = fix_for_question(objection, source, answer ? answer : original.up.stage,
                                     "--stage " + (by_line ? std::to_string(source.place.line) + "=" : ""));
  } else if (objection.split_has_recipe) {
    objection.fix = "Split has no recipe for this form. If no running code is affected, " + ignore_advice(objection);
  }
  return objection;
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

}  // namespace

std::vector<std::string> losses_of(const Migration& original, const std::vector<Migration>& directory,
                                   const SplitOptions& options, const ProjectVerdict& project) {
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const Migration& migration : directory) pending.push_back(&migration == &original);
  const VerdictOptions judged{.dialect = options.dialect,
                              .stages = options.stages,
                              .severities = project.severities,
                              .released_with = project.released_with};
  std::vector<std::string> losses;
  for (const Objection& objection : judge_release(directory, pending, judged).objections) {
    if (objection.comes_first() && !objection.split_has_recipe) losses.push_back(describe(objection));
  }
  return losses;
}

Error with_unsplit_stages(Error refusal, const Migration& original, const std::vector<Migration>& directory,
                          const SplitOptions& options) {
  if (refusal.reason != "SPLIT_ORDER" && refusal.reason != "TRANSACTION_CONTROL") return refusal;
  const std::string consequences =
      consequences_of_markers(directory, static_cast<std::size_t>(&original - directory.data()),
                              {.dialect = options.dialect, .stages = options.stages});
  if (!consequences.empty()) refusal.message += "\nIf the file stays unsplit:" + consequences;
  return refusal;
}

SplitVerdict judge_split(const Migration& original, const std::vector<Migration>& directory,
                         const std::set<std::string>& files, std::span<const SplitSource> sources,
                         const SplitOptions& options, const ProjectVerdict& project) {
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const Migration& migration : directory) pending.push_back(files.contains(migration.up.path));
  // A marker in the original has answered every question.
  const VerdictOptions judged{.dialect = options.dialect,
                              .stages = options.stages,
                              .list_answered = !original.up.stage.has_value(),
                              .blocking = !options.organize,
                              .severities = project.severities,
                              .released_with = project.released_with};
  std::vector<Objection> objections = judge_release(directory, pending, judged).objections;
  const StatementOrigins origins(options.dialect, original, objections.empty() ? sources.first(0) : sources);
  std::erase_if(objections, [&](const Objection& one) { return is_settled(one, origins.of(one).place.line, options); });
  SplitVerdict verdict;
  for (const Objection& objection : objections) {
    if (objection.stops_split && objection.answered_by_stage && objection.rule != kStageAmbiguous.id)
      verdict.questions.try_emplace(origins.of(objection).place.line, objection.stage);
  }
  const bool by_line = verdict.questions.size() > 1 || !options.answers.empty();
  for (const Objection& objection : objections) {
    const bool is_authors = (options.organize || objection.staged_by_author) && !objection.comes_first();
    if (is_authors || !objection.stops_split) {
      verdict.notes.push_back(describe(objection));
      continue;
    }
    Objection refusal = about_original(objection, original, origins.of(objection), options, by_line);
    // The comment that answers it has an effect only above the right statement.
    if (objection.comes_first() && origins.is_unknown(objection))
      locate_in_original(options.dialect, original, directory[objection.migration], objection.place, refusal);
    verdict.refusals.push_back(describe(refusal));
    verdict.only_asks = verdict.only_asks && objection.answered_by_stage;
  }
  return verdict;
}

}  // namespace syzygy::migration
