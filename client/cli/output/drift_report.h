// drift_report.h - the result of `syzygy drift`, as text or JSON on standard output.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "client/cli/config/settings.h"
#include "schema/drift.h"

namespace syzygy::cli {

struct DriftReport {
  std::string database;  // for messages
  std::size_t applied = 0;
  std::vector<std::string> invalid_indexes;
  schema::Drift drift = {};  // without the ignored differences
  std::size_t ignored = 0;
};

void print_drift(const Settings& settings, const DriftReport& report);

}  // namespace syzygy::cli
