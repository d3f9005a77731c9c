#include "migration/rewrite/choose/written_order.h"

#include <algorithm>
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

}  // namespace

Result<SplitResult> in_written_order(const Migration& migration, SplitOptions options,
                                     const std::function<Result<SplitResult>(const SplitOptions&)>& split) {
  auto intended = split(options);
  // Any other edit, such as a new marker, shows that the migration is still on its branch.
  const bool may_have_run = has_current_steps(migration) || is_amended(migration.up);
  if (!may_have_run || count_written_parts(intended, options) == std::ssize(options.written_steps)) return intended;
  options.keeps_authors_intent = false;
  auto as_written = split(options);
  if (count_written_parts(as_written, options) <= count_written_parts(intended, options)) return intended;
  as_written->notes.push_back(
      migration.up.path +
      ": the existing steps may have run, so they keep their order, although it differs from the "
      "file's stage marker or transaction; if they have run nowhere, delete them and split again");
  return as_written;
}

}  // namespace syzygy::migration
