#include "migration/rewrite/split_verdict.h"

#include <algorithm>

#include "base/escaping.h"
#include "migration/rules/linter.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// `answer` is the stage that the author has given. It is not the one that this question needs, but another one may.
std::string fix_for_question(const Objection& objection, std::optional<Stage> answer) {
  const std::string stage(to_string(objection.stage));
  if (answer && answer != objection.stage) {
    return "The statement stays " + stage + ", although the given stage is " + std::string(to_string(*answer)) + ". " +
           if_not(objection.alternative) + "If so, " + ignore_advice(objection);
  }
  const std::string change = objection.rule == kLateUnique.id
                                 ? "make sure that old code writes no duplicates, and pass --stage pre_deploy"
                                 : objection.alternative;
  return if_not(change) + "If so, pass --stage " + stage;
}

// The objection may be about a file that does not exist yet, and must not send its reader back to split.
Objection about_original(Objection objection, const Migration& original, const SplitOptions& options) {
  const std::string& text = original.up.text;
  const std::string before = text.substr(0, objection.statement.empty() ? 0 : text.find(objection.statement));
  const auto lines = before.size() < text.size() ? std::ranges::count(before, '\n') : 0;
  objection.file = original.up.path;
  objection.place = {original.up.first_line + static_cast<std::size_t>(lines), 1};
  if (objection.answer == ReleaseAnswer::kNeedsDecision && !objection.alternative.empty()) {
    objection.fix = fix_for_question(objection, options.unclear ? options.unclear : original.up.stage);
  } else if (objection.split_has_recipe) {
    objection.fix = "Split has no recipe for this form. If no running code is affected, " + ignore_advice(objection);
  }
  return objection;
}

// What lint would still report as a lock hazard, because split has no recipe for it.
std::vector<std::string> remaining_lock_hazards(const std::vector<Migration>& directory,
                                                const std::vector<bool>& pending, const SplitOptions& options) {
  LintOptions only_locks;
  only_locks.dialect = options.dialect;
  only_locks.stages = options.stages;
  only_locks.one_plan = only_locks.deduplicate = true;
  only_locks.fingerprints = false;
  only_locks.catalogue = options.catalogue;
  for (const Rule* rule : all_rules()) {
    const bool is_about_locks = rule->group == HazardGroup::kBlocks || rule->group == HazardGroup::kRewrites;
    if (!is_about_locks || rule->severity != Severity::kError) only_locks.severities.emplace(rule->id, Severity::kOff);
  }
  std::vector<std::string> notes;
  for (const Finding& finding : lint(directory, pending, only_locks).findings) {
    if (finding.ignored_because) continue;
    notes.push_back(shown(at(finding.file, finding.place) + ": " + finding.message +
                          ". Split has no recipe for this form; for the manual steps, run syzygy explain " +
                          std::string(finding.rule->id)));
  }
  return notes;
}

}  // namespace

std::vector<std::string> losses_of(const Migration& original, const std::vector<Migration>& directory,
                                   const SplitOptions& options) {
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const Migration& migration : directory) pending.push_back(&migration == &original);
  const VerdictOptions judged{.dialect = options.dialect, .stages = options.stages};
  std::vector<std::string> losses;
  for (const Objection& objection : judge_release(directory, pending, judged).objections) {
    if (objection.loses_data) losses.push_back(describe(objection));
  }
  return losses;
}

SplitVerdict judge_split(const Migration& original, const std::vector<Migration>& directory,
                         const std::set<std::string>& files, const SplitOptions& options) {
  std::vector<bool> pending;
  pending.reserve(directory.size());
  for (const Migration& migration : directory) pending.push_back(files.contains(migration.up.path));
  const VerdictOptions judged{.dialect = options.dialect, .stages = options.stages};
  SplitVerdict verdict;
  for (const Objection& objection : judge_release(directory, pending, judged).objections) {
    if (options.organize || objection.staged_by_author) {
      verdict.notes.push_back(describe(objection));
      continue;
    }
    verdict.refusals.push_back(describe(about_original(objection, original, options)));
    verdict.only_asks = verdict.only_asks && objection.answer == ReleaseAnswer::kNeedsDecision;
  }
  if (verdict.refusals.empty() && !options.organize)
    std::ranges::move(remaining_lock_hazards(directory, pending, options), std::back_inserter(verdict.notes));
  return verdict;
}

}  // namespace syzygy::migration
