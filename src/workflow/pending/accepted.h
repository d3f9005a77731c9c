// accepted.h - checksums that `history accept` has replaced. They stay valid, because the release with the earlier file
// may still be running, and may be deployed again.
#pragma once

#include <span>
#include <vector>

#include "applier/target.h"

namespace syzygy::workflow {

// Gives each applied step the checksum of the directory's file, if `audit` shows that the two were accepted as equal.
// Pure.
void use_accepted_checksums(std::vector<migration::AppliedStep>& applied,
                            const std::vector<migration::Migration>& directory,
                            std::span<const history::AuditEntry> audit);

// The snapshot's applied steps as that function leaves them. It reads the audit log only if a checksum differs, and
// changes nothing if it cannot.
std::vector<migration::AppliedStep> applied_steps_for(const std::vector<migration::Migration>& directory,
                                                      const history::Snapshot& snapshot, applier::Target& target);

}  // namespace syzygy::workflow
