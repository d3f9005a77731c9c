// excused_record.h - the post-deploy migrations that the daemon has allowed a release to lack, as a row of the audit
// table, which the roles of instances can already read. The row is a stored format: never change it. Pure.
#pragma once

#include <map>
#include <span>
#include <string>

#include "history/records.h"

namespace syzygy::history {

using ExcusedSteps = std::map<std::string, std::string>;  // the checksum, by ID

AuditEntry excused_entry(const std::string& release, const ExcusedSteps& steps, const std::string& who);
// Those of the release's latest entry.
ExcusedSteps excused_in(std::span<const AuditEntry> audit, const std::string& release);

}  // namespace syzygy::history
