// rails.h - the two files through which a Rails application sees only the columns of its own release. Only reads.
//
// The list is a stored format, with a line for each column that exists after the last migration:
//
//   {"table":"tickets","column":"state","default":"'open'::text","primary_key":null}
//
// A table outside `public` has its schema. "primary_key" is the position in the key, from 1. "identity" and "generated"
// follow where pg_attribute has them. The lines are sorted, so that two branches rarely conflict.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "capture/tool.h"

namespace syzygy::capture {

// Relative to Tool::root.
inline constexpr const char* kColumnListFile = "db/syzygy_columns.jsonl";
inline constexpr const char* kInitializerFile = "config/initializers/syzygy_columns.rb";

extern const std::string_view kInitializer;  // syzygy_columns.rb

// What an existing project does to get both files.
inline constexpr const char* kColumnListSetup =
    "run syzygy drift --database URL against production, because Rails will no longer see a column that the migrations "
    "lack. Then run syzygy init and syzygy capture";

bool is_rails(const Tool& tool);
bool has_initializer(const Tool& tool);

// With LF line ends; nullopt if it is missing or unreadable.
std::optional<std::string> read_column_list(const Tool& tool);

using ListedColumns = std::map<std::string, std::set<std::string>>;  // by table
// Nullopt if a line is no entry, as after a merge conflict.
std::optional<ListedColumns> parse_column_list(std::string_view text);

// Whether a model names the column in `ignored_columns`. A model that is named after another listed table does not
// count.
bool is_ignored_by_model(const Tool& tool, const std::string& table, const std::string& column);

}  // namespace syzygy::capture
