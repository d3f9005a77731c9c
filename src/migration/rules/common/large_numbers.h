// large_numbers.h - the changes of type after which the drivers of Node.js return a string instead of a number. Pure.
#pragma once

#include <string>
#include <string_view>

#include "migration/schema/schema.h"
#include "migration/source/orm.h"

namespace syzygy::migration {

// The types are spelled as in op::ColumnType. An empty `from` is unknown, and may be a number.
bool becomes_string_in_node(const Schema& schema, std::string_view from, std::string_view to);

// What the change does to an application that is known to use such a driver, as the end of a sentence about the new
// type. Otherwise empty.
std::string string_warning(Orm orm, const Schema& schema, std::string_view from, std::string_view to);

}  // namespace syzygy::migration
