// audit_entries.h - what a command is to the table of roles, and to the audit log. Pure.
#pragma once

#include <optional>
#include <string>

#include "access/audit_entry.h"
#include "api/service.h"

namespace syzygy::api {

access::Call call_of(const round::Command& command);

// The authenticated name goes into the history before what was given as the actor.
void sign(const Caller& caller, round::Command& command);

// What is written down before the command is done; nullopt: it is no operator's.
std::optional<access::AuditEntry> audit_entry_of(const Caller& caller, const std::string& target,
                                                 const round::Command& command);
access::AuditEntry answer_to(const access::AuditEntry& asked, const Result<engine::TargetAnswer>& answer);

// The entry for a vote, an approval or a withdrawal; nullopt for any other command.
std::optional<access::AuditEntry> vote_of(const Caller& caller, const std::string& target,
                                          const round::Command& command);

// A run without the daemon, as the first join after it found it in the target. Told by each of them: one entry is kept.
std::optional<access::AuditEntry> broken_glass(const Caller& caller, const std::string& target,
                                               const round::Join& join);

}  // namespace syzygy::api
