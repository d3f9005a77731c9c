// operation_traits.h - what an operation of each kind may do, whatever its object and the schema are. Pure.
//
// Ask these instead of listing kinds. Each lists every kind, so a new one does not compile until it has its answers.
// A caller that needs a different list says why in a comment that names the predicate; an architecture test checks
// that.
#pragma once

#include "migration/sql/action.h"

namespace syzygy::migration {

// Whether it runs code that the action does not show: a routine, a part of a block that cannot be read, a statement
// that is not understood, or the scripts of an extension. The triggers that a write fires do not count.
bool runs_unknown_code(const Action& action);

// Whether it may add, change or remove rows of a relation that exists. A change to a column's definition does not
// count.
bool may_change_rows(const Action& action);

// Whether it may run a query, so that its result depends on rows. The scans that build or validate something do not
// count; see Effects::passes.
bool may_read_rows(const Action& action);

// Whether it runs unknown code, or changes what later statements do, as DISABLE TRIGGER and CREATE RULE do.
bool has_unknown_effects(const Action& action);

// An UPDATE that replaces a column's values depending on what they are, other than NULL.
bool converts_in_place(const Action& action);

}  // namespace syzygy::migration
