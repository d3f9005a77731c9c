// non_atomic.h - finds the migrations that cannot be atomic, for a tool that commits each statement by itself. Pure.
//
// Whether a migration is atomic is in the plan hash of 0.8.0. So a file stays atomic unless it is certain to fail in a
// transaction.
#pragma once

#include <span>
#include <string_view>

#include "migration/source/source.h"

namespace syzygy::migration {

// Whether the text has a keyword of a statement that PostgreSQL refuses in a transaction. It parses nothing.
bool may_refuse_transaction(std::string_view text);

// Sets Script::no_transaction in each up script that has no transaction control, and either has a statement that
// PostgreSQL refuses in a transaction, or uses an enum value that it adds. REQUIRES: PostgreSQL; the directory's order.
void mark_non_atomic(std::span<Migration> migrations);

}  // namespace syzygy::migration
