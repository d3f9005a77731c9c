// stored_directory.h - the form in which a lead stores its migrations, for a release whose image lacks some. Pure.
//
// The settings of the directory's tool are left out, because they may contain a password. Placeholders stay unfilled.
#pragma once

#include <optional>
#include <string>

#include "workflow/tenants/goal.h"

namespace syzygy::workflow {

// A stored format, so never change it.
std::string encode_directory(const migration::Listing& listing);
// The result has the path and the settings of `own`. nullopt: the text is damaged.
std::optional<migration::Listing> decode_directory(const std::string& text, const migration::Listing& own);

// Adds the files whose names `listing` lacks.
migration::Listing with_files_of(migration::Listing listing, const migration::Listing& other);

// Identifies the text of each of the goal's files.
std::string directory_index(const Goal& goal);
// Whether the goal's files have a step of the lead that the directory with this index lacks.
bool improves_on(const Goal& goal, const std::string& index);

}  // namespace syzygy::workflow
