// amended_files.h - the files that withdraw or correct a merged migration (amendment.h), in any format. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "migration/source/amendment.h"
#include "migration/source/formats.h"
#include "migration/source/writing.h"

namespace syzygy::migration {

// The name of the script's file within the listing's directory.
std::string name_in(const Listing& listing, const Script& script);

// Adds or replaces a migration's file.
void put_file(Listing& listing, const std::string& name, const std::string& bytes);

// What remains of `merged`: its files, with no effect in either direction. `comments` end with a line break.
std::vector<LaidFile> withdrawn_files(const Listing& listing, const Format& format, const Migration& merged,
                                      const Amendment& amendment, Stage stage, const std::string& comments);

// The file with the statement added.
LaidFile corrected_file(const SourceFile& file, const Amendment& amendment);

// The journal of `listing`, with the entry that the journal of `merged` has for `tag`, in its old place. Errors: as
// read_journal().
Result<std::string> journal_keeping(const Listing& listing, const Listing& merged, const std::string& tag);

}  // namespace syzygy::migration
