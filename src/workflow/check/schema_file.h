// schema_file.h - keeps the file that `schema_file` names current.
//
// The file records its database and version, which are used so that two machines cannot disagree about it. Only
// `syzygy schema --write --scratch` moves the file to another version.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "schema/schema_file.h"
#include "workflow/check/problem.h"
#include "workflow/context.h"

namespace syzygy::workflow {

enum class FileVersion : std::uint8_t { kRequired, kPreferred };
enum class Replay : std::uint8_t { kAlways, kIfChanged };  // see schema_stamp.h

// The text of the schema that the whole directory builds, which `file` should contain. Errors: those of read_project()
// and describe_steps().
Result<std::string> schema_text(const Context& context, const schema::SchemaFile& file, FileVersion version,
                                Replay replay = Replay::kAlways);

// After a local run, which has succeeded even if this fails. A failure is therefore only a warning. Does nothing
// without that setting.
void refresh_schema_file(const Context& context);

// The problem, if the file is not what the directory builds. REQUIRES: `schema_file` is set. Errors: those of
// schema_text().
Result<std::optional<CheckProblem>> check_schema_file(const Context& context);

}  // namespace syzygy::workflow
