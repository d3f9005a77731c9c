// origins.h - relates the pieces of a draft to the author's statements. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

std::vector<SplitSource> sources_of(const SplitDraft& draft);

// A note for each statement whose change takes effect in another stage than it has unsplit, without the author's word.
std::vector<std::string> notes_on_moved_changes(const SplitDraft& draft);

}  // namespace syzygy::migration
