// steps_sections.h - the steps of a file of format 2, in the sections of steps_grammar.h. Pure; accepts any bytes.
//
// A step that is read has the same text as in format 1, and thus the same checksum. A migration that is half finished
// can therefore be split again in the other format.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/source/steps_file.h"
#include "migration/source/steps_grammar.h"

namespace syzygy::migration {

// `text` is the whole file. Leaves the checksums to the caller.
steps_grammar::Parsed<std::vector<GeneratedStep>> steps_in_sections(Dialect dialect, std::string_view text,
                                                                    const std::string& path);

// What follows the header: the steps, then their undo, then the guards. REQUIRES: each step has its stage and work.
std::string sections_text(const std::vector<GeneratedStep>& steps);

}  // namespace syzygy::migration
