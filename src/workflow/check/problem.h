// problem.h - a reason why a branch cannot ship, as `syzygy check` or `syzygy split` finds it.
#pragma once

#include <span>
#include <string>

#include "base/result.h"
#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/source/source.h"

namespace syzygy::workflow {

struct CheckProblem {
  std::string reason;
  migration::Diagnostic diagnostic;
};

// For an error about a migration. It takes the place from the metadata.
CheckProblem problem_of(const Error& error);
// The first line of `message` is the problem, and may begin with the file.
CheckProblem problem_in(std::string reason, const std::string& file, std::string message, std::size_t line = 0);

// If a tool has written the diagnostic's file, its fixes name the source to change: the revision, or the Prisma schema.
void name_source(migration::Diagnostic& diagnostic, std::span<const migration::Migration> directory);

}  // namespace syzygy::workflow
