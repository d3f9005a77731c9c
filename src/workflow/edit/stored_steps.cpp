#include "workflow/edit/stored_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/escaping.h"
#include "base/shell.h"
#include "migration/plan/suggestion.h"
#include "migration/source/text.h"

namespace syzygy::workflow {
namespace {

using GeneratedSteps = std::vector<migration::GeneratedStep>;

// The steps that the migration has once the draft is written. Only PostgreSQL has steps files.
GeneratedSteps steps_after(const migration::StepsFile& stored, const Draft& draft) {
  if (draft.split.parts.empty()) return {};
  if (draft.files.empty()) return stored.steps;
  return migration::read_steps_file(migration::Dialect::kPostgres, draft.files.front().bytes, stored.path,
                                    stored.original)
      .steps;
}

std::size_t count_equal_steps(const GeneratedSteps& a, const GeneratedSteps& b) {
  const auto is_same = [](const migration::GeneratedStep& one, const migration::GeneratedStep& other) {
    return migration::same_file(one.up.content, other.up.content);
  };
  return static_cast<std::size_t>(std::ranges::mismatch(a, b, is_same).in1 - a.begin());
}

// If the unedited migration now gets a question, nothing shows which steps the edit concerns. The pre-deploy steps are
// then the ones to protect, because a migration rests between its stages.
std::size_t count_unedited_steps(const migration::StepsFile& stored, const GeneratedSteps& steps,
                                 const Draft& unedited) {
  if (unedited.is_refused()) {
    const auto is_early = [](const migration::GeneratedStep& step) { return step.up.stage == Stage::kPreDeploy; };
    return static_cast<std::size_t>(std::ranges::count_if(stored.steps, is_early));
  }
  const GeneratedSteps without_edit = steps_after(stored, unedited);
  const std::size_t equal = count_equal_steps(steps, without_edit);
  return equal == steps.size() && equal == without_edit.size() ? stored.steps.size() : equal;
}

}  // namespace

bool changes_stored_steps(const migration::StepsFile& stored, const Draft& draft) {
  return count_equal_steps(stored.steps, steps_after(stored, draft)) < stored.steps.size();
}

std::optional<migration::Diagnostic> refusal_to_rewrite(const migration::StepsFile& stored, const Draft& draft,
                                                        const Draft& unedited, const std::string& split_command) {
  const GeneratedSteps steps = steps_after(stored, draft);
  const std::size_t kept = count_equal_steps(stored.steps, steps);
  if (kept >= std::min(stored.steps.size(), count_unedited_steps(stored, steps, unedited))) return std::nullopt;
  const std::string abandon = migration::suggest(migration::suggested::kAbandon, {}, {stored.original.id.value});
  // Only the steps file records which migrations shipped with it, so without that file an earlier step may change too.
  const std::size_t first_changed = stored.released_with == 0 ? kept + 1 : 1;
  return migration::Diagnostic{
      .file = stored.original.up.path,
      .problem = sanitize_line(fmt::format(
          "splitting it again would change step {} ({}), which may have run. Its steps were written by another "
          "version of syzygy, or with other settings",
          kept + 1, migration::words_of(stored.steps[kept]))),
      .fixes = {migration::edit_fix("leave the migration and its steps as they were merged, let them finish, and make "
                                    "any change in a new migration"),
                {migration::Fix::Kind::kCommand,
                 fmt::format("if no database has begun step {}, or {} has taken the steps back in each one, run",
                             first_changed, abandon),
                 "rm " + for_shell(sanitize_line(stored.path)) + " && " + sanitize_line(split_command)},
                migration::edit_fix("split it with the version of syzygy that wrote the steps")}};
}

}  // namespace syzygy::workflow
