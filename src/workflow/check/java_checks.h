// java_checks.h - stops a branch that adds a Flyway migration in Java or Kotlin, which only Flyway can run.
#pragma once

#include <string>
#include <vector>

#include "workflow/check/problem.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// Errors: those of git.h.
Result<std::vector<CheckProblem>> check_java_migrations(const Config& config, const std::string& base);

}  // namespace syzygy::workflow
