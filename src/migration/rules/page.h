// page.h - renders the rules as text: one rule (`syzygy explain`), the list, and docs/rules.md.
#pragma once

#include <string>

#include "migration/rules/rule.h"

namespace syzygy::migration {

std::string explain(const Rule& rule);  // several lines of plain text
std::string list_of_rules();            // one line each, by group
std::string rules_page();               // docs/rules.md, whole

}  // namespace syzygy::migration
