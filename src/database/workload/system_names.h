// system_names.h - recognises queries of the catalog that do not qualify its names, as those of pg_dump and psql.
//
// A prefix would not do: applications have tables such as pg_search_documents.
#pragma once

#include "base/result.h"
#include "db/driver.h"
#include "workload/mentions.h"

namespace syzygy::workload {

// What the schema pg_catalog contains.
struct SystemNames {
  Mentions::Names tables;
  Mentions::Names types;
  Mentions::Names routines;

  // Whether the statement uses the catalog, and nothing else.
  [[nodiscard]] bool cover(const Mentions& mentions) const;
};

Result<SystemNames> read_system_names(db::Driver& db);

}  // namespace syzygy::workload
