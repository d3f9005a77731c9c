// messages.h - text helpers and predicates that several rules share.
#pragma once

#include <string>
#include <string_view>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// "column email of table users"; "table users" where the action has no part.
std::string part_of(const Action& action, std::string_view word = "column");

// A type as op::ColumnType spells it, as SQL for a column without a sequence.
std::string type_sql(std::string_view spelled);

// Whether the action is in a DO block, or in a routine that the statement calls or defines.
bool in_body(const Subject& subject);
// The statement with CONCURRENTLY added and IF NOT EXISTS removed, which would hide a failed build.
std::string concurrently_text(const Subject& subject);
// "ALTER TABLE t ADD ... NOT VALID;" and the VALIDATE, with the action's own clause as it is written; `name` is what
// the server calls the constraint.
std::string not_valid_text(const Action& action, const Subject& subject, std::string_view name);

// Whether the migration has the backfill directive, so that its statement runs in batches.
inline bool is_backfill(const Subject& subject) { return subject.script.backfill.has_value(); }
// A finding with the advice to run the UPDATE in batches, in the stage that it has: with the backfill directive if that
// accepts it, and otherwise by hand.
Report::Entry with_batches_advice(std::string message, const Subject& subject);
// Whether the action is an UPDATE that assigns only columns which its own migration adds.
bool fills_own_columns(const Action& action, const Subject& subject);

// Advice to build the index CONCURRENTLY before adding the constraint. `constraint` is UNIQUE or PRIMARY KEY.
std::string with_index_before(const Action& action, const Subject& subject, std::string_view constraint);

// The action's object or, for an index or trigger, its table.
ObjectName table_of(const Action& action, const Schema& schema);

bool adds(const Action& action, ConstraintKind kind);
bool drops(const Action& action, ObjectKind kind);
bool renames(const Action& action, ObjectKind kind);  // the object itself, not a part of it

}  // namespace syzygy::migration
