// batched_changes.h - runs an UPDATE or DELETE in batches once its author has given it a stage. Pure; PostgreSQL only.
//
// The batches follow a key, and never the table's pages: the statement need not skip the rows that it has changed, and
// would change a row again after moving it.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "migration/rewrite/draft.h"
#include "migration/rules/verdict/verdict.h"

namespace syzygy::migration {

// Whether batches could remove the objection. See SplitOptions::oversized.
bool is_about_size(const Objection& objection);

// Whether an ignore comment lets that statement run whole.
bool accepts_whole_run(std::span<const Statement> statements, std::size_t index);

// For the statements that are oversized, or that run in both stages. Returns notes for the author. REQUIRES:
// assign_stages().
std::vector<std::string> batch_answered_changes(SplitDraft& draft);

}  // namespace syzygy::migration
