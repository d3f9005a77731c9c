// doctor.h - `syzygy doctor`: checks the daemon, the database and the directory for common problems. It only reads.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "db/types.h"
#include "workflow/context.h"

namespace syzygy::workflow {

struct Diagnosis {
  std::vector<db::Finding> findings;  // each with its cause and a suggested command
  std::set<std::string> skipped;      // the names of those whose check did not run; they count as ok
};

Diagnosis diagnose(const Context& context);

}  // namespace syzygy::workflow
