// ddl_guard.h - the SQL of the event trigger that rejects DDL with a stale token (DdlGuard in types.h). Its settings
// are stored in the trigger's comment.
#pragma once

#include <string>
#include <string_view>

#include "db/types.h"

namespace syzygy::db {

// Replaces any existing guard. A superuser must run it, in one transaction. REQUIRES: the tables in `schema` exist.
std::string postgres_ddl_guard(const std::string& schema, const DdlGuard& guard);
std::string postgres_ddl_guard_removal(const std::string& schema);

DdlGuard read_ddl_guard_comment(std::string_view comment, bool enabled);

}  // namespace syzygy::db
