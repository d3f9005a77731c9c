// overloads.h - whether a new overload of a routine makes a call ambiguous.
//
// It follows PostgreSQL's function resolution for the calls that are at risk: those that leave an argument untyped, as
// a quoted literal and many drivers do, and those that rely on a default. A test compares it with the server. Pure.
#pragma once

#include <vector>

#include "migration/schema/schema.h"

namespace syzygy::migration {

// The overloads of `name` of which a call works in `before`, but fails as "not unique" once `added` exists too. The
// pointers refer to `before`.
std::vector<const Routine*> made_ambiguous_by(const Routine& added, const ObjectName& name, const Schema& before);

}  // namespace syzygy::migration
