// draft_text.h - writes the SQL of a split's files, with the original's comments, settings and down migration. Pure.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Sets the text of each file's part, and parses it again. REQUIRES: the pieces are grouped into files.
Result<void> write_files(SplitDraft& draft);

// A statement's ignore comments also go with the pieces that lint reports in its place.
std::string ignores_to_repeat(const SplitDraft& draft, const Piece& piece);

}  // namespace syzygy::migration
