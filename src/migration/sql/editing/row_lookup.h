// row_lookup.h - the query with which a trigger computes what an UPDATE looks up in other rows. Pure; accepts any
// bytes.
#pragma once

#include <optional>
#include <string>

namespace syzygy::migration {

// A SELECT of the value that PostgreSQL's UPDATE would give `column` in the row NEW. Nullopt unless that value is NULL
// for as long as its source is missing: a count or a coalesce() would be taken for the final value.
std::optional<std::string> lookup_for_new_row(const std::string& statement, const std::string& column);

}  // namespace syzygy::migration
