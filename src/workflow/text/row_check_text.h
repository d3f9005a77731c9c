// row_check_text.h - describes one result of `check --rows`. Pure.
#pragma once

#include <string>

#include "rows/outcome.h"

namespace syzygy::workflow {

// A line with the place and the outcome, and another with the query. It does not end with a line break.
std::string row_check_text(const rows::RowCheck& check);

}  // namespace syzygy::workflow
