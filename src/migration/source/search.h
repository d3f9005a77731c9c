// search.h - finds a migrations directory anywhere in a tree, by the names of files. Only reads, and follows no links.
#pragma once

#include <filesystem>

#include "base/result.h"

namespace syzygy::migration {

// The directory below `root` that clearly has the project's migrations; empty if none has any. Errors:
// kFailedPrecondition, reason MIGRATIONS_WHICH, if only the user can tell. The message lists the candidates, and the
// metadata "path" is the first of them.
Result<std::filesystem::path> search_migrations(const std::filesystem::path& root);

}  // namespace syzygy::migration
