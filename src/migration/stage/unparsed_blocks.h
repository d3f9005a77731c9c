// unparsed_blocks.h - explains the DO blocks whose stage is unknown because they do not parse. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/source/source.h"

namespace syzygy::migration {

// A line for each, with its place and the parser's reason.
std::vector<std::string> unparsed_blocks(const Script& script);

}  // namespace syzygy::migration
