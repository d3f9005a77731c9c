// sqlite_text.h - reads the CREATE statements that SQLite stores as they were typed. Pure; accepts any bytes.
//
// Comments, layout, case and needless quotes are removed, because they depend on how an object was created or renamed.
#pragma once

#include <string>
#include <string_view>

#include "schema/description.h"

namespace syzygy::schema {

// The name as a description spells it.
std::string sqlite_name(std::string_view name);

// From CREATE TABLE, with its columns and constraints as parts.
Object sqlite_table(std::string_view statement);

// What follows the name in CREATE INDEX, TRIGGER or VIEW.
std::string sqlite_definition(std::string_view statement);

}  // namespace syzygy::schema
