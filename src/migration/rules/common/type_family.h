// type_family.h - which type changes the code on the other side of a deployment survives. Pure.
#pragma once

#include <string_view>

#include "migration/schema/schema.h"

namespace syzygy::migration {

// Whether code that was written for `narrow` works with a column of type `wide`: a wider integer, a wider numeric, a
// longer varchar, an enum with more values. False if either type is unknown, which is spelled as empty.
bool is_wider_in_family(const Schema& schema, std::string_view narrow, std::string_view wide);

// smallint, integer, bigint, or a serial type. Not a domain or an array.
bool is_integer(std::string_view type);

}  // namespace syzygy::migration
