#include "migration/rewrite/choose/written_order.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "migration/rewrite/write/steps_binding.h"
#include "migration/source/amendment.h"

namespace syzygy::migration {
namespace {

// The number of parts whose statements an existing step has in the same stage.
std::ptrdiff_t count_written_parts(const Result<SplitResult>& split, const SplitOptions& options) {
  if (!split) return 0;
  return std::ranges::count_if(split->parts, [&](const SplitPart& part) {
    const auto statements = split_statements(options.dialect, part.up, "").value_or(std::vector<Statement>{});
    return std::ranges::any_of(options.written_steps, [&](const GeneratedStep& step) {
      const auto is_in_step = [&](const Statement& statement) { return step.up.text.contains(statement.text); };
      return step.up.stage == part.stage && std::ranges::all_of(statements, is_in_step);
    });
  });
}

bool has_statements_in_order(const GeneratedStep& step, const SplitPart& part, Dialect dialect) {
  std::size_t offset = 0;
  for (const Statement& statement : split_statements(dialect, part.up, "").value_or(std::vector<Statement>{}))
    offset = step.up.text.find(statement.text, offset);
  return step.up.stage == part.stage && offset != std::string::npos;
}

// The number of first parts that are the existing steps of the same numbers. A correction changes only later ones.
std::size_t count_kept_steps(const Result<SplitResult>& split, const SplitOptions& options) {
  std::size_t kept = 0;
  while (split && kept < std::min(split->parts.size(), options.written_steps.size()) &&
         has_statements_in_order(options.written_steps[kept], split->parts[kept], options.dialect))
    ++kept;
  return kept;
}

// A result that divides the last step has all the existing ones too, and one more.
std::pair<std::size_t, bool> likeness_to_steps(const Result<SplitResult>& split, const SplitOptions& options) {
  const std::size_t kept = count_kept_steps(split, options);
  return {kept, kept > 0 && kept == options.written_steps.size() && kept == split->parts.size()};
}

Result<SplitResult> with_note(Result<SplitResult> split, const Migration& migration, const std::string& difference) {
  split->notes.push_back(migration.up.path + ": the existing steps may have run, so they keep their order, although " +
                         difference + "; if they have run nowhere, delete them and split again");
  return split;
}

}  // namespace

Result<SplitResult> in_written_order(const Migration& migration, SplitOptions options,
                                     const std::function<Result<SplitResult>(const SplitOptions&)>& split) {
  auto best = split(options);
  // Any other edit, such as a new marker, shows that the migration is still on its branch.
  const bool may_have_run = has_current_steps(migration) || is_amended(migration.up);
  if (!may_have_run || options.written_steps.empty() || likeness_to_steps(best, options).second) return best;
  options.orders_removals = options.compares_keys = false;
  if (auto of_0_7 = split(options); likeness_to_steps(of_0_7, options) > likeness_to_steps(best, options))
    best = with_note(std::move(of_0_7), migration, "this version would choose another");
  if (count_written_parts(best, options) == std::ssize(options.written_steps)) return best;
  options.keeps_authors_intent = false;
  auto of_0_6 = split(options);
  if (count_written_parts(of_0_6, options) <= count_written_parts(best, options)) return best;
  return with_note(std::move(of_0_6), migration, "it differs from the file's stage marker or transaction");
}

}  // namespace syzygy::migration
