// schema_choice.h - finds PostgreSQL code that chooses its schemas without regard to the session's search path. Pure;
// accepts any bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

// The first schema, other than the server's own, of a search_path that the statement fixes for a function or procedure:
// in a SET clause or in the body. The statement may also be a block that creates or alters the routine.
std::optional<std::string> fixed_path_of_routine(std::string_view statement, const Analysis& analysis);

// Whether a block or routine that changes something searches the catalog without restricting the search to the working
// schema. A restriction to a schema that it names counts too, unless that is one of `peers`.
bool searches_all_schemas(std::string_view statement, const Analysis& analysis, const std::set<std::string>& peers);

// What the text of a query that returns schemas, and optionally their databases, shows about the schemas' names.
enum class ListedSchemas : std::uint8_t { kUnknown, kSame, kDifferent };
ListedSchemas schemas_listed_by(std::string_view query);

}  // namespace syzygy::migration
