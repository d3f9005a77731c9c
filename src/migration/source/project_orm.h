// project_orm.h - recognises a library that leaves no trace in the migrations, by the project's build file. Only reads.
#pragma once

#include <filesystem>

#include "migration/source/orm.h"

namespace syzygy::migration {

// Looks above the migrations, within the repository. No plan may depend on the result, because a deployed image has no
// build file.
Orm orm_of_project(const std::filesystem::path& directory);

}  // namespace syzygy::migration
