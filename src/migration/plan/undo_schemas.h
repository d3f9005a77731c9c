// undo_schemas.h - keeps the undo of a step from reaching an object of another schema. Pure; PostgreSQL only.
//
// A step may set search_path, but its undo runs in a session that has the default one.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "migration/schema/schema.h"
#include "migration/source/steps_file.h"

namespace syzygy::migration {

// Gives each object of the undo the schema in which the SQL of `step` found or created it, or returns an obstacle if
// that is not known. `before` is the schema before the migration.
Undo with_schemas(Undo undo, std::string_view step, const Schema& before);

// For the undo of a step whose SQL is no longer known: an index or constraint that it would drop although that is
// older than the migration, as "index users_email". Such an undo may be stored without its schema.
std::optional<std::string> older_object_in(const Undo& undo, const Schema& before);

}  // namespace syzygy::migration
