// undo_record.h - keeps, with each applied or begun step of a steps file, the statements that take it back. Pure.
//
// They are audit entries, which need no new layout. Their `what` and `reason` are a stored format: never change it.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "history/records.h"
#include "migration/source/order.h"

namespace syzygy::history {

// nullopt unless `step` applies a step that run.directory knows.
std::optional<AuditEntry> undo_entry(const RunInfo& run, const Step& step);

// Whether neither that step nor an earlier one of its migration is irreversible, as run.directory has them.
bool can_undo_up_to(const RunInfo& run, const Step& step);

bool is_undo_entry(const AuditEntry& entry);

// The latest of each step.
std::map<StepId, migration::Undo, migration::IdOrder> undos_in(std::span<const AuditEntry> audit);

}  // namespace syzygy::history
