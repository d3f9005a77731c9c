#include "workflow/check/problem.h"

#include "base/escaping.h"

namespace syzygy::workflow {

CheckProblem problem_of(const Error& error) {
  CheckProblem problem{error.reason,
                       metadata_of(error, "file").empty() ? metadata_of(error, "path") : metadata_of(error, "file"),
                       "1", sanitize_text(error.message)};
  if (!metadata_of(error, "line").empty() && metadata_of(error, "line") != "0")
    problem.line = metadata_of(error, "line");
  return problem;
}

}  // namespace syzygy::workflow
