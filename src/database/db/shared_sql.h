// shared_sql.h - the SQL that the Django client runs too. Its files are in client/python/syzygy_client/shared_sql,
// because that package has to contain them. Any thread.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::db {

extern const std::string_view kSharedSql;  // all of them; ledger.sql describes the format

// The statement of that name in one of the files, without comments. REQUIRES: it exists.
const std::string& shared_sql(const std::string& name);
// The same, with each {name} in it replaced by the statement of that name, if there is one.
std::string expanded_sql(const std::string& name);

}  // namespace syzygy::db
