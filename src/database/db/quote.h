// quote.h - identifiers and text as PostgreSQL reads them, whatever the settings of the session.
#pragma once

#include <string>
#include <string_view>

#include "migration/sql/analysis.h"

namespace syzygy::db {

std::string quoted_identifier(std::string_view name);
std::string quoted_name(const migration::ObjectName& name);  // with its schema, if it has one
std::string quoted_literal(std::string_view text);

}  // namespace syzygy::db
