// text_to_enum.h - the type change that Prisma survives in neither stage, for the rules and for `split`. Pure.
#pragma once

#include <string>

#include "migration/schema/schema.h"

namespace syzygy::migration {

inline constexpr const char* kPrismaCastsToEnum =
    "a Prisma Client that expects the enum fails every filter on the text column";
inline constexpr const char* kEnumUnderNewName =
    "give the enum column a new name with @map, and fill it from the old one with an UPDATE";

// `from` and `to` are spelled as in op::ColumnType.
bool is_text_to_enum(const Schema& schema, const std::string& from, const std::string& to);

}  // namespace syzygy::migration
