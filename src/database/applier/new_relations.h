// new_relations.h - the relations that a first deployment creates, which no release can be using yet. Pure.
//
// A new database is often not empty: a platform such as Supabase has tables of its own, and those may be busy.
#pragma once

#include <set>
#include <span>
#include <string>

#include "history/records.h"
#include "migration/effects/table_lock.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

// For RunInfo::new_relations. Empty unless the snapshot has no history.
std::set<std::string> new_relations(const history::Snapshot& claimed, std::span<const migration::PlannedStep> steps);

// Whether the lock can reach only relations that this run has created.
bool is_uncontended(const migration::TableLock& lock, const history::RunInfo& run);

}  // namespace syzygy::applier
