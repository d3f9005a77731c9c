// missed_texts.h - the post-deploy texts of repeatable migrations that a release predates, and that may break it. Pure.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "migration/plan/repeatable_texts.h"

namespace syzygy::migration {

// Indexes of the history's rows: for each file of the directory, its latest post-deploy text, if the directory's own
// text is older. A later pre-deploy edit does not change that, because it need not bring back what was removed.
std::vector<std::size_t> missed_texts(const std::vector<Migration>& directory, const TextHistory& history);

// The files in which a text that was deployed after the directory's own never ran, because another edit overtook it.
// That edit may contain its removals or take them back, and the history cannot tell which.
std::set<std::string> files_with_overtaken_text(const std::vector<Migration>& directory, const TextHistory& history);

}  // namespace syzygy::migration
