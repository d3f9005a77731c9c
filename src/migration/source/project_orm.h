// project_orm.h - recognises a project's library, for the migrations that do not show it themselves. Only reads.
#pragma once

#include <filesystem>
#include <span>

#include "migration/source/orm.h"

namespace syzygy::migration {

// That of the newest migration which shows one.
Orm orm_of_directory(std::span<const Migration> migrations);

// The same, or else by the nearest build file in or above `directory`, within the repository. No plan may depend on the
// result, because a deployed image has no build file.
Orm orm_of_project(const std::filesystem::path& directory, std::span<const Migration> migrations = {});

}  // namespace syzygy::migration
