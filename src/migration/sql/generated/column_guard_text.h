// column_guard_text.h - the words by which planning recognises the guard of a restated column. Steps store them.
#pragma once

#include <string_view>

namespace syzygy::migration {

inline constexpr std::string_view kDiffersFromMigrations = "differs from its definition in the migrations";

}  // namespace syzygy::migration
