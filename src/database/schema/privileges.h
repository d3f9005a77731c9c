// privileges.h - asks a PostgreSQL database which privileges the connected role will lack for pending steps.
//
// It knows ownership, CREATE on a schema, REFERENCES, and the right to skip triggers. It only reads the catalog, and
// says nothing about a statement whose role, search path or effect it cannot be sure of. Runs on the calling thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "db/options.h"
#include "migration/plan/plan.h"

namespace syzygy::schema {

struct MissingPrivilege {
  std::string file;  // of the first step that needs it
  std::string text;
  std::string grant;  // a statement for an administrator
};

struct PrivilegeReport {
  bool owns_tables = false;  // if not, another role probably migrates
  std::vector<MissingPrivilege> missing;
};

// Errors: those of connecting and of db::to_error().
Result<PrivilegeReport> check_privileges(std::span<const migration::PlannedStep> pending, const std::string& url,
                                         const db::TargetOptions& options);

}  // namespace syzygy::schema
