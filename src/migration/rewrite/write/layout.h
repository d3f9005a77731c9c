// layout.h - turns the parts of a split migration into files in the directory's format.
//
// The first part keeps the migration's file and number. The others are named for what they do, and get the next free
// numbers. If there are none, they go after the last migration, provided that no migration in between depends on them.
// Pure.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/split.h"
#include "migration/source/formats.h"
#include "migration/source/source.h"
#include "migration/source/writing.h"

namespace syzygy::migration {

// The comments with which a part begins: what it does, where it comes from, and its stage.
std::string header_of(const SplitPart& part, const SplitResult& split, const std::string& lineage = {});

// Whether the format's own tool can run the files that lay_out() writes.
bool tool_can_run(const Format& format, const SplitResult& split);

// REQUIRES: `migrations` are those of the listing, `migration` one of them, the split has parts. Errors
// (kFailedPrecondition): reason SPLIT_NO_NUMBER, and those of writing.h.
Result<std::vector<LaidFile>> lay_out(const Listing& listing, std::string_view format, Dialect dialect,
                                      const std::vector<Migration>& migrations, const Migration& migration,
                                      const SplitResult& split);

}  // namespace syzygy::migration
