// problem.h - a reason why `syzygy check` finds that a branch cannot ship.
#pragma once

#include <string>
#include "base/result.h"

namespace syzygy::workflow {

struct CheckProblem {
  std::string reason;
  std::string file;  // empty: the directory as a whole
  std::string line = "1";
  std::string message;
  std::string rule = {};  // whose ignore comment answers it; empty if none does
};

// For an error about a migration. It takes the place from the metadata.
CheckProblem problem_of(const Error& error);

}  // namespace syzygy::workflow
