#include "migration/rewrite/split_verdict.h"

#include <algorithm>

namespace syzygy::migration {
namespace {

// The objection may be about a file that does not exist yet, and must not send its reader back to split.
Objection about_original(Objection objection, const Migration& original) {
  const std::string& text = original.up.text;
  const std::string before = text.substr(0, objection.statement.empty() ? 0 : text.find(objection.statement));
  const auto lines = before.size() < text.size() ? std::ranges::count(before, '\n') : 0;
  objection.file = original.up.path;
  objection.place = {original.up.first_line + static_cast<std::size_t>(lines), 1};
  if (objection.answer == ReleaseAnswer::kNeedsDecision && !objection.alternative.empty()) {
    objection.fix = "If not, " + std::string(objection.alternative) + ". If so, pass --stage " +
                    std::string(to_string(objection.stage));
  } else if (objection.split_has_recipe) {
    objection.fix =
        "Split has no recipe for this form. If no running code is affected, add above the statement: -- "
        "syzygy:ignore " +
        std::string(objection.rule) + " because REASON";
  }
  return objection;
}

}  // namespace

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
    verdict.refusals.push_back(describe(about_original(objection, original)));
    verdict.only_asks = verdict.only_asks && objection.answer == ReleaseAnswer::kNeedsDecision;
  }
  return verdict;
}

}  // namespace syzygy::migration
