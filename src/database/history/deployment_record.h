// deployment_record.h - a deployment of repeatable migrations as a row of the audit table, which needs no new layout.
// Pure.
#pragma once

#include <string>

#include "history/records.h"
#include "migration/plan/repeatable_texts.h"

namespace syzygy::history {

AuditEntry deployment_entry(const migration::TextDeployment& deployment, const std::string& who);
// Ignores the parts that it does not know.
migration::TextDeployment deployment_in(const AuditEntry& entry);

}  // namespace syzygy::history
