// lineage.h - the comment by which a split migration names the original, so that a development database that has
// applied the original can follow. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace syzygy::migration {

struct Lineage {
  std::string checksum;       // the first digits of the original's
  std::vector<StepId> parts;  // in order; the first has the original's ID
};

// "-- Split from 1a2b3c4d5e6f into 0002, 0003.\n"
std::string lineage_comment(std::string_view checksum, const std::vector<std::string>& parts);

// nullopt if the migration's text has no such comment.
std::optional<Lineage> lineage_of(std::string_view text);

}  // namespace syzygy::migration
