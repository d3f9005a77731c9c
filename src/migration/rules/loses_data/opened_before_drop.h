// opened_before_drop.h - recognises the statements that may let a role see more of a table's rows. Pure.
#pragma once

#include <string_view>

#include "migration/sql/action.h"

namespace syzygy::migration {

// What the action does to Action::table(), as in "adds a policy to "; empty if it opens no rows. The schema does not
// know whether a dropped policy is restrictive, or an altered one looser, so all of them count.
std::string_view opening_of_rows(const Action& action);

}  // namespace syzygy::migration
