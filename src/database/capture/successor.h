// successor.h - keeps what an author has added to a captured file when its migration is captured again. Pure.
#pragma once

#include <optional>
#include <string>

#include "migration/source/formats.h"

namespace syzygy::capture {

// The tool's ID of the file's migration; empty unless it records exactly one.
std::string tool_id_of(const migration::SourceFile& file);

// If the tool sent the same SQL, this is the old text with the new record. Otherwise it is `captured`, with the old
// markers and the comments of the statements that remain. nullopt: that would lose an edit of the old statements.
// `captured` is empty if the migration is gone.
std::optional<std::string> successor_of(const migration::SourceFile& old, const std::string& captured);

}  // namespace syzygy::capture
