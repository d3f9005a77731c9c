// files.h - matches files against the patterns in syzygy.toml and flags.
//
// Patterns use shell syntax: * and ? (which also match /) and [a-z]. A pattern matches the whole path, or a suffix that
// starts at a folder: "vendor/*" matches migrations/vendor/V7__x.sql, and "*_river_*.sql" a file in any folder. Pure.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::migration {

bool names_file(const std::string& pattern, std::string_view path);

}  // namespace syzygy::migration
