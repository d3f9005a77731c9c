// broad_cleanup.h - recognises the cleanup of a NOT NULL that may also change rows which have a value. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

inline constexpr std::string_view kNarrowCleanup = "limit the statement to the rows WHERE the column IS NULL";

// "may also change rows of table users in which ...", or empty. `change` is an action of migration[index], whose text
// is `statement`.
std::string why_cleanup_is_broad(const Action& change, std::string_view statement, std::span<const Analysis> migration,
                                 std::size_t index);

}  // namespace syzygy::migration
