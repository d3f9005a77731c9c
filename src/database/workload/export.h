// export.h - builds a workload from the statistics of a primary and its replicas. It only reads.
#pragma once

#include <string>

#include "base/result.h"
#include "db/options.h"
#include "workload/workload.h"

namespace syzygy::workload {

struct ExportedWorkload {
  Workload workload;             // without the history; ordered by role and text
  std::string unnamed_replicas;  // a description, if there are standbys that were not read
};

// Adds up the calls of equal statements on `url` and options.replicas. Leaves out Syzygy's own statements, queries of
// the catalog, and the statements inside functions. Fails if any server cannot be read: see statistics.h.
Result<ExportedWorkload> export_workload(const std::string& url, const db::TargetOptions& options);

}  // namespace syzygy::workload
