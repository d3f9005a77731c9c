// presets.h - recognises a project of Alembic, Rails, Knex or TypeORM, and describes its tool. Only reads.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "capture/tool.h"

namespace syzygy::capture {

struct Preset {
  std::string name;      // "Alembic"
  std::string evidence;  // the file that decided, relative to the root
  Tool tool;
};

std::optional<Preset> detect_preset(const std::filesystem::path& root);
// The file that shows a project to have Alembic's migrations, even without an alembic.ini; empty if there is none.
std::string evidence_of_alembic(const std::filesystem::path& root);

// Whether Tool::run_to has the words by which a preset runs exactly one migration. Another command may also run the
// earlier ones, or revert the later ones.
bool runs_one_migration(const Tool& tool);

}  // namespace syzygy::capture
