// replay_setup.h - what the commands that replay migrations in a temporary database share: schema, drift, verify, and
// the schema file of check and migrate --local.
//
// While a temporary database exists, a signal must not end the process, or the database is not removed.
#pragma once

#include <string>

#include "base/result.h"
#include "schema/replay.h"
#include "schema/steps.h"
#include "workflow/context.h"
#include "workflow/project.h"

namespace syzygy::workflow {

// Errors: SCHEMA_UNREADABLE, which names `flag`; those of split_statements().
Result<migration::PlannedStep> read_sql_file(const std::string& flag, const std::string& path);

// Errors: those of read_directory() and read_sql_file().
Result<ProjectFiles> read_project(const Context& context);

// --password-command is not passed on, because in most commands it belongs to --database.
schema::ReplayOptions replay_options(const Context& context, const ProjectFiles& files);
migration::PlanRequest replay_request(const Context& context);

}  // namespace syzygy::workflow
