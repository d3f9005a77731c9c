// other_tools.h - recognises the directories of unsupported tools by their file names, so that the error can name the
// tool and an alternative. For those tools' SQL directives, see directives.h.
#pragma once

#include <optional>
#include <string_view>

#include "base/result.h"
#include "migration/source/formats.h"

namespace syzygy::migration {

// An error if the directory belongs to an unsupported tool. With an explicit format, only if it has no SQL files.
std::optional<Error> refuse_other_tool(const Listing& listing, const SourceOptions& options);

// The tool that alone can run a migration with this name, such as 20240131093000_fill.rb; empty if none.
std::string_view tool_that_runs(std::string_view name);

}  // namespace syzygy::migration
