// sqlite_remarks.h - the findings that only a replay of SQLite migrations can make. Pure.
#pragma once

#include <utility>

#include "migration/rules/rule.h"
#include "migration/sql/sqlite_replay.h"

namespace syzygy::migration {

std::pair<const Rule*, Report::Entry> finding_for(const SqliteReplay::Remark& remark);

}  // namespace syzygy::migration
