// capture.h - turns the new migrations of a tool that runs code into SQL files, by running the tool against a scratch
// database and recording what it sends.
//
//   conversation.h, proxy.h   record the statements
//   meaning.h, recording.h    cut them into migrations, and detect the programs among them
//   sources.h                 adds what only their code shows
//   source_binding.h          notices when that code changes later
//   rails_guards.h            keeps the conditions that Rails evaluates itself
//   rails.h, column_list.h    show Rails only the columns of its own release
//   files.h                   writes the files
//   workbench.h               holds the scratch database
//   tool_step.h               later runs a program on a target database, without the proxy
//
// The tool runs its status command, which must reach the proxy before anything migrates; then normally; with nothing
// pending; and on new databases with wrong row counts. Runs on the calling thread, and writes no file.
// Errors: those of read_listing() and Workbench; TOOL_OTHER_DATABASE, TOOL_FAILED, CAPTURE_REFUSED.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "capture/files.h"
#include "migration/plan/plan.h"
#include "migration/source/formats.h"
#include "schema/replay.h"

namespace syzygy::capture {

struct CaptureOptions {
  Tool tool;
  migration::Listing listing;  // of the SQL directory, which may be empty
  migration::PlanRequest request;
  schema::ReplayOptions replay;
  Duration time_limit{0};  // of each run of the tool
  std::function<void(const std::string&)> on_progress;
  bool prefers_timestamps = false;  // see FileNumbers
};

struct Capture {
  std::vector<CapturedFile> files;
  std::optional<std::string> column_list = {};  // for Rails
};

// The files for the migrations that have none. They build the tool's schema, or this fails.
Result<Capture> capture_new(const CaptureOptions& options);

// The first file of a directory, from the plain output of pg_dump with the schema and the history table's rows.
Result<Capture> capture_baseline(const CaptureOptions& options, const std::string& dump);

struct Mismatch {
  std::string reason;  // NOT_CAPTURED, CAPTURE_OUTDATED, SCHEMA_DIFFERS, COLUMN_LIST_OUTDATED
  std::string file;    // empty: none
  std::string message;
};

// Captures the migrations again whose files are among `unmerged`, by name, and compares the results with the directory.
Result<std::vector<Mismatch>> check_capture(const CaptureOptions& options, const std::set<std::string>& unmerged);

}  // namespace syzygy::capture
