#include "workflow/check/problem.h"

#include <algorithm>
#include <utility>

#include "capture/source_binding.h"
#include "migration/source/steps.h"

namespace syzygy::workflow {

CheckProblem problem_of(const Error& error) { return {error.reason, migration::diagnostic_of(error)}; }

CheckProblem problem_in(std::string reason, const std::string& file, std::string message, std::size_t line) {
  return problem_of(failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message),
                            {{"file", file}, {"line", std::to_string(line)}})
                        .error());
}

void name_source(migration::Diagnostic& diagnostic, std::span<const migration::Migration> directory) {
  using Kind = migration::Fix::Kind;
  const auto found = std::ranges::find_if(
      directory, [&](const migration::Migration& one) { return original_of(one).up.path == diagnostic.file; });
  if (found == directory.end()) return;
  const migration::Migration& original = original_of(*found);
  const auto sources = capture::read_source_comments(original.up.text);
  for (migration::Fix& fix : diagnostic.fixes) {
    if (!sources.empty() && (fix.kind == Kind::kEdit || fix.kind == Kind::kModel)) {
      // The tool's code cannot hold a marker.
      const bool has_marker = (fix.words + fix.code).contains("-- syzygy:");
      fix.words += " (in " + sources.front().path +
                   (has_marker ? ", but put the -- syzygy: lines in the captured SQL file)" : ")");
    } else if (original.of_prisma && fix.kind == Kind::kModel) {
      fix.words += " (in schema.prisma)";
    }
  }
}

}  // namespace syzygy::workflow
