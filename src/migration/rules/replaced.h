// replaced.h - detects names that a migration removes and reassigns. Pure.
#pragma once

#include "migration/rules/rule.h"

namespace syzygy {

// A later statement of the same transaction creates something of that kind and name, or renames something to it.
bool is_recreated_later(const ObjectName& object, const Subject& subject);
// An earlier statement of the migration renamed the object to this name, so old code does not use the name.
bool is_named_here(const ObjectName& object, const Subject& subject);

}  // namespace syzygy
