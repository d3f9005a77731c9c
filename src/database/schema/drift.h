// drift.h - compares a database with the schema that the steps in its own history build.
//
// It only reads the database, in short transactions with a lock timeout.
// Runs on the calling thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "applier/target.h"
#include "base/result.h"
#include "schema/compare.h"
#include "schema/replay.h"
#include "schema/steps.h"

namespace syzygy::schema {

// The schema in which the migrations ran, if this session's search path begins with another. A role that only reads
// need not have the search path of the one that migrates.
std::optional<std::string> migrated_schema(const history::Snapshot& snapshot);

// A database's history and its schema at the same time.
struct Inspection {
  history::Snapshot snapshot;
  Description description;
  // The settings on which the result of a migration depends.
  std::string time_zone = {};
  std::string search_path = {};
  std::string working_schema = {};  // of unqualified names; empty if none exists
  std::string migrating_role = {};  // taken to be the owner of the history; empty if there is none
  bool path_names_schema = false;   // the search path resolves to the working schema by its name, not by "$user"
  std::string only_schema = {};     // as in read_postgres_catalog()
};

// `target` was opened with `url` and `options`. Reads again if a migration ran meanwhile or held a lock. Errors:
// those of the Target; DATABASE_BUSY; DATABASE_MISSING, for a file.
Result<Inspection> inspect(applier::Target& target, const std::string& url, const db::TargetOptions& options,
                           const std::string& only_schema = "");

struct Drift {
  std::vector<Difference> differences;
  // The steps outside a transaction that have begun and not finished. What they change is not compared.
  std::vector<StepId> unfinished;
};

// `applied` is the inspection's history. The scratch server must have the database's major version. Errors: those of
// steps_of_history() and Replay.
Result<Drift> find_drift(Inspection inspection, const Directory& directory,
                         const std::vector<migration::AppliedStep>& applied, const migration::PlanRequest& request,
                         ReplayOptions options);

}  // namespace syzygy::schema
