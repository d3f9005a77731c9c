// audit_entries.h - maps a command to the role that it requires and to its audit log entries. Pure.
#pragma once

#include <optional>
#include <string>

#include "access/audit_entry.h"
#include "api/service.h"

namespace syzygy::api {

access::Call call_of(const round::Command& command);

// Prefixes the command's actor with the authenticated name, for the target's history.
void sign(const Caller& caller, round::Command& command);

// The entry to write before the command is executed; nullopt unless it is an operator's command.
std::optional<access::AuditEntry> audit_entry_of(const Caller& caller, const std::string& target,
                                                 const round::Command& command);
access::AuditEntry answer_to(const access::AuditEntry& asked, const Result<engine::TargetAnswer>& answer);

// The entry for a vote, an approval or a withdrawal; nullopt for any other command.
std::optional<access::AuditEntry> vote_of(const Caller& caller, const std::string& target,
                                          const round::Command& command);

// The entry for a break-glass run whose outcome the join read in the target. Every such join yields one; the auditor
// keeps only the first.
std::optional<access::AuditEntry> broken_glass(const Caller& caller, const std::string& target,
                                               const round::Join& join);

}  // namespace syzygy::api
