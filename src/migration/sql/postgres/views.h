// views.h - reads which columns a view has from the parse tree of its query.
#pragma once

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration::postgres {

// Sets View::columns and View::selection. `aliases` is the column list that follows the view's name.
void read_view_columns(const JsonValue& query, const JsonValue& aliases, op::View& created);

}  // namespace syzygy::migration::postgres
