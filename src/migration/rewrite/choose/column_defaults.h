// column_defaults.h - the default of a column as a migration has written it, which the Schema does not keep. Pure.
#pragma once

#include <string>
#include <string_view>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Of SET DEFAULT, or of a column's definition. Empty if it has none.
std::string written_default(std::string_view statement, const Action& action);

// After SplitOptions::earlier. Empty if it has none, or if the earlier migrations do not show it.
std::string earlier_default(const SplitOptions& options, const Schema& directory, const ObjectName& table,
                            const std::string& column);

// Whether DEFAULT NULL means the same as no default. On a domain, it overrides the domain's default.
bool defaults_to_null(const Schema& schema, std::string_view type);

}  // namespace syzygy::migration
