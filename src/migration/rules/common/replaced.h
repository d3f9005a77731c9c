// replaced.h - detects names that a migration removes and reassigns. Pure.
#pragma once

#include "migration/rules/rule.h"

namespace syzygy::migration {

// The statement is in a transaction, and a later one creates something of that kind and name, or renames something to
// it. If that is in another transaction, missing-between-commits reports it.
bool is_recreated_later(const ObjectName& object, const Subject& subject);
// An earlier statement of the migration renamed the object to this name, so old code does not use the name.
bool is_named_here(const ObjectName& object, const Subject& subject);

}  // namespace syzygy::migration
