// tool_step.h - runs one migration through its tool on a target database, for TargetOptions::run_tool.
//
// A tool may prefer its own settings to the address that it is given. So the history table is locked while the status
// command starts, and the tool is asked to migrate only if its session has waited for that lock. Most drivers give the
// session the run's name. One without it may be an application instance, so the command must then also connect to a
// loopback port that it is given instead. Runs on the calling thread. The tool's output goes to standard error, and is
// in no message.
#pragma once

#include <string>

#include "base/result.h"
#include "capture/tool.h"
#include "db/options.h"

namespace syzygy::capture {

// `tool_url` replaces `url` in DATABASE_URL, unless it is empty. The settings of `url` are in PGOPTIONS in any case.
// Errors: those of connecting; TOOL_OTHER_DATABASE, TOOL_NOT_STARTED, STOPPED.
Result<int> run_tool_step(const Tool& tool, const std::string& url, const db::TargetOptions& options,
                          const db::ToolRun& run, const std::string& tool_url = "");

}  // namespace syzygy::capture
