// copy_rows.h - rewrites the `COPY table (columns) FROM stdin` of a dump, with its rows, as one INSERT.
//
// A step reaches the server as one message, which leaves no room for COPY's data stream. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

// The server holds all rows of an INSERT in memory.
inline constexpr std::size_t kCopyRowsBytesMax = 16u << 20;

// `copy` is the statement without its semicolon, and `rows` its LexemeKind::kCopyRows, in COPY's text format. Each row
// keeps its line number. nullopt: the statement has another form than pg_dump's.
std::optional<std::string> copy_as_insert(std::string_view copy, std::string_view rows);

bool has_copy_rows(std::string_view script);

}  // namespace syzygy::migration
