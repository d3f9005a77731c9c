// statements.h - what the applier must know about the statements of a step before it sends them. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "db/connection.h"
#include "db/table_locks.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

// The locks of the statements from `from` up to `end`.
db::LockRequest lock_request(const migration::PlannedStep& step, std::size_t from, std::size_t end);

// SET TRANSACTION must precede the fence check, which takes a snapshot. So must a LOCK that follows it, or the snapshot
// would miss rows that were committed while the lock was awaited. This is the leading run of SET and LOCK statements if
// it contains a SET TRANSACTION; otherwise it is empty. All but SET TRANSACTION itself run again in their place.
std::vector<db::Submitted> prelude_of(const migration::PlannedStep& step);
std::size_t prelude_end(const migration::PlannedStep& step);
bool sets_transaction(const migration::PlannedStep& step, std::size_t index);

bool sets_lock_timeout(const migration::PlannedStep& step, std::size_t index);
bool is_lock(const migration::PlannedStep& step, std::size_t index);
bool only_adds_columns(const migration::PlannedStep& step, std::size_t index);
// False for SET, LOCK, transaction control and other statements that take no snapshot.
bool does_work(const migration::PlannedStep& step, std::size_t index);
// It sets client_encoding or standard_conforming_strings, which decide how later statements are parsed.
bool sets_syntax(const migration::PlannedStep& step, std::size_t index);
// Some statement sets one of them to another value than the default, which every dump repeats.
bool changes_syntax(const migration::PlannedStep& step);
bool changes_session(const migration::PlannedStep& step);

}  // namespace syzygy::applier
