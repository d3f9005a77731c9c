// chosen_fix.h - carries out the fix that an author has chosen in answer to a question of `syzygy split`.
#pragma once

#include <vector>

#include "workflow/edit/split.h"

namespace syzygy::workflow {

// Whether split can carry it out: it is one of its flags, or a comment.
bool is_automatic(const migration::Fix& fix);

// Adds a flag to `answers`. For a comment, returns the files to write, and renumbers the lines in `answers`.
// REQUIRES: is_automatic(), and the placeholders are filled.
Result<std::vector<migration::LaidFile>> apply_fix(const Config& config, const migration::Diagnostic& question,
                                                   const migration::Fix& fix, AnswersByFile& answers);

}  // namespace syzygy::workflow
