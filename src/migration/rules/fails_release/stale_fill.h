// stale_fill.h - which fills of a new column go out of date while old code writes. `split` keeps those current. Pure.
#pragma once

#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

// Whether the UPDATE's result depends on what the application has written. A key that selects one row does not count.
bool fills_from_existing_data(const Action& update, const Schema& schema);

}  // namespace syzygy::migration
