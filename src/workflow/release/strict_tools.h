// strict_tools.h - the migration tools that refuse a history with migrations that their release lacks. An application
// that runs such a tool at start-up cannot be rolled back, or even restart, although the schema would suit it.
#pragma once

#include <string>

#include "migration/source/formats.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// Whether the file was captured from such a tool, or from one of which that is not known.
bool is_captured_from_strict_tool(const migration::SourceFile& file);

// The name of the listing's format, if its tool is strict and the project may run it at start-up; otherwise empty.
std::string strict_format(const Config& config, const migration::Listing& listing);

// What an answer that a release can run must add, as sentences; empty if nothing. It lists the project's migrations, if
// it finds them.
std::string start_caveat(const Config& config);

}  // namespace syzygy::workflow
