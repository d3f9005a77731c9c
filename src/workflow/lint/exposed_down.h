// exposed_down.h - finds down migrations that the directory's own tool would run as if they were up migrations. Pure.
//
// The rule concerns a file's place in a format rather than its SQL, so it is not among all_rules().
#pragma once

#include <optional>
#include <string_view>

#include "migration/rules/linter/linter.h"
#include "migration/source/source.h"

namespace syzygy::workflow {

extern const migration::Rule kExposedDown;

std::optional<migration::Finding> find_exposed_down(std::string_view format, const migration::Migration& migration);

}  // namespace syzygy::workflow
