// error_class.h - the meaning of PostgreSQL's SQLSTATE codes, for callers that must not know them.
#pragma once

#include <string_view>

#include "db/driver.h"

namespace syzygy::db {

ErrorClass classify_sqlstate(std::string_view state);

}  // namespace syzygy::db
