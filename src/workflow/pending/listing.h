// listing.h - `syzygy list`: the state of each migration in a database. It only reads.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "workflow/context.h"

namespace syzygy::workflow {

struct ListedMigration {
  std::string id;
  std::string name = {};
  std::string file = {};
  std::string state = {};
  std::optional<Stage> stage = {};
  std::optional<Instant> applied_at = {};
  bool recorded_ahead = false;  // it is not applied, but the migration tool's history says so
};

// Applied migrations without a file, then the directory in its order. Errors: those of Migrations::read_history().
Result<std::vector<ListedMigration>> list_migrations(const Context& context);

}  // namespace syzygy::workflow
