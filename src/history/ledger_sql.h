// ledger_sql.h - the text of client/python/syzygy_client/ledger.sql, from which ledger.cpp takes its statements.
#pragma once

#include <string_view>

namespace syzygy::migration {

extern const std::string_view kLedgerSql;

}  // namespace syzygy::migration
